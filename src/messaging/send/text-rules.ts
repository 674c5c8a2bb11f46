/**
 * Byte-level versions, for the hot path, of the checks that RocketMQ's `GrpcValidator` applies to tags, keys,
 * properties and ids. The input must already be validated as UTF-8.
 *
 * Pure.
 */
import { utf8Text } from '../../base/bytes.ts'

const SPACE = 0x20
const DELETE = 0x7f
const PIPE = 0x7c

/** An ISO control character: U+0000 to U+001F and U+007F to U+009F. */
export function hasControl(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at += 1) {
    const byte = bytes[at] as number
    if (byte < SPACE || byte === DELETE) return true
    if (byte === 0xc2 && (bytes[at + 1] as number) < 0xa0) return true
  }
  return false
}

/** Whether the text contains `|`, which separates tags in a filter. */
export function hasPipe(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at += 1) if (bytes[at] === PIPE) return true
  return false
}

/** Whether the text is empty or only white space. */
export function isBlank(bytes: Uint8Array, start: number, end: number): boolean {
  const first = bytes[start] as number
  if (end > start && first > SPACE && first < DELETE) return false
  return utf8Text(bytes.subarray(start, end)).trim() === ''
}
