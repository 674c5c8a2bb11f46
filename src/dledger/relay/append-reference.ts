/**
 * An append whose records the receiver reads from a neighbour. It is Raft message kind 9 (peers/message-codec.ts), and
 * is sent only to standbys, which exist from format level 15.
 *
 *   u8 9, u32 the neighbour, u64 first index, u64 term of the last record, u32 size of the records, head of the append
 */
import { type LogIndex, logIndex, type NodeId, nodeId, type Term, term } from '../../base/brand.ts'
import { Reader, Writer } from '../../base/bytes.ts'
import type { AppendOut } from '../../raft/types.ts'
import type { LogStore } from '../log/log-store.ts'
import { encodeAppend } from '../peers/index.ts'

const APPEND_REFERENCE = 9

export interface AppendReference {
  readonly relay: NodeId
  readonly first: LogIndex
  readonly lastTerm: Term
  readonly bytes: number
  /** Followed by the records, the head is an ordinary append. */
  readonly head: Uint8Array
}

/**
 * `undefined` if the sizes of the records are not in memory. Sending the records instead loads their index page, which
 * the core also needs to fill its next appends.
 */
export function encodeReference(message: AppendOut, relay: NodeId, log: LogStore): Uint8Array | undefined {
  const { first, last } = message
  let bytes = 0
  for (let index = first; index <= last; index++) {
    if (!log.isIndexInMemory(index)) return undefined
    bytes += log.sizeOf(index)
  }
  const writer = new Writer().uint8(APPEND_REFERENCE).uint32(relay).uint64(first).uint64(log.termOf(last))
  return writer
    .uint32(bytes)
    .raw(encodeAppend(message, last - first + 1))
    .done()
}

export function isReference(body: Uint8Array): boolean {
  return body[0] === APPEND_REFERENCE
}

/** Throws `BytesError`. */
export function decodeReference(body: Uint8Array): AppendReference {
  const reader = new Reader(body)
  reader.skip(1)
  return {
    relay: nodeId(reader.uint32()),
    first: logIndex(reader.uint64()),
    lastTerm: term(reader.uint64()),
    bytes: reader.uint32(),
    head: reader.take(reader.left),
  }
}
