/**
 * Log time: the stamp that a leader writes into its entries. It continues from the last stamp of the log by the leader's
 * monotonic clock and is steered by at most 10 % to the majority's time, so no single clock can move it. While no
 * majority agrees it runs free. It steps forward when a new leader begins behind the majority's time, or when a leader is
 * more than a second behind; the step is counted as a pause, in which claims do not expire. It goes back only by `setBack`.
 * Pure: the readings are given.
 */
import { assert } from '../../base/assert.ts'
import { millis, type Millis } from '../../base/brand.ts'
import { CLOCKS_AGREE_MS } from './agreed-time.ts'

/** How far log time may run faster or slower than the monotonic clock. */
const STEERING = 0.1
/** While the log cannot record pauses, a step expires claims, so a leader steps only when it is this far behind. */
const UNRECORDED_STEP_MS_MIN = 60_000

export class LogClock {
  #now = 0
  #mono = 0
  /** It did not meet the agreed time in this term. */
  #isFresh = true
  #paused = 0
  #setBackMs = 0
  #steps = 0

  /**
   * A term begins: log time goes on from the last stamp in the log, or from the wall clock without one. `pausedMs` is
   * how much of it nobody led and `setBackMs` how far it was set back, as the log says.
   */
  start(lastStamp: Millis, pausedMs: number, mono: number, wall: Millis, setBackMs = 0): void {
    this.#now = lastStamp === 0 ? wall : lastStamp
    this.#paused = pausedMs
    this.#setBackMs = setBackMs
    this.#mono = mono
    this.#isFresh = true
  }

  /** Whether the agreed time is not known yet in this term: nobody knows how long nobody led. */
  get isFresh(): boolean {
    return this.#isFresh
  }

  /** How much of log time nobody led. */
  get pausedMs(): number {
    return Math.floor(this.#paused)
  }

  /** The sum of all steps back. */
  get setBackMs(): number {
    return this.#setBackMs
  }

  /** Counts the forward steps. */
  get steps(): number {
    return this.#steps
  }

  /** Steps back by a whole number of milliseconds. */
  setBack(ms: number): void {
    assert(Number.isSafeInteger(ms) && ms > 0, 'a step back is a positive whole number', { ms })
    this.#now -= ms
    this.#setBackMs += ms
  }

  /**
   * Log time at this reading of the monotonic clock, where `agreed` is the majority's time. Never goes back.
   * `countsPauses`: the log can say how long nobody led.
   */
  now(mono: number, agreed: number | undefined, countsPauses = true): Millis {
    assert(mono >= this.#mono, 'the monotonic clock never goes back', { mono, last: this.#mono })
    const elapsed = mono - this.#mono
    this.#mono = mono
    this.#now += elapsed
    if (agreed === undefined) return millis(this.#now)
    const behind = agreed - this.#now
    const catchesUp =
      behind > 0 && (this.#isFresh || behind > (countsPauses ? CLOCKS_AGREE_MS : UNRECORDED_STEP_MS_MIN))
    if (catchesUp) this.#steps++
    if (catchesUp && countsPauses) this.#paused += behind
    this.#now += catchesUp ? behind : Math.max(-STEERING * elapsed, Math.min(STEERING * elapsed, behind))
    this.#isFresh = false
    return millis(this.#now)
  }
}
