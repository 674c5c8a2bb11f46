/** Keeps views of pooled buffers valid across an `await`, which saves copying them. */
import { bufferPool } from './buffer-pool.ts'

/** A loan retains whole buffers, which no budget counts, so it must be short. */
export class BufferLoan {
  #held: Uint8Array[] = []
  #lastBuffer: ArrayBufferLike | undefined

  /** The bytes must have another holder now. They stay valid until `end`. */
  add(bytes: Uint8Array): void {
    const { buffer } = bytes
    if (buffer === this.#lastBuffer) return
    this.#lastBuffer = buffer
    bufferPool.hold(bytes)
    this.#held.push(bytes)
  }

  end(): void {
    for (const bytes of this.#held) bufferPool.release(bytes)
    this.#held = []
    this.#lastBuffer = undefined
  }
}
