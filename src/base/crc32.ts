/** The one checksum of this system: CRC-32 as in zlib. The only pure file that imports from `node:`. */
import { crc32 as zlibCrc32 } from 'node:zlib'

/** Up to this length, a table in JavaScript is faster than the call into zlib. */
const SHORT_BYTES_MAX = 64
const POLYNOMIAL = 0xedb8_8320
/** Slicing-by-4: entry `256 * n + byte` is the remainder of `byte` followed by `n` zero bytes. */
const TABLE = Int32Array.from({ length: 4 * 256 }, (_, entry) => {
  let crc = entry & 0xff
  for (let bits = 8 + 8 * (entry >> 8); bits > 0; bits--) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0)
  return crc
})

/** CRC-32 of `bytes`, continuing from `seed` (the CRC of the preceding bytes). Returns 0 to 2^32 - 1. */
export function crc32(bytes: Uint8Array, seed = 0): number {
  return bytes.length > SHORT_BYTES_MAX ? zlibCrc32(bytes, seed) : crc32Between(bytes, 0, bytes.length, seed)
}

/** As `crc32`, for a short range within `bytes`, which needs no view. */
export function crc32Between(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  let crc = ~seed
  let at = start
  for (; at + 4 <= end; at += 4) {
    crc =
      (TABLE[768 + ((crc ^ (bytes[at] as number)) & 0xff)] as number) ^
      (TABLE[512 + (((crc >>> 8) ^ (bytes[at + 1] as number)) & 0xff)] as number) ^
      (TABLE[256 + (((crc >>> 16) ^ (bytes[at + 2] as number)) & 0xff)] as number) ^
      (TABLE[(crc >>> 24) ^ (bytes[at + 3] as number)] as number)
  }
  for (; at < end; at++) {
    crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[at] as number)) & 0xff] as number)
  }
  return ~crc >>> 0
}
