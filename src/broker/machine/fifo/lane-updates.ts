/** Changes of lanes that need nothing of claims: what is parked, and when a lane comes up. */
import type { QueueOffset } from '../../../base/brand.ts'
import type { Claim, Consumer } from '../consume/consumer.ts'
import { type Lane, laneKeyOf, type OrderBook } from './lane.ts'
import { COUNTER_LIMITS_LEVEL } from '../levels.ts'
import { isLiteQueueId } from '../lite/lite-topics.ts'
import type { QueuePlace } from './parked.ts'
import type { MachineState } from '../state.ts'

/** No entry makes so many pages in one lane without a page that is full. */
const PAGES_PER_ENTRY = 2 ** 16
/** Page numbers repeat after this many entries, which keeps them below 2^53. */
const PAGE_CYCLE_ENTRIES = 2 ** 36

/** Puts a message behind the others of its lane. The caller lists the lane. */
export function park(state: MachineState, consumer: Consumer, lane: Lane<Claim>, offset: QueueOffset): void {
  const place = { queue: consumer.queue.queue, offset }
  if (lane.size === 0) lane.freeSince = state.ledNow
  const { appliedIndex, level } = state
  const entry = level < COUNTER_LIMITS_LEVEL ? appliedIndex : appliedIndex % PAGE_CYCLE_ENTRIES
  lane.parked.push(state.rows, place, entry * PAGES_PER_ENTRY)
  countParked(state, consumer, 1)
}

/** Takes the first parked message of a lane out. The caller lists the lane. */
export function unpark(state: MachineState, consumer: Consumer, lane: Lane<Claim>): QueuePlace | undefined {
  const place = lane.parked.shift(state.rows)
  if (place === undefined) return undefined
  countParked(state, consumer, -1)
  consumer.stranded.delete(place.offset)
  return place
}

/** Lists a lane of which a claim is new, has moved or was loaded. */
export function listInLane(state: MachineState, claim: Claim, lane: Lane<Claim>): void {
  if (lane.open[0] === claim && claim.exhausted) state.exhausted.push(claim)
  claim.consumer.book?.relist(lane)
}

/**
 * Lists a lite topic as one of which clients of the group have something to get, or have not any more. Of other queues
 * nothing.
 */
export function noteWork({ book, queue, cursor, inFlight, parked, readers }: Consumer): void {
  if (book === undefined || !isLiteQueueId(queue.queueId)) return
  const holdsSomething = cursor < queue.nextOffset || inFlight.size > 0 || parked > 0
  if (holdsSomething && readers > 0) book.work.add(queue.queue)
  else book.work.delete(queue.queue)
}

/** Ends the lane of a lite topic; the claims in it end otherwise. */
export function endLane(state: MachineState, consumer: Consumer): void {
  const { book, queue } = consumer
  const lane = book?.lanes.get(laneKeyOf(0, queue.queue))
  if (book === undefined || lane === undefined) return
  countParked(state, consumer, -lane.parked.count)
  lane.parked.clear(state.rows)
  lane.gone = true
  book.lanes.delete(lane.key)
}

/** Ends all lanes of a group in a topic; the claims in them end otherwise. */
export function endBook(state: MachineState, book: OrderBook<Claim>): void {
  for (const lane of book.lanes.values()) {
    lane.parked.clear(state.rows)
    lane.gone = true
  }
  state.parked -= book.parked
  book.parked = 0
  book.lanes.clear()
}

/** Counts what was parked, or was taken out. */
export function countParked(state: MachineState, consumer: Consumer, change: number): void {
  consumer.parked += change
  state.parked += change
  if (consumer.book !== undefined) consumer.book.parked += change
}
