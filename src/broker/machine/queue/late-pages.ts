/**
 * The pages of a queue that hold late or moved pointers, each with the lowest log position among them. A pointer is late if
 * its message entered the queue after its bytes were stored. The positions of all other pointers ascend, so only these
 * pages need an index. Derived from the pages; no reply or row depends on it.
 */
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'

export interface LatePage {
  readonly page: number
  /** The lowest current position among the late and moved pointers. */
  readonly position: number
  /** The size of the moved messages, which all lie in the slots `[movedStart, movedEnd)`. All three are 0 without one. */
  readonly movedBytes: number
  readonly movedStart: number
  readonly movedEnd: number
}

/** A page takes four numbers: its own, the position, the moved bytes, and both slots. */
const STRIDE = 4
const SLOT_BITS = 8

export class LatePages {
  /** Rule: the pages ascend. */
  readonly #numbers: number[] = []

  get count(): number {
    return this.#numbers.length / STRIDE
  }

  /** Records a late pointer in the newest page. */
  add(page: number, position: number): void {
    const at = this.#numbers.length - STRIDE
    if (at >= 0 && this.#at(at) === page) this.#numbers[at + 1] = Math.min(this.#at(at + 1), position)
    else this.#numbers.push(page, position, 0, 0)
  }

  /** Adds or replaces the description of a page. */
  set({ page, position, movedBytes, movedStart, movedEnd }: LatePage): void {
    const at = this.#indexOf(page)
    const replaced = this.#numbers[at] === page ? STRIDE : 0
    this.#numbers.splice(at, replaced, page, position, movedBytes, (movedStart << SLOT_BITS) | movedEnd)
  }

  /** Removes the pages `[start, end)`. */
  drop(start: number, end: number): void {
    const at = this.#indexOf(start)
    this.#numbers.splice(at, this.#indexOf(end) - at)
  }

  /** The pages in `[start, end)` with a pointer below `position`, in order. The pages may change between two results. */
  *find(start: number, end: number, position = Number.POSITIVE_INFINITY): Generator<LatePage> {
    for (let at = this.#indexOf(start); at < this.#numbers.length && this.#at(at) < end;) {
      if (this.#at(at + 1) >= position) {
        at += STRIDE
        continue
      }
      const found = this.#pageAt(at)
      yield found
      at = this.#indexOf(found.page + 1)
    }
  }

  /**
   * The size of the moved messages at the offsets `[start, end)`, interpolated within a page. Rule: the sizes of adjacent
   * ranges add up exactly, so a total does not depend on the steps in which a queue was trimmed.
   */
  movedBytes(start: number, end: number): number {
    let bytes = 0
    for (const page of this.find(Math.floor(start / QUEUE_PAGE_POINTERS), end / QUEUE_PAGE_POINTERS)) {
      bytes += movedBytesBefore(page, end) - movedBytesBefore(page, start)
    }
    return bytes
  }

  #at(index: number): number {
    return this.#numbers[index] as number
  }

  #pageAt(at: number): LatePage {
    const slots = this.#at(at + 3)
    return {
      page: this.#at(at),
      position: this.#at(at + 1),
      movedBytes: this.#at(at + 2),
      movedStart: slots >>> SLOT_BITS,
      movedEnd: slots % (1 << SLOT_BITS),
    }
  }

  /** The index of the first page at or after `page`. */
  #indexOf(page: number): number {
    let [low, high] = [0, this.count]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#at(middle * STRIDE) < page) low = middle + 1
      else high = middle
    }
    return low * STRIDE
  }
}

function movedBytesBefore({ page, movedBytes, movedStart, movedEnd }: LatePage, offset: number): number {
  const slot = offset - page * QUEUE_PAGE_POINTERS
  if (slot >= movedEnd) return movedBytes
  return slot <= movedStart ? 0 : Math.floor((movedBytes * (slot - movedStart)) / (movedEnd - movedStart))
}
