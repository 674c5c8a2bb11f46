/** What a judge can say, and how several judgements become one. Pure. */
import type { Verdict } from '../src/cli/verify/checkers/queue.ts'

export type { Verdict }

/** What one judge says of a run. `stories`: each violation, or why nothing can be said, in a sentence. */
export interface Judgement {
  readonly judge: string
  readonly verdict: Verdict
  readonly stories: readonly string[]
}

/** What is known of the machine that a run had. */
export interface Machine {
  /** The harness itself was seen to stand still for too much of the run (stalls.ts). */
  readonly stoodStill: boolean
  /** Others use it too (`--ci`), so that its disks pause by themselves now and then. */
  readonly isShared: boolean
}

/**
 * What slowness says. `pause`: writes paused for some seconds longer than the fault allows, and came back. `outage`: they did
 * not come back in time, or the group never became well; no shared machine excuses that unless it was seen to stand still.
 */
export function verdictOfSlow(
  what: 'pause' | 'outage',
  { stoodStill, isShared }: Machine,
): false | 'unknown' {
  return stoodStill || (isShared && what === 'pause') ? 'unknown' : false
}

/**
 * What it says that fewer writes were acknowledged than a run needs: that the group did not take them, if most were refused or
 * never answered; otherwise that the run was short, which proves nothing.
 */
export function verdictOfFew(
  acknowledged: number,
  others: number,
  machine: Pick<Machine, 'stoodStill'>,
): false | 'unknown' {
  return others > acknowledged && !machine.stoodStill ? false : 'unknown'
}

/** The worst of some verdicts: one `false` is enough, then one `unknown`. Without any it is `unknown`. */
export function worstVerdict(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.includes(false)) return false
  return verdicts.length === 0 || verdicts.includes('unknown') ? 'unknown' : true
}
