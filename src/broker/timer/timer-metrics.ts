/** The leader's metrics for delayed messages. */
import { Counter, Histogram } from '../../base/health/metrics.ts'

export class TimerMetrics {
  readonly fired = new Counter()
  readonly recalled = new Counter()
  /** Log time from the due time of a message until it enters a queue. */
  readonly latenessMs = new Histogram([2, 5, 10, 20, 50, 100, 250, 1_000, 10_000, 60_000])
}
