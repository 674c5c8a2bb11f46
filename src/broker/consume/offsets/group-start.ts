/**
 * Where a consumer group starts in a queue in which it has no position, for every protocol (docs/decisions/consuming.md).
 * Rule: a group skips no message that entered the queue after the group's creation, unless it has asked for a later time.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { StartPolicy } from '../../machine/commands.ts'
import type { QueueView } from '../../machine/view.ts'
import type { MessageReader } from '../../queue/message-reader.ts'
import { offsetByTime } from '../../queue/offset-by-time.ts'

export interface GroupStart {
  readonly policy: StartPolicy
  /** The group's creation in any broker group, in log time. `undefined`: the group is only being created now. */
  readonly readFrom: Millis | undefined
}

/** `byDefault` is the queue's `TopicStart.byDefault`, which decides for a group without a start policy. */
export async function startOffset(
  reader: MessageReader,
  queue: QueueView,
  { policy, readFrom }: GroupStart,
  byDefault: QueueOffset | undefined,
): Promise<QueueOffset> {
  if (policy.from === 'earliest') return queue.minOffset
  const latest = (policy.from === 'default' ? byDefault : undefined) ?? queue.nextOffset
  const time = policy.from === 'time' ? policy.time : readFrom
  if (time === undefined || latest === queue.minOffset) return latest
  const byTime = await offsetByTime(reader, queue, time)
  return byTime < latest ? byTime : latest
}
