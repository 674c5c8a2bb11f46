/**
 * Judges how long writes paused: the longest time without an acknowledged write around each fault, against what
 * its kind may cost, and whether writes are back in time after it is healed. Pure.
 */
import { ackTimes, lasted, longestPause, type Stall } from '../../src/cli/verify/checkers/pauses.ts'
import { type HistoryEvent, isWrite } from '../history.ts'
import { type Judgement, type Machine, verdictOfSlow, worstVerdict } from '../verdict.ts'

/** What each kind of fault may cost. */
export interface AvailabilityRules {
  /** The longest pause in milliseconds of a kind, by its name; a kind that stops writes has none. */
  readonly pauseMsMax: ReadonlyMap<string, number>
  /** When the last of the faults at work was ended, a write must be acknowledged within this. A longer pause is an outage. */
  readonly backMsMax: number
  /** When the harness itself stood still, as a machine that is too busy makes it: no fault of the group. */
  readonly stalls: readonly Stall[]
  readonly machine: Machine
}

/** One fault of the history. Milliseconds of the harness's clock. */
export interface FaultWindow {
  readonly fault: string
  readonly about: string
  readonly begin: number
  readonly end: number
  /** When everything about it was put right; the end of the history if that never came. */
  readonly healed: number
}

/** The pauses of one kind of fault. `alone`: how many of its faults had no other at the same time. */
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
    // Where clients stopped writing before, the wait ends with them.
    const back = acks.find((time) => time >= end) ?? Math.max(end, lastWrite)
    if (lasted(end, back, rules.stalls) > rules.backMsMax) {
      outages.push(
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
      const list = pauseMs > rules.backMsMax ? outages : pauses
      list.push(`${window.fault} at ${at} s (${window.about}): no write was acknowledged for ${pauseMs} ms`)
    }
  }
  const told = [...kinds].map(([fault, kind]) => ({
    fault,
    ...kind,
    pauseMsMax: rules.pauseMsMax.get(fault),
  }))
  const facts = { judge: 'availability', kinds: told, windows }
  if (windows.length === 0) return { ...facts, verdict: 'unknown', stories: ['no fault was injected'] }
  const verdict = worstVerdict([
    true,
    ...outages.map(() => verdictOfSlow('outage', rules.machine)),
    ...pauses.map(() => verdictOfSlow('pause', rules.machine)),
  ])
  return { ...facts, verdict, stories: [...outages, ...pauses] }
}

/** Each fault from its begin to its end, in the order of their begins. One of a kind is open at a time. */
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

/** When a client began a write last, or heard of one. */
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
