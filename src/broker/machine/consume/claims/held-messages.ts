/** Lists what a group has in flight or parked. */
import type { QueueOffset } from '../../../../base/brand.ts'
import type { Interval } from '../../../../base/gaps.ts'
import { type Lane, laneKeyOf } from '../../fifo/lane.ts'
import { isLiteQueue } from '../../lite/lite-queue-id.ts'
import type { QueueNumber } from '../../primitives.ts'
import type { MachineState } from '../../state.ts'
import type { Claim, Consumer } from '../consumer.ts'

/** The unconsumed messages of a position that are in flight or parked, in no particular order. Visits all its lanes. */
export function* heldOffsets(consumer: Consumer | undefined): Generator<QueueOffset> {
  if (consumer === undefined) return
  const { inFlight, queue, cursor } = consumer
  for (const { offset, acked } of inFlight.values()) if (!acked) yield offset
  for (const { parked } of lanesOf([consumer]))
    if (parked.firstOf(queue.queue) !== undefined)
      yield* parked.between(queue.queue, 0 as QueueOffset, cursor)
}

/** Whether a position has messages in lanes. Visits its claims. */
export function holdsInLanes({ parked, inFlight }: Consumer): boolean {
  if (parked > 0) return true
  for (const { lane } of inFlight.outsideRanges()) if (lane !== undefined) return true
  return false
}

/** Ranges that cover the held messages from the queue's minimum on. Visits the pages of parked messages, but not each message. */
export function* heldSpans(consumer: Consumer): Generator<Interval> {
  const { queue, minOffset } = consumer.queue
  for (const { offset, acked } of consumer.inFlight.values())
    if (!acked && offset >= minOffset) yield { start: offset, end: offset + 1 }
  for (const { parked } of lanesOf([consumer])) yield* parked.spans(queue, minOffset)
}

/** For each queue that shares lanes with a position: the first parked offset from the queue's release mark on. */
export function firstParkedFromMarks({ topics }: MachineState, consumer: Consumer): Map<QueueNumber, number> {
  const firsts = new Map<QueueNumber, number>()
  const markOf = (queue: QueueNumber): number => topics.queues.get(queue)?.released ?? 0
  for (const { parked } of lanesOf([consumer]))
    for (const { queue, offset } of parked.pageHeads(markOf))
      firsts.set(queue, Math.min(offset, firsts.get(queue) ?? offset))
  return firsts
}

/** The lanes in which these positions have parked messages. The queues of a topic share lanes, but a lite topic has its own. */
export function* lanesOf(consumers: readonly Consumer[]): Generator<Lane<Claim>> {
  const seen = new Set<Consumer['laneSet']>()
  for (const { laneSet, queue, parked } of consumers) {
    if (laneSet === undefined || parked === 0 || seen.has(laneSet)) continue
    if (isLiteQueue(queue)) {
      const lane = laneSet.lanes.get(laneKeyOf(0, queue.queue))
      if (lane !== undefined) yield lane
      continue
    }
    seen.add(laneSet)
    yield* laneSet.lanes.values()
  }
}
