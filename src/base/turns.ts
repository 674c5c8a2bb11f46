/**
 * Spreads bursts of work over several turns of the event loop, so that timers and peer traffic run in between.
 * Thousands of receivers may reconnect together after a leader change, or time out together. Serving them in one turn
 * would exceed the election timeout and cost the leader its leadership.
 */
import type { Clock } from './ports.ts'

/** Far below the election timeout, and enough for a hundred calls. */
const TURN_MS = 20
/** Deferred tasks that may run in one turn. */
const WORKS_MAX = 64

export class Turns {
  readonly #mono: () => number
  readonly #schedule: (run: () => void) => void
  /** When this turn's work began; `undefined` before that. */
  #begunMono: number | undefined
  readonly #waiting: (() => void)[] = []
  #isRunning = false

  /**
   * `schedule` runs a callback at the end of this turn or, if called from such a callback, at the end of the next turn.
   * Rule: microtasks run between two callbacks, so that the measured time includes the continuations of a task.
   */
  constructor(mono: () => number, schedule: (run: () => void) => void) {
    this.#mono = mono
    this.#schedule = schedule
  }

  /** Whether this turn has time for more work. If not, pass the work to `later`. */
  get hasTime(): boolean {
    return this.#waiting.length === 0 && this.hasTimeToContinue
  }

  /** As `hasTime`, for the rest of a task that has already waited. It bypasses the queue, so it must be bounded. */
  get hasTimeToContinue(): boolean {
    if (this.#begunMono === undefined) this.#schedule(this.#turnOver)
    return this.#isShort()
  }

  /** Runs `work` in one of the next turns, in the order of the calls. */
  later(work: () => void): void {
    this.#waiting.push(work)
    if (this.#isRunning) return
    this.#isRunning = true
    this.#schedule(this.#goOn)
  }

  #isShort(): boolean {
    const now = this.#mono()
    this.#begunMono ??= now
    return now - this.#begunMono < TURN_MS
  }

  readonly #turnOver = (): void => {
    this.#begunMono = undefined
  }

  /** Schedules the next turn. */
  readonly #goOn = (): void => {
    this.#begunMono = undefined
    this.#isRunning = this.#waiting.length > 0
    if (!this.#isRunning) return
    for (let n = Math.min(this.#waiting.length, WORKS_MAX); n > 0; n--) this.#schedule(this.#workOne)
    this.#schedule(this.#goOn)
  }

  readonly #workOne = (): void => {
    if (this.#isShort()) this.#waiting.shift()?.()
  }
}

/** Wraps a clock to spread timers that are due together over turns. A cancelled timer never runs, even if due. */
export function clockInTurns(clock: Clock, turns: Turns): Clock {
  return {
    mono: () => clock.mono(),
    wall: () => clock.wall(),
    sleep: (ms, signal) => clock.sleep(ms, signal),
    timer: (ms, run) => {
      let isCancelled = false
      const cancel = clock.timer(ms, () => {
        if (turns.hasTime) run()
        else turns.later(() => isCancelled || run())
      })
      return () => {
        isCancelled = true
        cancel()
      }
    },
  }
}
