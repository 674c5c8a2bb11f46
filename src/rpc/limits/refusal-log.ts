/** Counts refusals of one kind, logs them at a bounded rate, and knows whether there were any recently. */
import type { Clock, Logger } from '../../base/ports.ts'

/** A refusal is logged at most this often. */
const LOG_EVERY_MS = 10_000
/** `status` reports a refusal for this long. */
export const RECENT_MS = 60_000

/** Each limit has its own log, so that frequent refusals by one limit do not hide those by another. */
export class RefusalLog {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #phrase: string
  #total = 0
  #lastMono = Number.NEGATIVE_INFINITY
  #loggedMono = Number.NEGATIVE_INFINITY

  /** `phrase` is the message of the log line. */
  constructor(clock: Clock, logger: Logger, phrase: string) {
    this.#clock = clock
    this.#logger = logger
    this.#phrase = phrase
  }

  get total(): number {
    return this.#total
  }

  get isRecent(): boolean {
    return this.#clock.mono() - this.#lastMono < RECENT_MS
  }

  /** Counts one refusal. `facts` become fields of the log line, if one is due. */
  add(facts: Readonly<Record<string, unknown>> = {}): void {
    this.#total++
    this.#lastMono = this.#clock.mono()
    if (this.#lastMono - this.#loggedMono < LOG_EVERY_MS) return
    this.#loggedMono = this.#lastMono
    this.#logger.warn({ ...facts, total: this.#total }, this.#phrase)
  }
}
