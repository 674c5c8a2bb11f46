/**
 * The format of a log record: a 64-byte header and an opaque body, which is empty for a Raft no-op. Records are
 * byte-identical on all members, so a follower verifies and stores them as received.
 *
 * ```
 *  0  u32  magic "DLR1": the format and its version
 *  4  u32  length of the whole record, header included
 *  8  u64  term
 * 16  u64  index
 * 24  u64  position of this record in the log
 * 32  u32  CRC-32 of the body
 * 36  u32  chain: the header CRC of the previous record, 0 for the first record of the log
 * 40  u8   kind: 0 commands or no-op, 1 a configuration of the group (configuration-codec.ts)
 * 41       19 zero bytes
 * 60  u32  header CRC-32 of the 60 bytes before it
 * ```
 *
 * The header CRC covers the body CRC and the chain, so it identifies the whole history up to its record. A record from
 * another history or position is never accepted as a continuation of this log.
 */
import { assert } from '../../../base/assert.ts'
import {
  type LogIndex,
  type LogPosition,
  logIndex,
  logPosition,
  type Term,
  term,
} from '../../../base/brand.ts'
import { putUint32, putUint64, uint32At } from '../../../base/bytes.ts'
import { crc32, crc32Between } from '../../../base/crc32.ts'
import type { Payload } from '../../../raft/types.ts'

/** The size of a record's header, and of a whole record with an empty body. */
export const RECORD_HEADER_BYTES = 64
/** "DLR1". A later format gets another magic. */
export const RECORD_MAGIC = 0x444c5231

/** A body holds either state machine commands (none for a no-op) or a configuration. */
export const RECORD_KIND = { commands: 0, configuration: 1 } as const
export type RecordKind = (typeof RECORD_KIND)[keyof typeof RECORD_KIND]

const KIND_AT = 40
const HEADER_CRC_AT = 60
const HIGH_HALF_MAX = 0x1f_ffff

/** A parsed header. Rule: its CRC has been verified. */
export interface RecordHeader {
  /** Bytes of the whole record, header included. */
  readonly length: number
  readonly term: Term
  readonly index: LogIndex
  readonly position: LogPosition
  readonly bodyCrc: number
  readonly chain: number
  readonly kind: RecordKind
  readonly headerCrc: number
}

/** A whole record in memory. It serves as the payload of its Raft entry. */
export interface LogRecord extends Payload {
  readonly index: LogIndex
  readonly term: Term
  /** The position of the header. The body starts `RECORD_HEADER_BYTES` later. */
  readonly position: LogPosition
  /** `bytes.byteLength`. */
  readonly size: number
  readonly headerCrc: number
  readonly chain: number
  /** Header and body. Immutable. */
  readonly bytes: Uint8Array
}

/** The result of verifying a record. `needed` counts from the record's start. */
export type RecordCheck =
  | { readonly type: 'ok'; readonly header: RecordHeader }
  | { readonly type: 'torn'; readonly needed: number }
  | { readonly type: 'bad'; readonly reason: string }

/** The header values that the next record of the log must have. */
export interface RecordExpected {
  readonly index: number
  readonly position: number
  readonly chain: number
  /** Terms never decrease along the log (thesis 3.5). */
  readonly termMin: number
}

/**
 * Writes the header into the first 64 bytes of `record`, which must already contain the body. Returns the header CRC,
 * which is the chain of the next record.
 */
export function encodeHeader(
  record: Uint8Array,
  fields: {
    readonly term: number
    readonly index: number
    readonly position: number
    readonly chain: number
    /** Default: commands. */
    readonly kind?: RecordKind
  },
): number {
  assert(record.byteLength >= RECORD_HEADER_BYTES, 'a record has room for its header')
  const { index, term: recordTerm, position, chain, kind = RECORD_KIND.commands } = fields
  assert(index > 0 && recordTerm > 0, 'a record has an index and a term', { index, recordTerm })
  putUint32(record, 0, RECORD_MAGIC)
  putUint32(record, 4, record.byteLength)
  putUint64(record, 8, recordTerm)
  putUint64(record, 16, index)
  putUint64(record, 24, position)
  putUint32(record, 32, crc32(record.subarray(RECORD_HEADER_BYTES)))
  putUint32(record, 36, chain)
  record.fill(0, KIND_AT, HEADER_CRC_AT)
  record[KIND_AT] = kind
  const headerCrc = crc32Between(record, 0, HEADER_CRC_AT)
  putUint32(record, HEADER_CRC_AT, headerCrc)
  return headerCrc
}

