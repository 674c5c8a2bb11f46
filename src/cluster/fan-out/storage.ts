/** Purges and compaction across broker groups. Each group has its own log, so a compaction step names one. */
import { BrokerError } from '../../base/errors.ts'
import type {
  CompactionPlans,
  CompactRequest,
  CompactResponse,
  PlanCompactionRequest,
  PurgeTopicRequest,
  PurgeTopicResponse,
  StorageCalls,
} from '../../rpc/generated/storage-types.ts'
import { changeGroups, coverageOf, readGroups, reasonsOf, selectGroups } from './fan-out.ts'
import type { GroupClient, GroupClients, ServiceCaller } from './group-client.ts'
import { sumOf } from './merge.ts'

/** Purges a topic in the selected groups. Even a dry run needs all of them to answer, or it would understate what is deleted. */
export async function purgeTopic(
  cluster: GroupClients,
  request: PurgeTopicRequest,
): Promise<PurgeTopicResponse> {
  const { name, dryRun } = request
  const purge = (on: GroupClient): Promise<PurgeTopicResponse> => storage(on)('PurgeTopic', { name, dryRun })
  const { parts, failed } = await (dryRun ? readGroups : changeGroups)(cluster, request, purge, [
    'TOPIC_NOT_FOUND',
  ])
  if (failed.length > 0)
    throw new BrokerError('INCOMPLETE', `the messages cannot be counted in ${reasonsOf(failed)}`)
  return {
    ...(parts.every(({ value }) => value.unconsumedMessages !== undefined) && {
      heldMessages: sumOf(parts, (value) => value.heldMessages ?? 0),
      unconsumedMessages: sumOf(parts, (value) => value.unconsumedMessages ?? 0),
    }),
    messages: sumOf(parts, (value) => value.messages),
    delayedMessages: sumOf(parts, (value) => value.delayedMessages),
    openTransactions: sumOf(parts, (value) => value.openTransactions),
  }
}

export async function planCompaction(
  cluster: GroupClients,
  request: PlanCompactionRequest,
): Promise<CompactionPlans> {
  const { ignoreLagging } = request
  const answers = await readGroups(cluster, request, (on) => storage(on)('PlanCompaction', { ignoreLagging }))
  return {
    plans: answers.parts.flatMap(({ group, value }) =>
      value.plans.map((plan) => ({ ...plan, brokerGroup: group })),
    ),
    coverage: coverageOf(answers),
  }
}

export async function compact(cluster: GroupClients, request: CompactRequest): Promise<CompactResponse> {
  const { target, ignoreLagging, brokerGroups } = request
  const [group, ...others] = selectGroups(cluster, brokerGroups)
  if (group === undefined || others.length > 0)
    throw new BrokerError('BAD_REQUEST', 'a compaction step needs exactly one broker group')
  return storage(cluster.on(group))('Compact', { target, ignoreLagging })
}

/** Passes a call of a restore, an export or a resend to the one broker group that it names. */
export function restoreStep<Name extends keyof StorageCalls>(
  name: Name,
): (
  cluster: GroupClients,
  request: StorageCalls[Name]['request'],
) => Promise<StorageCalls[Name]['response']> {
  return async (cluster, request) => {
    const [group, ...others] = selectGroups(cluster, request.brokerGroups)
    if (group === undefined || others.length > 0)
      throw new BrokerError('BAD_REQUEST', 'a restore step needs exactly one broker group')
    const on = cluster
      .on(group)
      .service<Record<string, { request: object; response: StorageCalls[Name]['response'] }>>(
        'dledger.v1.Storage',
      )
    return on<string>(name, { ...request, brokerGroups: [] })
  }
}

function storage(on: GroupClient): ServiceCaller<StorageCalls> {
  return on.service<StorageCalls>('dledger.v1.Storage')
}
