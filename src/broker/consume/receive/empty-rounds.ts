/**
 * Keeps a wait list from filling the log with claims that get no messages. One empty round means that the state changed
 * after planning. A second suggests that the same state would yield the same plan forever.
 *
 * Rule: each empty round that directly follows another pauses the list for `EMPTY_ROUNDS_PAUSE_MS`, unless it is paused
 * already. A timer exists only during a pause.
 */
import { assert } from '../../../base/assert.ts'
import type { Clock } from '../../../base/ports.ts'

export const EMPTY_ROUNDS_PAUSE_MS = 100

export class EmptyRounds {
  readonly #clock: Pick<Clock, 'timer'>
  #wasLastEmpty = false
  #isPaused = false

  constructor(clock: Pick<Clock, 'timer'>) {
    this.#clock = clock
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** A round of claims has ended. If that starts a pause, `resume` is called at its end. */
  ended(isEmpty: boolean, resume: () => void): void {
    const isRepeated = isEmpty && this.#wasLastEmpty
    this.#wasLastEmpty = isEmpty
    if (!isRepeated || this.#isPaused) return
    this.#isPaused = true
    this.#clock.timer(EMPTY_ROUNDS_PAUSE_MS, () => {
      assert(this.#isPaused, 'a pause ends once')
      this.#isPaused = false
      resume()
    })
  }
}
