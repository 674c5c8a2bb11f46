/** Combines the start of a consumer group (`group-start.ts`) with the `consumeFromWhere` of its pulling clients. */
import { type QueueOffset, queueOffset } from '../../base/brand.ts'
import { clientStartsOf } from '../consume/offsets/client-starts.ts'
import { startOffset } from '../consume/offsets/group-start.ts'
import { topicStart } from '../machine/catalog/topic-start.ts'
import { isRetryTopic } from '../machine/catalog/topics.ts'
import type { QueueView, TopicView } from '../machine/view.ts'
import type { ClassicContext } from './classic-context.ts'

/** RocketMQ: heartbeatBrokerInterval. */
const HEARTBEAT_MS = 30_000

/** `undefined` leaves the choice to the client. A start that an operator gave the group or the subscription takes precedence. */
export async function pullStart(
  { view, names, reader, now }: ClassicContext,
  name: string,
  topic: TopicView,
  queue: QueueView,
): Promise<QueueOffset | undefined> {
  if (isRetryTopic(topic.name)) return queue.minOffset
  const group = view.group(name)
  const local = clientStartsOf(group)
  const hasClients = local.hasOwn || local.hasDefault
  const offered = topicStart(view, topic)
  const byDefault = offered.byDefault(queue)
  const subscription = group?.subscriptions.byTopicId.get(topic.id)
  const isByClients = (subscription?.fields.start ?? group?.start)?.from === 'default'
  const recorded = subscription?.startIn(queue)
  if (recorded !== undefined && (!isByClients || (local.hasDefault && !local.hasOwn)))
    return queueOffset(Math.max(recorded, queue.minOffset))
  if (hasClients && isByClients) {
    if (!local.hasDefault) return undefined
    // The other broker groups cannot change this answer, and one that is down would delay it.
    if (byDefault === queue.minOffset) return queue.minOffset
  }
  const start = await names.startOf(name, topic, { statesStart: true })
  // A client sends its heartbeat to one broker group after the other, and can query offsets as soon as the first lists it.
  const { hasOwn, hasDefault } = hasClients ? local : start.peerClientStarts
  if (start.policy.from === 'default' && hasOwn && !hasDefault) return undefined
  const offset = await startOffset(reader, queue, start, byDefault)
  const isAgreed = start.policy.from !== 'default' || (hasDefault && !hasOwn)
  if (isAgreed || offered.isKept || offset === queue.minOffset) return offset
  // The client may want the oldest message or the end, and only the oldest skips nothing in both cases. A client that
  // assigns itself queues creates its group with a pull before its first heartbeat, and must not get the backlog for that.
  const isStarting = group?.automatic !== undefined && now() - (start.readFrom ?? 0) < HEARTBEAT_MS
  return isStarting || offset >= queue.nextOffset ? undefined : queue.minOffset
}
