/** What the broker needs of the replicated log under it. */
import type { LogIndex } from '../base/brand.ts'
import type { Signal } from '../base/signal.ts'
import type { LogReads } from '../dledger/fail-stop-boundary.ts'
import type { RaftRequests } from '../dledger/replication/raft-requests.ts'
import type { TableRows } from '../dledger/tables/table-store.ts'
import type { Applied, EncodedCommand } from '../dledger/replication/proposals.ts'
import type { Reply } from './machine/commands.ts'

export interface ReplicatedLog {
  /** This member leads and has applied everything of the terms before. */
  readonly leading: boolean
  /**
   * Puts a command into the log; resolves when it was applied here. Throws NOT_LEADER (outcome none or
   * unknown) or BUSY (outcome none).
   */
  propose(command: EncodedCommand): Promise<Applied<Reply>>
  /** Resolves when this member has applied the entry; rejects with TIMEOUT when the signal aborts. */
  waitApplied(index: LogIndex, signal: Signal): Promise<void>
  readonly requests: Pick<RaftRequests, 'readIndex'>
  /** What stands inside of the log's records. */
  readonly bytes: LogReads
  /** A table row that is in memory; `null` when it is known not to exist. */
  cachedRow(key: Uint8Array): Uint8Array | null | undefined
  readRow(key: Uint8Array): Promise<Uint8Array | null>
  /** All rows with `start <= key < end`, in order: those of everything that was applied before the call. */
  scanRows(start: Uint8Array, end: Uint8Array): TableRows
}

/**
 * After it, this member's state holds everything that was acknowledged before the call, and it led when the call
 * was made: a round of heartbeats and no entry (thesis 6.4). Throws NOT_LEADER, outcome none.
 */
export async function readBarrier(log: ReplicatedLog): Promise<void> {
  await log.waitApplied(await log.requests.readIndex(), new AbortController().signal)
}
