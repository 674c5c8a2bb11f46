/**
 * Counters and histograms for the hot path: an observation takes a few nanoseconds and allocates nothing.
 * `src/observe/prometheus.ts` names and exports them.
 */
import { assert } from '../assert.ts'

/** Monotonic. */
export class Counter {
  #value = 0

  get value(): number {
    return this.#value
  }

  add(count = 1): void {
    assert(count >= 0, 'a counter never decreases', { count })
    this.#value += count
  }
}

/** Counts observations in fixed buckets. */
export class Histogram {
  /** The inclusive upper bounds of the buckets, ascending. Larger values go into an overflow bucket. */
  readonly bounds: readonly number[]
  readonly #counts: Float64Array
  #sum = 0

  constructor(bounds: readonly number[]) {
    assert(
      bounds.every((bound, at) => at === 0 || bound > (bounds[at - 1] as number)),
      'histogram bounds increase',
    )
    this.bounds = bounds
    this.#counts = new Float64Array(bounds.length + 1)
  }

  get sum(): number {
    return this.#sum
  }

  get count(): number {
    return this.#counts.reduce((total, count) => total + count, 0)
  }

  observe(value: number): void {
    const { bounds } = this
    let at = 0
    while (at < bounds.length && value > (bounds[at] as number)) at++
    this.#counts[at] = (this.#counts[at] as number) + 1
    this.#sum += value
  }

  /** The number of observations up to each bound, followed by the total. */
  cumulative(): readonly number[] {
    let total = 0
    return Array.from(this.#counts, (count) => (total += count))
  }
}
