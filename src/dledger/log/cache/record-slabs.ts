/**
 * Memory for records that are kept in the order of the log and let go from the oldest on: they share large pieces,
 * slabs. Memory that is made for each record and left to the collector costs a busy member more than all its other work
 * on records.
 */
import { bufferPool } from '../../../base/buffer-pool.ts'

export class RecordSlabs {
  readonly #slabBytes: number
  /** The slab that is being filled, which is held meanwhile, and how far it is. */
  #filling: Uint8Array | undefined
  #end = 0

  constructor(slabBytes: number) {
    this.#slabBytes = slabBytes
  }

  /** Copies bytes into a slab. What is larger than half of one is returned as it is. The caller holds what he gets. */
  keep(bytes: Uint8Array): Uint8Array {
    const size = bytes.byteLength
    const kept = size > this.#slabBytes / 2 ? bytes : this.#copy(bytes, size)
    bufferPool.hold(kept)
    return kept
  }

  #copy(bytes: Uint8Array, size: number): Uint8Array {
    if (this.#filling === undefined || this.#end + size > this.#slabBytes) {
      if (this.#filling !== undefined) bufferPool.release(this.#filling)
      this.#filling = bufferPool.take(this.#slabBytes)
      bufferPool.hold(this.#filling)
      this.#end = 0
    }
    const kept = this.#filling.subarray(this.#end, this.#end + size)
    kept.set(bytes)
    this.#end += size
    return kept
  }
}
