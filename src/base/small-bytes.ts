/**
 * Small bytes that are soon garbage: heads of commands, answers, handles. V8 asks the system's allocator for each
 * `Uint8Array` that is longer than 64 bytes or that a view is made of, and a message would need ten of them. These share
 * slabs, which are filled once and then left to the collector.
 */

const SLAB_BYTES = 16 * 1024
const SHARED_BYTES_MAX = SLAB_BYTES / 8

let slab = new ArrayBuffer(SLAB_BYTES)
let used = 0

/** So many zeros that nobody else has. Who keeps them for long keeps up to 16 KiB, and had better make a copy. */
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

/** The same bytes in `smallBytes`. */
export function smallCopy(bytes: Uint8Array): Uint8Array {
  const copy = smallBytes(bytes.length)
  copy.set(bytes)
  return copy
}
