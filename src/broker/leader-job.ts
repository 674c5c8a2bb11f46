/** A periodic job of the leader, run one round at a time. A failed round is recorded and retried. */
import { JobHealth } from '../base/health/job-health.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { repeat, type Repeater } from '../base/tasks/repeat.ts'
import type { Job } from './jobs.ts'

export interface LeaderJobOptions {
  /** The name of the job in `status` and in the metrics. */
  readonly name: string
  /** From the end of one round to the next. */
  readonly everyMs: number | (() => number)
  readonly round: () => Promise<void>
  /** The log message for a failed round. */
  readonly phrase: string
  readonly clock: Clock
  readonly logger: Logger
}

export class LeaderJob implements Job {
  readonly health: JobHealth
  readonly #options: LeaderJobOptions
  readonly #rounds: Repeater

  constructor(options: LeaderJobOptions) {
    this.#options = options
    this.#rounds = repeat(options.clock, options.everyMs, () => this.#run())
    this.health = new JobHealth(options.name, options.phrase, {
      ...options,
      isStopped: () => !this.#rounds.isRunning,
    })
  }

  /** Called when this member becomes the leader. */
  start(): void {
    this.#rounds.start()
  }

  /** Starts a round now, unless one is in progress. */
  poke(): void {
    this.#rounds.poke()
  }

  /** Does not interrupt a round in progress. */
  stop(): void {
    this.#rounds.stop()
    this.health.clear()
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
    if (!this.#rounds.isRunning) this.health.clear()
  }
}
