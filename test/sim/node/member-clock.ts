/** The clock of one simulated process. It may drift, and its wall time may jump. */
import { millis, type Millis } from '../../../src/base/brand.ts'
import type { Clock } from '../../../src/base/ports.ts'
import type { Signal } from '../../../src/base/signal.ts'
import { sleepOn } from '../../../src/store/sleep.ts'
import type { Scheduler } from '../shared/scheduler.ts'

/** The wall time at which every run starts. */
export const WALL_START_MS = 1_700_000_000_000

/** After `end`, no timer fires and no sleep returns. */
export class MemberClock implements Clock {
  readonly #scheduler: Scheduler
  readonly #start: number
  /** Milliseconds of this clock per millisecond of simulated time. */
  readonly #rate: number
  #isOver = false
  wallOffsetMs = 0
  /** Time that has passed for the process without a timer firing. */
  monoOffsetMs = 0

  constructor(scheduler: Scheduler, rate: number) {
    this.#scheduler = scheduler
    this.#start = scheduler.now
    this.#rate = rate
  }

  mono(): number {
    return ((this.#scheduler.now - this.#start) / 1000) * this.#rate + this.monoOffsetMs
  }

  wall(): Millis {
    return millis(WALL_START_MS + Math.floor(this.#scheduler.now / 1000) + this.wallOffsetMs)
  }

  async sleep(ms: number, signal: Signal): Promise<void> {
    await sleepOn(this, ms, signal)
    if (signal.aborted) throw signal.reason as Error
  }

  timer(ms: number, run: () => void): () => void {
    let isOff = false
    // Round up: if a positive delay became zero, a caller that waits for a deadline would spin.
    const us = Math.ceil((ms / this.#rate) * 1000)
    this.#scheduler.at(this.#scheduler.now + us, () => {
      if (!isOff && !this.#isOver) run()
    })
    return () => {
      isOff = true
    }
  }

  /** Called when the process ends. */
  end(): void {
    this.#isOver = true
  }
}
