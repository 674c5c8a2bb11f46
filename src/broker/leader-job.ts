/** A periodic job of the leader, run one round at a time. A failed round is recorded and retried. */
import { JobHealth } from '../base/health/job-health.ts'
import type { Clock, Logger } from '../base/ports.ts'

export interface LeaderJobOptions {
  /** The name of the job in `status` and in the metrics. */
  readonly name: string
  /** From the end of one round to the next. */
  readonly everyMs: number
  readonly round: () => Promise<void>
  /** The log message for a failed round. */
  readonly phrase: string
  readonly clock: Clock
  readonly logger: Logger
}

export class LeaderJob {
  readonly health: JobHealth
  readonly #options: LeaderJobOptions
  #cancelTimer: () => void = () => undefined
  #running = false
  #working = false

  constructor(options: LeaderJobOptions) {
    this.#options = options
    this.health = new JobHealth(options.name, options.phrase, { ...options, isStopped: () => !this.#running })
  }

  /** Called when this member becomes the leader. */
  start(): void {
    this.#running = true
    this.#sleep()
  }

  /** Starts a round now, unless one is in progress. */
  poke(): void {
    this.#cancelTimer()
    if (this.#running) this.#wake()
  }

  /** Does not interrupt a round in progress. */
  stop(): void {
    this.#running = false
    this.health.clear()
    this.#cancelTimer()
  }

  #sleep(): void {
    const { clock, everyMs } = this.#options
    this.#cancelTimer()
    if (this.#running) this.#cancelTimer = clock.timer(everyMs, () => this.#wake())
  }

  #wake(): void {
    if (this.#working) return
    this.#working = true
    void this.#run()
  }

  /** Rejects only with an `InvariantError`, which ends the process. */
  async #run(): Promise<void> {
    try {
      await this.#options.round()
      this.health.clear()
    } catch (error) {
      this.health.failed(error)
    }
    // A round can outlive the leadership, and no later round would clear its failure.
    if (!this.#running) this.health.clear()
    this.#working = false
    this.#sleep()
  }
}
