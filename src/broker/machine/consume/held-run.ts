/** Matches a list of deliveries with claim ranges, so that a command handles each range once. */
import type { Delivery } from '../commands.ts'
import type { MachineState } from '../state.ts'
import type { Range } from './consumer.ts'
import { deliveryNumber } from './delivery-number.ts'
import { RANGE_SPAN } from './range-bits.ts'

/** Adjacent deliveries of a list that hold distinct messages of one range. */
export interface HeldRun {
  readonly range: Range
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
  if (attempt !== deliveryNumber(1, range.consumer.resets)) return undefined
  let bits = 0
  let end = start
  for (; end < deliveries.length; end++) {
    const next = deliveries[end] as Delivery
    if (next.queue !== queue || next.groupId !== groupId || next.attempt !== attempt) break
    const index = next.offset - range.offset
    if (index < 0 || index >= RANGE_SPAN) break
    if ((range.bits & ~bits & (1 << index)) !== 0) bits |= 1 << index
    else if (!passesEnded || range.consumer.inFlight.has(next.offset)) break
  }
  return { range, bits, end }
}
