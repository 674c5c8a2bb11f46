/**
 * Tracks the peers whose history conflicts with this member's, and decides whether this member is in the minority. Terms
 * play no part in that, because each history has counted its own (docs/decisions/corruption.md#diverged-histories).
 *
 * A member ignores the Raft messages of a conflicting peer. That is always safe, because Raft tolerates lost messages.
 */
import type { NodeId } from '../../base/brand.ts'
import type { RaftHead } from '../../raft/index.ts'
import { quorumReached } from '../../raft/quorum.ts'
import { conflicts, type History, type OutlinedLog } from './history.ts'
import type { Testimony } from './testimony.ts'

/** A leader without a majority steps down after one election timeout, so one that lasts this many has a majority. */
const LEADER_TIMEOUTS = 4

interface Peer {
  readonly testimony: Testimony
  /** This member has found the conflict itself. */
  isFound: boolean
  /** How long the peer has led another history in its present term, while this member had no leader. */
  ledMs: number
}

export class PeerHistories {
  readonly #peers = new Map<NodeId, Peer>()
  readonly #log: OutlinedLog
  readonly #electionMs: number

  constructor(log: OutlinedLog, electionMs: number) {
    this.#log = log
    this.#electionMs = electionMs
  }

  testimonyOf(peer: NodeId): Testimony | undefined {
    return this.#peers.get(peer)?.testimony
  }

  heard(peer: NodeId, testimony: Testimony, own: History): void {
    const known = this.#peers.get(peer)
    const ledMs = known?.testimony.currentTerm === testimony.currentTerm ? known.ledMs : 0
    this.#peers.set(peer, { testimony, isFound: conflicts(own, testimony, this.#log), ledMs })
  }

  agreeing(): History[] {
    return [...this.#peers].flatMap(([id, { testimony }]) => (this.isConflicting(id) ? [] : [testimony]))
  }

  forget(peer: NodeId): void {
    this.#peers.delete(peer)
  }

  /** Only this member's own finding is reported to the peer, so that two reports cannot sustain each other. */
  hasFoundConflict(peer: NodeId): boolean {
    return this.#peers.get(peer)?.isFound === true
  }

  /** The peer's finding counts too, because only the longer of two logs can check the end of the other. */
  isConflicting(peer: NodeId): boolean {
    const known = this.#peers.get(peer)
    return known !== undefined && (known.isFound || known.testimony.hasFoundConflict === true)
  }

  /**
   * Compares the histories again, `elapsedMs` after the last call. Returns a peer of the majority if this member is in the
   * minority. Only `present` peers count, because any other may have been reverted since it testified.
   */
  review(own: History, head: RaftHead, present: readonly NodeId[], elapsedMs: number): NodeId | undefined {
    for (const [id, peer] of this.#peers) {
      peer.isFound = conflicts(own, peer.testimony, this.#log)
      const leads = present.includes(id) && this.isConflicting(id) && peer.testimony.isLeader === true
      peer.ledMs = leads && head.leader === 0 ? peer.ledMs + elapsedMs : 0
      if (peer.ledMs > elapsedMs + LEADER_TIMEOUTS * this.#electionMs) return id
    }
    const conflicting = present.filter((id) => this.isConflicting(id))
    const { configuration } = head.configuration
    if (configuration.voters.length === 0) return undefined
    const isOutvoted = quorumReached(configuration, (id) => Number(conflicting.includes(id))) === 1
    return isOutvoted ? conflicting[0] : undefined
  }
}
