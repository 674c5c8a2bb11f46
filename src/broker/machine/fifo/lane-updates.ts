/** Lane updates that do not change claims: parking, unparking and scheduling. */
import type { QueueOffset } from '../../../base/brand.ts'
import type { Claim, Consumer } from '../consume/consumer.ts'
import { listExhausted } from '../consume/dead-letters/last-attempt-grace.ts'
import { isLiteQueue } from '../lite/lite-queue-id.ts'
import { type Lane, laneKeyOf, type LaneSet } from './lane.ts'
import { LEGACY_FIFO } from './legacy.ts'
import type { QueuePlace } from './parked.ts'
import type { MachineState } from '../state.ts'

/** One entry cannot create this many pages in one lane without filling one. */
const PAGES_PER_ENTRY = 2 ** 16
/** Page numbers repeat after this many entries, which keeps them below 2^53. */
const PAGE_CYCLE_ENTRIES = 2 ** 36

/** Appends a message to its lane's parked list. The caller must relist the lane. */
export function park(state: MachineState, consumer: Consumer, lane: Lane<Claim>, offset: QueueOffset): void {
  const place = { queue: consumer.queue.queue, offset }
  if (lane.size === 0) lane.freeSince = state.timeWithLeader
  const { appliedIndex, level } = state
  const entry = appliedIndex % (LEGACY_FIFO[level]?.pageCycleEntries ?? PAGE_CYCLE_ENTRIES)
  lane.parked.push(state.rows, place, entry * PAGES_PER_ENTRY)
  countParked(state, consumer, 1)
}

/** Removes the first parked message of a lane. The caller must relist the lane. */
export function unpark(state: MachineState, consumer: Consumer, lane: Lane<Claim>): QueuePlace | undefined {
  const place = lane.parked.shift(state.rows)
  if (place === undefined) return undefined
  countParked(state, consumer, -1)
  consumer.stranded.delete(place.offset)
  return place
}

/** Relists a lane after one of its claims was added, rescheduled or loaded. */
export function listInLane(state: MachineState, claim: Claim, lane: Lane<Claim>): void {
  if (lane.open[0] === claim && claim.exhausted) listExhausted(state, claim)
  claim.consumer.laneSet?.relist(lane)
}

/** Updates whether a lite topic has work for the group's clients (`LaneSet.work`). Ignores other queues. */
export function noteWork({ group, laneSet, queue, cursor, inFlight, parked, readers }: Consumer): void {
  if (laneSet === undefined || !isLiteQueue(queue)) return
  const hasNew = cursor < queue.nextOffset
  const hasLane = inFlight.size > 0 || parked > 0
  const hasWork = group.isWildcard ? hasNew && !hasLane : readers > 0 && (hasNew || hasLane)
  if (hasWork) laneSet.work.add(queue.queue)
  else laneSet.work.delete(queue.queue)
}

/** Deletes the lane of a lite topic. The caller removes its claims. */
export function endLane(state: MachineState, consumer: Consumer): void {
  const { laneSet, queue } = consumer
  const lane = laneSet?.lanes.get(laneKeyOf(0, queue.queue))
  if (laneSet === undefined || lane === undefined) return
  countParked(state, consumer, -lane.parked.count)
  lane.parked.clear(state.rows)
  lane.gone = true
  laneSet.lanes.delete(lane.key)
}

/** Deletes all lanes of a group in a topic. The caller removes their claims. */
export function endLaneSet(state: MachineState, laneSet: LaneSet<Claim>): void {
  for (const lane of laneSet.lanes.values()) {
    lane.parked.clear(state.rows)
    lane.gone = true
  }
  state.parked -= laneSet.parked
  laneSet.parked = 0
  laneSet.lanes.clear()
}

/** Adjusts the counts of parked messages. */
export function countParked(state: MachineState, consumer: Consumer, change: number): void {
  consumer.parked += change
  state.parked += change
  if (consumer.laneSet !== undefined) consumer.laneSet.parked += change
}
