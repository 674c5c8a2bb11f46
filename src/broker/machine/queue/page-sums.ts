/** What each page of a queue adds to the digest, so that a page can be deleted without being read. */
import { assert } from '../../../base/assert.ts'
import { DigestSum } from '../rows/digest.ts'

/** A page takes two words, one for each sum. */
const PAGE_WORDS = 2
const NO_WORDS = new Uint32Array(0)

/** The pages that a queue keeps: from `first` on, without a hole. They take 8 to 32 bytes each, off the heap. */
export class PageSums {
  /** What all of them add. */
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

  /** What a page adds to the first sum; `undefined` when it is not kept. */
  sumOf(page: number): number | undefined {
    return this.#has(page) ? this.#words[this.#wordAt(page)] : undefined
  }

  /** Whether `add` takes this page. */
  isNext(page: number): boolean {
    return this.count === 0 || page === this.#end
  }

  /** The next page is there now; the first one may have any number. */
  add(page: number, { a, b }: Pick<DigestSum, 'a' | 'b'> = { a: 0, b: 0 }): void {
    assert(this.isNext(page), 'pages have no holes', { page })
    if (this.count === 0) this.#first = this.#end = this.#base = page
    if (this.#wordAt(page) === this.#words.length) this.#resize()
    const at = this.#wordAt(this.#end++)
    this.#words[at] = a
    this.#words[at + 1] = b
    this.total.move(a, b)
  }

  /** Adds all pages of `other`, which follow those that are here. */
  addAll(other: PageSums): void {
    for (let page = other.#first; page < other.#end; page++) this.add(page, other.#sums(page))
  }

  /** The part of a page in the digest changed. */
  move(page: number, deltaA: number, deltaB: number): void {
    assert(this.#has(page), 'a page that changes is kept', { page })
    const { a, b } = this.#sums(page)
    // The array stores modulo 2^32, as the digest sums do.
    this.#words[this.#wordAt(page)] = a + deltaA
    this.#words[this.#wordAt(page) + 1] = b + deltaB
    this.total.move(deltaA, deltaB)
  }

  /** Lets the pages before `end` go; returns what they added. Dropping all pages takes constant time. */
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

  /** Moves the pages to the start of an array with room for twice as many. */
  #resize(): void {
    const words = new Uint32Array(Math.max(1, 2 * this.count) * PAGE_WORDS)
    words.set(this.#words.subarray(this.#wordAt(this.#first), this.#wordAt(this.#end)))
    this.#words = words
    this.#base = this.#first
  }
}
