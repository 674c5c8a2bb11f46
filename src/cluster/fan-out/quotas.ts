/** The use of quotas across broker groups. Each group enforces a quota by itself, so their uses are not added up. */
import type { Draft } from '../../rpc/draft.ts'
import type { ListQuotasRequest, QuotaList, QuotasCalls } from '../../rpc/generated/quotas-types.ts'
import { coverageOf, readGroups } from './fan-out.ts'
import type { GroupClients } from './group-client.ts'
import { copiesBy } from './merge.ts'

const QUOTAS_SERVICE = 'dledger.v1.Quotas'

export async function listQuotas(
  cluster: GroupClients,
  request: ListQuotasRequest,
): Promise<Draft<QuotaList>> {
  const answers = await readGroups(cluster, request, (on) =>
    on.service<QuotasCalls>(QUOTAS_SERVICE)('List', {}),
  )
  const copies = copiesBy(
    answers.parts,
    ({ quotas }) => quotas,
    ({ scope, name, key }) => `${scope} ${name} ${key}`,
  )
  return {
    quotas: copies.flat().map(({ group, value }) => ({ ...value, brokerGroup: group })),
    warnings: answers.parts.flatMap(({ value }) => value.warnings),
    coverage: coverageOf(answers),
  }
}
