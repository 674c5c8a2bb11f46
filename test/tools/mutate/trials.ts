/** Searches for a test that kills a mutant: one that passes without it, and fails, hangs or crashes with it. */
import type { TestRequest, TestRun, TestTrace } from './tester.ts'

export interface Outcome {
  readonly type: 'killed' | 'survived' | 'not covered'
  readonly reason: string
}

/** The limits of the search for one mutant. `msMax` counts only the runs with the mutant. */
export interface Limits {
  readonly filesMax: number
  readonly msMax: number
}

/** The part of `Tester` that a trial needs. */
export interface TestProcess {
  run(request: TestRequest, testMsMax: number): Promise<TestRun>
  restart(): Promise<void>
}

/** The tests of a file run in two batches, the quick ones first. */
const QUICK_MS_MAX = 300
const BASELINE_TEST_MS_MAX = 300_000
/** A test hangs if it takes `HANG_MS_MIN` plus `HANG_FACTOR` times the slowest test of its batch without the mutant. */
const HANG_FACTOR = 4
const HANG_MS_MIN = 5000

export class Trials {
  /** The test files that do not pass without a mutant, and why. They kill nothing. */
  readonly unusable = new Map<string, string>()
  /** The duration of each file's run without a mutant. */
  readonly baselineMs = new Map<string, number>()
  readonly #process: TestProcess
  readonly #isolated: ReadonlySet<string>
  readonly #baselines = new Map<string, readonly TestTrace[]>()

  /** Each run of an `isolated` file gets a process of its own. */
  constructor(process: TestProcess, isolated: ReadonlySet<string>) {
    this.#process = process
    this.#isolated = isolated
  }

  /** Tries `files` in order, and starts no further file once a limit is reached. */
  async judge(mutant: string, files: readonly string[], { filesMax, msMax }: Limits): Promise<Outcome> {
    let isReached = false
    let [passed, spentMs, tried] = [0, 0, 0]
    for (const file of files) {
      if (tried >= filesMax || spentMs >= msMax) break
      tried++
      const all = await this.#baselineOf(file)
      isReached ||= all.some(({ reached }) => reached.includes(mutant))
      const covering = all.filter(({ effective }) => effective.includes(mutant))
      const quick = covering.filter(({ ms }) => ms <= QUICK_MS_MAX)
      for (const batch of [quick, covering.filter((test) => !quick.includes(test))]) {
        if (batch.length === 0) continue
        let result = await this.#try({ file, mutant, tests: batch.map(({ id }) => id) }, batch)
        // A test may depend on earlier tests of its file, or on state that an earlier mutant has damaged.
        if (result === 'unconfirmed') result = await this.#try({ file, mutant, tests: null }, all)
        if (result === 'unconfirmed') continue
        if (typeof result !== 'number') return result
        passed += batch.length
        spentMs += result
      }
    }
    const extent = `(tried ${tried} of the ${files.length} test files that import it)`
    if (passed > 0) return { type: 'survived', reason: `${passed} tests passed ${extent}` }
    if (isReached)
      return { type: 'survived', reason: `no test has a case in which the change matters ${extent}` }
    return { type: 'not covered', reason: `no test runs this code ${extent}` }
  }

  /** Returns the kill, or the duration of tests that passed. */
  async #try(request: TestRequest, traces: readonly TestTrace[]): Promise<Outcome | number | 'unconfirmed'> {
    const testMsMax = HANG_MS_MIN + HANG_FACTOR * Math.max(...traces.map(({ ms }) => ms))
    const { failure, ms } = await this.#run(request, testMsMax)
    if (failure === null) return ms
    const tests = request.tests === null || failure.id === null ? request.tests : [failure.id]
    const control = await this.#run({ ...request, tests, mutant: null }, testMsMax)
    if (control.failure === null)
      return { type: 'killed', reason: `${request.file} > ${failure.name} [${failure.error}]` }
    await this.#process.restart()
    return 'unconfirmed'
  }

  /** One run of a file without a mutant shows which of its tests meet which mutants, for the whole sample. */
  async #baselineOf(file: string): Promise<readonly TestTrace[]> {
    const known = this.#baselines.get(file)
    if (known !== undefined) return known
    const request = { file, tests: null, mutant: null }
    let run = await this.#run(request, BASELINE_TEST_MS_MAX)
    if (run.failure !== null) {
      await this.#process.restart()
      run = await this.#run(request, BASELINE_TEST_MS_MAX)
    }
    if (run.failure !== null) this.unusable.set(file, run.failure.error)
    this.baselineMs.set(file, run.ms)
    const traces = run.failure === null ? run.tests : []
    this.#baselines.set(file, traces)
    return traces
  }

  async #run(request: TestRequest, testMsMax: number): Promise<TestRun> {
    const isIsolated = this.#isolated.has(request.file)
    if (isIsolated) await this.#process.restart()
    const run = await this.#process.run(request, testMsMax)
    if (isIsolated) await this.#process.restart()
    return run
  }
}
