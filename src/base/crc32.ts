/** The one checksum of this system: CRC-32 as in zlib. The only pure file that imports from `node:`. */
import { crc32 as zlibCrc32 } from 'node:zlib'

/** Up to this length, a table in JavaScript is faster than the call into zlib. */
const SHORT_BYTES_MAX = 64
const POLYNOMIAL = 0xedb8_8320
const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0)
  return crc
})

/** CRC-32 of `bytes`, continuing from `seed` (the CRC of the preceding bytes). Returns 0 to 2^32 - 1. */
export function crc32(bytes: Uint8Array, seed = 0): number {
  if (bytes.length > SHORT_BYTES_MAX) return zlibCrc32(bytes, seed)
  let crc = ~seed
  for (let at = 0; at < bytes.length; at++) {
    crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[at] as number)) & 0xff] as number)
  }
  return ~crc >>> 0
}
