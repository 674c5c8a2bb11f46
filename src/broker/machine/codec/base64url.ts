/** base64url without padding, for ids whose length is a multiple of three bytes, so each has exactly one encoding. */
import { assert } from '../../../base/assert.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'

/** For each character code its six bits, 64 for a character outside the alphabet. */
const SIX_BITS = new Uint8Array(128).fill(64)
for (let i = 0; i < 64; i++) SIX_BITS[ALPHABET.charCodeAt(i)] = i

/** Encodes bytes whose length is a multiple of three. */
export function encodeBase64Url(bytes: Uint8Array): string {
  assert(bytes.byteLength % 3 === 0, 'the input length is a multiple of 3')
  // Build the string in one call. Concatenation would create a rope that its reader has to flatten.
  const codes: number[] = []
  for (let at = 0; at < bytes.byteLength; at += 3) {
    const bits = ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number)
    for (let shift = 18; shift >= 0; shift -= 6) codes.push(ALPHABET.charCodeAt((bits >> shift) & 63))
  }
  return String.fromCharCode(...codes)
}

/** Returns `undefined` unless the text encodes exactly `length` bytes. */
export function decodeBase64Url(text: string, length: number): Uint8Array | undefined {
  if (text.length * 3 !== length * 4) return undefined
  const bytes = smallBytes(length)
  let out = 0
  for (let at = 0; at < text.length; at += 4) {
    let bits = 0
    for (let i = 0; i < 4; i++) {
      const six = SIX_BITS[text.charCodeAt(at + i)] ?? 64
      if (six === 64) return undefined
      bits = (bits << 6) | six
    }
    bytes[out++] = bits >> 16
    bytes[out++] = (bits >> 8) & 0xff
    bytes[out++] = bits & 0xff
  }
  return bytes
}
