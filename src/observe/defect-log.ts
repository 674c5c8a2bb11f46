/** Logs and counts the defects that failed requests (base/health/defects.ts), for `status` and the metrics. */
import type { Clock, Logger } from '../base/ports.ts'
import type { Family } from './prometheus.ts'

/** A client can repeat a request at will, so at most this many defects are logged in a window. */
const LOGGED_PER_WINDOW_MAX = 10
const WINDOW_MS = 60_000
/** `status` warns for this long after the last defect. */
const WARNING_MS = 3_600_000
/** The message of an error can quote the request. */
const STACK_LENGTH_MAX = 4_096

export class DefectLog {
  readonly #clock: Pick<Clock, 'mono'>
  readonly #logger: Logger
  #total = 0
  #lastMono = -Infinity
  #windowEndMono = -Infinity
  #loggedInWindow = 0

  constructor(clock: Pick<Clock, 'mono'>, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** A `DefectListener`. */
  readonly record = (error: unknown, facts: Readonly<Record<string, unknown>>): void => {
    this.#total++
    this.#lastMono = this.#clock.mono()
    if (this.#lastMono >= this.#windowEndMono) {
      this.#windowEndMono = this.#lastMono + WINDOW_MS
      this.#loggedInWindow = 0
    }
    if (this.#loggedInWindow++ >= LOGGED_PER_WINDOW_MAX) return
    this.#logger.error(
      { ...facts, total: this.#total, stack: stackOf(error) },
      'a request failed with an internal error',
    )
  }

  /** Names no request and no resource, because every user can read `status`. */
  warnings(): string[] {
    if (this.#clock.mono() - this.#lastMono >= WARNING_MS) return []
    return [
      `requests failed with internal errors (${this.#total} since the start): this is a defect in dledger; report the stack traces in this member's log`,
    ]
  }

  metrics(): Family[] {
    return [
      {
        type: 'counter',
        name: 'rocketmq_dledger_internal_errors_total',
        help: 'Defects that failed a request without stopping the member.',
        samples: [{ value: this.#total }],
      },
    ]
  }
}

/** Shortens a long trace in the middle, which keeps the start of the message and the frames. */
function stackOf(error: unknown): string {
  const stack = (error instanceof Error ? error.stack : undefined) ?? String(error)
  if (stack.length <= STACK_LENGTH_MAX) return stack
  return `${stack.slice(0, STACK_LENGTH_MAX / 4)} ... ${stack.slice(-(3 * STACK_LENGTH_MAX) / 4)}`
}
