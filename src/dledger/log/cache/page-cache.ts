/** An LRU cache of index pages, keyed by first index and limited in bytes. */
import type { IndexPage } from '../index-page.ts'

export class PageCache {
  readonly #bytesMax: number
  /** In the order of their last use. */
  readonly #pages = new Map<number, IndexPage>()
  #newest: IndexPage | undefined
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  get(firstIndex: number): IndexPage | undefined {
    if (this.#newest?.firstIndex === firstIndex) return this.#newest
    const page = this.#pages.get(firstIndex)
    if (page !== undefined) this.put(page)
    return page
  }

  /** The newest page is kept even if it exceeds the limit. */
  put(page: IndexPage): void {
    this.#drop(page.firstIndex)
    this.#pages.set(page.firstIndex, page)
    this.#bytes += page.heldBytes
    this.#newest = page
    for (const oldest of this.#pages.keys()) {
      if (this.#bytes <= this.#bytesMax || oldest === page.firstIndex) break
      this.#drop(oldest)
    }
  }

  #drop(firstIndex: number): void {
    this.#bytes -= this.#pages.get(firstIndex)?.heldBytes ?? 0
    this.#pages.delete(firstIndex)
  }
}
