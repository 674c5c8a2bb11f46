/**
 * Checks that no delayed message is delivered before it is due, and that without faults it is delivered soon afterwards.
 * Also reports the distribution of lateness. Pure.
 */
import type { HistoryEvent, Operation } from '../history.ts'
import { windowsOf } from './availability.ts'

export interface DelayRules {
  /** A tolerance, because clocks are read in whole milliseconds and not simultaneously. */
  readonly earlyMsMax: number
  /** The allowed lateness if no fault was active or healing since the message became due. */
  readonly lateMsMax: number
}

/** `early` and `late` are sentences. Lateness counts from when a message was both due and stored, outside faults. */
export interface DelayFindings {
  readonly early: readonly string[]
  readonly late: readonly string[]
  readonly lateness: {
    readonly count: number
    readonly p50: number
    readonly p99: number
    readonly max: number
  }
}

export function checkDelays(history: readonly HistoryEvent[], rules: DelayRules): DelayFindings {
  const operations = new Map<number, Operation>()
  const due = new Map<string, number>()
  const stored = new Map<string, number>()
  const first = new Map<string, number>()
  for (const event of history) {
    if (event.t === 'invoke') {
      operations.set(event.i, event.v)
      if (event.v.f === 'send') due.set(event.v.key, event.v.due ?? 0)
    }
    if (event.t !== 'ok') continue
    const operation = operations.get(event.ref)
    if (operation?.f === 'send') stored.set(operation.key, event.ts)
    for (const { key } of event.seen ?? []) if (!first.has(key)) first.set(key, event.ts)
  }
  const windows = windowsOf(history)
  const early: string[] = []
  const late: string[] = []
  const lateness: number[] = []
  for (const [key, seenAt] of first) {
    const dueAt = due.get(key)
    if (dueAt === undefined) continue
    if (seenAt < dueAt - rules.earlyMsMax) early.push(`${key} came ${Math.round(dueAt - seenAt)} ms early`)
    const since = Math.max(dueAt, stored.get(key) ?? seenAt)
    const disturbed = windows.some(({ begin, healed }) => begin <= seenAt && healed >= since)
    if (disturbed) continue
    const ms = Math.max(0, seenAt - since)
    lateness.push(ms)
    if (ms > rules.lateMsMax) late.push(`${key} came ${Math.round(ms)} ms late, and nothing was wrong`)
  }
  return { early, late, lateness: quantiles(lateness) }
}

function quantiles(values: number[]): DelayFindings['lateness'] {
  const sorted = values.sort((a, b) => a - b)
  const at = (part: number): number =>
    Math.round(sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? 0)
  return { count: sorted.length, p50: at(0.5), p99: at(0.99), max: at(1) }
}