/** Parses the header at `at`. Never throws. `torn`: fewer than 64 bytes are available. */
export function parseHeader(bytes: Uint8Array, at = 0): RecordCheck {
  if (bytes.byteLength - at < RECORD_HEADER_BYTES) return { type: 'torn', needed: RECORD_HEADER_BYTES }
  if (uint32At(bytes, at) !== RECORD_MAGIC) return bad('it does not start with the mark of a record')
  const headerCrc = uint32At(bytes, at + HEADER_CRC_AT)
  if (crc32Between(bytes, at, at + HEADER_CRC_AT) !== headerCrc) return bad('its header checksum is wrong')
  const length = uint32At(bytes, at + 4)
  if (length < RECORD_HEADER_BYTES) return bad('its length is less than a header')
  const kind = bytes[at + KIND_AT]
  if (kind !== RECORD_KIND.commands && kind !== RECORD_KIND.configuration) {
    return bad(`it is of kind ${kind}, which requires a newer version`)
  }
  if ((uint32At(bytes, at + KIND_AT) & 0xff_ffff) !== 0) return bad('its reserved bytes are not zero')
  for (let i = KIND_AT + 4; i < HEADER_CRC_AT; i += 4) {
    if (uint32At(bytes, at + i) !== 0) return bad('its reserved bytes are not zero')
  }
  const recordTerm = uint53(bytes, at + 8)
  const index = uint53(bytes, at + 16)
  const position = uint53(bytes, at + 24)
  if (recordTerm < 1 || index < 1 || position < 0) return bad('its term, index or position is out of range')
  return {
    type: 'ok',
    header: {
      length,
      term: term(recordTerm),
      index: logIndex(index),
      position: logPosition(position),
      bodyCrc: uint32At(bytes, at + 32),
      chain: uint32At(bytes, at + 36),
      kind,
      headerCrc,
    },
  }
}

/** Where each of these whole, verified records starts in `records` and in the log. */
export function recordStarts(records: Uint8Array): { readonly at: number; readonly position: LogPosition }[] {
  const starts = []
  for (let at = 0; at < records.byteLength; at += uint32At(records, at + 4)) {
    starts.push({ at, position: logPosition(uint53(records, at + 24)) })
  }
  return starts
}

/** The reason why a header does not continue the log, or `undefined` if it does. */
function mismatch(header: RecordHeader, expected: RecordExpected): string | undefined {
  if (header.index !== expected.index) return `its index is ${header.index} instead of ${expected.index}`
  if (header.position !== expected.position) {
    return `it was made for position ${header.position} instead of ${expected.position}`
  }
  if (header.chain !== expected.chain) return 'it does not continue the record before it'
  if (header.term < expected.termMin)
    return `its term ${header.term} is lower than ${expected.termMin} before it`
  return undefined
}

/**
 * Verifies both CRCs of the record at `at`, and that it continues the log as `expected`. Never throws. `torn` means
 * that the bytes end before the record does.
 */
export function checkRecord(bytes: Uint8Array, at: number, expected: RecordExpected): RecordCheck {
  const parsed = parseHeader(bytes, at)
  return parsed.type === 'ok' ? checkParsed(bytes, at, parsed.header, expected) : parsed
}

/** As `checkRecord`, when the header was parsed already. */
export function checkParsed(
  bytes: Uint8Array,
  at: number,
  header: RecordHeader,
  expected: RecordExpected,
): RecordCheck {
  const reason = mismatch(header, expected)
  if (reason !== undefined) return bad(reason)
  if (at + header.length > bytes.byteLength) return { type: 'torn', needed: header.length }
  const body = bytes.subarray(at + RECORD_HEADER_BYTES, at + header.length)
  return crc32(body) === header.bodyCrc ? { type: 'ok', header } : bad('its body checksum is wrong')
}

function bad(reason: string): RecordCheck {
  return { type: 'bad', reason }
}

/** Reads a u64; returns -1 if it is not a safe integer. */
function uint53(bytes: Uint8Array, at: number): number {
  const high = uint32At(bytes, at)
  return high > HIGH_HALF_MAX ? -1 : high * 0x1_0000_0000 + uint32At(bytes, at + 4)
}
