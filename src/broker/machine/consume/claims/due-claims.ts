/** Lists the messages of a heap of claims and ranges that are visible. */
import type { ClaimHeap } from './claim-heap.ts'
import type { Claim, Range } from '../consumer.ts'
import { RANGE_SPAN } from './range-bits.ts'

/**
 * At most `max` claims that are visible at `time`, by deadline and offset. In the heap of one queue, the result for a larger
 * `max` starts with the same claims, which the planner relies on.
 */
export function dueClaims(heap: ClaimHeap<Claim | Range>, time: number, max: number): Claim[] {
  const popped: (Claim | Range)[] = []
  const claims: Claim[] = []
  // Claims that have left the last range can precede its messages, but follow it in the heap.
  while (claims.length < max + RANGE_SPAN) {
    const top = heap.peek()
    if (top === undefined || top.visibleAt > time) break
    heap.pop()
    popped.push(top)
    claims.push(...top.claims())
  }
  for (const one of popped) heap.push(one)
  return claims.length === 0 ? claims : claims.sort(byDeadline).slice(0, max)
}

function byDeadline(one: Claim, other: Claim): number {
  return one.visibleAt - other.visibleAt || one.offset - other.offset
}
