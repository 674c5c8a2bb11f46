/**
 * Decides whether a series of samples levels off. The first quarter of a run is its warm-up. Each other quarter is
 * reduced to one quantile, which the phase of a sawtooth does not affect.
 */
import { planMemory } from '../../../src/base/memory/memory-plan.ts'
import { MEMORY_LIMIT_BYTES, MIB } from './plan.ts'

export interface Point {
  readonly atMs: number
  readonly value: number
}

interface Rule {
  readonly unit: string
  readonly quantile: number
  /** The allowed growth from the second quarter to the last is `slack`, plus `share` of the second quarter's level. */
  readonly slack: number
  readonly share: number
  /** A series that does not grow in both steps may grow by this multiple, as when the load of the host changes once. */
  readonly stepFactor: number
  /** Further allowed growth, for caches that the warm-up does not fill. */
  readonly unfilled?: number
}

// A server drops its caches and shrinks its heap only while it is quiet, which depends on the speed of the host.
// That moves the troughs more than the peaks.
const RSS = { unit: 'MiB', quantile: 0.9, slack: 48, share: 0, stepFactor: 3 } as const

export const RULES = {
  rss: RSS,
  rssUnlimited: { ...RSS, unfilled: (cacheBytesOf(0) - cacheBytesOf(MEMORY_LIMIT_BYTES)) / MIB },
  // The troughs of the old generation are the live objects, so they show a leak that the caches hide in the RSS.
  heap: { unit: 'MiB', quantile: 0.05, slack: 6, share: 0, stepFactor: 3 },
  files: { unit: 'open', quantile: 0.5, slack: 6, share: 0, stepFactor: 3 },
  data: { unit: 'MiB', quantile: 0.9, slack: 32, share: 0, stepFactor: 3 },
  // Retention deletes log to make room for the tables and the index, so their growth does not show in `data`.
  // Each of the two LevelDB stores keeps replaced rows until it compacts them.
  derived: { unit: 'MiB', quantile: 0.1, slack: 12, share: 0, stepFactor: 2 },
  backups: { unit: 'MiB', quantile: 0.9, slack: 0, share: 0.2, stepFactor: 2 },
  // Other jobs can slow the host threefold. They only add time, so the fastest samples say most about the broker.
  latency: { unit: 'ms', quantile: 0.1, slack: 5, share: 2, stepFactor: 2 },
} as const satisfies Record<string, Rule>

export type Measure = keyof typeof RULES

export interface Verdict {
  readonly outcome: 'level' | 'grows' | 'too few samples'
  /** The levels of the second, third and last quarter. */
  readonly levels: readonly number[]
  /** The highest level of the last quarter that passes. */
  readonly limit: number
}

const SAMPLES_PER_QUARTER_MIN = 20
/** Growth is steady if each of the two steps has at least this share of it. */
const STEADY_SHARE = 1 / 4

export function judge(measure: Measure, points: readonly Point[], durationMs: number): Verdict {
  const rule: Rule = RULES[measure]
  const quarters = [1, 2, 3].map((quarter) =>
    points.filter(({ atMs }) => Math.floor((4 * atMs) / durationMs) === quarter).map(({ value }) => value),
  )
  const levels = quarters.map((values) => quantile(values, rule.quantile))
  const [early = NaN, middle = NaN, late = NaN] = levels
  const isSteady = Math.min(middle - early, late - middle) >= STEADY_SHARE * (late - early)
  const growthMax = (rule.slack + rule.share * early) * (isSteady ? 1 : rule.stepFactor)
  const limit = early + growthMax + (rule.unfilled ?? 0)
  if (quarters.some((values) => values.length < SAMPLES_PER_QUARTER_MIN))
    return { outcome: 'too few samples', levels, limit }
  return { outcome: late <= limit ? 'level' : 'grows', levels, limit }
}

/** NaN if there are no values. */
export function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(share * values.length)] ?? NaN
}

/** The total size of the caches that depend on a member's memory limit. */
function cacheBytesOf(limitBytes: number): number {
  const { tailCacheBytes, readCacheBytes, spareBufferBytes } = planMemory(limitBytes)
  return tailCacheBytes + readCacheBytes + spareBufferBytes
}
