/**
 * Old records that were read lately, by index, up to a number of bytes. The one unused longest goes first.
 */
import { bufferPool } from '../../../base/buffer-pool.ts'

export class RecordCache {
  readonly #bytesMax: number
  /** In the order of their last use. */
  readonly #records = new Map<number, Uint8Array>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  get(index: number): Uint8Array | undefined {
    const record = this.#records.get(index)
    if (record === undefined) return undefined
    this.#records.delete(index)
    this.#records.set(index, record)
    return record
  }

  /** Keeps a record, and holds its memory meanwhile. One that is larger than the whole cache is not kept. */
  put(index: number, record: Uint8Array): void {
    this.#drop(index)
    if (sizeOf(record) > this.#bytesMax) return
    bufferPool.hold(record)
    this.#records.set(index, record)
    this.#bytes += sizeOf(record)
    for (const oldest of this.#records.keys()) {
      if (this.#bytes <= this.#bytesMax) break
      this.#drop(oldest)
    }
  }

  /** Forgets `first` and everything behind it. */
  cut(first: number): void {
    for (const index of this.#records.keys()) {
      if (index >= first) this.#drop(index)
    }
  }

  #drop(index: number): void {
    const record = this.#records.get(index)
    if (record === undefined) return
    this.#records.delete(index)
    this.#bytes -= sizeOf(record)
    bufferPool.release(record)
  }
}

/** All of its memory, which may be more than the record. */
function sizeOf({ buffer }: Uint8Array): number {
  return buffer.byteLength
}
