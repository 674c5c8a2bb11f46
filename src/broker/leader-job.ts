/** Work that the leader does every so often, one round at a time. A failed round is recorded and retried. */
import { JobHealth } from '../base/job-health.ts'
import type { Clock, Logger } from '../base/ports.ts'

export interface LeaderJobOptions {
  /** The name of the job in `status` and in the metrics. */
  readonly name: string
  /** From the end of one round to the next. */
  readonly everyMs: number
  readonly round: () => Promise<void>
  /** What is logged when a round fails. */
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

  /** This member leads from now on. */
  start(): void {
    this.#running = true
    this.#sleep()
  }

  /** The next round is now. */
  poke(): void {
    this.#cancelTimer()
    if (this.#running) this.#wake()
  }

  /** A round that is under way ends by itself. */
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
