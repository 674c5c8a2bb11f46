/** An LRU cache of old records, keyed by index and limited in bytes. */
import { bufferPool } from '../../../base/memory/buffer-pool.ts'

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

  /** Caches a record and holds its pooled buffer. A record larger than the whole cache is skipped. */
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

  /** Drops the records at or after `first`. */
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

/** The size of the underlying buffer, which may exceed the record. */
function sizeOf({ buffer }: Uint8Array): number {
  return buffer.byteLength
}
