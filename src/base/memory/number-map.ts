/**
 * A map for entries that are added and deleted thousands of times a second: calls, streams, proposals. `Map` retains
 * them: on a rehash V8 links the old table to the new one, so once one table is in the old generation, every value of
 * every later table survives until the next full collection. Here a deleted value is garbage immediately.
 */

const FREE = -1
const SLOTS_MIN = 16

/** Keys are whole numbers from 0 to 2^53 - 1. Values are never `undefined`. Open addressing with linear probing. */
export class NumberMap<Key extends number, Value> {
  #keys = new Float64Array(SLOTS_MIN).fill(FREE)
  #values = emptySlots<Value>(SLOTS_MIN)
  #size = 0

  get size(): number {
    return this.#size
  }

  has(key: Key): boolean {
    return this.#keys[this.#slotOf(key)] === key
  }

  get(key: Key): Value | undefined {
    return this.#values[this.#slotOf(key)]
  }

  set(key: Key, value: Value): void {
    if (2 * this.#size >= this.#keys.length) this.#grow()
    const slot = this.#slotOf(key)
    if (this.#keys[slot] === FREE) this.#size++
    this.#keys[slot] = key
    this.#values[slot] = value
  }

  /** Removes and returns a value; `undefined` if the key is absent. */
  take(key: Key): Value | undefined {
    const slot = this.#slotOf(key)
    const value = this.#values[slot]
    if (value !== undefined) this.#free(slot)
    return value
  }

  /** A copy of the keys, unordered. */
  keys(): readonly Key[] {
    return [...this.#keys].filter((key): key is Key => key !== FREE)
  }

  /** A copy of the values, unordered. */
  values(): readonly Value[] {
    return this.#values.filter((value) => value !== undefined)
  }

  /** The slot of the key, or the free slot where it would be inserted. */
  #slotOf(key: number): number {
    const keys = this.#keys
    let slot = this.#home(key)
    while (keys[slot] !== key && keys[slot] !== FREE) slot = (slot + 1) & (keys.length - 1)
    return slot
  }

  #home(key: number): number {
    return (Math.imul(key, 0x9e37_79b1) >>> 8) & (this.#keys.length - 1)
  }

  /** Backward-shift deletion, which keeps probe sequences unbroken (Knuth, volume 3, 6.4 R). */
  #free(slot: number): void {
    const keys = this.#keys
    const values = this.#values
    const mask = keys.length - 1
    let gap = slot
    for (let next = (slot + 1) & mask; keys[next] !== FREE; next = (next + 1) & mask) {
      const home = this.#home(keys[next] as number)
      if (((next - home) & mask) < ((next - gap) & mask)) continue
      keys[gap] = keys[next] as number
      values[gap] = values[next]
      gap = next
    }
    keys[gap] = FREE
    values[gap] = undefined
    this.#size--
  }

  #grow(): void {
    const [keys, values] = [this.#keys, this.#values]
    this.#keys = new Float64Array(2 * keys.length).fill(FREE)
    this.#values = emptySlots(2 * keys.length)
    for (const [from, value] of values.entries()) {
      if (value === undefined) continue
      const slot = this.#slotOf(keys[from] as number)
      this.#keys[slot] = keys[from] as number
      this.#values[slot] = value
    }
  }
}

function emptySlots<Value>(count: number): (Value | undefined)[] {
  return Array.from({ length: count }, () => undefined)
}
