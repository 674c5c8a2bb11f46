/** On the leader, proposes the deletion of expired entries and snapshots, so that ledgers without appends also expire them. */
import type { Millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { JobHealth } from '../../base/health/job-health.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { repeat, type Repeater } from '../../base/tasks/repeat.ts'
import { encodeLedgerCommand, type LedgersView } from '../../broker/api/ledger.ts'
import type { ReplicatedLog } from '../../broker/api/lifecycle.ts'

const CHECK_INTERVAL_MS = 1_000

export interface SweeperOptions {
  readonly view: LedgersView
  readonly log: ReplicatedLog
  readonly clock: Clock
  readonly logger: Logger
  /** The time against which ages are measured: `RetentionGrace.expiryTime`. */
  readonly now: () => Millis
  /** The time of the leases of snapshots. */
  readonly timeWithLeader: () => number
}

export class Sweeper {
  readonly health: JobHealth
  readonly #options: SweeperOptions
  readonly #checks: Repeater

  constructor(options: SweeperOptions) {
    this.#options = options
    this.health = new JobHealth('ledger_sweeper', 'ledger cleanup failed', {
      ...options,
      isStopped: () => !this.#checks.isRunning,
    })
    this.#checks = repeat(options.clock, CHECK_INTERVAL_MS, () => this.#expireIfDue())
  }

  /** Checks immediately and then every second. */
  start(): Promise<void> {
    this.#checks.startNow()
    return this.#checks.settled()
  }

  stop(): void {
    this.#checks.stop()
  }

  async #expireIfDue(): Promise<void> {
    const { view, log, now, timeWithLeader } = this.#options
    const isDue = log.leading && (view.isExpiryDue(now()) || view.hasExpiredSnapshots(timeWithLeader()))
    if (!isDue) return this.health.clear()
    try {
      await log.propose(encodeLedgerCommand({ type: 'expireLedgers' }))
      this.health.clear()
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      this.health.failed(error)
    }
  }
}
