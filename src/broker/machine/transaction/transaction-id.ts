/**
 * The transaction id, which a producer sends back to end its transaction. It is self-contained, so any node can
 * forward it and any leader can decode it.
 *
 * base64url, without padding, of 18 bytes, which are 24 characters:
 *   0  u8   version, 1
 *   1  u8   0
 *   2  u32  topic id
 *   6  u64  transaction: where the half message was first stored in the log
 *  14  u32  CRC-32 of the bytes before
 *
 * The CRC detects accidents, not attacks. The topic's permissions decide who may end a transaction.
 */
import type { LogPosition } from '../../../base/brand.ts'
import { getUint64, setUint64, viewOf } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import { decodeBase64Url, encodeBase64Url } from '../codec/base64url.ts'
import type { TopicId } from '../commands.ts'
import type { TransactionNumber } from './transaction-commands.ts'

const ID_VERSION = 1
const ID_BYTES = 18
const CRC_AT = 14
const UINT64_HIGH_MAX = 0x1f_ffff

/** The decoded fields of an id. */
export interface TransactionId {
  readonly topicId: TopicId
  readonly transaction: TransactionNumber
}

/** Returns 24 characters, which are opaque to the producer. */
export function encodeTransactionId({ topicId, transaction }: TransactionId): string {
  const bytes = new Uint8Array(ID_BYTES)
  const view = viewOf(bytes)
  view.setUint8(0, ID_VERSION)
  view.setUint32(2, topicId)
  setUint64(view, 6, transaction)
  view.setUint32(CRC_AT, crc32(bytes.subarray(0, CRC_AT)))
  return encodeBase64Url(bytes)
}

/** Returns `undefined` for any text that `encodeTransactionId` did not produce. */
export function parseTransactionId(text: string): TransactionId | undefined {
  const bytes = decodeBase64Url(text, ID_BYTES)
  if (bytes === undefined) return undefined
  const view = viewOf(bytes)
  if (view.getUint16(0) !== ID_VERSION << 8) return undefined
  if (view.getUint32(CRC_AT) !== crc32(bytes.subarray(0, CRC_AT))) return undefined
  if (view.getUint32(6) > UINT64_HIGH_MAX) return undefined
  return { topicId: view.getUint32(2), transaction: getUint64(view, 6) as LogPosition }
}
