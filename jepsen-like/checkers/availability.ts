/**
 * Checks write availability. It compares the longest gap between acknowledged writes around each fault with the limit
 * for that kind of fault, and checks that writes resume in time after the fault ends. Pure.
 */
import { ackTimes, lasted, longestPause, type Stall } from '../../src/ops/verify/checkers/pauses.ts'
import { type HistoryEvent, isWrite } from '../history.ts'
import { type Judgement, type Machine, verdictOfSlow, worstVerdict } from '../verdict.ts'

/** The write pauses that faults are allowed to cause. */
export interface AvailabilityRules {
  /** The longest allowed pause in milliseconds, by fault name. A fault that stops writes has no entry. */
  readonly pauseMsMax: ReadonlyMap<string, number>
  /** A write must be acknowledged within this time after the last active fault ends. */
  readonly backMsMax: number
  /** Periods in which the harness itself stalled, as on an overloaded machine. They do not count against the group. */
  readonly stalls: readonly Stall[]
  readonly machine: Machine
}

/** One fault in the history. Times are milliseconds on the harness's clock. */
export interface FaultWindow {
  readonly fault: string
  readonly about: string
  readonly begin: number
  readonly end: number
  /** When the group had recovered from it; the end of the history if it never did. */
  readonly healed: number
}

/** The pauses of one kind of fault. `alone` counts the occurrences that overlapped no other fault. */
export interface KindPauses {
  readonly fault: string
  readonly count: number
  readonly alone: number
  readonly pauseMs: number
  readonly pauseMsMax: number | undefined
}

export interface Availability extends Judgement {
  readonly kinds: readonly KindPauses[]
  readonly windows: readonly FaultWindow[]
}

export function checkAvailability(history: readonly HistoryEvent[], rules: AvailabilityRules): Availability {
  const windows = windowsOf(history)
  const acks = ackTimes(history)
  const lastWrite = lastWriteTime(history)
  const kinds = new Map<string, { count: number; alone: number; pauseMs: number }>()
  const outages: string[] = []
  const pauses: string[] = []
  for (const window of windows) {
    const kind = kinds.get(window.fault) ?? { count: 0, alone: 0, pauseMs: 0 }
    kinds.set(window.fault, kind)
    kind.count++
    const beside = windows.filter((other) => other !== window && overlap(other, window))
    const end = Math.max(window.end, ...beside.map((other) => other.end))
    // If the clients stopped writing earlier, the wait ends with their last write.
    const back = acks.find((time) => time >= end)
    if (lasted(end, back ?? Math.max(end, lastWrite), rules.stalls) > rules.backMsMax) {
      const list = back === undefined ? outages : pauses
      list.push(
        `writes were not back ${rules.backMsMax} ms after the end of ${window.fault} (${window.about})`,
      )
    }
    if (beside.length > 0) continue
    kind.alone++
    const pauseMs = longestPause(acks, window.begin, window.healed, rules.stalls)
    kind.pauseMs = Math.max(kind.pauseMs, pauseMs)
    const allowed = rules.pauseMsMax.get(window.fault)
    if (allowed !== undefined && pauseMs > allowed) {
      const at = Math.round(window.begin / 1_000)
      pauses.push(`${window.fault} at ${at} s (${window.about}): no write was acknowledged for ${pauseMs} ms`)
    }
  }
  const summaries = [...kinds].map(([fault, kind]) => ({
    fault,
    ...kind,
    pauseMsMax: rules.pauseMsMax.get(fault),
  }))
  const facts = { judge: 'availability', kinds: summaries, windows }
  if (windows.length === 0) return { ...facts, verdict: 'unknown', details: ['no fault was injected'] }
  const verdict = worstVerdict([
    true,
    ...outages.map(() => verdictOfSlow('outage', rules.machine)),
    ...pauses.map(() => verdictOfSlow('pause', rules.machine)),
  ])
  return { ...facts, verdict, details: [...outages, ...pauses] }
}

/** The window of each fault, ordered by start. At most one fault of each kind is active at a time. */
export function windowsOf(history: readonly HistoryEvent[]): FaultWindow[] {
  const last = history.at(-1)?.ts ?? 0
  const windows: FaultWindow[] = []
  for (const event of history) {
    if (event.t !== 'nemesis') continue
    const { fault, about, ts } = event
    if (event.phase === 'begin') {
      windows.push({ fault, about, begin: ts, end: last, healed: last })
      continue
    }
    const at = windows.findLastIndex((window) => window.fault === fault)
    const window = windows[at]
    if (window === undefined) continue
    windows[at] = event.phase === 'end' ? { ...window, end: ts } : { ...window, healed: ts }
  }
  return windows
}

/** The time of the last invocation or completion of a write. */
function lastWriteTime(history: readonly HistoryEvent[]): number {
  const writes = new Set<number>()
  let last = 0
  for (const event of history) {
    if (event.t === 'invoke' && isWrite(event.v)) writes.add(event.i)
    if (event.t !== 'nemesis' && writes.has(event.t === 'invoke' ? event.i : event.ref)) last = event.ts
  }
  return last
}

function overlap(one: FaultWindow, other: FaultWindow): boolean {
  return one.begin < other.healed && other.begin < one.healed
}
