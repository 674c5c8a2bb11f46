/**
 * The window of unacknowledged appends to one peer, limited by count and bytes. It is a ring buffer, so an append
 * allocates nothing.
 */
import { assert } from '../base/assert.ts'
import type { LogIndex } from '../base/brand.ts'

export class Inflights {
  readonly #countMax: number
  readonly #bytesMax: number
  // Rule: `lasts` is strictly increasing from `start`.
  readonly #lasts: Float64Array
  readonly #sizes: Float64Array
  #start = 0
  #count = 0
  #bytes = 0

  constructor(countMax: number, bytesMax: number) {
    assert(countMax >= 1 && bytesMax >= 1, 'the in-flight limits are positive', { countMax, bytesMax })
    this.#countMax = countMax
    this.#bytesMax = bytesMax
    this.#lasts = new Float64Array(countMax)
    this.#sizes = new Float64Array(countMax)
  }

  get count(): number {
    return this.#count
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Whether an append of this size fits. An empty window admits one append of any size. */
  hasRoom(bytes: number): boolean {
    if (this.#count === 0) return true
    return this.#count < this.#countMax && this.#bytes + bytes <= this.#bytesMax
  }

  /** Records a sent append that ends at `last`. */
  add(last: LogIndex, bytes: number): void {
    assert(this.hasRoom(bytes), 'the window has room', { count: this.#count, bytes: this.#bytes })
    assert(this.#count === 0 || this.#lastAt(this.#count - 1) < last, 'appends are sent in order', { last })
    const slot = (this.#start + this.#count) % this.#countMax
    this.#lasts[slot] = last
    this.#sizes[slot] = bytes
    this.#count++
    this.#bytes += bytes
  }

  /** Frees the appends that are acknowledged up to `index`. */
  freeTo(index: LogIndex): void {
    while (this.#count > 0 && this.#lastAt(0) <= index) {
      this.#bytes -= this.#sizes[this.#start] ?? 0
      this.#start = (this.#start + 1) % this.#countMax
      this.#count--
    }
    assert(this.#count > 0 || this.#bytes === 0, 'an empty window holds no bytes')
  }

  /** Treats all in-flight appends as lost. */
  clear(): void {
    this.#start = 0
    this.#count = 0
    this.#bytes = 0
  }

  #lastAt(position: number): number {
    return this.#lasts[(this.#start + position) % this.#countMax] ?? 0
  }
}
