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
import type { Millis, QueueOffset } from '../../../../base/brand.ts'
import { getUint64, setUint64, viewOf } from '../../../../base/bytes.ts'
import { crc32Between } from '../../../../base/crc32.ts'
import { putBase64Url, readBase64Url } from '../../codec/base64url.ts'
import type { Receipt } from '../../commands.ts'

const HANDLE_VERSION = 1
const HANDLE_BYTES = 36
export const HANDLE_TEXT_BYTES = 48
const CRC_AT = 32
const UINT64_HIGH_MAX = 0x1f_ffff

// Scratch space, which every use overwrites completely.
const bytes = new Uint8Array(HANDLE_BYTES)
const fields = viewOf(bytes)

/** Writes a handle at the start of `text`, with `deliveryNumber` in place of the receipt's. */
export function putReceiptHandle(text: Uint8Array, receipt: Receipt, deliveryNumber: number): void {
  fields.setUint32(0, HANDLE_VERSION << 24)
  fields.setUint32(4, receipt.groupId)
  fields.setUint32(8, receipt.queue)
  setUint64(fields, 12, receipt.offset)
  fields.setUint32(20, deliveryNumber)
  setUint64(fields, 24, receipt.deadline)
  fields.setUint32(CRC_AT, crc32Between(bytes, 0, CRC_AT))
  putBase64Url(text, bytes)
}

/** Reads the `HANDLE_TEXT_BYTES` bytes at `start`; `undefined` for any text that `putReceiptHandle` did not write. */
export function receiptHandleAt(text: Uint8Array, start: number): Receipt | undefined {
  if (!readBase64Url(bytes, text, start)) return undefined
  if (fields.getUint32(0) !== HANDLE_VERSION << 24) return undefined
  if (fields.getUint32(CRC_AT) !== crc32Between(bytes, 0, CRC_AT)) return undefined
  if (fields.getUint32(12) > UINT64_HIGH_MAX || fields.getUint32(24) > UINT64_HIGH_MAX) return undefined
  return {
    groupId: fields.getUint32(4),
    queue: fields.getUint32(8),
    offset: getUint64(fields, 12) as QueueOffset,
    attempt: fields.getUint32(20),
    deadline: getUint64(fields, 24) as Millis,
  }
}
