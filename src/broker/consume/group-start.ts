/**
 * Where a consumer group starts in a queue in which it has no position, for every protocol (docs/decisions/consuming.md).
 * Rule: a group skips no message that entered the queue after the group's creation, unless it has asked for a later time.
 */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import type { StartPolicy } from '../machine/commands.ts'
import type { QueueView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { offsetByTime } from '../queue/offset-by-time.ts'

export interface GroupStart {
  readonly policy: StartPolicy
  /** The group's creation in any broker group, in log time. `undefined`: the group is only being created now. */
  readonly readFrom: Millis | undefined
}

/** As in RocketMQ, a group without a start policy reads all of a queue that still has its first message. */
export async function startOffset(
  reader: MessageReader,
  queue: QueueView,
  { policy, readFrom }: GroupStart,
): Promise<QueueOffset> {
  if (policy.from === 'earliest') return queue.minOffset
  if (policy.from === 'default' && queue.minOffset === 0) return queue.minOffset
  const time = policy.from === 'time' ? policy.time : readFrom
  return time === undefined ? queue.nextOffset : offsetByTime(reader, queue, time)
}
