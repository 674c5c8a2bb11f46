/**
 * The trimmed messages that groups still need: those in flight or parked below their queue's minimum. The leader moves
 * them up. Any that it does not move are dropped when the floor passes them.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { appendTo } from '../../../base/collections.ts'
import type { GroupId, QueueNumber } from '../commands.ts'
import type { Consumer } from '../consume/consumer.ts'
import { claimsBefore } from './floor.ts'
import type { QueuePlace } from '../fifo/parked.ts'
import type { MachineState } from '../state.ts'

/**
 * Yields in-flight messages, then parked ones, once for each group that needs them. Messages that have been deliverable
 * since before `since` (on the `timeWithLeader` clock) are omitted and expire like any other unconsumed message; otherwise a consumer
 * that crashed and never returned would retain them forever. `groupId` restricts the result to one group.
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

export function strandedGroups(state: MachineState): Map<QueueNumber, GroupId[]> {
  const found = new Map<QueueNumber, GroupId[]>()
  for (const consumer of consumers(state, undefined)) {
    const { queue, groupId, stranded, inFlight } = consumer
    const hasClaims = inFlight.size > 0 && claimsBefore(consumer, queue.minOffset).next().done !== true
    if (hasClaims || stranded.size > 0) appendTo(found, queue.queue, groupId)
  }
  return found
}

/** The stranded messages in lanes that have been ready to deliver since before `since`. */
function leftInLanes({ laneSet, queue }: Consumer, since: Millis): ReadonlySet<QueueOffset> {
  const left = new Set<QueueOffset>()
  for (const lane of laneSet?.lanes.values() ?? []) {
    if (lane.visibleAt >= since) continue
    for (const offset of lane.parked.between(queue.queue, 0 as QueueOffset, queue.minOffset)) left.add(offset)
  }
  return left
}

function* consumers({ groups }: MachineState, groupId: GroupId | undefined): Generator<Consumer> {
  if (groupId !== undefined) yield* groups.byId.get(groupId)?.consumers.values() ?? []
  else for (const group of groups.byId.values()) yield* group.consumers.values()
}
