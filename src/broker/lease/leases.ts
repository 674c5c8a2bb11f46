/**
 * Leases on the leader, for any protocol. The log records their deadlines, so a lease keeps its age through a leader
 * change and does not age without a leader.
 *
 * Log traffic: at most one command per lease and `slackMs`, and an `advance` while the log is otherwise idle.
 */
import type { BrokerContext } from '../context.ts'
import { expectReply } from '../catalog/name-resolver.ts'
import { LeaderJob } from '../leader-job.ts'
import type { Command } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

/** A lease expires between `ttlMs` and `ttlMs + slackMs` after its last renewal. */
export interface LeaseTerms {
  readonly ttlMs: number
  /** Renewals within this time after a recorded one write nothing. */
  readonly slackMs: number
}

export interface LeasesOptions extends Pick<BrokerContext, 'view' | 'clock' | 'logger'> {
  readonly log: Pick<ReplicatedLog, 'leading' | 'propose'>
  /** The leader's reading of `MachineView.timeWithLeader`. */
  readonly timeWithLeader: () => number
  /** False while the disks are too full for anything but freeing space. */
  readonly canWrite: () => boolean
  /** Whether an expired lease still serves as a record. It then stays, and causes no log traffic. */
  readonly isRetained: (name: string) => boolean
}

const ROUND_EVERY_MS = 1_000
/** An expired lease is kept this long, so that its feature sees the expiry. */
const EXPIRED_RETENTION_MS = 60_000
const NAMES_PER_COMMAND_MAX = 1_024
/**
 * The longest time without a log entry while leases exist. A new leader counts the time since the last entry as an outage, so a
 * failover extends a lease by at most this much.
 */
const UNSTAMPED_MS_MAX = 5_000
const UNSTAMPED_SHARE_MAX = 0.1

export class Leases extends LeaderJob {
  readonly #options: LeasesOptions
  /** The deadlines that this leader has granted, also those that it could not record. */
  readonly #granted = new Map<string, number>()
  /** Leases that were taken before the log could record them. */
  readonly #unrecorded = new Map<string, LeaseTerms>()
  /** The expired leases that the last round has retained. */
  #retainedCount = 0
  #leadingSinceMono = 0

  constructor(options: LeasesOptions) {
    super({
      ...options,
      name: 'leases',
      phrase: 'leases could not be maintained',
      everyMs: ROUND_EVERY_MS,
      isDue: () => options.view.leases.size > this.#retainedCount || this.#unrecorded.size > 0,
      hasHousekeeping: () => this.#granted.size > 0 || this.#retainedCount > 0,
      round: () => this.#round(),
    })
    this.#options = options
  }

  override start(): void {
    this.#granted.clear()
    this.#unrecorded.clear()
    this.#retainedCount = 0
    this.#leadingSinceMono = this.#options.clock.mono()
    super.start()
  }

  /**
   * Renews leases. The renewal holds on this leader at once, and on later leaders once the promise resolves, so await it before
   * replying.
   */
  async renew(names: readonly string[], { ttlMs, slackMs }: LeaseTerms): Promise<void> {
    const { view, timeWithLeader } = this.#options
    const expiresAt = timeWithLeader() + ttlMs
    for (const name of names) this.#granted.set(name, expiresAt)
    const outdated = names.filter((name) => (view.leases.get(name)?.expiresAt ?? 0) < expiresAt)
    if (outdated.length > 0)
      await this.#propose({ type: 'setLeases', ttlMs: ttlMs + slackMs, names: outdated })
  }

  /**
   * The time left on a lease that the caller knows to be held; negative once it has expired. A lease without a known deadline
   * starts now.
   */
  remainingMs(name: string, terms: LeaseTerms): number {
    const now = this.#options.timeWithLeader()
    const recorded = this.#options.view.leases.get(name)?.expiresAt
    if (recorded !== undefined) return Math.max(recorded, this.#granted.get(name) ?? 0) - now
    const granted = this.#granted.get(name) ?? now + terms.ttlMs
    this.#granted.set(name, granted)
    if (granted >= now) this.#unrecorded.set(name, terms)
    this.schedule()
    return granted - now
  }

  async #round(): Promise<void> {
    const { view, log, timeWithLeader, canWrite, isRetained, clock } = this.#options
    if (!log.leading) return
    const now = timeWithLeader()
    for (const [name, expiresAt] of this.#granted) {
      if (now - expiresAt > EXPIRED_RETENTION_MS) this.#granted.delete(name)
    }
    const unrecorded = [...this.#unrecorded].slice(0, NAMES_PER_COMMAND_MAX)
    this.#unrecorded.clear()
    if (!canWrite()) return
    await Promise.all(unrecorded.map(([name, terms]) => this.renew([name], terms)))
    const obsolete: string[] = []
    this.#retainedCount = 0
    for (const [name, { expiresAt }] of view.leases) {
      if (now - expiresAt <= EXPIRED_RETENTION_MS) continue
      if (isRetained(name)) this.#retainedCount++
      else if (obsolete.push(name) >= NAMES_PER_COMMAND_MAX) break
    }
    if (obsolete.length > 0) await this.#propose({ type: 'setLeases', ttlMs: 0, names: obsolete })
    const termMs = clock.mono() - this.#leadingSinceMono
    const isStampDue = now - view.timeWithLeader >= Math.min(UNSTAMPED_MS_MAX, termMs * UNSTAMPED_SHARE_MAX)
    if (view.leases.size > this.#retainedCount && isStampDue) await this.#propose({ type: 'advance' })
  }

  async #propose(command: Command): Promise<void> {
    expectReply((await this.#options.log.propose(encodeCommand(command))).reply, 'done')
  }
}
