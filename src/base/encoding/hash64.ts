/**
 * Two independent 32-bit hashes: CRC-32, and FNV-1a with the finalizer of MurmurHash3. They identify names, but do not
 * resist deliberate collisions.
 *
 * Pure.
 */
import { crc32 } from '../crc32.ts'

export const FNV_START = 0x811c9dc5
const FNV_PRIME = 0x01000193

/** Both hashes, concatenated into 64 bits. */
export function hash64(bytes: Uint8Array): bigint {
  const other = mix(fnv(bytes, 0, bytes.byteLength, FNV_START))
  return (BigInt(crc32(bytes)) << 32n) | BigInt(other)
}

/** FNV-1a over `[start, end)`, continuing from another hash or from `FNV_START`. */
export function fnv(bytes: Uint8Array, start: number, end: number, from: number): number {
  let hash = from
  for (let at = start; at < end; at += 1) hash = Math.imul(hash ^ (bytes[at] as number), FNV_PRIME)
  return hash
}

/** The final mix of MurmurHash3: 0 to 2^32 - 1. */
export function mix(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return (mixed ^ (mixed >>> 16)) >>> 0
}
