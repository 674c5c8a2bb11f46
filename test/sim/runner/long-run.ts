/**
 * Extends a seed's settings for a campaign: a longer run, and enough client load for its time to count (`summary.ts`)
 * regardless of faults.
 */
import { Prng } from '../../../src/base/prng.ts'
import type { PaceSettings } from '../workloads/client-pace.ts'
import type { Settings } from '../core/settings.ts'

/** Slightly above the rate that counts, because clients are idle at the end of a run. */
const OPERATIONS_PER_SECOND = 22

interface Stretched extends PaceSettings {
  readonly seed: number
  readonly faultUnits: number
  readonly heartbeatTicks: number
  readonly appendEntriesMax: number
  readonly appendBytesMax: number
  readonly inflightBytesMax: number
}

/** With smaller appends, a group on slow links cannot sustain the rate. */
const ENTRIES_MIN = 100
const BYTES_MIN = 16_000

/** The same faults, for `faultUnits` on average. */
export function stretch<Drawn extends Stretched>(settings: Drawn, faultUnits: number): Drawn {
  const prng = new Prng(settings.seed * 4513 + 3)
  const ticks = new Prng(settings.seed * 4513 + 4).pick([10, 20, 30, 30])
  return {
    ...settings,
    faultUnits: prng.below(Math.round(faultUnits * 1.5), Math.round(faultUnits / 2)),
    heartbeatTicks: prng.pick([2, 3, 4]),
    tickUnits: ticks,
    tickMs: ticks * 10,
    clientCount: prng.below(160, 80),
    lateChance: 0.02,
    tableEntriesMax: prng.pick([1, 20, 500]),
    tailCacheBytesMax: prng.pick([500, 10_000, 1_000_000, 1_000_000]),
    appendEntriesMax: Math.max(settings.appendEntriesMax, ENTRIES_MIN),
    appendBytesMax: Math.max(settings.appendBytesMax, BYTES_MIN),
    inflightBytesMax: Math.max(settings.inflightBytesMax, BYTES_MIN),
    steady: { operationsPerSecond: OPERATIONS_PER_SECOND, roundUnits: prng.pick([50, 100, 200, 200]) },
  }
}

/**
 * At a steady rate, spreads the load over fewer clients, so that each acks its messages before their claims expire.
 * Also batches table writes, which would otherwise dominate the run time.
 */
export function withClientLoad(settings: Settings): Settings {
  const { clientCount, steady, tableEntriesMax } = settings
  if (steady === null) return settings
  return {
    ...settings,
    clientCount: Math.ceil(clientCount / 3),
    tableEntriesMax: Math.max(tableEntriesMax, 20),
    steady: { ...steady, roundUnits: Math.min(steady.roundUnits, 50) },
  }
}
