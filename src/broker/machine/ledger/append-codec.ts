/**
 * The log format of an append: a header for the machine, followed by the client's raw bytes. The entries stay at their
 * original offsets in those bytes and are not copied.
 *
 *   0  u32  ledger id
 *   4  u8   flags: 1 has an expected last index, 2 has an idempotency key, 4 has a token (only in version 2)
 *   5  u8   0, u16 0
 *   8  u64  expected last index, 0 without one
 *  16  16   hash of the idempotency key, zeros without one
 *  32  u32  CRC-32 of the concatenated entries if there is a key, else 0
 *  36  u32  entry count
 *  40  u64  fencing token, absent without its flag
 *   .       for each entry: u32 offset in the raw bytes, u32 size
 *   .       raw bytes
 *
 * The hash of a key is the first half of its SHA-256.
 */
import { assert } from '../../../base/assert.ts'
import { setUint64, viewOf } from '../../../base/bytes.ts'
import { LEDGER_APPEND_ENTRIES_MAX, LEDGER_ENTRY_BYTES_MAX } from '../../../base/limits.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'
import { COMMAND_HEADER_BYTES, type EncodedCommand, FIRST_VERSION } from '../codec/command-header.ts'
import type { LedgerId } from './commands.ts'

export const APPEND_KIND = 64
export const APPEND_HEADER_BYTES = 40
/** The size of one entry's offset and size fields. */
export const APPEND_PLACE_BYTES = 8
/** The size of the hash of an idempotency key. */
export const KEY_HASH_BYTES = 16

const FLAG_EXPECTED = 1
const FLAG_KEY = 2
const FLAG_TOKEN = 4
const TOKEN_BYTES = 8
const TOKEN_VERSION = 2

/** The optional condition, idempotency key and fencing token of an append. */
export interface AppendTerms {
  /** The index that the ledger must end at; 0 requires that it has never had an entry. */
  readonly expectedLast: number | null
  readonly key: { readonly hash: Uint8Array; readonly crc: number } | null
  /** Absent or 0 without a token. */
  readonly token?: number
}

/** An encoded append without its ledger id, which the leader fills in. */
export interface AppendBody {
  readonly size: number
  /** The first chunk has room for the ledger's id. */
  readonly chunks: readonly Uint8Array[]
}

/** `places` holds each entry's offset and size within the concatenated `raw` chunks. The chunks are not copied. */
export function encodeAppendBody(
  terms: AppendTerms,
  places: readonly number[],
  raw: readonly Uint8Array[],
  rawBytes: number,
): AppendBody {
  const count = places.length / 2
  assert(count > 0 && Number.isInteger(count), 'an append has entries')
  const { token = 0 } = terms
  let at = APPEND_HEADER_BYTES + (token === 0 ? 0 : TOKEN_BYTES)
  const head = smallBytes(at + count * APPEND_PLACE_BYTES)
  const view = viewOf(head)
  view.setUint8(
    4,
    (terms.expectedLast === null ? 0 : FLAG_EXPECTED) |
      (terms.key === null ? 0 : FLAG_KEY) |
      (token === 0 ? 0 : FLAG_TOKEN),
  )
  setUint64(view, 8, terms.expectedLast ?? 0)
  if (terms.key !== null) {
    assert(terms.key.hash.byteLength === KEY_HASH_BYTES, 'the hash of a key has 16 bytes')
    head.set(terms.key.hash, 16)
    view.setUint32(32, terms.key.crc)
  }
  view.setUint32(36, count)
  if (token !== 0) setUint64(view, APPEND_HEADER_BYTES, token)
  for (const value of places) {
    view.setUint32(at, value)
    at += 4
  }
  return { size: head.byteLength + rawBytes, chunks: [head, ...raw] }
}

/** Builds the command. It writes the ledger id into the first chunk of `body`, so the chunks must not be shared. */
export function encodeAppend(ledgerId: LedgerId, body: AppendBody): EncodedCommand {
  const header = smallBytes(COMMAND_HEADER_BYTES)
  const view = viewOf(header)
  view.setUint8(0, APPEND_KIND)
  view.setUint32(4, body.size)
  const [head, ...raw] = body.chunks
  assert(head !== undefined && head.byteLength >= APPEND_HEADER_BYTES, 'an append has a head')
  view.setUint8(1, appendVersionOf(head))
  viewOf(head).setUint32(0, ledgerId)
  return { size: header.byteLength + body.size, chunks: [header, head, ...raw] }
}

/** Whether the append with this head has a fencing token. */
export function hasToken(head: Uint8Array | undefined): boolean {
  return ((head?.[4] ?? 0) & FLAG_TOKEN) !== 0
}

export function appendVersionOf(head: Uint8Array): number {
  return hasToken(head) ? TOKEN_VERSION : FIRST_VERSION
}

/** An append, parsed in place within a log entry. */
export interface AppendPlace {
  readonly ledgerId: LedgerId
  readonly expectedLast: number | null
  /** 0 without a token. */
  readonly token: number
  readonly hasKey: boolean
  readonly crc: number
  readonly count: number
  /** The offsets, within the log entry, of the offset and size table and of the raw bytes. */
  readonly placesAt: number
  readonly rawAt: number
  /** The total size of the entries. */
  readonly bytes: number
}

/** Whether the append with this head has an idempotency key. */
export function hasKey(head: DataView): boolean {
  return (head.getUint8(4) & FLAG_KEY) !== 0
}

/** Parses the append in `[start, end)` of a log entry; `undefined` if it is malformed. */
export function readAppend(entry: DataView, start: number, end: number): AppendPlace | undefined {
  if (end - start < APPEND_HEADER_BYTES || entry.getUint32(start + 8) > 0x1f_ffff) return undefined
  const flags = entry.getUint8(start + 4)
  const count = entry.getUint32(start + 36)
  const tokenAt = start + APPEND_HEADER_BYTES
  const placesAt = (flags & FLAG_TOKEN) === 0 ? tokenAt : tokenAt + TOKEN_BYTES
  const rawAt = placesAt + count * APPEND_PLACE_BYTES
  if (flags > 7 || count === 0 || count > LEDGER_APPEND_ENTRIES_MAX || rawAt > end) return undefined
  const token =
    placesAt === tokenAt ? 0 : entry.getUint32(tokenAt) * 0x1_0000_0000 + entry.getUint32(tokenAt + 4)
  if (placesAt > tokenAt && token === 0) return undefined
  const rawBytes = end - rawAt
  let bytes = 0
  for (let at = placesAt; at < rawAt; at += APPEND_PLACE_BYTES) {
    const size = entry.getUint32(at + 4)
    if (size > LEDGER_ENTRY_BYTES_MAX || entry.getUint32(at) + size > rawBytes) return undefined
    bytes += size
  }
  const expected = entry.getUint32(start + 8) * 0x1_0000_0000 + entry.getUint32(start + 12)
  return {
    ledgerId: entry.getUint32(start),
    expectedLast: (flags & FLAG_EXPECTED) === 0 ? null : expected,
    token,
    hasKey: (flags & FLAG_KEY) !== 0,
    crc: entry.getUint32(start + 32),
    count,
    placesAt,
    rawAt,
    bytes,
  }
}
