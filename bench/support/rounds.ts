/** Interleaved rounds, and ratios that compare the runs of one round with each other. */
import { median, short } from './report.ts'

/** Returns the runs of each subject by round. A first round warms up and is discarded. */
export async function interleave<Subject, Run>(
  subjects: readonly Subject[],
  rounds: number,
  measure: (subject: Subject) => Promise<Run>,
): Promise<Run[][]> {
  const runs = subjects.map((): Run[] => [])
  const entries = [...subjects.entries()]
  for (let round = 0; round <= rounds; round++) {
    console.log(round === 0 ? 'warm-up' : `round ${round} of ${rounds}`)
    // The order alternates, so that a drift in the machine's speed favors no subject.
    for (const [n, subject] of round % 2 === 0 ? entries : entries.toReversed()) {
      const run = await measure(subject)
      if (round > 0) runs[n]?.push(run)
    }
  }
  return runs
}

/** The ratio of the two values of each round. */
export function ratiosOf(values: readonly number[], references: readonly number[]): number[] {
  return values.map((value, round) => value / (references[round] ?? Number.NaN))
}

/** The median and the range: `1.02 (0.97 to 1.10)`. */
export function spreadOf(values: readonly number[]): string {
  return `${short(median(values))} (${short(Math.min(...values))} to ${short(Math.max(...values))})`
}
