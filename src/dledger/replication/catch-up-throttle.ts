/**
 * How fast a leader may append while another member is far behind. At full load that member might never get to the
 * tail, for it needs the same disks and cores. So if its gap does not close by itself, the group appends a little slower
 * every second until it does. Nobody is waited for who does not answer, or who is only a little behind.
 */
import type { LogIndex, LogPosition, NodeId } from '../../base/brand.ts'
import { CATCH_UP_BYTES_PER_SECOND } from '../../base/limits.ts'
import type { Logger } from '../../base/ports.ts'
import type { PeerProgress } from '../../raft/types.ts'
import type { DLedgerOptions } from '../server-options.ts'

const MIB = 1024 * 1024
const LOOK_EVERY_MS = 1_000
/** After so long without a look nothing is known any more. */
const FORGET_MS = 3 * LOOK_EVERY_MS
/** A member so far behind counts, until it is so near. */
const FAR_BYTES = 256 * MIB
const NEAR_BYTES = 32 * MIB
/** The gap is to close within about so long. */
const CLOSE_MS = 120_000
const SLOWER = 0.8
const FASTER = 1.1
/** Who was not heard for so long does not answer. */
const SILENT_MS = 1_000
/** Bytes a millisecond: slower than this the group never gets. */
const LEAST = (8 * MIB) / 1_000
/** While a state is received nobody sees how fast; what is appended meanwhile is to be less than the state. */
const WHILE_STATE = CATCH_UP_BYTES_PER_SECOND / 4 / 1_000

export interface CatchUpThrottleOptions {
  /** What the leader knows of the others. */
  readonly peers: () => readonly PeerProgress[]
  /** Where the record ends that has this index. */
  readonly endOf: (index: LogIndex) => LogPosition
  readonly end: () => LogPosition
  readonly tickMs: number
  readonly logger: Logger
}

export class CatchUpThrottle {
  readonly #options: CatchUpThrottleOptions
  /** Bytes that each member was behind at the last look, of those that count. */
  #gaps = new Map<NodeId, number>()
  #lookedAt = Number.NEGATIVE_INFINITY
  #end = 0
  #limit = Number.POSITIVE_INFINITY
  #receivesState = false

  constructor(options: CatchUpThrottleOptions) {
    this.#options = options
  }

  /** For the log of a member. */
  static of(
    options: Pick<DLedgerOptions<unknown>, 'raft' | 'log' | 'tickMs' | 'logger' | 'spares'>,
  ): CatchUpThrottle {
    const { raft, log, tickMs, logger, spares } = options
    const peers = (): readonly PeerProgress[] =>
      raft.status().peers.filter(({ peer }) => spares?.(peer) !== true)
    return new CatchUpThrottle({
      peers,
      endOf: (index) => log.start.endOf(index),
      end: () => log.end,
      tickMs,
      logger,
    })
  }

  /** Bytes a millisecond that may be appended; no limit unless somebody is far behind. To be asked before appending. */
  limitAt(now: number): number {
    const elapsed = now - this.#lookedAt
    if (elapsed >= LOOK_EVERY_MS) {
      const before = this.#allowed
      this.#look(now, elapsed)
      this.#tell(before)
    }
    return this.#allowed
  }

  get #allowed(): number {
    return this.#receivesState ? Math.min(this.#limit, WHILE_STATE) : this.#limit
  }

  /** Whoever wonders why the group is slow finds it in the log. */
  #tell(before: number): void {
    if (Number.isFinite(before) === Number.isFinite(this.#allowed)) return
    const { logger } = this.#options
    const peers = [...this.#gaps.keys()]
    if (Number.isFinite(before)) logger.info({}, 'appends are not slowed any more')
    else logger.warn({ peers }, 'appends are slowed for members that are far behind')
  }

  #look(now: number, elapsed: number): void {
    const end = this.#options.end()
    if (elapsed >= FORGET_MS) {
      this.#gaps = new Map()
      this.#limit = Number.POSITIVE_INFINITY
    }
    const before = this.#gaps
    const written = (end - this.#end) / elapsed
    this.#lookedAt = now
    this.#end = end
    this.#gaps = new Map()
    this.#receivesState = false
    let closes = true
    for (const { peer, state, matchIndex, silentTicks } of this.#options.peers()) {
      const gap = end - this.#options.endOf(matchIndex)
      const last = before.get(peer)
      const isBehind = gap > (last === undefined ? FAR_BYTES : NEAR_BYTES)
      if (!isBehind || silentTicks * this.#options.tickMs >= SILENT_MS) continue
      this.#gaps.set(peer, gap)
      if (state === 'snapshot') this.#receivesState = true
      else if (last !== undefined && last - gap < (gap * elapsed) / CLOSE_MS) closes = false
    }
    if (this.#gaps.size === 0) this.#limit = Number.POSITIVE_INFINITY
    else if (closes) this.#limit *= FASTER
    else this.#limit = Math.max(LEAST, Math.min(this.#limit, written) * SLOWER)
  }
}
