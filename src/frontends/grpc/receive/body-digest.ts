/**
 * The MD5 digest of a delivered body, computed once for all consumer groups. The stored CRC-32 cannot serve as the
 * digest, because the official clients disagree on its text form.
 *
 * The cache is direct-mapped by log position and lives in typed arrays, so it gives the garbage collector no work. An
 * entry also matches the stored header, because a position alone names another body after a restore, after
 * decompression, and in another log of the same process.
 */
import { hash } from 'node:crypto'
import type { StoredHeader } from '../../../broker/api/messages.ts'

const MD5_BYTES = 16
export const DIGEST_TEXT_BYTES = 2 * MD5_BYTES
const SLOT_BITS = 14
const KEY_NUMBERS = 5
/** 2^32 divided by the golden ratio, which spreads evenly spaced positions over the slots. */
const FIBONACCI = 0x9e37_79b1
const HEX_DIGITS = Buffer.from('0123456789ABCDEF')

const keys = new Float64Array(KEY_NUMBERS << SLOT_BITS)
const digests = new Uint8Array(MD5_BYTES << SLOT_BITS)

/** Writes the digest in upper-case hex and returns its end. A message without a position is always hashed. */
export function putBodyDigest(
  into: Uint8Array,
  start: number,
  stored: Uint8Array,
  header: StoredHeader,
  position = 0,
): number {
  const slot = Math.imul(position, FIBONACCI) >>> (32 - SLOT_BITS)
  const key = slot * KEY_NUMBERS
  const first = slot * MD5_BYTES
  const isCached =
    position !== 0 &&
    keys[key] === position &&
    keys[key + 1] === header.storedAtMs &&
    keys[key + 2] === header.identityA &&
    keys[key + 3] === header.bodyCrc &&
    keys[key + 4] === header.bodyLength
  if (!isCached) {
    const bodyStart = header.headerBytes + header.bodyStart
    // A string is cheaper to allocate than a buffer.
    const digest = hash('md5', stored.subarray(bodyStart, bodyStart + header.bodyLength), 'binary')
    for (let i = 0; i < MD5_BYTES; i++) digests[first + i] = digest.charCodeAt(i)
    keys[key] = position
    keys[key + 1] = header.storedAtMs
    keys[key + 2] = header.identityA
    keys[key + 3] = header.bodyCrc
    keys[key + 4] = header.bodyLength
  }
  let at = start
  for (let i = 0; i < MD5_BYTES; i++) {
    const byte = digests[first + i] as number
    into[at++] = HEX_DIGITS[byte >> 4] as number
    into[at++] = HEX_DIGITS[byte & 15] as number
  }
  return at
}
