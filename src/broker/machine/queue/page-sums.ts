/** Each queue page's contribution to the digest, kept so that a page can be deleted without being read. */
import { assert } from '../../../base/assert.ts'
import { uint32At, type Writer } from '../../../base/bytes.ts'
import {
  countOutside,
  gapsFrom,
  NO_GAPS,
  rangesOutside,
  skipGap,
  withGap,
  type Interval,
} from '../../../base/gaps.ts'
import { DigestSum } from '../rows/digest.ts'

/** A page takes two words, one for each sum. */
const PAGE_WORDS = 2
const NO_WORDS = new Uint32Array(0)

/** The sums of a queue's retained pages. They take 8 to 32 bytes each, off the heap. */
export class PageSums {
  /** The sum over all pages. */
  readonly total = new DigestSum()
  #first = 0
  #end = 0
  #words = NO_WORDS
  /** The page at the start of `#words`. Rule: base <= first. */
  #base = 0
  /** The missing pages between the first and the last. They take no words. */
  #holes = NO_GAPS

  /** The number of the oldest page kept; `undefined` without one. */
  get first(): number | undefined {
    return this.count === 0 ? undefined : this.#first
  }

  get count(): number {
    return countOutside(this.#holes, this.#first, this.#end)
  }

  /** The runs of consecutive retained pages in `[start, end)`. */
  runs(start = 0, end = this.#end): Interval[] {
    return rangesOutside(this.#holes, Math.max(start, this.#first), Math.min(end, this.#end))
  }

  /** Whether all pages of `[start, end)` are retained. */
  hasAll(start: number, end: number): boolean {
    return start >= this.#first && end <= this.#end && countOutside(this.#holes, start, end) === end - start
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

  /** Appends all pages of `other`, which are consecutive and come after these. */
  addAll(other: PageSums): void {
    if (other.count === 0) return
    if (!this.isNext(other.#first)) {
      this.#holes = withGap(this.#holes, { start: this.#end, end: other.#first })
      this.#end = other.#first
    }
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
    assert(this.hasAll(first, first + count), 'the pages to encode are tracked', { first })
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
    for (; this.#first < Math.min(end, this.#end); this.#first = skipGap(this.#holes, this.#first + 1)) {
      const { a, b } = this.#sums(this.#first)
      dropped.move(a, b)
    }
    this.total.move(-dropped.a, -dropped.b)
    this.#base = this.#first - countOutside(this.#holes, this.#base, this.#first)
    this.#holes = gapsFrom(this.#holes, this.#first)
    this.#shrink()
    return dropped
  }

  /** Removes the pages `[start, end)`, which lie between the first and the last, and returns their sums. */
  dropBetween(start: number, end: number): DigestSum {
    assert(start > this.#first && end < this.#end, 'a hole has a page on either side', { start, end })
    const dropped = new DigestSum()
    const [from, to] = [this.#wordAt(start), this.#wordAt(end)]
    for (let at = from; at < to; at += PAGE_WORDS)
      dropped.move(this.#words[at] as number, this.#words[at + 1] as number)
    this.#words.copyWithin(from, to, this.#wordAt(this.#end))
    this.#holes = withGap(this.#holes, { start, end })
    this.total.move(-dropped.a, -dropped.b)
    this.#shrink()
    return dropped
  }

  #shrink(): void {
    if (4 * this.count * PAGE_WORDS < this.#words.length) this.#resize()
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
    return this.hasAll(page, page + 1)
  }

  #wordAt(page: number): number {
    return countOutside(this.#holes, this.#base, page) * PAGE_WORDS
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
