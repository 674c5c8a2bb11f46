/**
 * A reference-counted pool for large, short-lived buffers. Left to the garbage collector, buffers that live as long as
 * a write pause the whole process twice a second.
 *
 * Rule: code that uses a buffer for longer than its current holder takes its own reference. Code that keeps a buffer
 * indefinitely, or cannot know when it has finished, never releases it; the buffer is then garbage-collected as usual.
 */
import { assert } from '../assert.ts'
import { SPARE_BUFFER_BYTES_MAX } from '../limits.ts'

/** Size classes per power of two, so that at most a quarter of a buffer is unused. */
const SIZES_PER_DOUBLING = 4

export class BufferPool {
  /** A lower value takes effect at the next release. */
  spareBytesMax: number
  /** The reference count of each buffer taken from this pool. */
  readonly #holders = new WeakMap<ArrayBufferLike, number>()
  /** Free buffers by size class, least recently used class first. */
  readonly #spares = new Map<number, ArrayBufferLike[]>()
  #spareBytes = 0
  /** For tests: overwrites a buffer on its last release, to expose a use after release. */
  overwrites = false

  constructor(spareBytesMax = SPARE_BUFFER_BYTES_MAX) {
    this.spareBytesMax = spareBytesMax
  }

  /** Returns uninitialized memory with a reference count of 0. */
  take(size: number): Uint8Array {
    const step = Math.max(1, 2 ** Math.floor(Math.log2(size)) / SIZES_PER_DOUBLING)
    const memory = this.#spare(Math.ceil(size / step) * step)
    this.#holders.set(memory, 0)
    return new Uint8Array(memory, 0, size)
  }

  /** Adds a reference to the buffer that contains these bytes. Ignores bytes that are not from the pool. */
  hold({ buffer }: Uint8Array): void {
    const holders = this.#holders.get(buffer)
    if (holders !== undefined) this.#holders.set(buffer, holders + 1)
  }

  /** Drops a reference. */
  release({ buffer }: Uint8Array): void {
    const holders = this.#holders.get(buffer)
    if (holders === undefined) return
    assert(holders > 0, 'a released buffer has a holder')
    this.#holders.set(buffer, holders - 1)
    if (holders === 1) this.#keep(buffer)
  }

  /** Leaves the free buffers to the garbage collector. */
  dropSpares(): void {
    this.#spares.clear()
    this.#spareBytes = 0
  }

  #spare(size: number): ArrayBufferLike {
    const memory = this.#spares.get(size)?.pop()
    if (memory === undefined) return Buffer.allocUnsafeSlow(size).buffer
    this.#spareBytes -= size
    return memory
  }

  #keep(memory: ArrayBufferLike): void {
    const size = memory.byteLength
    if (this.overwrites) new Uint8Array(memory).fill(0xdb)
    this.#holders.delete(memory)
    const same = this.#spares.get(size) ?? []
    this.#spares.delete(size)
    this.#spares.set(size, same)
    same.push(memory)
    this.#spareBytes += size
    for (const [other, spares] of this.#spares) {
      while (this.#spareBytes > this.spareBytesMax && spares.pop() !== undefined) this.#spareBytes -= other
      if (this.#spareBytes <= this.spareBytesMax) return
      this.#spares.delete(other)
    }
  }
}

/** The process-wide pool: one component often releases what another has taken. */
export const bufferPool = new BufferPool()
