/**
 * Makes the pulls of a busy leader fewer and larger. A classic consumer that keeps up pulls again as soon as it has an answer,
 * so it makes about one pull for each message, and a pull costs the leader more than a send. A busy leader therefore serves such
 * pulls in rounds, between which their queues grow.
 *
 * Rule: no pull waits longer than `PULL_HOLD_MS_MAX`, and a leader with spare time holds none.
 */
import type { Clock } from '../../../base/ports.ts'

export const PULL_HOLD_MS_MAX = 50
/** The pause after a round, for each of its pulls. A few consumers are thus barely delayed, however busy the leader is. */
const PAUSE_MS_PER_PULL = 2
/** The pause grows from nothing to its full length between these utilizations of the event loop. */
const UTILIZATION_LOW = 0.5
const UTILIZATION_HIGH = 0.7
const SAMPLE_MS_MIN = 200

export class PullPacer {
  readonly #clock: Clock
  readonly #activeMs: () => number
  #sample: { readonly mono: number; readonly activeMs: number }
  /** From 0 to 1. */
  #pressure = 0
  #nextRoundMono = Number.NEGATIVE_INFINITY
  #nextRound: Promise<void> | undefined
  #held = 0

  /** `activeMs` is the total time for which the event loop has been active. */
  constructor(clock: Clock, activeMs: () => number) {
    this.#clock = clock
    this.#activeMs = activeMs
    this.#sample = { mono: clock.mono(), activeMs: activeMs() }
  }

  /** For a pull that may wait, and whose answer would not be full. It waits for the result, if there is one. */
  admit(nowMono: number): Promise<void> | undefined {
    if (this.#nextRound === undefined && nowMono >= this.#nextRoundMono) {
      this.#pauseAfter(1, nowMono)
      return undefined
    }
    this.#held++
    this.#nextRound ??= new Promise((resolve) => {
      this.#clock.timer(this.#nextRoundMono - nowMono, () => {
        this.#pauseAfter(this.#held, this.#clock.mono())
        this.#held = 0
        this.#nextRound = undefined
        resolve()
      })
    })
    return this.#nextRound
  }

  #pauseAfter(pulls: number, nowMono: number): void {
    const previous = this.#sample
    if (nowMono - previous.mono >= SAMPLE_MS_MIN) {
      this.#sample = { mono: nowMono, activeMs: this.#activeMs() }
      const utilization = (this.#sample.activeMs - previous.activeMs) / (nowMono - previous.mono)
      const pressure = (utilization - UTILIZATION_LOW) / (UTILIZATION_HIGH - UTILIZATION_LOW)
      this.#pressure = Math.min(1, Math.max(0, pressure))
    }
    this.#nextRoundMono = nowMono + this.#pressure * Math.min(PULL_HOLD_MS_MAX, pulls * PAUSE_MS_PER_PULL)
  }
}
