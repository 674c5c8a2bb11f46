/**
 * Matches a list of deliveries with claim ranges, so that a command handles each range once.
 *
 * A range stores its messages as a bitmap, in which bit `n` stands for the offset `range.offset + n` (`range-bits.ts`).
 * A delivery holds its message if that bit is set, the attempt matches and the range is still invisible.
 */
import type { Delivery } from '../../commands.ts'
import type { MachineState } from '../../state.ts'
import type { Range } from '../consumer.ts'
import { deliveryNumber } from './delivery-number.ts'
import { RANGE_SPAN } from './range-bits.ts'

/** Adjacent deliveries of a list that hold distinct messages of one range. */
export interface HeldRun {
  readonly range: Range
  /** The messages that the run holds. Rule: a subset of `range.bits`. */
  readonly bits: number
  /** The index after the run. */
  readonly end: number
}

/**
 * The longest run from `start` on; `undefined` if the delivery there holds no message of a range. With `passesEnded`, the run
 * also includes deliveries within the range whose messages are no longer in flight.
 */
export function heldRun(
  state: MachineState,
  deliveries: readonly Delivery[],
  start: number,
  passesEnded = false,
): HeldRun | undefined {
  const { groupId, queue, offset, attempt } = deliveries[start] as Delivery
  const range = state.groups.consumer(groupId, queue)?.inFlight.rangeOf(offset)
  if (range === undefined || range.visibleAt <= state.timeWithLeader) return undefined
  // A range contains only first deliveries.
  if (attempt !== deliveryNumber(1, range.consumer.resets)) return undefined
  let bits = 0
  let end = start
  for (; end < deliveries.length; end++) {
    const next = deliveries[end] as Delivery
    if (next.queue !== queue || next.groupId !== groupId || next.attempt !== attempt) break
    const bitNumber = next.offset - range.offset
    if (bitNumber < 0 || bitNumber >= RANGE_SPAN) break
    const messageBit = 1 << bitNumber
    const isInRange = (range.bits & messageBit) !== 0
    const isDuplicate = (bits & messageBit) !== 0
    if (isInRange && !isDuplicate) bits |= messageBit
    else if (!passesEnded || range.consumer.inFlight.has(next.offset)) break
  }
  return { range, bits, end }
}
