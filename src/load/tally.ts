/** What the load generator counts. Times are those of `performance.now()`. */
import { Code } from '../rpc/generated/apache-enums.ts'
import { Histogram } from './histogram.ts'
import type { Failure } from './status.ts'

/** The successes of one measurement interval. */
export class Interval {
  readonly startedAt: number
  readonly sendLatency: Histogram = new Histogram()
  readonly endToEndLatency: Histogram = new Histogram()
  /** Messages that a member has accepted. */
  sent = 0
  /** Messages that were received, and whose acknowledgment was accepted. */
  consumed = 0
  #acceptedAt: number
  #gap = { ms: 0, startedAt: 0 }

  constructor(now: number) {
    this.startedAt = now
    this.#acceptedAt = now
  }

  accepted(messages: number, dueAt: number, now: number): void {
    this.sent += messages
    this.sendLatency.add(now - dueAt)
    this.#gap = this.longestGap(now)
    this.#acceptedAt = now
  }

  /** The longest time without an accepted send, including the time since the last one. */
  longestGap(now: number): { readonly ms: number; readonly startedAt: number } {
    const ms = now - this.#acceptedAt
    return ms > this.#gap.ms ? { ms, startedAt: this.#acceptedAt } : this.#gap
  }
}

/** The counts of a whole run, and its current interval. */
export class Tally {
  interval: Interval = new Interval(performance.now())
  /** Messages. */
  sent = 0
  consumed = 0
  /** Calls that were refused with TOO_MANY_REQUESTS. */
  busy = 0
  /** Calls that failed for another reason, and connections that ended. */
  errors = 0
  /** Sends that were repeated, and sends that were given up. */
  retried = 0
  abandoned = 0
  /** The latest failure of either kind, and of each. */
  lastFailure: Failure | undefined
  lastBusy: Failure | undefined
  lastError: Failure | undefined

  failed(failure: Failure): void {
    if (failure.code === Code.TOO_MANY_REQUESTS) {
      this.busy += 1
      this.lastBusy = failure
    } else {
      this.errors += 1
      this.lastError = failure
    }
    this.lastFailure = failure
  }
}
