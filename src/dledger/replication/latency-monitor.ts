/**
 * Logs once when this member's disk or one of this leader's peers becomes slow, and once when it recovers. It also
 * measures for how long a leader has failed to commit.
 */
import type { LogIndex, NodeId } from '../../base/brand.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { RaftStatus } from '../../raft/types.ts'

/** A write and its fdatasync are slow enough for clients to notice after this long. */
const SLOW_WRITE_MS = 500
/** The disk has recovered after this long without a slow write. */
const RECOVERY_MS = 10_000
const CHECK_INTERVAL_MS = 1_000
/** A peer is slow if it lacks entries that the log had this many samples ago. */
const SAMPLES_BEHIND = 3

export class LatencyMonitor {
  readonly #clock: Clock
  readonly #logger: Logger
  #slowWriteAt: number | null = null
  #checkedAt = Number.NEGATIVE_INFINITY
  /** The last index at the recent samples of this term, oldest first. */
  #ends: LogIndex[] = []
  #term = 0
  #commitIndex = 0
  #stalledSamples = 0
  #slowPeers: ReadonlySet<NodeId> = new Set()

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** How long this leader's entries have waited without any commit, in whole samples; 0 on other members. */
  get commitStallMs(): number {
    return this.#stalledSamples * CHECK_INTERVAL_MS
  }

  /** Records the duration of a log write. */
  wrote(ms: number): void {
    if (ms >= SLOW_WRITE_MS) {
      if (this.#slowWriteAt === null) this.#logger.warn({ ms: Math.round(ms) }, PHRASES.diskSlow)
      this.#slowWriteAt = this.#clock.mono()
    } else if (this.#slowWriteAt !== null && this.#clock.mono() - this.#slowWriteAt >= RECOVERY_MS) {
      this.#slowWriteAt = null
      this.#logger.info({}, PHRASES.diskRecovered)
    }
  }

  /** Samples the peers at most once a second. */
  tick(status: () => RaftStatus): void {
    const now = this.#clock.mono()
    if (now - this.#checkedAt < CHECK_INTERVAL_MS) return
    this.#checkedAt = now
    const { role, term, lastIndex, commitIndex, peers } = status()
    if (role !== 'leader' || term !== this.#term) this.#ends = []
    this.#term = term
    const isStalled = commitIndex === this.#commitIndex && commitIndex < (this.#ends.at(-1) ?? 0)
    this.#stalledSamples = isStalled ? this.#stalledSamples + 1 : 0
    this.#commitIndex = commitIndex
    const [before] = this.#ends
    const isFull = role === 'leader' && this.#ends.length === SAMPLES_BEHIND
    const slow = peers.filter(({ matchIndex }) => isFull && before !== undefined && matchIndex < before)
    for (const { peer, matchIndex } of slow) {
      if (!this.#slowPeers.has(peer))
        this.#logger.warn({ peer, behind: lastIndex - matchIndex }, PHRASES.peerSlow)
    }
    const names = new Set(slow.map(({ peer }) => peer))
    for (const peer of this.#slowPeers) {
      if (!names.has(peer) && isFull) this.#logger.info({ peer }, PHRASES.peerCaughtUp)
    }
    this.#slowPeers = names
    this.#ends = [...this.#ends, lastIndex].slice(-SAMPLES_BEHIND)
  }
}
