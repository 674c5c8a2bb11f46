/**
 * The replicated table that applies each proposal once (Raft thesis 6.3). The broker's idempotency keys are not enough,
 * because they can expire while a proposer is paused.
 */
import type { EnvelopeHead, SnapshotHeader } from './formats.ts'

/** Part of the format: replicas with different limits would skip different entries. */
const SESSIONS_MAX = 1_024

export class SessionTable {
  /** The last applied entry of each session. Rule: ordered by index. */
  readonly #last = new Map<string, { readonly sequence: number; readonly index: number }>()
  readonly #sessionsMax: number
  /** Rule: no evicted session had an entry applied after this index. */
  #evictedIndex: number

  constructor(header: SnapshotHeader = { evictedIndex: 0, sessions: [] }, sessionsMax = SESSIONS_MAX) {
    this.#sessionsMax = sessionsMax
    this.#evictedIndex = header.evictedIndex
    for (const [session, sequence, index] of header.sessions) this.#last.set(session, { sequence, index })
  }

  /** Records the entry at `index`, or returns false if every replica must skip it. */
  admit({ session, sequence, applied }: EnvelopeHead, index: number): boolean {
    // Only a proposer from a lost history can have applied this index already.
    if (applied >= index) return false
    const last = this.#last.get(session)
    // An earlier copy of the entry would lie after `applied`, so its session can only have been evicted beyond that.
    if (last === undefined ? applied < this.#evictedIndex : sequence <= last.sequence) return false
    this.#last.delete(session)
    this.#last.set(session, { sequence, index })
    for (const [oldest, entry] of this.#last) {
      if (this.#last.size <= this.#sessionsMax) break
      this.#last.delete(oldest)
      this.#evictedIndex = entry.index
    }
    return true
  }

  /** False if this table proves that its history lacks an entry of `earlier`. */
  canFollow(earlier: SessionTable): boolean {
    return [...earlier.#last].every(([session, { sequence, index }]) => {
      const last = this.#last.get(session)
      if (last === undefined) return index <= this.#evictedIndex
      return last.sequence === sequence
        ? last.index === index
        : last.sequence > sequence && last.index > index
    })
  }

  /** A bound on the sequences of the session that were applied. An unknown session may have been evicted. */
  sequenceMax(session: string): number {
    return this.#last.get(session)?.sequence ?? (this.#evictedIndex === 0 ? 0 : Number.POSITIVE_INFINITY)
  }

  header(): SnapshotHeader {
    return {
      evictedIndex: this.#evictedIndex,
      sessions: [...this.#last].map(([session, { sequence, index }]) => [session, sequence, index]),
    }
  }
}
