/** Takes, renews and releases the floating address on this member, one attempt at a time, as the leader assigns it. */
import { JobHealth } from '../../../base/health/job-health.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import type { AddressReport } from './address-arbiter.ts'

/** The pause before a retry grows by this much with each consecutive failure. */
const RETRY_MS = 500
const RETRY_MS_MAX = 10_000
/** After this many failures in a row, the leader prefers another member for `FAILING_MS`. */
const FAILURES_MAX = 3
const FAILING_MS = 60_000

/** How the address gets to this host. Each step is idempotent, ends within a bounded time, and rejects if it fails. */
export interface AddressMover {
  /** How often `take` must be repeated to keep the address. */
  readonly renewMs: number
  take(): Promise<void>
  /** Updates the address caches of the other hosts on the network. Called after each `take`. */
  announce?(): Promise<void>
  /** Affects this host only, because another member may hold the address already. */
  release(): Promise<void>
}

export interface AddressHolderOptions {
  readonly mover: AddressMover
  /** Resets the client connections to the floating address. */
  readonly resetConnections: () => void
  /** The address has moved to this member. */
  readonly onTaken?: () => void
  readonly clock: Clock
  readonly logger: Logger
}

export class AddressHolder {
  readonly #options: AddressHolderOptions
  readonly #moveHealth: JobHealth
  readonly #announceHealth: JobHealth
  /** A member that was killed leaves the address behind, so each start begins with a release. */
  #phase: AddressReport['phase'] = 'releasing'
  #isWanted = false
  #dueMono = Number.NEGATIVE_INFINITY
  #attempt: Promise<void> | undefined
  #failures = 0
  #failedMono = Number.NEGATIVE_INFINITY
  #takes = 0

  constructor(options: AddressHolderOptions) {
    this.#options = options
    this.#moveHealth = new JobHealth(
      'floating_address',
      'could not take or release the floating address',
      options,
    )
    this.#announceHealth = new JobHealth(
      'floating_announcement',
      'could not announce the floating address',
      options,
    )
  }

  get phase(): AddressReport['phase'] {
    return this.#phase
  }

  get isFailing(): boolean {
    return this.#failures >= FAILURES_MAX && this.#options.clock.mono() - this.#failedMono < FAILING_MS
  }

  /** How often the address has moved to this member. */
  get takes(): number {
    return this.#takes
  }

  get jobs(): JobHealth[] {
    return [this.#moveHealth, this.#announceHealth]
  }

  want(isWanted: boolean): void {
    if (isWanted !== this.#isWanted) this.#dueMono = Number.NEGATIVE_INFINITY
    this.#isWanted = isWanted
    this.step()
  }

  /** Has `take` run again, after any attempt that is in progress. */
  repeat(): void {
    this.#dueMono = Number.NEGATIVE_INFINITY
  }

  /** Starts the attempt that is due, if any. Call it periodically. */
  step(): void {
    const isDone = !this.#isWanted && this.#phase === 'released'
    if (isDone || this.#attempt !== undefined || this.#options.clock.mono() < this.#dueMono) return
    this.#attempt = (this.#isWanted ? this.#take() : this.#release())
      .catch((error: unknown) => this.#failed(error))
      .finally(() => (this.#attempt = undefined))
  }

  /** Makes one last attempt to release the address. */
  async close(): Promise<void> {
    this.want(false)
    const isReleasing = this.#phase === 'releasing'
    await this.#attempt
    if (isReleasing) return
    this.repeat()
    this.step()
    await this.#attempt
  }

  async #take(): Promise<void> {
    const { mover, clock, logger } = this.#options
    this.#dueMono = clock.mono() + mover.renewMs
    if (this.#phase !== 'held') this.#phase = 'taking'
    await mover.take()
    // `arping` lingers for a second after it has sent its packet, so the announcement is not awaited. If it fails, the
    // address still works once the neighbours' caches have expired.
    void mover.announce?.().then(
      () => this.#announceHealth.clear(),
      (error: unknown) => this.#announceHealth.failed(error),
    )
    this.#failures = 0
    this.#moveHealth.clear()
    if (this.#phase === 'held') return
    this.#phase = 'held'
    this.#takes++
    logger.info({}, 'took the floating address')
    this.#options.onTaken?.()
  }

  async #release(): Promise<void> {
    const { mover, resetConnections, logger } = this.#options
    if (this.#phase === 'held') logger.info({}, 'releasing the floating address')
    this.#phase = 'releasing'
    // A reset can be sent only while this host has the address.
    resetConnections()
    await mover.release()
    this.#phase = 'released'
    this.#announceHealth.clear()
    this.#moveHealth.clear()
  }

  #failed(error: unknown): void {
    this.#moveHealth.failed(error)
    this.#failures++
    this.#failedMono = this.#options.clock.mono()
    this.#dueMono = this.#failedMono + Math.min(RETRY_MS_MAX, this.#failures * RETRY_MS)
  }
}
