/**
 * Snapshot transfer, both sending and receiving, for members that cannot catch up from the log (thesis 5.3;
 * docs/decisions/replication.md). A snapshot is the tables at one entry and the retained log up to it.
 *
 * The receiver pulls the snapshot. It knows what it lacks, so a broken connection needs no record of what was sent.
 *
 * The member installs the snapshot by reopening its storage (snapshot-install.ts), and serves no clients meanwhile.
 * Swapping the state in a running member would be a second, less tested startup path.
 *
 * The Raft core decides on the installation. If the files were replaced first, the core would decide about a log that
 * no longer exists.
 */
import type { LogIndex, LogPosition, NodeId } from '../../base/brand.ts'
import type { Clock, Disk, Kv, Logger } from '../../base/ports.ts'
import type { StateMachine } from '../../base/state-machine.ts'
import type { InMessage, InstallSnapshot, Raft, SnapshotMark } from '../../raft/index.ts'
import { neighboursOf } from '../relay/standby-sites.ts'
import type { LogSource } from '../repair/repair-codec.ts'
import type { LogStore } from '../log/log-store.ts'
import { refusePartial } from '../log/partial-marker.ts'
import type { TableStore } from '../tables/table-store.ts'
import { type FrozenSnapshot, SnapshotFreezer } from './frozen-snapshot.ts'
import type { ExamineRows } from './incoming-snapshot.ts'
import { decodeSnapshotCall, encodeOfferAnswer, type SnapshotLink } from './snapshot-calls.ts'
import { encodeHead, type SnapshotHead } from './snapshot-head.ts'
import { SnapshotOffers } from './snapshot-offers.ts'
import { type SnapshotProgress, SnapshotReceiver } from './snapshot-receiver.ts'
import { SnapshotSource } from './snapshot-source.ts'

/** The dependencies that the member's owner supplies. */
export interface SnapshotOptions {
  readonly disk: Disk
  readonly link: SnapshotLink
  /** The peers' logs. */
  readonly source: LogSource
  readonly examine: ExamineRows
  /** The rate limit for receiving a snapshot. */
  readonly bytesPerSecond: number
}

export interface SnapshotTransferOptions extends SnapshotOptions {
  readonly id: NodeId
  readonly raft: Raft
  readonly log: LogStore
  readonly kv: Kv
  readonly tables: TableStore
  readonly machine: StateMachine<unknown>
  readonly clock: Clock
  readonly logger: Logger
  /** Resolves when no segment deletion is in progress. */
  readonly settled: () => Promise<void>
  /** As in `SnapshotReceiverOptions`. */
  readonly makeRoom: (floor: LogPosition) => void
  /** Delivers a message to the core. */
  readonly message: (from: NodeId, message: InMessage) => void
  readonly report: (peer: NodeId, index: LogIndex, ok: boolean) => void
  /** Tells the core that the peer receives no appends. */
  readonly unreachable: (peer: NodeId) => void
}

export class SnapshotTransfer {
  /** Runs before a received snapshot is committed, when the log no longer changes. */
  beforeCommit: ((head: SnapshotHead) => Promise<void>) | undefined
  readonly #stop = new AbortController()
  readonly #freezer: SnapshotFreezer
  readonly #settled: () => Promise<void>
  readonly #source: SnapshotSource
  readonly #offers: SnapshotOffers
  readonly #receiver: SnapshotReceiver
  readonly #unreachable: (peer: NodeId) => void
  /** Whether this member leads, and sends the peer entries that retention keeps. */
  readonly #hasCaughtUp: (peer: NodeId) => boolean

