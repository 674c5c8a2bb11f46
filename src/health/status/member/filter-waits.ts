/** Reports, on the leader, the consumer groups that have several running filters. Reads only memory. */
import type { Problem } from '../../../base/health/problems.ts'
import { filterId, type RunningFilters } from '../../../broker/api/delivery.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { GroupView, QueueNumber } from '../../../broker/api/state.ts'
import type { ConsumerFilter, FilterWait } from '../../../rpc/generated/admin-types.ts'
import { filtersText } from '../../diagnosis/filters-text.ts'

const EXPRESSION_LENGTH_MAX = 200
const WARNINGS_MAX = 20

export function filterWarnings(broker: Broker): Problem[] {
  const warnings: Problem[] = []
  for (const group of broker.machine.groups()) {
    for (const [topic, filters] of broker.filters.of(group.id) ?? []) {
      const warning = waitWarning(broker, group, topic, filters)
      if (warning !== undefined && warnings.push(warning) >= WARNINGS_MAX) return warnings
    }
  }
  return warnings
}

/** The message of a queue that waits for a consumer with another filter, if any. A redrive waits with its topic's filters. */
export function filterWaitIn(
  { machine, filters }: Broker,
  group: GroupView,
  queue: QueueNumber,
): FilterWait | undefined {
  for (const running of filters.of(group.id)?.values() ?? []) {
    const wait = running.waits.get(queue)
    if (wait === undefined) continue
    const committed = machine.consumer(group.id, queue)?.committed ?? 0
    const stored = machine.pullOffset(group.id, queue)?.offset ?? 0
    const isPulled = group.isPulled(machine.queue(queue)?.topicId ?? 0)
    // An operator or retention may have moved the group past the message.
    if (wait.offset < Math.max(isPulled ? stored : committed, machine.queue(queue)?.minOffset ?? 0)) continue
    const awaited = running.all.findIndex(({ filter }) => filter === wait.wantedBy)
    return { offset: wait.offset, filters: describe(running, awaited) }
  }
  return undefined
}

function waitWarning(
  broker: Broker,
  group: GroupView,
  topic: string,
  filters: RunningFilters,
): Problem | undefined {
  for (const queue of filters.waits.keys()) {
    const wait = filterWaitIn(broker, group, queue)
    if (wait === undefined) continue
    const place = `${broker.machine.queue(queue)?.queueId ?? 0}@${wait.offset}`
    return {
      code: 'filter-awaited',
      topic,
      consumerGroup: group.name,
      text: `message ${place} of topic "${topic}" holds up consumer group "${group.name}", whose consumers have different filters: ${filtersText(wait.filters)}. Finish the release, or give each filter its own group`,
    }
  }
  return undefined
}

function describe({ all }: RunningFilters, awaited: number): ConsumerFilter[] {
  return all.map(({ filter, clientId }, at) => ({
    id: filterId(filter),
    expression: filter.text.expression.slice(0, EXPRESSION_LENGTH_MAX),
    clientIds: clientId === '' ? [] : [clientId],
    isAwaited: at === awaited,
  }))
}
