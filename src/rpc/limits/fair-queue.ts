/**
 * Serves the items of several owners so that each owner gets the same number of bytes (weighted fair queueing). An
 * owner's items keep their order, and the length of its backlog delays no other owner.
 */

interface Backlog<Item> {
  /** Rule: never empty. */
  items: Item[]
  /** The virtual time at which the first item began to wait for its turn. */
  start: number
}

export class FairQueue<Item extends { readonly owner: string; readonly bytes: number }> {
  readonly #backlogs = new Map<string, Backlog<Item>>()
  /** The bytes that an owner would have been served if it had waited since the queue was last empty. */
  #virtualTime = 0
  #length = 0

  get length(): number {
    return this.#length
  }

  push(item: Item): void {
    if (this.#length++ === 0) this.#virtualTime = 0
    const backlog = this.#backlogs.get(item.owner)
    if (backlog === undefined) this.#backlogs.set(item.owner, { items: [item], start: this.#virtualTime })
    else backlog.items.push(item)
  }

  /** Removes items in turn until `tryServe` refuses one. Stopping there keeps small items from starving a large one. */
  serve(tryServe: (item: Item) => boolean): void {
    for (;;) {
      const backlog = this.#next()
      const item = backlog?.items[0]
      if (backlog === undefined || item === undefined || !tryServe(item)) return
      backlog.items.shift()
      backlog.start += item.bytes
      // A jump to the item's finish would put a new owner's small item behind the large items of all other owners.
      this.#virtualTime += item.bytes / this.#backlogs.size
      this.#length--
      if (backlog.items.length === 0) this.#backlogs.delete(item.owner)
    }
  }

  /** Removes and returns the matching items. Their owners keep their turns. */
  remove(matches: (item: Item) => boolean): Item[] {
    const removed: Item[] = []
    for (const [owner, backlog] of this.#backlogs) {
      const kept: Item[] = []
      for (const item of backlog.items) (matches(item) ? removed : kept).push(item)
      backlog.items = kept
      if (kept.length === 0) this.#backlogs.delete(owner)
    }
    this.#length -= removed.length
    return removed
  }

  #next(): Backlog<Item> | undefined {
    let next: Backlog<Item> | undefined
    let finishMin = Number.POSITIVE_INFINITY
    for (const backlog of this.#backlogs.values()) {
      const finish = backlog.start + (backlog.items[0]?.bytes ?? 0)
      if (finish >= finishMin) continue
      next = backlog
      finishMin = finish
    }
    return next
  }
}
