/** How long the leader takes to create topics and consumer groups. */
import { Histogram } from '../../base/health/metrics.ts'
import type { Clock } from '../../base/ports.ts'

const BOUNDS_MS = [10, 100, 1000, 3000, 5000]

export class CreationTimes {
  readonly topic = { success: new Histogram(BOUNDS_MS), failure: new Histogram(BOUNDS_MS) }
  readonly group = { success: new Histogram(BOUNDS_MS), failure: new Histogram(BOUNDS_MS) }
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Measures a creation that has just started, and passes its outcome on. */
  async measure<T>(kind: 'topic' | 'group', creation: Promise<T>): Promise<T> {
    const startMono = this.#clock.mono()
    let times = this[kind].failure
    try {
      const result = await creation
      times = this[kind].success
      return result
    } finally {
      times.observe(this.#clock.mono() - startMono)
    }
  }
}
