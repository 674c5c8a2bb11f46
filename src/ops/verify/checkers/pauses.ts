/** Measures how long writes paused in a history. Pure. */
import { type HistoryEvent, isWrite } from './history.ts'

/** An interval in which the measuring process itself did not run. */
export interface Stall {
  readonly begin: number
  readonly end: number
}

/**
 * The longest time without an ack from `begin` on that begins before `end`, less the stalls within it. What was missing
 * before is not this fault's.
 */
export function longestPause(
  acks: readonly number[],
  begin: number,
  end: number,
  stalls: readonly Stall[] = [],
): number {
  const near = stalls.filter((stall) => stall.end > begin && stall.begin < end)
  let before = begin
  let longest = 0
  for (const time of acks) {
    if (time < begin) continue
    if (before >= end) break
    longest = Math.max(longest, lasted(before, time, near))
    before = time
  }
  if (before < end) longest = Math.max(longest, lasted(before, end, near))
  return Math.round(longest)
}

/** The time between two moments, less the stalls within it. */
export function lasted(from: number, to: number, stalls: readonly Stall[]): number {
  return stalls.reduce(
    (ms, stall) => ms - Math.max(0, Math.min(stall.end, to) - Math.max(stall.begin, from)),
    to - from,
  )
}

/** When writes were acknowledged, in order. */
export function ackTimes(history: readonly HistoryEvent[]): number[] {
  const writes = new Set<number>()
  const times: number[] = []
  for (const event of history) {
    if (event.t === 'invoke' && isWrite(event.v)) writes.add(event.i)
    else if (event.t === 'ok' && writes.has(event.ref)) times.push(event.ts)
  }
  return times
}
