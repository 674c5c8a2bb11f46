/**
 * Memory for large bytes that pass through: it is counted who holds it, and when nobody does, it is used again. Buffers
 * that live for as long as a write and are then left to the collector make it stop the whole process twice a second.
 *
 * Rule: whoever needs such bytes for longer than somebody else holds them, holds them too. Who keeps them for good, or
 * cannot tell when he is done, never releases them: then they are left to the collector as any buffer is.
 */
import { assert } from './assert.ts'
import { SPARE_BUFFER_BYTES_MAX } from './limits.ts'

/** Sizes of memory for each doubling, so that at most a quarter is empty. */
const SIZES_PER_DOUBLING = 4

export class BufferPool {
  /** A lower value takes effect at the next release. */
  spareBytesMax: number
  /** How many hold it, of all memory that was made here. */
  readonly #holders = new WeakMap<ArrayBufferLike, number>()
  /** By size, the size used last behind the others. */
  readonly #spares = new Map<number, ArrayBufferLike[]>()
  #spareBytes = 0
  /** For tests: overwrites what nobody holds at once, so that who still reads it is found out. */
  overwrites = false

  constructor(spareBytesMax = SPARE_BUFFER_BYTES_MAX) {
    this.spareBytesMax = spareBytesMax
  }

  /** Memory that nobody holds yet, with anything in it. */
  take(size: number): Uint8Array {
    const step = Math.max(1, 2 ** Math.floor(Math.log2(size)) / SIZES_PER_DOUBLING)
    const memory = this.#spare(Math.ceil(size / step) * step)
    this.#holders.set(memory, 0)
    return new Uint8Array(memory, 0, size)
  }

  /** One more holds these bytes: all or a part of what was taken. Other bytes may be given too. */
  hold({ buffer }: Uint8Array): void {
    const holders = this.#holders.get(buffer)
    if (holders !== undefined) this.#holders.set(buffer, holders + 1)
  }

  /** One less does. */
  release({ buffer }: Uint8Array): void {
    const holders = this.#holders.get(buffer)
    if (holders === undefined) return
    assert(holders > 0, 'what is released was held')
    this.#holders.set(buffer, holders - 1)
    if (holders === 1) this.#keep(buffer)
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

/** That of the process: what one part takes, another one often releases. */
export const bufferPool = new BufferPool()
