/** Checks that faults could be injected and undone, and that the group recovered after each. Pure. */
import { type Judgement, type Machine, verdictOfSlow, worstVerdict } from '../verdict.ts'

/** The nemesis's findings for a run. The lists hold sentences. */
export interface Injected {
  /** The number of faults that were injected. */
  readonly begun: number
  /** Violations that an overloaded machine cannot explain. */
  readonly wrong: readonly string[]
  /** The group did not recover in time, or did not accept a command that starts or ends a fault. */
  readonly slow: readonly string[]
  /** The group recovered, but later than its bound allows. */
  readonly late: readonly string[]
  /** Faults that failed to have their intended effect, for reasons outside the group. */
  readonly doubts: readonly string[]
}

export function checkInjected({ begun, wrong, slow, late, doubts }: Injected, machine: Machine): Judgement {
  const unproven = begun === 0 ? ['no fault was injected', ...doubts] : doubts
  const verdict = worstVerdict([
    wrong.length === 0,
    slow.length === 0 || verdictOfSlow('outage', machine),
    late.length === 0 || verdictOfSlow('pause', machine),
    unproven.length === 0 || 'unknown',
  ])
  return { judge: 'nemesis', verdict, details: [...wrong, ...slow, ...unproven, ...late] }
}
