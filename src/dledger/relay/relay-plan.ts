/**
 * The leader's plan for sending the log to each standby site once. One standby of a site, the relay, receives the
 * records. The others receive references to the entries that the relay has acknowledged (append-reference.ts).
 *
 * The log thus crosses the link between the sites only once. The cost is that the other standbys lag by one more round
 * trip. reference-resolver.ts shows why the records that they read from the relay are the leader's.
 *
 * The plan advances once per tick, so a standby costs the leader one append per tick instead of one per entry. It only
 * delays and routes appends, so Raft's safety does not depend on it.
 */
import { type LogIndex, logIndex, type NodeId } from '../../base/brand.ts'
import type { Configuration, PeerProgress } from '../../raft/types.ts'
import type { DLedgerOptions } from '../server-options.ts'
import { standbySites } from './standby-sites.ts'

/** A relay is replaced after this long without a reply. */
const SILENT_MS = 1_000
/** A standby has stalled if it replies for this long without acknowledging any of the entries due to it. */
const STALL_MS = 5_000
/** A large entry extends that time, by what it needs on a link of this rate. */
const LINK_BYTES_PER_MS_MIN = 256
/** After a stall, a standby receives records from the leader for this long, and is not chosen as the relay. */
const DIRECT_MS = 60_000

type RelayPlanOptions = Pick<DLedgerOptions<unknown>, 'raft' | 'log' | 'tickMs' | 'logger' | 'spares'>

interface Standby {
  progress: PeerProgress
  stalledMs: number
  directMs: number
  /** The relay of its site, which may be the standby itself; `undefined` if the standby is served separately. */
  relay: NodeId | undefined
}

export class RelayPlan {
  readonly #options: RelayPlanOptions
  readonly #standbys = new Map<NodeId, Standby>()
  readonly #limits = new Map<NodeId, LogIndex>()
  #configuration: Configuration | undefined
  #sites: readonly (readonly NodeId[])[] = []

  constructor(options: RelayPlanOptions) {
    this.#options = options
  }

  /** The neighbour from which `peer` reads its records; `undefined` if the leader sends them. */
  relayOf(peer: NodeId): NodeId | undefined {
    const relay = this.#standbys.get(peer)?.relay
    return relay === peer ? undefined : relay
  }

  /** Returns the last entry that each standby may be sent until the next tick. */
  tick(isLeader: boolean): ReadonlyMap<NodeId, LogIndex> | undefined {
    const { raft } = this.#options
    // The log of a restored group also has the saved group's configurations, which Raft ignores.
    const configuration = isLeader ? raft.head().configuration.configuration : undefined
    if (configuration !== this.#configuration) {
      this.#configuration = configuration
      this.#sites = configuration === undefined ? [] : standbySites(configuration)
      this.#standbys.clear()
      this.#limits.clear()
    }
    if (this.#sites.length === 0) return undefined
    const { peers, lastIndex } = raft.status()
    for (const ids of this.#sites) {
      const site = peers.filter(({ peer }) => ids.includes(peer)).map((progress) => this.#observe(progress))
      const relay = chooseRelay(site.filter((one) => one.directMs <= 0 && this.#takesAppends(one.progress)))
      for (const standby of site) {
        const source = standby.directMs > 0 ? undefined : relay?.progress
        standby.relay = source?.peer
        this.#limits.set(
          standby.progress.peer,
          source === undefined || standby === relay ? lastIndex : source.matchIndex,
        )
      }
    }
    return this.#limits
  }

  /** One rule detects both a relay whose disk hangs and a standby that cannot read from the relay. */
  #observe(progress: PeerProgress): Standby {
    const { tickMs, logger } = this.#options
    const { peer, matchIndex } = progress
    const standby = this.#standbys.get(peer) ?? { progress, stalledMs: 0, directMs: 0, relay: undefined }
    this.#standbys.set(peer, standby)
    const isWaiting = matchIndex === standby.progress.matchIndex && matchIndex < (this.#limits.get(peer) ?? 0)
    standby.progress = progress
    standby.stalledMs = isWaiting && this.#takesAppends(progress) ? standby.stalledMs + tickMs : 0
    standby.directMs = Math.max(0, standby.directMs - tickMs)
    if (
      standby.stalledMs >= STALL_MS &&
      standby.stalledMs >= STALL_MS + this.#travelMs(logIndex(matchIndex + 1))
    ) {
      if (standby.directMs === 0)
        logger.warn({ peer, relay: standby.relay }, 'standby stalled and is served directly')
      standby.directMs = DIRECT_MS
    }
    return standby
  }

  #travelMs(index: LogIndex): number {
    const { log } = this.#options
    return index <= log.lastIndex && log.isIndexInMemory(index)
      ? log.sizeOf(index) / LINK_BYTES_PER_MS_MIN
      : 0
  }

  #takesAppends({ peer, state, silentTicks }: PeerProgress): boolean {
    const { tickMs, spares } = this.#options
    return state !== 'snapshot' && silentTicks * tickMs < SILENT_MS && spares?.(peer) !== true
  }
}

/**
 * Keeps the current relay unless another candidate has more than the relay was sent. If acknowledgements alone
 * decided, two standbys with appends in flight would overtake each other forever, and both receive every record.
 */
function chooseRelay(candidates: readonly Standby[]): Standby | undefined {
  const [best] = candidates.toSorted((a, b) => b.progress.matchIndex - a.progress.matchIndex)
  const current = candidates.find(({ relay, progress }) => relay === progress.peer)
  if (best === undefined || current === undefined) return best
  return best.progress.matchIndex >= current.progress.nextIndex ? best : current
}
