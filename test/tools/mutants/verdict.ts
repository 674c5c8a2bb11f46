/** Decides what a run of one test file says about a mutant. */

export type Verdict =
  | { readonly type: 'failed'; readonly test: string; readonly error: string }
  | { readonly type: 'passed' }
  /** No test has the selected name. */
  | { readonly type: 'empty' }
  /** An error outside every test, such as a file that does not load, proves nothing. */
  | { readonly type: 'error'; readonly reason: string }
  /** A timeout or a crash proves nothing either, and ends the trial of the mutant. */
  | { readonly type: 'broken'; readonly reason: string }

export interface TestResult {
  readonly name: string
  readonly state: 'passed' | 'failed' | 'skipped' | 'pending'
  readonly error: string
}

const TIMEOUT = /^(Test|Hook) timed out in /

/** `errors` are those that belong to no test. */
export function verdictOf(file: string, tests: readonly TestResult[], errors: readonly string[]): Verdict {
  const failed = tests.find(({ state }) => state === 'failed')
  if (failed !== undefined) {
    if (TIMEOUT.test(failed.error)) return { type: 'broken', reason: `${file} > ${failed.name}: timed out` }
    return { type: 'failed', test: failed.name, error: failed.error.split('\n', 1).join('') }
  }
  if (tests.some(({ state }) => state === 'pending'))
    return { type: 'broken', reason: `${file}: the tests did not finish. ${errors.join(' ')}` }
  if (errors.length > 0) return { type: 'error', reason: `${file}: ${errors[0]}` }
  return { type: tests.some(({ state }) => state === 'passed') ? 'passed' : 'empty' }
}
