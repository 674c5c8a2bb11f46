/** Limits a recurring background task to about 1% of the time. Pure. */

const PAUSE_FACTOR = 100

export class DutyCycle {
  readonly #pauseMsMin: number
  #lastDurationMs = 0

  constructor(pauseMsMin: number) {
    this.#pauseMsMin = pauseMsMin
  }

  /**
   * Records a run, and returns the pause before the next. The shorter of the last two runs counts, because one slow run can
   * be a stall of the host or the disk.
   */
  pauseMsAfter(durationMs: number): number {
    const costMs = Math.min(durationMs, this.#lastDurationMs)
    this.#lastDurationMs = durationMs
    return Math.max(this.#pauseMsMin, PAUSE_FACTOR * costMs)
  }
}
