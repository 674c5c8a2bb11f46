/** The coverage targets that a campaign must meet for its verdict to be meaningful. Pure. */
import type { Summary } from '../report/summary.ts'

const FAULTS_MIN = 100
const OPERATIONS_MIN = 100_000
const POWER_CUTS_MIN = 5
const ON_LEADERS_MIN = 2
const IMPORTANT_SHARE_MIN = 0.5
const UNKNOWN_PERCENT_MAX = 1

/** A measured value and its bound. */
export interface CoverageTarget {
  readonly what: string
  readonly value: number
  readonly bound: number
  readonly isMet: boolean
}

/**
 * A run with an unknown verdict proves nothing and is not counted, except for its operations of unknown outcome, which
 * may be the cause. `runsMin` is the planned number of runs; `leaderKinds` are the faults that target leaders.
 */
export function coverageTargetsOf(
  runs: readonly Summary[],
  runsMin: number,
  leaderKinds: readonly string[],
): readonly CoverageTarget[] {
  const judged = runs.filter(({ verdict }) => verdict !== 'unknown')
  const faults = judged.flatMap((run) => run.faults)
  const timesOf = (name: string): number => faults.filter((fault) => fault.name === name).length
  const important = faults.filter(({ target }) => ['leader', 'majority', 'all'].includes(target)).length
  const atLeast = (what: string, value: number, bound: number): CoverageTarget => ({
    what,
    value,
    bound,
    isMet: value >= bound,
  })
  const atMost = (what: string, value: number, bound: number): CoverageTarget => ({
    what,
    value,
    bound,
    isMet: value <= bound,
  })
  const sumOf = (of: readonly Summary[], count: (run: Summary) => number): number =>
    of.reduce((sum, run) => sum + count(run), 0)
  return [
    atLeast('runs that were judged', judged.length, runsMin),
    atLeast('faults', faults.length, FAULTS_MIN),
    atLeast(
      'share of them on a leader or a majority',
      important / Math.max(1, faults.length),
      IMPORTANT_SHARE_MIN,
    ),
    atLeast(
      'times that the rarest fault hit a leader',
      Math.min(...leaderKinds.map(timesOf)),
      ON_LEADERS_MIN,
    ),
    atLeast('power cuts of all members', timesOf('power-cut-all'), POWER_CUTS_MIN),
    atLeast(
      'operations acknowledged',
      sumOf(judged, (run) => run.operations),
      OPERATIONS_MIN,
    ),
    atMost(
      'percent of operations of unknown outcome',
      (100 * sumOf(runs, (run) => run.unknown)) /
        Math.max(
          1,
          sumOf(runs, (run) => run.changes),
        ),
      UNKNOWN_PERCENT_MAX,
    ),
  ]
}
