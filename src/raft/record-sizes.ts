/** The record size of each entry, in chunks of 32-bit integers: four bytes and no object per entry. */
import { assert } from '../base/assert.ts'

const CHUNK_LENGTH = 1 << 16
const CHUNK_MASK = CHUNK_LENGTH - 1

/** A list that can be appended to, truncated and compacted. Offsets count from 0 and never shift. */
export class RecordSizes {
  readonly #chunks: Uint32Array[] = []
  /** The chunk number of `#chunks[0]`. */
  #firstChunk: number
  /** Sizes before this offset have been dropped. */
  #start: number
  #count: number

  /** An empty list whose first size will be at `start`. */
  constructor(start = 0) {
    this.#firstChunk = Math.floor(start / CHUNK_LENGTH)
    this.#start = start
    this.#count = start
  }

  /** The offset of the oldest retained size. */
  get start(): number {
    return this.#start
  }

  /** The length of the list, including the compacted prefix. */
  get count(): number {
    return this.#count
  }

  /** Adds the size of the next entry, in bytes. */
  push(size: number): void {
    assert(Number.isInteger(size) && size > 0 && size <= 0xffff_ffff, 'a record has a size', { size })
    const at = this.#count
    const wanted = Math.floor(at / CHUNK_LENGTH) - this.#firstChunk
    let chunk = this.#chunks[wanted]
    if (chunk === undefined) {
      chunk = new Uint32Array(CHUNK_LENGTH)
      this.#chunks.push(chunk)
    }
    chunk[at & CHUNK_MASK] = size
    this.#count = at + 1
  }

  /** The size at `at`, counted from 0. */
  at(at: number): number {
    assert(at >= this.#start && at < this.#count, 'the size is held', { at, count: this.#count })
    return this.#chunks[Math.floor(at / CHUNK_LENGTH) - this.#firstChunk]?.[at & CHUNK_MASK] ?? 0
  }

  /** Drops the sizes at or after `count`. */
  truncate(count: number): void {
    assert(count >= this.#start && count <= this.#count, 'a truncation shortens the log', {
      count,
      was: this.#count,
    })
    this.#count = count
    this.#chunks.length = Math.ceil(count / CHUNK_LENGTH) - this.#firstChunk
  }

  /** Drops the sizes before `start`, and frees whole chunks. */
  forgetTo(start: number): void {
    assert(start >= this.#start && start <= this.#count, 'only held entries are discarded', { start })
    this.#start = start
    const firstChunk = Math.floor(start / CHUNK_LENGTH)
    this.#chunks.splice(0, firstChunk - this.#firstChunk)
    this.#firstChunk = firstChunk
  }
}
