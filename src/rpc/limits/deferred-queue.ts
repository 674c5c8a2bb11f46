/** The reads that were waiting when an unread reply was evicted. The newest is first, because a stopped program makes no new requests. */
export class DeferredQueue<Item extends { readonly owner: string; readonly dueMono: number }> {
  #items: Item[] = []

  get length(): number {
    return this.#items.length
  }

  has(owner: string): boolean {
    return this.#items.some((item) => item.owner === owner)
  }

  /** Puts the items ahead of those that were deferred earlier. */
  defer(items: readonly Item[]): void {
    this.#items = [...items.toSorted((a, b) => b.dueMono - a.dueMono), ...this.#items]
  }

  /** Puts a further item of a deferred owner last. */
  push(item: Item): void {
    this.#items.push(item)
  }

  /** Removes items in order until `tryServe` refuses one. */
  serve(tryServe: (item: Item) => boolean): void {
    while (this.#items[0] !== undefined && tryServe(this.#items[0])) this.#items.shift()
  }

  /** Removes and returns the matching items. */
  remove(matches: (item: Item) => boolean): Item[] {
    const removed = this.#items.filter(matches)
    if (removed.length > 0) this.#items = this.#items.filter((item) => !matches(item))
    return removed
  }
}
