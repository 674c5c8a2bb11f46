/**
 * A slab allocator for records that are retained in log order and released oldest first. Allocating and
 * garbage-collecting a buffer per record would cost a busy member more than all its other work on records.
 */
import { bufferPool } from '../../../base/memory/buffer-pool.ts'

export class RecordSlabs {
  readonly #slabBytes: number
  /** The slab being filled, which this class holds, and its fill level. */
  #filling: Uint8Array | undefined
  #end = 0

  constructor(slabBytes: number) {
    this.#slabBytes = slabBytes
  }

  /** Copies bytes into a slab, unless they exceed half a slab. The caller must release the result. */
  keep(bytes: Uint8Array): Uint8Array {
    const size = bytes.byteLength
    const retained = size > this.#slabBytes / 2 ? bytes : this.#copy(bytes, size)
    bufferPool.hold(retained)
    return retained
  }

  /** Gives up the slab that is being filled. Its records keep it for as long as they are held. */
  retire(): void {
    if (this.#filling !== undefined) bufferPool.release(this.#filling)
    this.#filling = undefined
  }

  #copy(bytes: Uint8Array, size: number): Uint8Array {
    if (this.#filling === undefined || this.#end + size > this.#slabBytes) {
      this.retire()
      this.#filling = bufferPool.take(this.#slabBytes)
      bufferPool.hold(this.#filling)
      this.#end = 0
    }
    const retained = this.#filling.subarray(this.#end, this.#end + size)
    retained.set(bytes)
    this.#end += size
    return retained
  }
}
