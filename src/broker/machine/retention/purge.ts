/** Deletes messages at an operator's request. Unlike a trim, a purge keeps nothing for any group and counts no loss. */
import { endClaim } from '../consume/claims/claim-ownership.ts'
import type { Consumer } from '../consume/consumer.ts'
import type { Purge, PurgeTimers, Reply } from '../commands.ts'
import { dropStranded } from '../fifo/stranded.ts'
import { noteIdle } from '../lite/lite-idle.ts'
import { isLightQueue } from '../queue/light-queues.ts'
import { DONE, type MachineState } from '../state.ts'
import { claimsBefore, trimQueue, trimStep, unfinished } from './floor.ts'
import { consumersOf } from './move-up.ts'

/** Raises the minimum offsets of queues, and drops the in-flight and parked messages below them. */
export function purge(state: MachineState, command: Purge): Reply {
  let costLeft = state.bulkStepCostMax
  for (const { queue: number, minOffset } of command.queues) {
    const queue = state.topics.queues.get(number)
    // Only `trim` moves the cursors in a light queue.
    if (queue === undefined || isLightQueue(queue)) continue
    const wanted = minOffset < queue.nextOffset ? minOffset : queue.nextOffset
    if (wanted > queue.minOffset) {
      if (costLeft <= 0) return unfinished(state)
      const { min, cost } = trimStep(state, queue, wanted, costLeft)
      costLeft -= cost
      trimQueue(state, queue, min)
      if (min < wanted) return unfinished(state)
    }
    // Sorted, so that every member runs out of budget at the same consumer.
    for (const consumer of [...consumersOf(state, queue)].sort((one, other) => one.groupId - other.groupId)) {
      if (costLeft <= 0) return unfinished(state)
      costLeft -= dropTrimmed(state, consumer)
    }
    const lite = state.lite.byQueue.get(number)
    if (lite !== undefined) noteIdle(state, lite)
    // Lanes that waited for a dropped message can proceed.
    state.arrived.add(queue.topicId)
  }
  return DONE
}

/** Drops what a group holds below its queue's minimum, and returns the number of messages. */
function dropTrimmed(state: MachineState, consumer: Consumer): number {
  const before = state.inFlight + state.parked
  for (const claim of claimsBefore(consumer, consumer.queue.minOffset)) endClaim(state, claim, 'skipped')
  dropStranded(state, consumer, new Set(consumer.stranded), 'skipped')
  return before - state.inFlight - state.parked
}

/** Skips timers that have fired, were recalled or were moved since the leader read them. */
export function purgeTimers({ timers }: MachineState, command: PurgeTimers): Reply {
  for (const timer of command.timers) if (timers.holds(timer)) timers.remove(timer)
  return DONE
}
