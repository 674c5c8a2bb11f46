/** The verdicts of checkers, and how they are combined. Pure. */
import type { Verdict } from '../src/cli/verify/checkers/queue.ts'

export type { Verdict }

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
  /** The machine is shared (`--ci`), so its disks may pause for reasons outside the run. */
  readonly isShared: boolean
}

/**
 * The verdict on slowness. `pause`: writes paused for longer than the fault allows, and resumed. `outage`: they did not
 * resume in time, or the group never recovered. A shared machine excuses a pause; only stalls excuse an outage.
 */
export function verdictOfSlow(
  what: 'pause' | 'outage',
  { wasStalled, isShared }: Machine,
): false | 'unknown' {
  return wasStalled || (isShared && what === 'pause') ? 'unknown' : false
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
