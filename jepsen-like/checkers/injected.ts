/** Checks that faults could be injected and undone, and that the group recovered after each. Pure. */
import { type Judgement, type Machine, verdictOfSlow } from '../verdict.ts'

/** The nemesis's findings for a run. The lists hold sentences. */
export interface Injected {
  /** The number of faults that were injected. */
  readonly begun: number
  /** Violations that an overloaded machine cannot explain. */
  readonly wrong: readonly string[]
  /** The group did not recover in time, or did not accept a command that starts or ends a fault. */
  readonly slow: readonly string[]
  /** Faults that failed to have their intended effect, for reasons outside the group. */
  readonly doubts: readonly string[]
}

export function checkInjected({ begun, wrong, slow, doubts }: Injected, machine: Machine): Judgement {
  const details = [...wrong, ...slow, ...doubts]
  if (wrong.length > 0) return { judge: 'nemesis', verdict: false, details }
  if (slow.length > 0) return { judge: 'nemesis', verdict: verdictOfSlow('outage', machine), details }
  if (begun === 0)
    return { judge: 'nemesis', verdict: 'unknown', details: ['no fault was injected', ...doubts] }
  return { judge: 'nemesis', verdict: doubts.length === 0 || 'unknown', details }
}
