/** Runs turns on a driver process (see `turn.ts`), and measures the servers meanwhile. */
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { killHard, track } from '../../harness/processes.ts'
import { benchProgram } from '../support/children.ts'
import { cpuMicros } from '../meters/cpu.ts'
import { PeakMemory } from '../meters/peak-memory.ts'
import { short, sum } from '../support/report.ts'
import { isTimed, type Job, LAG_MAX, type Outcome, type Route, type StockRoute, type Turn } from './turn.ts'

const HANG_SECONDS = 90

/** CPU times are per delivery. */
export interface JobRound extends Outcome {
  readonly perSecond: number
  readonly serverCpuMicros: number
  readonly driverCpuMicros: number
  /** The peak resident memory of the largest node. */
  readonly megabytes: number
}

/** Servers with a driver. */
export interface Contender {
  readonly name: string
  run(job: Job): Promise<JobRound>
  close(): Promise<void>
}

export class Driver {
  readonly process: ChildProcess
  readonly #name: string
  readonly #lines: AsyncIterator<string, undefined>

  /** `program` is a file of this directory. */
  static ofNode(name: string, program: string): Driver {
    return new Driver(name, process.execPath, [benchProgram(`job/${program}`)])
  }

  constructor(name: string, program: string, args: readonly string[], env = process.env) {
    const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'], env })
    // The next read reports a driver that has exited.
    child.stdin.on('error', () => undefined)
    this.#name = name
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]()
    this.process = track(child)
  }

  /** `onMark` is called at both ends of the measurement, while the connections are open. */
  async run(
    job: Job,
    route: Route | StockRoute,
    pids: readonly number[],
    onMark?: () => void,
  ): Promise<JobRound> {
    const secondsMax = job.warm + job.seconds + HANG_SECONDS
    const mark = async (request: string): Promise<{ servers: number; driver: number }> => {
      await this.#ask(request, secondsMax)
      const cpu = { servers: sum(pids.map(cpuMicros)), driver: cpuMicros(this.process.pid ?? 0) }
      onMark?.()
      return cpu
    }
    const start = await mark(
      JSON.stringify({ ...job, lagMax: LAG_MAX, ...route } satisfies Turn | StockRoute),
    )
    const memory = new PeakMemory(() => pids)
    const end = await mark('')
    const megabytes = memory.stop()
    const outcome = JSON.parse(await this.#ask('', secondsMax)) as Outcome
    const { deliveries, seconds, p50Ms, p99Ms, failed, lastError } = outcome
    const perSecond = deliveries / seconds
    const latency = isTimed(job, outcome) ? `, p50 ${short(p50Ms)} ms, p99 ${short(p99Ms)} ms` : ''
    const trouble = failed > 0 ? `, ${failed} FAILED: ${lastError}` : ''
    const name = 'system' in route ? route.system : this.#name
    console.log(`  ${name}: ${short(perSecond)} deliveries/s${latency}${trouble}`)
    return {
      ...outcome,
      perSecond,
      serverCpuMicros: (end.servers - start.servers) / deliveries,
      driverCpuMicros: (end.driver - start.driver) / deliveries,
      megabytes,
    }
  }

  async close(): Promise<void> {
    await killHard(this.process)
  }

  async #ask(line: string, secondsMax: number): Promise<string> {
    const hang = setTimeout(() => this.process.kill('SIGKILL'), 1000 * secondsMax)
    this.process.stdin?.write(`${line}\n`)
    const { value } = await this.#lines.next()
    clearTimeout(hang)
    if (value !== undefined) return value
    throw new Error(
      `the driver of ${this.#name} ${this.process.killed ? `hung for ${secondsMax} s` : 'exited'}`,
    )
  }
}
