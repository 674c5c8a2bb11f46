/** The verdicts of checkers, and how they are combined. Pure. */
import type { Verdict } from '../src/ops/verify/checkers/queue.ts'

export type { Verdict }

/** The limit of a wait for the group. It guards against a hang, so it is far above what a busy machine needs. */
export const HANG_MS = 60_000

/** One checker's result. `details` has one sentence per violation, or per reason why the result is unknown. */
export interface Judgement {
  readonly judge: string
  readonly verdict: Verdict
  readonly details: readonly string[]
}

/** The condition of the machine that executed a run. */
export interface Machine {
  /** The harness itself stalled for too much of the run (stalls.ts). */
  readonly wasStalled: boolean
  /** The machine is shared (`--ci`), so durations say nothing about the group. */
  readonly isShared: boolean
}

/**
 * The verdict on slowness. `pause`: the group recovered, but later than its bound allows. `outage`: the run stopped
 * waiting for it. A pause passes on a shared machine. Stalls make anything else inconclusive.
 */
export function verdictOfSlow(what: 'pause' | 'outage', { wasStalled, isShared }: Machine): Verdict {
  if (isShared && what === 'pause') return true
  return wasStalled && 'unknown'
}

/** Whether the machine can explain a late delivery or the timeout of a client. */
export function mayBeBusy({ wasStalled, isShared }: Machine): boolean {
  return wasStalled || isShared
}

/**
 * The verdict on too few acknowledged writes. It is false if most writes were refused or unanswered and the harness did
 * not stall. Otherwise the run proves nothing.
 */
export function verdictOfTooFewWrites(
  acknowledged: number,
  others: number,
  machine: Pick<Machine, 'wasStalled'>,
): false | 'unknown' {
  return others > acknowledged && !machine.wasStalled ? false : 'unknown'
}

/** The worst verdict: `false`, then `unknown`, then `true`. An empty list is `unknown`. */
export function worstVerdict(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.includes(false)) return false
  return verdicts.length === 0 || verdicts.includes('unknown') ? 'unknown' : true
}
