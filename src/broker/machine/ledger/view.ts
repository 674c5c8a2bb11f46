/**
 * The service's read-only, synchronous view of the ledger machine. The objects belong to the machine and must not be
 * changed or kept across an `await`.
 */
import type { LedgerIndex, LogPosition, Millis } from '../../../base/brand.ts'
import type { LedgerId, Retention } from './commands.ts'
import type { WritersView } from './writers.ts'

export interface LedgerView {
  readonly id: LedgerId
  readonly name: string
  readonly retention: Retention
  /** The retention at creation; `undefined` until the first update. */
  readonly createdWith: Retention | undefined
  readonly createdAt: Millis
  /** The index of the oldest retained entry. Equal to `nextIndex` if the ledger is empty. */
  readonly firstIndex: LedgerIndex
  /** The index that the next entry gets. */
  readonly nextIndex: LedgerIndex
  /** The newest snapshot. */
  readonly snapshot: SnapshotView | undefined
  /** The replaced snapshots that readers hold, and then the newest one. */
  readonly snapshots: readonly SnapshotView[]
  readonly uploads: readonly SnapshotView[]
  /** What `bytes` would be after a trim to this index. */
  bytesFrom(index: number): number
  readonly entries: number
  readonly bytes: number
  readonly lastStampMs: Millis
}

export interface SnapshotView {
  readonly uploadId: string
  /** The last entry that the snapshot includes, and its log time. */
  readonly index: number
  readonly appendedAtMs: number
  readonly bytes: number
  readonly checksum: number
  readonly savedAtMs: number
  /** The nameless ledger whose entries are the snapshot's data. */
  readonly chunks: LedgerView
}

/** A page of pointers to consecutive entries. */
export interface LedgerPageView {
  readonly firstIndex: LedgerIndex
  readonly endIndex: LedgerIndex
  /** The lowest log position of the page's entries. */
  readonly lowestPosition: LogPosition
  /** The size of the page's entries. */
  readonly bytes: number
  /** The total size of the ledger's entries before the page, including deleted ones. */
  readonly bytesBefore: number
  /** The key of the row that holds the pointers. */
  readonly key: Uint8Array
  /** The pointers while they are in memory (`pointerAt`). */
  readonly pointers: Uint8Array | undefined
}

/** Identifies a page. */
export interface LedgerPageLocation {
  readonly ledgerId: LedgerId
  readonly firstIndex: LedgerIndex
}

export interface LedgersView {
  readonly writers: WritersView
  ledger(name: string): LedgerView | undefined
  ledgerById(id: LedgerId): LedgerView | undefined
  ledgers(): Iterable<LedgerView>
  /** The page that holds an index; `undefined` when the ledger does not hold it. */
  pageAt(id: LedgerId, index: number): LedgerPageView | undefined
  /** The first page with an entry that was appended at or after a log time; `undefined` without one. */
  pageAtTime(id: LedgerId, timeMs: number): LedgerPageView | undefined
  /** The page that holds a byte of the concatenation of all entries ever appended. */
  pageAtByte(id: LedgerId, offset: number): LedgerPageView | undefined
  /** Whether the lease of any upload or replaced snapshot has ended. */
  hasExpiredSnapshots(timeWithLeader: number): boolean
  /** The pages with entries below a log position. */
  pagesBelow(position: LogPosition): Iterable<LedgerPageLocation>
  /** Whether an append's idempotency key was already used, so it would store nothing. `head` is its first chunk. */
  isRepeat(id: LedgerId, head: Uint8Array): boolean
  /** Whether any ledger has expired entries at this log time, or pages left to drop. */
  isExpiryDue(now: Millis): boolean
}

/** Receives each accepted entry just before it is appended. Refused appends, repeats and moves are not reported. */
export type AppendObserver = (ledger: LedgerView, position: number, size: number, stampMs: Millis) => void

/** The current usage of each ledger resource that has a count limit. */
export type LedgerCounts = Readonly<Record<'ledgers' | 'ledgerPages' | 'ledgerIds', number>>
