/** The number of timers in each interval of due time. A scan of the timer table uses it to detect missing rows. */

/** A missing row is detected when a scan leaves its interval, so this bounds how late its timer can fire. */
const INTERVAL_MS = 65_536

/** Timers with `startMs <= dueMs < endMs`. */
export interface DueCount {
  readonly startMs: number
  readonly endMs: number
  readonly count: number
}

export class DueCounts {
  readonly #counts = new Map<number, number>()

  add(dueMs: number, delta: 1 | -1): void {
    const interval = Math.floor(dueMs / INTERVAL_MS)
    const count = (this.#counts.get(interval) ?? 0) + delta
    if (count === 0) this.#counts.delete(interval)
    else this.#counts.set(interval, count)
  }

  /** The non-empty intervals from the one that holds `dueMs` on, in ascending order. */
  from(dueMs: number): DueCount[] {
    const found: DueCount[] = []
    for (const [interval, count] of this.#counts) {
      const startMs = interval * INTERVAL_MS
      const endMs = Math.min(startMs + INTERVAL_MS, Number.MAX_SAFE_INTEGER)
      if (endMs > dueMs) found.push({ startMs, endMs, count })
    }
    return found.sort((one, other) => one.startMs - other.startMs)
  }
}
