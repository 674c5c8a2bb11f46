/** Turns the terms that a group remembers into the bars and rows of its election timeline. Pure. */
import type { LeaderTerm } from '../../../../rpc/generated/monitor-types.ts'

/** A term with a leader. */
export interface Tenure {
  readonly term: number
  readonly leaderId: number
  readonly cause: string
  readonly startMs: number
  /** `undefined` while it lasts. */
  readonly endMs: number | undefined
  /** The time between the end of the previous tenure and this one; `undefined` for the first. */
  readonly leaderlessMs: number | undefined
}

/** A span of the timeline. `left` and `width` are shares of the whole, from 0 to 1. */
export interface Bar {
  /** 0 for a time without a leader. */
  readonly leaderId: number
  readonly term: number
  readonly left: number
  readonly width: number
}

/** Oldest first. Members' clocks and observations differ, so a tenure is cut off where the next one starts. */
export function tenuresOf(terms: readonly LeaderTerm[], group: string): Tenure[] {
  const led = terms.filter((one) => one.group === group && one.leaderId !== 0).sort((a, b) => a.term - b.term)
  return led.map(({ term, leaderId, cause, startMs, endMs }, at) => {
    const next = led[at + 1]
    const previous = led[at - 1]
    return {
      term,
      leaderId,
      cause,
      startMs,
      endMs: next === undefined ? endMs : Math.max(startMs, Math.min(endMs ?? Infinity, next.startMs)),
      leaderlessMs: previous?.endMs === undefined ? undefined : Math.max(0, startMs - previous.endMs),
    }
  })
}

/** The tenures and the gaps between them, from the start of the first tenure to `nowMs`. */
export function barsOf(tenures: readonly Tenure[], nowMs: number): Bar[] {
  const firstMs = Math.min(...tenures.map(({ startMs }) => startMs))
  const spanMs = Math.max(1, nowMs - firstMs)
  const share = (ms: number): number => Math.min(1, Math.max(0, (ms - firstMs) / spanMs))
  return tenures.flatMap(({ leaderId, term, startMs, endMs = nowMs }, at) => {
    const [start, end, next] = [share(startMs), share(endMs), share(tenures[at + 1]?.startMs ?? nowMs)]
    const tenure = { leaderId, term, left: start, width: Math.max(0, end - start) }
    return next > end ? [tenure, { leaderId: 0, term, left: end, width: next - end }] : [tenure]
  })
}
