/** Combines the start of a consumer group (`group-start.ts`) with the `consumeFromWhere` of its pulling clients. */
import type { QueueOffset } from '../../base/brand.ts'
import { startOffset } from '../consume/group-start.ts'
import { isRetryTopic } from '../machine/catalog/topics.ts'
import type { QueueView, TopicView } from '../machine/view.ts'
import type { ClassicContext } from './classic-context.ts'
import { topicStart } from '../machine/catalog/start-reading.ts'

/** The values of `consumeFromWhere` with which a client asks for a start of its own. */
const OWN_STARTS: ReadonlySet<string> = new Set(['CONSUME_FROM_FIRST_OFFSET', 'CONSUME_FROM_TIMESTAMP'])
/** RocketMQ: heartbeatBrokerInterval. */
const HEARTBEAT_MS = 30_000

/** `undefined` leaves the choice to the client. A start policy that an operator gave the group takes precedence. */
export async function pullStart(
  { view, names, reader, now }: ClassicContext,
  name: string,
  topic: TopicView,
  queue: QueueView,
): Promise<QueueOffset | undefined> {
  if (isRetryTopic(topic.name)) return queue.minOffset
  const group = view.group(name)
  const members = group?.classic?.members ?? []
  const asking = members.filter(({ consumeFromWhere }) => OWN_STARTS.has(consumeFromWhere)).length
  const offered = topicStart(view, topic)
  const byDefault = offered.byDefault(queue)
  if (group?.start.from === 'default') {
    if (asking > 0 && asking === members.length) return undefined
    // The other broker groups cannot change this answer, and one that is down would delay it.
    if (byDefault === queue.minOffset) return queue.minOffset
  }
  const start = await names.startOf(name, topic)
  const offset = await startOffset(reader, queue, start, byDefault)
  const isAgreed = start.policy.from !== 'default' || (members.length > 0 && asking === 0)
  if (isAgreed || offered.isKept || offset === queue.minOffset) return offset
  // The client may want the oldest message or the end, and only the oldest skips nothing in both cases. A client that
  // assigns itself queues creates its group with a pull before its first heartbeat, and must not get the backlog for that.
  const isStarting = group?.automatic !== undefined && now() - (start.readFrom ?? 0) < HEARTBEAT_MS
  return isStarting || offset >= queue.nextOffset ? undefined : queue.minOffset
}
