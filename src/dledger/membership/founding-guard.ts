/**
 * Keeps members with emptied data directories from founding a second, empty group (docs/decisions/replication.md). A founder
 * with an empty log cannot distinguish a new group from one whose data it has lost; only a peer that remembers it can.
 *
 * - It ignores Raft messages until every other founder has accepted its directory. It waits FOUNDING_WAIT_MS for an
 *   unreachable founder, and indefinitely for one that refuses it.
 * - A permanent refusal fences the directory durably if the log is empty, or if a recovery superseded the cluster. A
 *   restart while the refusing peer is down then changes nothing. Other directories may hold the last copy of some
 *   entries, and the refusal may be the peer's mistake, so they are refused only until the next start.
 */
import type { NodeId } from '../../base/brand.ts'
import type { Clock } from '../../base/ports.ts'
import type { IdentityStore } from './identity-store.ts'
import type { ConnectionEvent } from '../peers/index.ts'

/** How long a new group waits for an unreachable founder before a majority founds it. */
export const FOUNDING_WAIT_MS = 10_000

/** What the guard needs of a member's storage. */
export interface GuardedStorage {
  readonly identity: IdentityStore
  readonly log: { readonly lastIndex: number }
}

export class FoundingGuard {
  readonly #storage: GuardedStorage
  readonly #clock: Clock
  readonly #failed: (error: unknown) => void
  readonly #waitEndMono: number
  /** The founders that have not accepted this directory. Empty once the member takes part. */
  readonly #pending = new Map<NodeId, 'unreachable' | 'refusing'>()

  /** `failed` is called if a fence cannot be written. `awaitsAll` waits indefinitely for unreachable founders. */
  constructor(storage: GuardedStorage, clock: Clock, failed: (error: unknown) => void, awaitsAll = false) {
    this.#storage = storage
    this.#clock = clock
    this.#failed = failed
    this.#waitEndMono = awaitsAll ? Number.POSITIVE_INFINITY : clock.mono() + FOUNDING_WAIT_MS
    if (storage.log.lastIndex > 0) return
    const { members, memberId } = storage.identity.identity
    for (const id of members) if (id !== memberId) this.#pending.set(id, 'unreachable')
  }

  /** Whether the member may process Raft messages. Once true, it stays true. */
  admitsRaft(): boolean {
    if (this.#pending.size === 0) return true
    if (this.#clock.mono() < this.#waitEndMono || [...this.#pending.values()].includes('refusing'))
      return false
    this.#pending.clear()
    return true
  }

  /** For `status`. */
  problems(): string[] {
    if (this.admitsRaft()) return []
    const ids = [...this.#pending.keys()].join(', ')
    const limit = Number.isFinite(this.#waitEndMono)
      ? `; one that is stopped is waited for only ${FOUNDING_WAIT_MS / 1000} s after this member's start`
      : ''
    return [
      `the log of this member is empty, and it founds no group until these members accept it: ${ids}. Start them or correct their configuration${limit}. If the group had data, see docs/operating/recovery.md`,
    ]
  }

  connectionChanged(event: ConnectionEvent): void {
    if (event.type === 'up' && event.direction === 'out') this.#pending.delete(event.peer)
    if (event.type !== 'refused' || event.refused !== 'own') return
    if (this.#pending.has(event.peer)) this.#pending.set(event.peer, 'refusing')
    const { identity, log } = this.#storage
    if (event.folderRefused && (log.lastIndex === 0 || event.code === 'superseded')) {
      identity.fence(event.reason).catch(this.#failed)
    }
  }
}
