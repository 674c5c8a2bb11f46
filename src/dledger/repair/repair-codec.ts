/**
 * The call by which a member fetches raw records from a peer to repair its log. The files are identical on all members,
 * so a matching record from a peer is an exact replacement.
 *
 *   request  u64 first index, u32 maximum bytes
 *   reply    u64 commit index of the peer, u64 term of its last durable record, then as many whole records from the
 *            first index as fit: at least one if the peer has it durable and intact, otherwise none
 */
import { type LogIndex, logIndex, type NodeId, type Term, term } from '../../base/brand.ts'
import { Reader, Writer } from '../../base/bytes.ts'
import type { Disk } from '../../base/ports.ts'
import type { History } from '../rollback/history.ts'

/** A peer's reply. */
export interface FetchedLog {
  /** The peer's commit index. */
  readonly commitIndex: LogIndex
  /** The term of the last record that is durable there; 0 when there is none, or the peer does not know yet. */
  readonly lastTerm: Term
  /** Concatenated records, without the gaps at segment ends. They must be verified before use. */
  readonly records: Uint8Array
}

/** The peers that supply records for repair. */
export interface LogSource {
  /** Their logs together contain all committed entries. The list may change during a repair. */
  readonly peers: readonly NodeId[]
  /** Whether a peer is a standby, which has no committed entry that all voters lack. Default: false. */
  isStandby?(peer: NodeId): boolean
  /** The committed history of this member, as it was last saved on `disk`. Default: unknown. */
  ownHistory?(disk: Disk): Promise<History>
  /** The history in the peer's last greeting. Default: unknown. */
  historyOf?(peer: NodeId): History | undefined
  /** Rejects if the peer is not reached in time or cannot answer. */
  fetch(peer: NodeId, first: LogIndex, bytesMax: number, timeoutMs?: number): Promise<FetchedLog>
}

export function encodeFetch(first: LogIndex, bytesMax: number): Uint8Array {
  return new Writer(12).uint64(first).uint32(bytesMax).done()
}

/** Throws `BytesError`. */
export function decodeFetch(bytes: Uint8Array): { readonly first: LogIndex; readonly bytesMax: number } {
  const reader = new Reader(bytes)
  const first = logIndex(reader.uint64())
  const bytesMax = reader.uint32()
  reader.end()
  return { first, bytesMax }
}

export function encodeFetched(fetched: FetchedLog): readonly Uint8Array[] {
  return [new Writer(16).uint64(fetched.commitIndex).uint64(fetched.lastTerm).done(), fetched.records]
}

/** The records are a view. Throws `BytesError`. */
export function decodeFetched(bytes: Uint8Array): FetchedLog {
  const reader = new Reader(bytes)
  const commitIndex = logIndex(reader.uint64())
  return { commitIndex, lastTerm: term(reader.uint64()), records: reader.take(reader.left) }
}
