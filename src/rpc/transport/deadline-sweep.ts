/**
 * Enforces `grpc-timeout` without a timer for each call. Most calls end within milliseconds, so only those that a sweep
 * finds older than SWEEP_MS get a timer. A timeout shorter than twice SWEEP_MS can therefore fire that late.
 */
import type { Clock } from '../../base/ports.ts'

const SWEEP_MS = 25

/** A connection with calls that have no deadline timer yet. */
export interface SweptConnection {
  /** Starts the timers of calls that arrived by `arrivedMonoMax`, and adds itself again if there are younger ones. */
  watchDeadlines(arrivedMonoMax: number): void
}

/** One for each server. It runs only while calls arrive. */
export class DeadlineSweep {
  readonly #clock: Clock
  #due: SweptConnection[] = []
  #cancel: (() => void) | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Includes a connection in the next sweep. */
  add(connection: SweptConnection): void {
    this.#due.push(connection)
    this.#cancel ??= this.#clock.timer(SWEEP_MS, () => this.#sweep())
  }

  stop(): void {
    this.#cancel?.()
  }

  #sweep(): void {
    const due = this.#due
    this.#due = []
    this.#cancel = undefined
    const arrivedMonoMax = this.#clock.mono() - SWEEP_MS
    for (const connection of due) connection.watchDeadlines(arrivedMonoMax)
  }
}
