/** Each queue page's contribution to the digest, kept so that a page can be deleted without being read. */
import { assert } from '../../../base/assert.ts'
import { uint32At, type Writer } from '../../../base/bytes.ts'
import { DigestSum } from '../rows/digest.ts'

/** A page takes two words, one for each sum. */
const PAGE_WORDS = 2
const NO_WORDS = new Uint32Array(0)

/** The sums of a queue's retained pages, consecutive from `first`. They take 8 to 32 bytes each, off the heap. */
export class PageSums {
  /** The sum over all pages. */
  readonly total = new DigestSum()
  #first = 0
  #end = 0
  #words = NO_WORDS
  /** The page at the start of `#words`. Rule: base <= first. */
  #base = 0

  /** The number of the oldest page kept; `undefined` without one. */
  get first(): number | undefined {
    return this.count === 0 ? undefined : this.#first
  }

  get count(): number {
    return this.#end - this.#first
  }

  /** A page's contribution to the first sum; `undefined` if the page is not retained. */
  sumOf(page: number): number | undefined {
    return this.#has(page) ? this.#words[this.#wordAt(page)] : undefined
  }

  /** Whether `add` accepts this page. */
  isNext(page: number): boolean {
    return this.count === 0 || page === this.#end
  }

  /** Appends the next page. The first page may have any number. */
  add(page: number, { a, b }: Pick<DigestSum, 'a' | 'b'> = { a: 0, b: 0 }): void {
    const at = this.#extend(page, 1)
    this.#words[at] = a
    this.#words[at + 1] = b
    this.total.move(a, b)
  }

  /** Appends all pages of `other`, which must directly follow these. */
  addAll(other: PageSums): void {
    if (other.count === 0) return
    const at = this.#extend(other.#first, other.count)
    this.#words.set(other.#words.subarray(other.#wordAt(other.#first), other.#wordAt(other.#end)), at)
    this.total.move(other.total.a, other.total.b)
  }

  /** Adds the next pages, from `first` on, as `write` encoded them. */
  addEncoded(first: number, sums: Uint8Array): void {
    const start = this.#extend(first, sums.byteLength / (4 * PAGE_WORDS))
    const words = this.#words
    let [a, b] = [0, 0]
    for (let at = start, from = 0; from < sums.byteLength; at += PAGE_WORDS, from += 4 * PAGE_WORDS) {
      a = (a + (words[at] = uint32At(sums, from))) | 0
      b = (b + (words[at + 1] = uint32At(sums, from + 4))) | 0
    }
    this.total.move(a, b)
  }

  /** Encodes both sums of each of `count` pages. */
  write(into: Writer, first: number, count: number): void {
    assert(this.#has(first) && this.#has(first + count - 1), 'the pages to encode are tracked', { first })
    for (const word of this.#words.subarray(this.#wordAt(first), this.#wordAt(first + count)))
      into.uint32(word)
  }

  /** Adjusts a page's contribution to the digest. */
  move(page: number, deltaA: number, deltaB: number): void {
    assert(this.#has(page), 'the page to update is tracked', { page })
    const { a, b } = this.#sums(page)
    // The array stores modulo 2^32, as the digest sums do.
    this.#words[this.#wordAt(page)] = a + deltaA
    this.#words[this.#wordAt(page) + 1] = b + deltaB
    this.total.move(deltaA, deltaB)
  }

  /** Removes the pages before `end` and returns their sums. Dropping all pages takes constant time. */
  dropBelow(end: number): DigestSum {
    const dropped = new DigestSum()
    if (end >= this.#end) {
      dropped.move(this.total.a, this.total.b)
      this.#first = this.#end
    }
    for (; this.#first < Math.min(end, this.#end); this.#first++) {
      const { a, b } = this.#sums(this.#first)
      dropped.move(a, b)
    }
    this.total.move(-dropped.a, -dropped.b)
    if (4 * this.count * PAGE_WORDS < this.#words.length) this.#resize()
    return dropped
  }

  /** Allocates `count` pages starting at `page`, and returns the index of their first word. */
  #extend(page: number, count: number): number {
    assert(this.isNext(page), 'pages have no holes', { page })
    if (this.count === 0) this.#first = this.#end = this.#base = page
    if (this.#wordAt(page + count) > this.#words.length) this.#resize(count)
    this.#end += count
    return this.#wordAt(page)
  }

  #has(page: number): boolean {
    return page >= this.#first && page < this.#end
  }

  #wordAt(page: number): number {
    return (page - this.#base) * PAGE_WORDS
  }

  #sums(page: number): Pick<DigestSum, 'a' | 'b'> {
    const at = this.#wordAt(page)
    return { a: this.#words[at] as number, b: this.#words[at + 1] as number }
  }

  /** Moves the pages to the start of an array with room for twice as many, and at least for `more` others. */
  #resize(more = 1): void {
    const words = new Uint32Array((this.count + Math.max(more, this.count)) * PAGE_WORDS)
    words.set(this.#words.subarray(this.#wordAt(this.#first), this.#wordAt(this.#end)))
    this.#words = words
    this.#base = this.#first
  }
}
