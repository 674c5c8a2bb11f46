/**
 * What groups still need of messages that retention passes: in flight or parked before the minimum of their queue. The
 * leader has it appended again; what is not ends with the floor.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { GroupId } from '../commands.ts'
import type { Consumer } from '../consume/consumer.ts'
import { claimsBefore } from './floor.ts'
import type { QueuePlace } from '../fifo/parked.ts'
import type { MachineState } from '../state.ts'
import { DEAD_LETTER_PREFIX, isDeadLetterTopic, isRetryTopic, RETRY_PREFIX } from '../catalog/topics.ts'

/**
 * First what is in flight, then what is parked. A message that several groups need comes several times. What could be
 * handed out before `since` (time in which somebody led) and was not is left out, as any message is that nobody came for: else a consumer that died
 * with a message, and never comes back, would keep it for good. With `groupId`, only what that group needs.
 */
export function* neededMessages(
  state: MachineState,
  since: Millis,
  groupId?: GroupId,
): Generator<QueuePlace> {
  for (const consumer of consumers(state, groupId)) {
    const { queue, minOffset } = consumer.queue
    for (const claim of claimsBefore(consumer, minOffset)) {
      // A message in a lane is deliverable only when the whole lane is.
      const { visibleAt } = claim.lane ?? claim
      if (visibleAt >= since) yield { queue, offset: claim.offset }
    }
  }
  for (const consumer of consumers(state, groupId)) {
    if (consumer.stranded.size === 0) continue
    const left = leftInLanes(consumer, since)
    for (const offset of consumer.stranded)
      if (!left.has(offset)) yield { queue: consumer.queue.queue, offset }
  }
}

/** What is parked before the minimum in lanes that could go on before `since`. */
function leftInLanes({ book, queue }: Consumer, since: Millis): ReadonlySet<QueueOffset> {
  const left = new Set<QueueOffset>()
  for (const lane of book?.lanes.values() ?? []) {
    if (lane.visibleAt >= since) continue
    for (const offset of lane.parked.between(queue.queue, 0 as QueueOffset, queue.minOffset)) left.add(offset)
  }
  return left
}

function* consumers({ groups }: MachineState, groupId: GroupId | undefined): Generator<Consumer> {
  if (groupId !== undefined) yield* groups.byId.get(groupId)?.consumers.values() ?? []
  else for (const group of groups.byId.values()) yield* group.consumers.values()
}

/** The name of the group whose dead letters or redriven messages a topic holds; `undefined` for other topics. */
export function ownerGroupOf(topic: string): string | undefined {
  if (isDeadLetterTopic(topic)) return topic.slice(DEAD_LETTER_PREFIX.length)
  return isRetryTopic(topic) ? topic.slice(RETRY_PREFIX.length).split('+')[0] : undefined
}
