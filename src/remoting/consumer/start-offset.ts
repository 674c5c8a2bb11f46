/** Where a classic consumer group starts in a queue for which it has no offset (docs/decisions/consuming.md). */
import type { Broker } from '../../broker/broker.ts'
import { clusterStart } from '../../broker/consume/cluster-start.ts'
import type { QueueName } from '../../broker/consume/offset-operations.ts'
import { isRetryTopic } from '../../broker/machine/catalog/topics.ts'

/** The values of `consumeFromWhere` for which the client finds a start that skips nothing that it asked for. */
const CLIENT_DECIDES: ReadonlySet<string> = new Set(['CONSUME_FROM_FIRST_OFFSET', 'CONSUME_FROM_TIMESTAMP'])

/**
 * `undefined` leaves the choice to the client's `consumeFromWhere`. A start policy that an operator gave the group
 * takes precedence. As in RocketMQ, CONSUME_FROM_LAST_OFFSET starts at 0 in a queue that still has its first message,
 * so nothing is skipped in a new topic, queue or broker group.
 */
export async function startOffset(
  broker: Broker,
  name: string,
  queue: QueueName,
): Promise<number | undefined> {
  const { machine, queueReads, classic, names } = broker
  const minOffset = await queueReads.queryOffset(queue, 'beginning')
  const group = machine.group(name)
  if (isRetryTopic(queue.topic) || group?.start.from === 'earliest') return minOffset
  if (group?.start.from === 'time') return queueReads.queryOffset(queue, { time: group.start.time })
  const members = classic.consumers(name)?.members ?? []
  if (group?.start.from !== 'latest') {
    if (members.length > 0 && members.every((one) => CLIENT_DECIDES.has(one.consumeFromWhere)))
      return undefined
    if (minOffset === 0) return 0
  }
  const askedAt = broker.now()
  const copies = names.peers?.isJoined ? await names.peers.copiesOf(name, queue.topic) : undefined
  const readFrom = copies && clusterStart(group, copies, askedAt).readFrom
  // The client would take the end at the time of its rebalance, and skip what a queue received before that.
  const time = readFrom ?? (group?.start.from === 'latest' ? group.createdAt : undefined)
  return time === undefined ? undefined : queueReads.queryOffset(queue, { time })
}
