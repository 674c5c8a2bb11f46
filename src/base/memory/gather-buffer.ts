/**
 * Batches the writes to one connection during one turn of the event loop. Small chunks are coalesced, because a system
 * call costs more than the copy; large ones are passed by reference. Returned bytes are never overwritten: a slab is
 * filled once and then garbage-collected.
 */

/** A chunk of at least this size is passed by reference. */
const BY_REFERENCE_BYTES = 4 * 1024

export class GatherBuffer {
  readonly #slabBytes: number
  readonly #firstSlabBytes: number
  #slab: Buffer | undefined
  // Rule: [start, end) of the slab is filled and not yet among the pieces.
  #start = 0
  #end = 0
  #pieces: Uint8Array[] = []
  #bytes = 0

  /** `slabBytes` is the maximum size of one `room` call and of one coalesced piece. */
  constructor(slabBytes: number, firstSlabBytes: number = slabBytes) {
    this.#firstSlabBytes = firstSlabBytes
    this.#slabBytes = slabBytes
  }

  /** The number of bytes that `take` would return. */
  get bytes(): number {
    return this.#bytes
  }

  /** Reserves `length` bytes, at most one slab. Returns their offset in `slab`. */
  room(length: number): number {
    if (this.#slab === undefined || this.#end + length > this.#slab.length) {
      const fitsFirst = this.#slab === undefined && length <= this.#firstSlabBytes
      this.#closeRun()
      this.#slab = Buffer.allocUnsafeSlow(fitsFirst ? this.#firstSlabBytes : this.#slabBytes)
      this.#start = 0
      this.#end = 0
    }
    const at = this.#end
    this.#end = at + length
    this.#bytes += length
    return at
  }

  /** The slab of the last `room` call. */
  get slab(): Buffer {
    return (this.#slab ??= Buffer.allocUnsafeSlow(this.#slabBytes))
  }

  /** Large chunks are kept by reference and must not be modified afterwards. */
  add(chunk: Uint8Array): void {
    if (chunk.length === 0) return
    if (chunk.length >= BY_REFERENCE_BYTES) {
      this.#closeRun()
      this.#pieces.push(chunk)
      this.#bytes += chunk.length
      return
    }
    // `room` must run first: it may replace the slab.
    const at = this.room(chunk.length)
    this.slab.set(chunk, at)
  }

  /** Returns everything that was added, in order, and empties the buffer. */
  take(): readonly Uint8Array[] {
    this.#closeRun()
    const pieces = this.#pieces
    this.#pieces = []
    this.#bytes = 0
    return pieces
  }

  /** Frees the slab of an idle connection. */
  shrink(): void {
    if (this.#bytes === 0) this.#slab = undefined
  }

  #closeRun(): void {
    if (this.#slab !== undefined && this.#end > this.#start) {
      this.#pieces.push(this.#slab.subarray(this.#start, this.#end))
    }
    this.#start = this.#end
  }
}
