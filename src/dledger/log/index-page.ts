/** A page of the log index: the offset and header CRC of consecutive records of one segment, eight bytes each. */
import { crc32 } from '../../base/crc32.ts'

const FIRST_CAPACITY = 64
/** Estimated size of the page's objects, so that a cache of tiny pages is bounded too. */
const OVERHEAD_BYTES = 512

/** The part of a page that always stays in memory. It locates the page and verifies it, whatever its source. */
export interface PageSummary {
  /** The start of the segment. */
  readonly start: number
  readonly firstIndex: number
  readonly count: number
  /** Where the first record starts and the last one ends, relative to the segment. */
  readonly offset: number
  readonly end: number
  /** The header CRC of the record before the page. */
  readonly chain: number
  readonly checksum: number
}

export class IndexPage {
  readonly start: number
  readonly firstIndex: number
  readonly chain: number
  #offsets: Uint32Array = new Uint32Array(FIRST_CAPACITY)
  #headerCrcs: Uint32Array = new Uint32Array(FIRST_CAPACITY)
  #count = 0
  /** Where the last record ends, relative to the segment. */
  #used = 0

  constructor({ start, firstIndex, chain }: Pick<PageSummary, 'start' | 'firstIndex' | 'chain'>) {
    this.start = start
    this.firstIndex = firstIndex
    this.chain = chain
  }

  /** Takes ownership of the arrays. */
  static of(summary: PageSummary, offsets: Uint32Array, headerCrcs: Uint32Array): IndexPage {
    const page = new IndexPage(summary)
    page.#offsets = offsets
    page.#headerCrcs = headerCrcs
    page.#count = offsets.length
    page.#used = summary.end
    return page
  }

  get count(): number {
    return this.#count
  }

  get lastIndex(): number {
    return this.firstIndex + this.#count - 1
  }

  get offsets(): Uint32Array {
    return this.#offsets.subarray(0, this.#count)
  }

  get headerCrcs(): Uint32Array {
    return this.#headerCrcs.subarray(0, this.#count)
  }

  /** The CRC-32 of the offsets followed by the header CRCs, in the byte order of this machine. */
  get checksum(): number {
    return crc32(bytesOf(this.headerCrcs), crc32(bytesOf(this.offsets)))
  }

  get heldBytes(): number {
    return OVERHEAD_BYTES + this.#offsets.buffer.byteLength + this.#headerCrcs.buffer.byteLength
  }

  push(offset: number, size: number, headerCrc: number): void {
    if (this.#count === this.#offsets.length) {
      this.#offsets = doubled(this.#offsets)
      this.#headerCrcs = doubled(this.#headerCrcs)
    }
    this.#offsets[this.#count] = offset
    this.#headerCrcs[this.#count] = headerCrc
    this.#count++
    this.#used = offset + size
  }

  /** Removes `index`, which is in the page, and the records after it. */
  cut(index: number): void {
    this.#count = index - this.firstIndex
    this.#used = this.#offsets[this.#count] as number
  }

  positionOf(index: number): number {
    return this.start + (this.#offsets[index - this.firstIndex] as number)
  }

  endOf(index: number): number {
    return index === this.lastIndex ? this.start + this.#used : this.positionOf(index + 1)
  }

  /** Also answers for the record before the page. */
  headerCrcOf(index: number): number {
    return index < this.firstIndex ? this.chain : (this.#headerCrcs[index - this.firstIndex] as number)
  }

  /** The record that holds `position`, which is inside the page. */
  indexAt(position: number): number {
    const offsets = this.#offsets
    return this.firstIndex + lastNotAbove(this.#count, position - this.start, (at) => offsets[at] as number)
  }
}

/** The last offset in an ascending list whose key is at most `wanted`; -1 if there is none. */
export function lastNotAbove(length: number, wanted: number, keyAt: (at: number) => number): number {
  let low = 0
  let high = length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (keyAt(middle) <= wanted) low = middle + 1
    else high = middle
  }
  return low - 1
}

/** A view of the same memory. */
export function bytesOf(words: Uint32Array): Buffer {
  return Buffer.from(words.buffer, words.byteOffset, words.byteLength)
}

function doubled(words: Uint32Array): Uint32Array {
  const larger = new Uint32Array(words.length * 2)
  larger.set(words)
  return larger
}
