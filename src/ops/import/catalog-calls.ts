/** Reads the catalog of a cluster and applies the steps of a plan to it, for `import` and `migrate`. */
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import type { AdminClient } from '../clients/admin-client.ts'
import type { Catalog, ImportStep } from './import-plan.ts'

/** Refusals of one entry. Any other error ends the import. */
const ENTRY_ERRORS: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'FORBIDDEN',
  'GROUP_EXISTS',
  'ILLEGAL_GROUP',
  'ILLEGAL_OPERATION',
  'ILLEGAL_TOPIC',
  'LIMIT_REACHED',
  'TOPIC_EXISTS',
]

/** Runs the calls of a step. A refusal of this entry becomes its result; other errors are thrown. */
export async function applyStep(client: Pick<AdminClient, 'call'>, step: ImportStep): Promise<ImportStep> {
  try {
    for (const { name, request } of step.calls) await client.call(name, request)
    return step
  } catch (error) {
    if (!(error instanceof BrokerError) || !ENTRY_ERRORS.includes(error.code)) throw error
    return { ...step, action: 'fail', detail: error.message }
  }
}

/** Throws INCOMPLETE unless every broker group answers. An empty `scope` selects all of them. */
export async function readCatalog(
  client: Pick<AdminClient, 'call'>,
  scope: readonly string[],
): Promise<Catalog> {
  const { topics, coverage } = await client.call('ListTopics', {})
  const { groups, coverage: groupCoverage } = await client.call('ListGroups', {})
  if (coverage === undefined) return { topics, groups, brokerGroups: [] }
  if (coverage.missing.length > 0 || (groupCoverage?.missing.length ?? 0) > 0) {
    throw new BrokerError('INCOMPLETE', 'nothing was imported, because a broker group did not answer')
  }
  if (scope.length > 0) return { topics, groups, brokerGroups: scope }
  const { brokerGroups } = await client.call('DescribeMember', {})
  const active = brokerGroups.filter(({ state }) => state === 'active').map(({ name }) => name)
  return { topics, groups, brokerGroups: active }
}
