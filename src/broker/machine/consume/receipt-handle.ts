/**
 * The receipt handle, which a client sends back to ack a delivery. It is matched by delivery, not by deadline, so it
 * stays valid when the claim is extended (RocketMQ loses acks in that case).
 *
 * base64url, without padding, of 36 bytes:
 *   0  u8   version, 1
 *   1  u8   0
 *   2  u16  0
 *   4  u32  group id
 *   8  u32  queue number
 *  12  u64  queue offset
 *  20  u32  delivery number, masked by `DeliveryMask`
 *  24  u64  deadline, log time
 *  32  u32  CRC-32 of the bytes before
 *
 * The CRC detects accidents, not attacks. The group's permissions decide who may ack.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { putUint32, putUint64, uint32At, uint64At } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'
import { decodeBase64Url, encodeBase64Url } from '../codec/base64url.ts'
import type { Receipt } from '../commands.ts'

const HANDLE_VERSION = 1
const HANDLE_BYTES = 36
const CRC_AT = 32
const UINT64_HIGH_MAX = 0x1f_ffff

/** Returns 48 characters of base64url, which are opaque to the client. */
export function encodeReceiptHandle(receipt: Receipt): string {
  const bytes = smallBytes(HANDLE_BYTES)
  bytes[0] = HANDLE_VERSION
  putUint32(bytes, 4, receipt.groupId)
  putUint32(bytes, 8, receipt.queue)
  putUint64(bytes, 12, receipt.offset)
  putUint32(bytes, 20, receipt.attempt)
  putUint64(bytes, 24, receipt.deadline)
  putUint32(bytes, CRC_AT, crc32(bytes.subarray(0, CRC_AT)))
  return encodeBase64Url(bytes)
}

/** Returns `undefined` for any text that `encodeReceiptHandle` did not produce. */
export function parseReceiptHandle(text: string): Receipt | undefined {
  const bytes = decodeBase64Url(text, HANDLE_BYTES)
  if (bytes === undefined) return undefined
  if (uint32At(bytes, 0) !== HANDLE_VERSION << 24) return undefined
  if (uint32At(bytes, CRC_AT) !== crc32(bytes.subarray(0, CRC_AT))) return undefined
  if (uint32At(bytes, 12) > UINT64_HIGH_MAX || uint32At(bytes, 24) > UINT64_HIGH_MAX) return undefined
  return {
    groupId: uint32At(bytes, 4),
    queue: uint32At(bytes, 8),
    offset: uint64At(bytes, 12) as QueueOffset,
    attempt: uint32At(bytes, 20),
    deadline: uint64At(bytes, 24) as Millis,
  }
}
