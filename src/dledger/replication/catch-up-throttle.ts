/**
 * Limits the leader's append rate while a member lags far behind. At full load that member might never catch up,
 * because it competes for the same disks and cores. If its gap does not shrink, the limit is lowered every second until
 * it does. Standbys, unresponsive members and small lags are ignored.
 */
import type { LogIndex, NodeId } from '../../base/brand.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import { CATCH_UP_BYTES_PER_SECOND } from '../../base/limits.ts'
import type { Logger } from '../../base/ports.ts'
import { MIB } from '../../base/units.ts'
import type { PeerProgress } from '../../raft/types.ts'
import type { DLedgerOptions } from '../server-options.ts'

const CHECK_INTERVAL_MS = 1_000
/** The measurements are discarded after this long without a sample. */
const FORGET_MS = 3 * CHECK_INTERVAL_MS
/** A member counts as lagging once its gap exceeds `FAR_BYTES`, and until it falls to `NEAR_BYTES`. */
const FAR_BYTES = 256 * MIB
const NEAR_BYTES = 32 * MIB
/** The target time for closing the gap. */
const CLOSE_MS = 120_000
const SLOWER = 0.8
const FASTER = 1.1
/** A member that is silent for this long is unresponsive. */
const SILENT_MS = 1_000
/** The lowest limit, in bytes per millisecond. */
const LIMIT_MIN = (8 * MIB) / 1_000
/**
 * The fixed limit during a snapshot transfer, whose progress is unknown. Appends must stay below the snapshot's size.
 */
const SNAPSHOT_LIMIT = CATCH_UP_BYTES_PER_SECOND / 4 / 1_000

export interface CatchUpThrottleOptions {
  /** The leader's replication progress for each peer. */
  readonly peers: () => readonly PeerProgress[]
  /** The size of the log through the record at `index`, and through the last one, from the same origin. */
  readonly endOf: (index: LogIndex) => number
  readonly end: () => number
  readonly tickMs: number
  readonly logger: Logger
}

export class CatchUpThrottle {
  readonly #options: CatchUpThrottleOptions
  /** The gap of each lagging member at the last sample, in bytes. */
  #gaps = new Map<NodeId, number>()
  #checkedAt = Number.NEGATIVE_INFINITY
  #end = 0
  #limit = Number.POSITIVE_INFINITY
  #receivesSnapshot = false

  constructor(options: CatchUpThrottleOptions) {
    this.#options = options
  }

  static of(
    options: Pick<DLedgerOptions<unknown>, 'raft' | 'log' | 'tickMs' | 'logger' | 'spares' | 'isStandby'>,
  ): CatchUpThrottle {
    const { raft, log, tickMs, logger, spares, isStandby } = options
    const peers = (): readonly PeerProgress[] =>
      raft.status().peers.filter(({ peer }) => spares?.(peer) !== true && isStandby?.(peer) !== true)
    return new CatchUpThrottle({
      peers,
      endOf: (index) => log.start.bytesBefore(log.start.endOf(index)),
      end: () => log.start.bytesBefore(log.end),
      tickMs,
      logger,
    })
  }

  /** The limit in bytes per millisecond; infinite unless a member lags. Call it before appending. */
  limitAt(now: number): number {
    const elapsed = now - this.#checkedAt
    if (elapsed >= CHECK_INTERVAL_MS) {
      const before = this.#allowed
      this.#adjust(now, elapsed)
      this.#logChange(before)
    }
    return this.#allowed
  }

  get #allowed(): number {
    return this.#receivesSnapshot ? Math.min(this.#limit, SNAPSHOT_LIMIT) : this.#limit
  }

  /** Logs the start and end of throttling, so that an operator can see why the group is slow. */
  #logChange(before: number): void {
    if (Number.isFinite(before) === Number.isFinite(this.#allowed)) return
    const { logger } = this.#options
    const peers = [...this.#gaps.keys()]
    if (Number.isFinite(before)) logger.info({}, PHRASES.appendsResumed)
    else logger.warn({ peers }, PHRASES.appendsThrottled)
  }

  #adjust(now: number, elapsed: number): void {
    const end = this.#options.end()
    if (elapsed >= FORGET_MS) {
      this.#gaps = new Map()
      this.#limit = Number.POSITIVE_INFINITY
    }
    const before = this.#gaps
    const written = (end - this.#end) / elapsed
    this.#checkedAt = now
    this.#end = end
    this.#gaps = new Map()
    this.#receivesSnapshot = false
    let closes = true
    for (const { peer, state, matchIndex, silentTicks } of this.#options.peers()) {
      const gap = end - this.#options.endOf(matchIndex)
      const last = before.get(peer)
      const isBehind = gap > (last === undefined ? FAR_BYTES : NEAR_BYTES)
      if (!isBehind || silentTicks * this.#options.tickMs >= SILENT_MS) continue
      this.#gaps.set(peer, gap)
      if (state === 'snapshot') this.#receivesSnapshot = true
      else if (last !== undefined && last - gap < (gap * elapsed) / CLOSE_MS) closes = false
    }
    if (this.#gaps.size === 0) this.#limit = Number.POSITIVE_INFINITY
    else if (closes) this.#limit *= FASTER
    else this.#limit = Math.max(LIMIT_MIN, Math.min(this.#limit, written) * SLOWER)
  }
}
