/**
 * The pages of a queue that hold late pointers, each with the lowest log position among them. A pointer is late if its
 * message entered the queue after its bytes were stored, so only a late pointer can point below the floor while its
 * message is unexpired. Derived from the pages; `apply` never reads it.
 */

/** A page, and the lowest position among its late pointers. */
export interface LatePage {
  readonly page: number
  readonly position: number
}

export class LatePages {
  /** Rule: ascending. */
  readonly #pages: number[] = []
  readonly #positions: number[] = []

  /** Records a late pointer. Constant time for the newest page. */
  add(page: number, position: number): void {
    const at = this.#pages.at(-1) === page ? this.#pages.length - 1 : this.#indexOf(page)
    if (this.#pages[at] === page) {
      this.#positions[at] = Math.min(this.#positions[at] as number, position)
    } else {
      this.#pages.splice(at, 0, page)
      this.#positions.splice(at, 0, position)
    }
  }

  /** Removes the pages before `end`. */
  dropBelow(end: number): void {
    const count = this.#indexOf(end)
    this.#pages.splice(0, count)
    this.#positions.splice(0, count)
  }

  /** The pages in `[start, end)` that have a late pointer below `position`, in order. */
  find(start: number, end: number, position = Number.POSITIVE_INFINITY): LatePage[] {
    const found: LatePage[] = []
    for (let at = this.#indexOf(start), endAt = this.#indexOf(end); at < endAt; at++) {
      const lowest = this.#positions[at] as number
      if (lowest < position) found.push({ page: this.#pages[at] as number, position: lowest })
    }
    return found
  }

  /** The index of the first page at or after `page`. */
  #indexOf(page: number): number {
    let [low, high] = [0, this.#pages.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#pages[middle] as number) < page) low = middle + 1
      else high = middle
    }
    return low
  }
}
