/**
 * Deletes the messages behind a queue's unowned range, which the minimum cannot pass. They become gaps (`base/gaps.ts`).
 *
 * A gap never contains a message that a group holds, because a reset to before the gap could not return it to the queue.
 */
import { assert } from '../../../base/assert.ts'
import {
  isInGap,
  presentCount,
  rangesOutside,
  skipGap,
  withGap,
  type Interval,
  countOutside,
} from '../../../base/gaps.ts'
import { QUEUE_GAPS_MAX, QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import { endMessages, firstUnread, setCursor } from '../consume/balance.ts'
import { lanesOf } from '../consume/claims/held-messages.ts'
import { noteWork } from '../fifo/lane-updates.ts'
import type { Queue } from '../queue/consume-queue.ts'
import type { MachineState } from '../state.ts'
import { consumersOf, forgetMovedBetween } from './move-up.ts'
import type { UnconsumedEnd } from './release-commands.ts'
import { countDeleted, passForwards } from './trim-losses.ts'

export interface GapPlan {
  /** The messages to delete, in order. */
  readonly ranges: readonly Interval[]
  /** From here on, messages that nobody holds may have to stay, because of a parked message or `QUEUE_GAPS_MAX`. */
  readonly blockedFrom: number
}

/** Which messages between the first unowned range and `end` can become gaps. Visits the claims and lanes of every group. */
export function planGaps(state: MachineState, queue: Queue | undefined, end: number): GapPlan {
  const start = queue?.unowned?.ranges[0]?.end ?? end
  if (queue === undefined || presentCount(queue, start, end) === 0) return { ranges: [], blockedFrom: end }
  let { gaps } = queue
  let blockedFrom = end
  const excluded = [...gaps, ...(queue.unowned?.ranges ?? [])]
  for (const consumer of consumersOf(state, queue)) {
    for (const { offset } of consumer.inFlight.values())
      if (offset >= start && offset < end) excluded.push({ start: offset, end: offset + 1 })
    for (const { parked } of lanesOf([consumer]))
      for (const head of parked.pageHeads((number) => (number === queue.queue ? start : Infinity)))
        blockedFrom = Math.min(blockedFrom, head.offset)
  }
  excluded.sort((one, other) => one.start - other.start)
  const ranges: Interval[] = []
  for (const range of rangesOutside(excluded, start, blockedFrom)) {
    if (gaps.length < QUEUE_GAPS_MAX || isInGap(gaps, range.start - 1)) {
      gaps = withGap(gaps, range)
      ranges.push(range)
    } else blockedFrom = Math.min(blockedFrom, range.start)
  }
  return { ranges, blockedFrom }
}

/**
 * Cuts the gaps of `planGaps` within `costMax`, in deleted pages and moved rows. Readers that have yet to receive a message
 * lose it, unless it is at or after `expiredFrom`.
 */
export function cutGaps(
  state: MachineState,
  queue: Queue,
  { end, expiredFrom }: { readonly end: number; readonly expiredFrom: number },
  costMax: number,
): { readonly cost: number; readonly isFinished: boolean } {
  let cost = 0
  for (const range of planGaps(state, queue, end).ranges) {
    for (let { start } = range; start < range.end;) {
      if (cost >= costMax) return { cost, isFinished: false }
      const countMax = (costMax - cost) * (queue.moved.size > costMax ? 1 : QUEUE_PAGE_POINTERS)
      const isExpired = start >= expiredFrom
      const stop = Math.min(range.end, start + Math.ceil(countMax), isExpired ? Infinity : expiredFrom)
      const movedBefore = queue.moved.size
      cut(state, queue, { start, end: stop }, isExpired ? 'expired' : 'lost')
      cost += Math.ceil((stop - start) / QUEUE_PAGE_POINTERS) + movedBefore - queue.moved.size
      start = stop
    }
  }
  return { cost, isFinished: true }
}

function cut(state: MachineState, queue: Queue, range: Interval, reason: UnconsumedEnd): void {
  const { start, end } = range
  assert(
    countOutside(queue.unowned?.ranges ?? [range], start, end) === end - start,
    'a gap has no unowned message',
  )
  if (reason === 'lost') countDeleted(state, queue, range)
  for (const group of state.groups.byId.values())
    endMessages(
      state,
      group,
      reason,
      presentCount(queue, Math.max(start, firstUnread(group, queue) ?? end), end),
    )
  passForwards(state, queue, range)
  state.redriven.dropBelow(queue.queue, end, start)
  state.amqp.reasons.dropBelow(queue.queue, end, start)
  state.movedBytes -= queue.mergedBytes(start, end)
  queue.cut(state.rows, range)
  assert(queue.gaps.length <= QUEUE_GAPS_MAX, 'the gaps of a queue are limited')
  queue.released = skipGap(queue.gaps, queue.released)
  queue.keptFrom = skipGap(queue.gaps, queue.keptFrom)
  state.topics.unmeasured.add(queue)
  forgetMovedBetween(state, queue, start, end)
  for (const consumer of consumersOf(state, queue)) {
    if (!isInGap(queue.gaps, consumer.cursor)) continue
    setCursor(state, consumer, skipGap(queue.gaps, consumer.cursor))
    noteWork(consumer)
  }
}
