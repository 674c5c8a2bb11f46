/**
 * The leader's replication state and flow control for one peer.
 *
 * - `probe`: the match point is unknown. One append is sent at a time, the next after a reply to it or to a heartbeat.
 * - `replicate`: the logs match, and appends are pipelined within a window. A rejection or a broken connection
 *   returns the peer to `probe`.
 * - `snapshot`: the peer needs compacted entries and receives a snapshot out of band. It gets only heartbeats until
 *   the transfer ends or it catches up otherwise.
 */
import { assert } from '../base/assert.ts'
import { logIndex, type LogIndex, type NodeId } from '../base/brand.ts'
import { AckLatency } from './ack-latency.ts'
import { Inflights } from './inflights.ts'
import type { PeerProgress } from './types.ts'

/** One peer, as the leader of one term sees it. */
export class Progress {
  readonly peer: NodeId
  readonly ackLatency = new AckLatency()
  readonly #inflights: Inflights
  #state: PeerProgress['state'] = 'probe'
  /** The peer's durable log matches this one up to here. Never decreases. */
  #matchIndex: LogIndex = logIndex(0)
  /** The round of the reply that set `#matchIndex`. */
  #matchRound = 0
  /** The next entry to send. Rule: match < next. */
  #nextIndex: LogIndex
  /** A probe is in flight. */
  #paused = false
  /** The index after the snapshot that was sent, or 0. Stale replies must not move `#nextIndex` below it. */
  #afterSnapshot = 0
  /** The latest round that the peer answered. */
  #heardRound = 0
  /** The leader's tick at which that reply arrived. */
  #heardTick = 0
  /** The highest commit index sent to the peer. Heartbeats repeat it in case it was lost. */
  #commitSent: LogIndex = logIndex(0)

  constructor(peer: NodeId, nextIndex: LogIndex, inflightCountMax: number, inflightBytesMax: number) {
    this.peer = peer
    this.#nextIndex = nextIndex
    this.#inflights = new Inflights(inflightCountMax, inflightBytesMax)
    assert(this.#matchIndex < this.#nextIndex, 'next is after match')
  }

  get state(): PeerProgress['state'] {
    return this.#state
  }

  get matchIndex(): LogIndex {
    return this.#matchIndex
  }

  get nextIndex(): LogIndex {
    return this.#nextIndex
  }

  get inflightCount(): number {
    return this.#inflights.count
  }

  /** The leader's round that began the latest contact with this peer. */
  get heardRound(): number {
    return this.#heardRound
  }

  get commitSent(): LogIndex {
    return this.#commitSent
  }

  /** Records that an append or a heartbeat carried this commit index. */
  sentCommit(index: LogIndex): void {
    assert(index >= this.#commitSent, 'the commit index sent to a peer never decreases', {
      index,
      sent: this.#commitSent,
    })
    this.#commitSent = index
  }

  /** Whether an append of this size may be sent now. */
  maySend(bytes: number): boolean {
    if (this.#state === 'replicate') return this.#inflights.hasRoom(bytes)
    return this.#state === 'probe' && !this.#paused
  }

  /** Records a sent append with entries up to `last`. */
  sent(last: LogIndex, bytes: number): void {
    assert(last >= this.#nextIndex, 'entries are sent in order', { last, next: this.#nextIndex })
    if (this.#state === 'probe') {
      this.#paused = true
      return
    }
    this.#inflights.add(last, bytes)
    this.#nextIndex = logIndex(last + 1)
  }

  /** The peer answered an append of this round: it was alive after the round began. */
  heard(round: number, tick: number): void {
    if (round <= this.#heardRound) return
    this.#heardRound = round
    this.#heardTick = tick
  }

  /** The peer has everything up to `index`. A stale reply does not lower the match index; any reply ends a probe. */
  matched(index: LogIndex, round: number): void {
    if (index > this.#matchIndex) {
      this.#matchIndex = index
      this.#matchRound = round
    }
    this.#inflights.freeTo(this.#matchIndex)
    const after = logIndex(this.#matchIndex + 1)
    // The peer may reply to heartbeats before it has installed the snapshot.
    if (this.#state === 'snapshot' && after < this.#nextIndex) return
    if (this.#state !== 'replicate') {
      this.#state = 'replicate'
      this.#paused = false
      this.#nextIndex = logIndex(Math.max(after, this.#afterSnapshot))
    } else if (this.#nextIndex < after) {
      this.#nextIndex = after
    }
  }

  /**
   * Whether this rejection proves that the peer lost acknowledged entries. A reply carries the latest round that its
   * sender knew, so a rejection with a later round than the acknowledgement was sent after it.
   */
  showsLoss(index: LogIndex, round: number): boolean {
    return index <= this.#matchIndex && round > this.#matchRound
  }

  /**
   * The peer rejected the append after `index`; the logs may match at `matchHint`. Ignores a stale reply and returns
   * false for it.
   */
  rejected(index: LogIndex, matchHint: LogIndex): boolean {
    if (index <= this.#matchIndex || this.#state === 'snapshot') return false
    if (this.#state === 'probe' && index !== this.#nextIndex - 1) return false
    assert(matchHint < index, 'a rejection lowers the next index', { index, matchHint })
    this.#toProbe(logIndex(Math.max(matchHint, this.#matchIndex) + 1))
    return true
  }

  /**
   * The next entries are compacted up to `baseIndex`. Returns true if the peer must be offered a snapshot, and false if
   * a transfer or a probe is already pending.
   */
  mustRestore(baseIndex: LogIndex): boolean {
    assert(this.#nextIndex <= baseIndex, 'a snapshot is needed only for compacted entries', { baseIndex })
    const after = logIndex(baseIndex + 1)
    if (this.#state === 'snapshot' || this.#paused) {
      this.#nextIndex = after
      return false
    }
    this.#toProbe(after)
    this.#state = 'snapshot'
    return true
  }

  /** The transfer of the snapshot at `index` has ended. After a failure, the next heartbeat probes the peer. */
  restored(index: LogIndex, ok: boolean): void {
    if (this.#state !== 'snapshot') return
    this.#toProbe(ok ? logIndex(Math.max(index, this.#matchIndex) + 1) : this.#nextIndex)
    this.#afterSnapshot = ok ? index + 1 : 0
    this.#paused = !ok
  }

  /** In-flight appends may be lost, so the next heartbeat probes the peer. A snapshot transfer is unaffected. */
  lost(): void {
    if (this.#state === 'snapshot') return
    this.#toProbe(logIndex(this.#matchIndex + 1))
    this.#paused = true
  }

  /** The progress for status and metrics. `tick` is the leader's current tick. */
  facts(tick: number): PeerProgress {
    return {
      peer: this.peer,
      state: this.#state,
      matchIndex: this.#matchIndex,
      nextIndex: this.#nextIndex,
      inflightCount: this.#inflights.count,
      inflightBytes: this.#inflights.bytes,
      silentTicks: tick - this.#heardTick,
    }
  }

  #toProbe(nextIndex: LogIndex): void {
    this.#state = 'probe'
    this.#paused = false
    this.#afterSnapshot = 0
    this.#inflights.clear()
    this.ackLatency.abandon()
    this.#nextIndex = nextIndex
    assert(this.#matchIndex < this.#nextIndex, 'next is after match')
  }
}
