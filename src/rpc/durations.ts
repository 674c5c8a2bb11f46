/** Converts durations and timestamps of apache.rocketmq.v2, which share a shape, to and from milliseconds. Pure. */
import type { Duration } from './generated/apache-definition.ts'

/** Whole milliseconds, rounded down and clamped to the safe integers. May be negative; `undefined` if absent. */
export function durationMs(duration: Duration | null | undefined): number | undefined {
  if (duration === null || duration === undefined) return undefined
  const ms = duration.seconds * 1000 + Math.floor(duration.nanos / 1_000_000)
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(ms, Number.MAX_SAFE_INTEGER))
}

/** A duration of 0 or more milliseconds, or a time in milliseconds since 1970. */
export function durationOf(ms: number): Duration {
  return { seconds: Math.floor(ms / 1000), nanos: Math.round((ms % 1000) * 1_000_000) }
}
