/** Executes runs a few at a time, each with its own processes, namespaces and directory. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Failure, type Outcome, reasonOf, UNKNOWN_CODE } from '../outcome.ts'
import { readSummary } from '../report/summary.ts'

const OUTPUT_FILE = 'output.txt'
const LAST_LINES = 16

const children = new Set<ChildProcess>()
const stopped = new AbortController()

/** A run's directory name, and its arguments for `npm run jepsen --`. */
export interface Plan {
  readonly name: string
  readonly args: readonly string[]
}

/** The outcome of a run's last attempt. The run's output is in `output.txt` in `folder`. */
export interface Ended extends Outcome {
  readonly plan: Plan
  /** Why the first attempt was inconclusive, or empty if the run was not repeated. */
  readonly whyRepeated: string
  /** Contains all files of the run. */
  readonly folder: string
  /** The path of the run's HTML report, relative to the runs' shared directory, or empty if there is none. */
  readonly page: string
  readonly seconds: number
}

/** Executes one run in a subdirectory of `folder`. */
export async function runOne(folder: string, plan: Plan): Promise<Ended> {
  const own = join(folder, plan.name)
  mkdirSync(own, { recursive: true })
  const output = openSync(join(own, OUTPUT_FILE), 'w')
  const main = join(import.meta.dirname, '..', 'main.ts')
  const started = performance.now()
  const child = spawn(process.execPath, [main, ...plan.args, '--folder', own], {
    stdio: ['ignore', output, output],
  })
  closeSync(output)
  children.add(child)
  const code = await new Promise<number>((resolve) => child.once('exit', (ended) => resolve(ended ?? 1)))
  children.delete(child)
  // The directory of each attempt is named after its start time.
  const [last = '', first] = readdirSync(own)
    .filter((name) => name !== OUTPUT_FILE)
    .sort()
    .reverse()
  const summary = readSummary(join(own, last))
  const page = summary === undefined ? '' : join(plan.name, last, 'report.html')
  return {
    plan,
    code,
    summary,
    whyRepeated:
      first === undefined ? '' : reasonOf({ code: UNKNOWN_CODE, summary: readSummary(join(own, first)) }),
    folder: own,
    page,
    seconds: Math.round((performance.now() - started) / 1_000),
  }
}

/** The end of a run's output. A CI machine may keep none of its files. */
export function lastLinesOf(folder: string): string[] {
  return readFileSync(join(folder, OUTPUT_FILE), 'utf8').trimEnd().split('\n').slice(-LAST_LINES)
}

/** Calls `work` for each item, `atATime` concurrently, until `endRuns`. Returns the results in list order. */
export async function runConcurrently<T, Answer>(
  list: readonly T[],
  atATime: number,
  work: (one: T) => Promise<Answer>,
): Promise<readonly Answer[]> {
  const answers: Answer[] = []
  let next = 0
  const worker = async (): Promise<void> => {
    while (next < list.length && !stopped.signal.aborted) {
      const at = next++
      answers[at] = await work(list[at] as T)
    }
  }
  await Promise.all(Array.from({ length: atATime }, worker))
  return answers.filter((answer) => answer !== undefined)
}

/** A failure for each planned item that has no result, because `endRuns` came first. Items start in list order. */
export function notStarted(
  planned: readonly { readonly name: string }[],
  results: readonly unknown[],
): Failure[] {
  return planned.slice(results.length).map(({ name }) => ({ name, reason: 'not run, because of a signal' }))
}

/** Terminates the runs in progress, which clean up after themselves, and starts no more. */
export function endRuns(): void {
  stopped.abort()
  for (const child of children) child.kill('SIGTERM')
}
