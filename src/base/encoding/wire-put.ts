/**
 * Writes protobuf fields into a buffer whose room the caller has ensured, for replies that are built in place. Each
 * function returns the end of what it wrote. Pure.
 */
import { WIRE_BYTES, WIRE_VARINT } from './wire.ts'
import { putVarint, varintBytes } from './wire-writer.ts'

/** Up to this length, a loop is faster than creating a view. */
const LOOP_BYTES_MAX = 64

/** A field of a whole number below 2^53. */
export function putNumber(into: Uint8Array, at: number, field: number, value: number): number {
  const tag = (field << 3) | WIRE_VARINT
  if (tag >= 0x80 || !(value >= 0 && value < 0x80)) return putVarint(into, putVarint(into, at, tag), value)
  into[at] = tag
  into[at + 1] = value
  return at + 2
}

/** The tag and length of a length-delimited field whose number is below 16. */
export function putHead(into: Uint8Array, at: number, field: number, length: number): number {
  into[at] = (field << 3) | WIRE_BYTES
  if (length >= 0x80) return putVarint(into, at + 1, length)
  into[at + 1] = length
  return at + 2
}

/** The encoded size of a length-delimited field whose number is below 16. */
export function fieldBytes(length: number): number {
  return (length < 0x80 ? 2 : 1 + varintBytes(length)) + length
}

export function putBytes(into: Uint8Array, at: number, bytes: Uint8Array): number {
  into.set(bytes, at)
  return at + bytes.length
}

/** Copies `bytes[start, end)`. */
export function putRange(
  into: Uint8Array,
  at: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): number {
  const length = end - start
  if (length > LOOP_BYTES_MAX) into.set(bytes.subarray(start, end), at)
  else for (let i = 0; i < length; i++) into[at + i] = bytes[start + i] as number
  return at + length
}
