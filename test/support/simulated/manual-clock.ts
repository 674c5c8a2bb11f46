/** Time that stands still until the test moves it, and a logger that keeps what it is told. */
import { type Millis, millis } from '../../../src/base/brand.ts'
import type { Clock, Logger } from '../../../src/base/ports.ts'
import type { Signal } from '../../../src/base/signal.ts'
import { sleepOn } from '../../../src/store/sleep.ts'

export class ManualClock implements Clock {
  /** How far the wall clock is wrong. */
  wallOffsetMs = 0
  #now = 0
  /** Rule: ordered by due time, then by age. */
  readonly #timers: { readonly at: number; readonly run: () => void }[] = []

  mono(): number {
    return this.#now
  }

  wall(): Millis {
    return millis(1_700_000_000_000 + this.#now + this.wallOffsetMs)
  }

  sleep(ms: number, signal: Signal): Promise<void> {
    return sleepOn(this, ms, signal)
  }

  timer(ms: number, run: () => void): () => void {
    const timer = { at: this.#now + ms, run }
    this.#timers.splice(this.#timers.findLastIndex(({ at }) => at <= timer.at) + 1, 0, timer)
    return () => {
      const index = this.#timers.indexOf(timer)
      if (index >= 0) this.#timers.splice(index, 1)
    }
  }

  /** How many timers are set. */
  get timers(): number {
    return this.#timers.length
  }

  /** Moves the time and runs what is due, oldest first. */
  advance(ms: number): void {
    const end = this.#now + ms
    for (let due = this.#timers[0]; due !== undefined && due.at <= end; due = this.#timers[0]) {
      this.#timers.shift()
      this.#now = Math.max(this.#now, due.at)
      due.run()
    }
    this.#now = end
  }
}

/** Lets everything that needs no time happen: all pending promises of simulated disks. */
export async function settle(): Promise<void> {
  await new Promise<void>((resolve) => setImmediate(resolve))
}

/** Keeps the phrases of warnings and errors, and events. */
export class QuietLogger implements Logger {
  readonly phrases: string[] = []
  /** What was told at `info`: the facts, and the phrase among them. */
  readonly events: Readonly<Record<string, unknown>>[] = []

  debug(): void {}

  info(facts: Readonly<Record<string, unknown>>, phrase: string): void {
    this.events.push({ ...facts, phrase })
  }

  warn(_facts: Readonly<Record<string, unknown>>, phrase: string): void {
    this.phrases.push(phrase)
  }

  error(_facts: Readonly<Record<string, unknown>>, phrase: string): void {
    this.phrases.push(phrase)
  }

  child(): Logger {
    return this
  }
}