  constructor(options: SnapshotTransferOptions) {
    const { raft, clock, message, report, link } = options
    const { signal } = this.#stop
    const logger = options.logger.child({ part: 'state' })
    this.#unreachable = options.unreachable
    this.#settled = async () => {
      await options.settled()
      // The disk is asked only in doubt, so that a member with a hung disk can still be backed up.
      if (options.machine.floor < options.log.start.span.start) await refusePartial(options.disk)
    }
    this.#freezer = new SnapshotFreezer({
      ...options,
      configurationAt: (index) => raft.configurationAt(index),
    })
    this.#source = new SnapshotSource({ freeze: () => this.freeze(), clock })
    const isAboveFloor = (index: LogIndex): boolean =>
      index + 1 >= options.log.start.firstOfSegment(options.machine.floor)
    this.#hasCaughtUp = (peer) =>
      raft
        .status()
        .peers.some((one) => one.peer === peer && one.state === 'replicate' && isAboveFloor(one.matchIndex))
    this.#offers = new SnapshotOffers({
      link,
      clock,
      logger,
      signal,
      report,
      stateAt: (needed, peer) => this.#source.atLeast(needed, peer),
      release: (peer) => this.#source.release(peer),
      isAboveFloor,
      neighbours: (peer) => neighboursOf(peer, raft.head().configuration.configuration),
      isNeeded: (peer, term) => {
        const status = raft.status()
        if (status.term !== term) return false
        return status.peers.some((one) => one.peer === peer && one.state === 'snapshot')
      },
    })
    this.#receiver = new SnapshotReceiver({
      ...options,
      logger,
      signal,
      shape: options.log.start.shape,
      neighbours: ({ configuration }) => neighboursOf(options.id, configuration),
      committedIndex: () => raft.head().commitIndex,
      ready: (from, { term }, mark: SnapshotMark) => message(from, { type: 'installSnapshot', term, mark }),
    })
  }

  /** Retention must keep the log from this position; `undefined` if no snapshot is being read. */
  get heldFrom(): LogPosition | undefined {
    return this.#freezer.heldFrom
  }

  /**
   * Ends the holds of the log below `floor` for peers that have caught up, which an offer does not always learn, and for
   * peers that may not hold it. The latter start again from a newer snapshot.
   */
  releaseExpired(floor: LogPosition, mayHold: (peer: NodeId) => boolean): void {
    if ((this.heldFrom ?? floor) >= floor) return
    for (const peer of this.#source.receivers)
      if (!mayHold(peer) || this.#hasCaughtUp(peer)) void this.#source.release(peer)
  }

  /** `undefined` unless this member is receiving a snapshot. */
  get progress(): SnapshotProgress | undefined {
    return this.#receiver.progress
  }

  /** Offers a snapshot to a peer, at the core's request. */
  offer(peer: NodeId, { mark, term }: InstallSnapshot): void {
    this.#offers.offer(peer, mark.index, term)
  }

  /** Answers another member. Rejects with CANCELLED, DATA_DAMAGED or BytesError. */
  async answer(from: NodeId, request: Uint8Array): Promise<Uint8Array> {
    this.#stop.signal.throwIfAborted()
    const call = decodeSnapshotCall(request)
    if (call.type === 'rows') return this.#source.rows(call, from)
    if (call.type === 'wanted') {
      // The peer is starting with a damaged log, so its earlier progress must not count as having caught up.
      this.#unreachable(from)
      return encodeHead(await this.#source.atLeast(call.needed, from))
    }
    return encodeOfferAnswer(await this.#receiver.offered(from, call))
  }

  /** Freezes this member's current state. The caller must release it. */
  freeze(): Promise<FrozenSnapshot> {
    return this.#freezer.freeze(this.#settled)
  }

  /**
   * Durably commits the received snapshot, which replaces the tables and the log at the next startup. Further offers
   * are refused immediately. `first` runs before the commit, to preserve the order of writes.
   */
  async commit(first: () => Promise<void>): Promise<void> {
    this.#receiver.take()
    await first()
    await this.#receiver.commit(this.beforeCommit)
  }

  /** Aborts all transfers. The data received so far is kept for the next startup. */
  async close(reason: Error): Promise<void> {
    this.#stop.abort(reason)
    await this.#offers.drained()
    await this.#receiver.close()
    await this.#source.close()
  }
}
