/**
 * The calls of snapshot transfer. A snapshot's log is identical on all members, so it is fetched with the repair call
 * (repair-codec.ts).
 *
 *   offer   u8 1, u64 term of the leader, u64 index that the receiver must have, head (snapshot-head.ts)
 *           reply: u8 1 has, u64 index / u8 2 working / u8 3 refused, reason
 *   rows    u8 2, u64 index of the snapshot, u32 maximum bytes; to continue after a key: u8 1, the key
 *           reply: a page of rows (row-pages.ts)
 *   wanted  u8 3, u64 index that the snapshot must include
 *           reply: head (snapshot-head.ts)
 */
import { unreachable } from '../../base/assert.ts'
import { type LogIndex, logIndex, type NodeId, type Term, term } from '../../base/brand.ts'
import { BytesError, Reader, utf8Text, Writer } from '../../base/bytes.ts'
import { decodeHead, encodeHead, type SnapshotHead } from './snapshot-head.ts'

/** The leader offers a snapshot to a peer that needs one. */
export interface SnapshotOffer {
  readonly type: 'offer'
  readonly term: Term
  /** The receiver needs a snapshot at this index or later. */
  readonly needed: LogIndex
  readonly head: SnapshotHead
}

/** Requests the rows of a snapshot after a key. */
export interface RowsRequest {
  readonly type: 'rows'
  readonly index: LogIndex
  readonly bytesMax: number
  readonly after: Uint8Array | null
}

/** A member that cannot read its log requests a snapshot at this index or later. */
export interface SnapshotRequest {
  readonly type: 'wanted'
  readonly needed: LogIndex
}

export type SnapshotCall = SnapshotOffer | RowsRequest | SnapshotRequest

export type OfferAnswer =
  /** The receiver has everything up to this entry. */
  | { readonly type: 'has'; readonly index: LogIndex }
  | { readonly type: 'working' }
  | { readonly type: 'refused'; readonly reason: string }

/** The transport for these calls. */
export interface SnapshotLink {
  /** Rejects when the peer is not reached in time or refuses. The answer is a view. */
  call(to: NodeId, request: Uint8Array): Promise<Uint8Array>
}

export function encodeSnapshotCall(call: SnapshotCall): Uint8Array {
  const writer = new Writer()
  switch (call.type) {
    case 'offer':
      return writer.uint8(1).uint64(call.term).uint64(call.needed).raw(encodeHead(call.head)).done()
    case 'rows':
      writer.uint8(2).uint64(call.index).uint32(call.bytesMax)
      return call.after === null ? writer.done() : writer.uint8(1).raw(call.after).done()
    case 'wanted':
      return writer.uint8(3).uint64(call.needed).done()
    default:
      return unreachable(call)
  }
}

/** Throws `BytesError`, and what `decodeHead` throws. */
export function decodeSnapshotCall(bytes: Uint8Array): SnapshotCall {
  const reader = new Reader(bytes)
  const kind = reader.uint8()
  if (kind === 1) {
    const at = { term: term(reader.uint64()), needed: logIndex(reader.uint64()) }
    return { type: 'offer', ...at, head: decodeHead(reader.take(reader.left)) }
  }
  if (kind === 3) return { type: 'wanted', needed: logIndex(reader.uint64()) }
  if (kind !== 2) throw new BytesError('unknown kind of snapshot call')
  const at = { index: logIndex(reader.uint64()), bytesMax: reader.uint32() }
  if (reader.left === 0) return { type: 'rows', ...at, after: null }
  reader.skip(1)
  return { type: 'rows', ...at, after: reader.take(reader.left) }
}

export function encodeOfferAnswer(answer: OfferAnswer): Uint8Array {
  switch (answer.type) {
    case 'has':
      return new Writer(9).uint8(1).uint64(answer.index).done()
    case 'working':
      return new Writer(1).uint8(2).done()
    case 'refused':
      return new Writer().uint8(3).text16(answer.reason).done()
    default:
      return unreachable(answer)
  }
}

/** Throws `BytesError`. */
export function decodeOfferAnswer(bytes: Uint8Array): OfferAnswer {
  const reader = new Reader(bytes)
  const kind = reader.uint8()
  if (kind === 1) return { type: 'has', index: logIndex(reader.uint64()) }
  if (kind === 2) return { type: 'working' }
  if (kind !== 3) throw new BytesError('unknown kind of snapshot reply')
  return { type: 'refused', reason: utf8Text(reader.take(reader.uint16())) }
}
