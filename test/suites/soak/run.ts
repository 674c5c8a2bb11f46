/** The clock, the journal and the first failure of a soak. */
import { setMaxListeners } from 'node:events'
import { appendFileSync, mkdirSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { MINUTE_MS } from './plan.ts'

/** Guards against a hang. */
export const WAIT_MS_MAX = 3 * MINUTE_MS

export class Run {
  /** Holds the logs and the samples, and outlives the run. */
  readonly output = process.env['KEPT_LOGS'] ?? mkdtempSync(join(tmpdir(), 'dledger-soak-logs-'))
  /** When the cluster recovered from the last fault. Infinite during a fault. */
  calmSinceMs = Infinity
  readonly #ending = new AbortController()
  readonly signal = this.#ending.signal
  readonly #startMono = performance.now()
  readonly folder: string

  constructor() {
    setMaxListeners(0, this.signal)
    mkdirSync(this.output, { recursive: true })
    this.folder = mkdtempSync(join(tmpdir(), 'dledger-soak-'))
  }

  get nowMs(): number {
    return performance.now() - this.#startMono
  }

  /** Ends all waits. Only the first reason counts. */
  readonly abort = (reason: unknown): void => this.#ending.abort(reason)

  /** Writes to the journal, with the time in the format of the servers' logs. */
  note(text: string): void {
    appendFileSync(join(this.output, 'journal.log'), `${new Date().toISOString()} ${text}\n`)
  }

  /** Also prints the text. The reporter would hide the `console` output of a test that passes. */
  say(text: string): void {
    this.note(text)
    process.stdout.write(`${text}\n`)
  }

  sleep(ms: number): Promise<void> {
    return setTimeout(Math.max(0, ms), undefined, { signal: this.signal })
  }

  async until(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
    for (const endMs = this.nowMs + WAIT_MS_MAX; !(await isTrue()); await this.sleep(500))
      if (this.nowMs > endMs) throw new Error(`timed out waiting for ${what}`)
  }
}

/** Settles like `work`, or rejects with the reason of the signal. Unlike `Promise.race`, it leaves no listener behind. */
export function abortable<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort)
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}
