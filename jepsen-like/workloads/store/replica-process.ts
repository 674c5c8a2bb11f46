/** Starts, calls, pauses and kills the process of one replica. */
import { type ChildProcess, fork } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { killHard, tailOf, track } from '../../../harness/processes.ts'
import type { ReplicaSetting, Reply, Report, Request, StoreOperation } from './protocol.ts'

const LOG_LINES = 20

export class ReplicaProcess {
  readonly setting: ReplicaSetting
  /** The exits that the harness did not cause. */
  readonly crashes: string[] = []
  /** Snapshots that the replica loaded at a start, and after it fell behind a trim. */
  readonly loads = { atStart: 0, behindTrim: 0 }
  readonly #logFile: string
  readonly #calls = new Map<number, (reply: Reply) => void>()
  #child: ChildProcess | undefined
  #nextId = 0
  #isReady = false
  #isElected = false
  #isHolding = false

  constructor(setting: ReplicaSetting, logFile: string) {
    this.setting = setting
    this.#logFile = logFile
  }

  get isReady(): boolean {
    return this.#isReady
  }

  /** The replica's own view, which is stale during a pause. */
  get mayPropose(): boolean {
    return this.#isReady && (this.#isElected || !this.setting.hasElection)
  }

  get isHolding(): boolean {
    return this.#isHolding
  }

  start(): void {
    const log = openSync(this.#logFile, 'a')
    const program = new URL('./replica-main.ts', import.meta.url)
    const child = track(fork(program, [JSON.stringify(this.setting)], { stdio: ['ignore', log, log, 'ipc'] }))
    closeSync(log)
    this.#child = child
    child.on('message', (report: Report) => {
      if (child === this.#child) this.#receive(report)
    })
    child.once('exit', () => {
      if (child !== this.#child) return
      this.crashes.push(`${this.setting.label} ended by itself\n${tailOf(this.#logFile, LOG_LINES)}`)
      this.#detach()
    })
  }

  call(operation: StoreOperation, hold: boolean): Promise<Reply> {
    const id = this.#nextId++
    if (!this.#isReady)
      return Promise.resolve({
        type: 'failed',
        id,
        code: 'CLOSED',
        message: 'the replica is down',
        outcome: 'none',
      })
    return new Promise((resolve) => {
      this.#calls.set(id, resolve)
      // A send fails only if the process has ended, and its exit fails the call.
      this.#child?.send({ id, operation, hold } satisfies Request, () => {})
    })
  }

  pause(): void {
    this.#child?.kill('SIGSTOP')
  }

  resume(): void {
    this.#isHolding = false
    this.#child?.kill('SIGCONT')
  }

  async kill(): Promise<void> {
    const child = this.#child
    this.#detach()
    if (child !== undefined) await killHard(child)
  }

  #detach(): void {
    this.#child = undefined
    this.#isReady = false
    this.#isElected = false
    this.#isHolding = false
    for (const id of this.#calls.keys())
      this.#receive({ type: 'failed', id, code: 'CLOSED', message: 'the replica ended', outcome: 'unknown' })
  }

  #receive(report: Report): void {
    switch (report.type) {
      case 'ready':
        this.#isReady = true
        return
      case 'loaded':
        this.loads[this.#isReady ? 'behindTrim' : 'atStart']++
        return
      case 'elected':
      case 'deposed':
        this.#isElected = report.type === 'elected'
        return
      case 'holding':
        this.#isHolding = true
        return
      case 'ok':
      case 'failed':
        this.#calls.get(report.id)?.(report)
        this.#calls.delete(report.id)
    }
  }
}
