/** Decides whether a run has passed, is repeated or has failed, and words the result for `.ci/run`. Pure. */
import { LEFT_OUT_JUDGE } from './nemesis/left-out.ts'
import type { Summary } from './report/summary.ts'

/** The exit code of an `unknown` verdict, and of a run whose group did not start in time. */
export const UNKNOWN_CODE = 2

export interface Outcome {
  readonly code: number
  /** `undefined` if the run ended without a verdict. */
  readonly summary: Summary | undefined
}

export interface Failure {
  readonly name: string
  readonly reason: string
}

/** Repeats an inconclusive run once, unless it lacks only faults that the second run would leave out too. */
export async function withOneRepeat(attempt: () => Promise<Outcome>): Promise<Outcome> {
  const first = await attempt()
  const mayHelp = failuresOf(first).some(({ name }) => name !== LEFT_OUT_JUDGE)
  return first.code === UNKNOWN_CODE && mayHelp ? attempt() : first
}

/** One failure for each checker that did not pass. Empty only if the verdict is `true` and the exit code is 0. */
export function failuresOf({ code, summary }: Outcome): Failure[] {
  const failures = (summary?.judgements ?? [])
    .filter(({ verdict }) => verdict !== true)
    .map(({ judge, verdict, stories }) => ({
      name: judge,
      reason: `${String(verdict)}: ${stories.map((story) => story.split('\n')[0]).join('; ')}`,
    }))
  if (failures.length > 0 || (code === 0 && summary?.verdict === true)) return failures
  return code === UNKNOWN_CODE
    ? [{ name: 'start', reason: 'not run, because the group did not start in time' }]
    : [{ name: 'harness', reason: `exited with code ${code}` }]
}

/** All failures of a run on one line, or an empty string if the run has passed. */
export function reasonOf(outcome: Outcome): string {
  return failuresOf(outcome)
    .map(({ name, reason }) => `${name}: ${reason}`)
    .join('; ')
}

/** The last lines of the output. */
export function resultText(passed: number, failures: readonly Failure[]): string {
  const lines = failures.map(({ name, reason }) => `FAIL ${name}: ${reason.split('\n')[0]}\n`)
  return `${lines.join('')}${passed} passed, ${failures.length} failed`
}
