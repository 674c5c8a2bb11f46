/**
 * A slab allocator for small, short-lived byte arrays: command headers, replies, handles. V8 calls the system allocator
 * for each `Uint8Array` that is longer than 64 bytes or has a view, and one message would need ten of them. A slab is
 * filled once and then garbage-collected.
 */

const SLAB_BYTES = 16 * 1024
const SHARED_BYTES_MAX = SLAB_BYTES / 8

let slab = new ArrayBuffer(SLAB_BYTES)
let used = 0

/** Returns `size` zeroed bytes. They retain a slab of 16 KiB, so copy them before keeping them for long. */
export function smallBytes(size: number): Uint8Array {
  if (size > SHARED_BYTES_MAX) return new Uint8Array(size)
  if (used + size > SLAB_BYTES) {
    slab = new ArrayBuffer(SLAB_BYTES)
    used = 0
  }
  const bytes = new Uint8Array(slab, used, size)
  used += bytes.length
  return bytes
}

/** A copy, allocated with `smallBytes`. */
export function smallCopy(bytes: Uint8Array): Uint8Array {
  const copy = smallBytes(bytes.length)
  copy.set(bytes)
  return copy
}
