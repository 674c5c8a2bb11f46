/**
 * The only "test file" that vitest runs for a `Tester`. It serves requests while it is being loaded, and never ends.
 * Vitest would start a process for each run, and loading the sources takes far longer than most tests.
 */
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import {
  type SerializedConfig,
  type RunnerTestSuite as Suite,
  type RunnerTask as Task,
  type RunnerTestCase as Test,
  TestRunner,
  vi,
} from 'vitest'
import { startTests } from 'vitest/internal/browser'
import { PROBES, Probes } from './probes.ts'
import type { StartedTest, TestRequest, TestRun, TestTrace } from './tester.ts'

/** Vitest has no public way to evaluate a file again. */
interface WorkerState {
  readonly config: SerializedConfig
  readonly evaluatedModules: {
    getModuleById(id: string): object | undefined
    invalidateModule(module: object): void
  }
  filepath: string
}

const state = Reflect.get(globalThis, '__vitest_worker__') as WorkerState
const probes = new Probes()
Object.assign(globalThis, { [PROBES]: probes })

/** Runs the requested tests of one file. With a mutant, it stops at the first failure. */
class Runner extends TestRunner {
  readonly #request: TestRequest
  readonly #traces: TestTrace[] = []
  readonly #outside = { reached: new Set<string>(), effective: new Set<string>() }
  #failure: TestRun['failure'] = null

  constructor(request: TestRequest) {
    super({ ...state.config, setupFiles: [], maxConcurrency: 1 })
    this.#request = request
    // Vitest gives a tracer only to its own runner.
    Object.assign(this, { trace: undefined })
  }

  async run(): Promise<TestRun> {
    const start = performance.now()
    state.filepath = this.#request.file
    probes.active = this.#request.mutant
    probes.reached.clear()
    probes.effective.clear()
    await startTests([this.#request.file], this)
    probes.active = null
    this.#takeOutside()
    // Code that ran in a hook or while the file was loaded can affect each of its tests.
    const tests = this.#traces.map((trace) => ({
      ...trace,
      reached: [...trace.reached, ...this.#outside.reached],
      effective: [...trace.effective, ...this.#outside.effective],
    }))
    return { failure: this.#failure, tests, ms: performance.now() - start }
  }

  fail(test: Task | null, message: string | undefined): void {
    const error = (message ?? '').split('\n', 1).join('')
    this.#failure ??= { id: test?.id ?? null, name: test?.name ?? '', error }
  }

  override importFile(file: string): Promise<unknown> {
    const module = state.evaluatedModules.getModuleById(file)
    if (module !== undefined) state.evaluatedModules.invalidateModule(module)
    return import(file)
  }

  override async onBeforeRunSuite(suite: Suite): Promise<void> {
    if (!this.#isWanted(suite)) suite.mode = 'skip'
    await super.onBeforeRunSuite(suite)
  }

  override async onAfterRunSuite(suite: Suite): Promise<void> {
    if (suite.result?.errors !== undefined) this.fail(null, suite.result.errors[0]?.message)
    await super.onAfterRunSuite(suite)
  }

  override async onBeforeRunTask(test: Task): Promise<void> {
    if (!this.#isWanted(test)) test.mode = 'skip'
    if (test.mode === 'run') {
      this.#takeOutside()
      send({ id: test.id, name: test.name })
    }
    await super.onBeforeRunTask(test)
  }

  override onAfterRunTask(test: Test): void {
    super.onAfterRunTask(test)
    if (test.result?.state === 'fail') this.fail(test, test.result.errors?.[0]?.message)
    const [reached, effective] = [drain(probes.reached), drain(probes.effective)]
    this.#traces.push({ id: test.id, ms: test.result?.duration ?? 0, reached, effective })
  }

  /** A file that does not load runs no suite. */
  onCollected(files: readonly Suite[]): void {
    for (const { result } of files) if (result?.state === 'fail') this.fail(null, result.errors?.[0]?.message)
  }

  #isWanted({ id }: Task): boolean {
    const { mutant, tests } = this.#request
    if (mutant !== null && this.#failure !== null) return false
    return tests === null || tests.some((wanted) => wanted === id || wanted.startsWith(`${id}_`))
  }

  #takeOutside(): void {
    for (const id of drain(probes.reached)) this.#outside.reached.add(id)
    for (const id of drain(probes.effective)) this.#outside.effective.add(id)
  }
}

function send(message: number | StartedTest | TestRun): void {
  socket.write(`${JSON.stringify(message)}\n`)
}

function drain(ids: Set<string>): string[] {
  const all = [...ids]
  ids.clear()
  return all
}

let runner: Runner | undefined
for (const event of ['uncaughtException', 'unhandledRejection'])
  process.on(event, (error: unknown) => runner?.fail(null, `${event}: ${String(error)}`))

const socket = connect(process.env['MUTATE_SOCKET'] ?? '')
socket.on('error', () => socket.destroy()).on('close', () => process.kill(process.pid, 'SIGKILL'))
send(process.pid)
for await (const line of createInterface({ input: socket })) {
  runner = new Runner(JSON.parse(line) as TestRequest)
  const run = await runner.run()
  vi.useRealTimers().restoreAllMocks().unstubAllEnvs().unstubAllGlobals().resetConfig()
  send(run)
}
