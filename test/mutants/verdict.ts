/** Reads what a run of the tests says about a mutant. */
import { z } from 'zod'

/** The tests' word on one mutant. Only a test that failed in time kills; whatever else goes wrong proves nothing. */
export type Verdict =
  | { readonly type: 'killed'; readonly test: string; readonly promise: string }
  | { readonly type: 'timedOut'; readonly test: string }
  | { readonly type: 'passed' }
  | { readonly type: 'broken'; readonly reason: string }

/** How many mutants were begun, and what became of them. */
export interface Score {
  readonly begun: number
  readonly killed: number
  readonly timedOut: number
}

const KILLED_SHARE_MIN = 0.95

/** The report holds stacks, and vitest gives a timeout the stack of a stand-in error from where the test was declared. */
const TIMEOUT = /^Error: (STACK_TRACE_ERROR$|(Test|Hook) timed out in )/

const REPORT = z.object({
  testResults: z.array(
    z.object({
      name: z.string(),
      message: z.string(),
      assertionResults: z.array(
        z.object({
          fullName: z.string(),
          status: z.string(),
          failureMessages: z.array(z.string()).nullish(),
        }),
      ),
    }),
  ),
})

/**
 * The verdict of a report in vitest's JSON format, `''` when the run left none. `root` is cut off the names of
 * test files.
 */
export function verdictOf(report: string, root: string): Verdict {
  if (report === '') return { type: 'broken', reason: 'the tests did not come to an end' }
  const { testResults } = REPORT.parse(JSON.parse(report))
  for (const { name, assertionResults } of testResults) {
    const failed = assertionResults.find(({ status }) => status === 'failed')
    if (failed === undefined) continue
    const file = name.startsWith(root) ? name.slice(root.length + 1) : name
    const [promise = ''] = (failed.failureMessages?.[0] ?? '').split('\n')
    const test = `${file} > ${failed.fullName}`
    return TIMEOUT.test(promise) ? { type: 'timedOut', test } : { type: 'killed', test, promise }
  }
  const broken = testResults.find(({ message }) => message !== '')
  if (broken !== undefined) return { type: 'broken', reason: `no test ran: ${broken.message}` }
  return { type: 'passed' }
}

/**
 * Whether 95 of 100 were killed. In a sample one or two timeouts of a busy machine would decide that, so there they are
 * excused as long as they are fewer than the kills.
 */
export function isEnough({ begun, killed, timedOut }: Score, isSample: boolean): boolean {
  const excused = isSample && timedOut < killed ? timedOut : 0
  return begun > 0 && killed + excused >= begun * KILLED_SHARE_MIN
}
