/**
 * Detects stalls of this process. An overloaded machine makes any group look slow, and a stall of the harness implies
 * that the members were starved too.
 */

const POLL_MS = 20
const STALL_MS_MIN = 80

/** From `begin` to `end` in milliseconds of `performance.now()`. */
export interface Stall {
  readonly begin: number
  readonly end: number
}

export class Stalls {
  readonly all: Stall[] = []
  readonly #since = performance.now()

  constructor() {
    let last = this.#since
    setInterval(() => {
      const now = performance.now()
      if (now - last > STALL_MS_MIN) this.all.push({ begin: last, end: now })
      last = now
    }, POLL_MS).unref()
  }

  /** The fraction of the elapsed time spent stalled. */
  share(): number {
    const still = this.all.reduce((sum, { begin, end }) => sum + end - begin, 0)
    return still / Math.max(1, performance.now() - this.#since)
  }

  words(): string {
    const longest = Math.max(0, ...this.all.map(({ begin, end }) => end - begin))
    return `the harness stood still for ${(this.share() * 100).toFixed(1)} % of the run, ${Math.round(longest)} ms at a time`
  }
}
