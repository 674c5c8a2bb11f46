/** One run of `import`: topics and consumer groups first, then their offsets, then the users. */
import type { AdminClient } from '../clients/admin-client.ts'
import { applyStep, readCatalog } from './catalog-calls.ts'
import { planOffsets } from './import-offsets.ts'
import { type ImportStep, planImport } from './import-plan.ts'
import { importUsers, type UserAccess } from './import-users.ts'
import type { Metadata } from './metadata-file.ts'

export interface ImportRequest {
  readonly files: readonly Metadata[]
  /** Empty for all groups. */
  readonly brokerGroups: readonly string[]
  readonly dryRun: boolean
}

/** Yields the result of each entry. */
export async function* runImport(
  { files, brokerGroups, dryRun }: ImportRequest,
  admin: Pick<AdminClient, 'call'>,
  access: UserAccess,
): AsyncGenerator<ImportStep> {
  const results: ImportStep[] = []
  async function* run(planned: readonly ImportStep[]): AsyncGenerator<ImportStep> {
    for (const step of planned) {
      const result = dryRun ? step : await applyStep(admin, step)
      results.push(result)
      yield result
    }
  }
  const catalog = await readCatalog(admin, brokerGroups)
  yield* run(planImport(files, catalog))
  yield* run(await planOffsets(admin, files, catalog, results))
  yield* importUsers(access, files, dryRun)
}
