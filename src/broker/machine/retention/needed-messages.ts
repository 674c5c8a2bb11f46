/**
 * The trimmed messages that groups still need: those in flight or parked below their queue's minimum. The leader moves
 * them up. Any that it does not move are dropped when the floor passes them.
 */
import { appendTo } from '../../../base/collections.ts'
import type { GroupId, QueueNumber } from '../commands.ts'
import type { Consumer } from '../consume/consumer.ts'
import { claimsBefore } from './floor.ts'
import type { QueuePlace } from '../fifo/parked.ts'
import type { MachineState } from '../state.ts'

/** Yields in-flight messages, then parked ones, once for each group that needs them. `groupId` selects one group. */
export function* neededMessages(state: MachineState, groupId?: GroupId): Generator<QueuePlace> {
  for (const consumer of consumers(state, groupId)) {
    const { queue, minOffset } = consumer.queue
    for (const { offset } of claimsBefore(consumer, minOffset)) yield { queue, offset }
  }
  for (const { queue, stranded } of consumers(state, groupId))
    for (const offset of stranded) yield { queue: queue.queue, offset }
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

function* consumers({ groups }: MachineState, groupId: GroupId | undefined): Generator<Consumer> {
  if (groupId !== undefined) yield* groups.byId.get(groupId)?.consumers.values() ?? []
  else for (const group of groups.byId.values()) yield* group.consumers.values()
}
