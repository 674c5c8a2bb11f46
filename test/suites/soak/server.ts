/** A member or name server that runs the command of its systemd unit. An exit that the soak did not cause ends the run. */
import type { ChildProcess } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PROGRAM, sendSignal, startLogged, tailOf } from '../../../harness/processes.ts'
import { abortable, type Run } from './run.ts'

export class Server {
  readonly name: string
  /** A restart would hide a leak, so the faults only pause a lasting server. */
  readonly isLasting: boolean
  /** Replaces the unit's `MemoryMax`. It is 0 for a member without a limit, and `undefined` for a name server. */
  readonly memoryLimitBytes: number | undefined
  readonly #run: Run
  readonly #unit: string
  readonly #logFile: string
  #child: ChildProcess | null = null
  #isStopping = false
  #checkedBytes = 0

  constructor(run: Run, name: string, unit: string, isLasting: boolean, memoryLimitBytes?: number) {
    this.name = name
    this.isLasting = isLasting
    this.memoryLimitBytes = memoryLimitBytes
    this.#run = run
    this.#unit = unit.replaceAll('%t/%N/', join(run.folder, `${name}-`))
    this.#logFile = join(run.output, `${name}.log`)
    writeFileSync(this.#logFile, '')
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  start(): void {
    this.#run.signal.throwIfAborted()
    const [, ...args] = this.#settings('ExecStart').join().split(' ')
    // Under systemd, a member reads its limit from its cgroup.
    const limit =
      this.memoryLimitBytes === undefined ? [] : [`DLEDGER_MEMORY_LIMIT_BYTES=${this.memoryLimitBytes}`]
    this.#isStopping = false
    this.#child = startLogged([PROGRAM, ...args], this.#logFile, [
      'env',
      ...this.#settings('Environment'),
      ...limit,
    ])
    this.#child.once('exit', (code, signal) => {
      if (!this.#isStopping) this.#run.abort(this.#error(`exited by itself with ${code ?? signal}`))
    })
  }

  kill(): Promise<void> {
    this.#isStopping = true
    return sendSignal(this.#child, 'SIGKILL')
  }

  /** Rejects unless the server exits with 0 before systemd would kill it. */
  async stop(): Promise<void> {
    this.#isStopping = true
    const timeout = AbortSignal.timeout(1_000 * Number(this.#settings('TimeoutStopSec').join()))
    await abortable(sendSignal(this.#child, 'SIGTERM'), timeout).catch(() => this.kill())
    if (this.#child?.exitCode !== 0) throw this.#error('did not stop cleanly in time')
  }

  async pause(ms: number): Promise<void> {
    await sendSignal(this.#child, 'SIGSTOP')
    await this.#run.sleep(ms)
    await sendSignal(this.#child, 'SIGCONT')
  }

  /** Throws if the server has logged an error, which includes every defect, or if Node has reported leaking listeners. */
  checkLog(): void {
    const log = readFileSync(this.#logFile)
    const text = log.toString('utf8', this.#checkedBytes)
    this.#checkedBytes = log.lastIndexOf('\n') + 1
    const [line] = /^(?:\{"level":"error"|.*MaxListenersExceeded).*/m.exec(text) ?? []
    if (line !== undefined) throw new Error(`${this.name} logged ${line}`)
  }

  #settings(key: string): string[] {
    return Array.from(this.#unit.matchAll(new RegExp(`^${key}=(.*)`, 'gm')), ([, value = '']) => value)
  }

  #error(what: string): Error {
    return new Error(`${this.name} ${what}:\n${tailOf(this.#logFile, 10)}`)
  }
}
