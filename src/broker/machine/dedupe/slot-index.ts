/**
 * An open-addressed index from hashes to slots of a ring. It holds slot numbers and the upper bits of their hashes;
 * the owner compares what stands in the slots, of which few are looked at in vain.
 */
import { assert } from '../../../base/assert.ts'

/** A place holds slot + 1 in the lower bits and the upper ones of its hash, or 0. */
const SLOT_BITS = 22
const SLOT_MASK = 2 ** SLOT_BITS - 1

/** Room for a number of slots, at half load. */
export class SlotIndex {
  readonly #hashOf: (slot: number) => number
  #table: Int32Array
  #mask: number
  size = 0

  /** `slots` is a power of two, at most 2^21; `hashOf` gives the hash of a slot that is in the index. */
  constructor(slots: number, hashOf: (slot: number) => number) {
    assert(slots < SLOT_MASK, 'slots fit a place of the index', { slots })
    this.#hashOf = hashOf
    this.#table = new Int32Array(slots * 2)
    this.#mask = slots * 2 - 1
  }

  /** Where to look first for a hash. Go on with `after` while `slotAt` is not negative. */
  start(hash: number): number {
    return hash & this.#mask
  }

  after(at: number): number {
    return (at + 1) & this.#mask
  }

  /** The slot in a place of the index, -1 when the search ends there. */
  slotAt(at: number): number {
    return ((this.#table[at] as number) & SLOT_MASK) - 1
  }

  /** The first place from `at` on whose slot may have the hash, or where the search ends. */
  next(at: number, hash: number): number {
    const table = this.#table
    for (let place = at; ; place = (place + 1) & this.#mask) {
      const entry = table[place] as number
      if (entry === 0 || (entry ^ hash) >>> SLOT_BITS === 0) return place
    }
  }

  insert(slot: number): void {
    assert(this.size * 2 <= this.#mask, 'the index has room')
    const hash = this.#hashOf(slot)
    let at = this.start(hash)
    while (this.#table[at] !== 0) at = this.after(at)
    this.#table[at] = (hash & ~SLOT_MASK) | (slot + 1)
    this.size++
  }

  /** Puts another slot in a place that holds one with the same hash. */
  replace(at: number, slot: number): void {
    this.#table[at] = ((this.#table[at] as number) & ~SLOT_MASK) | (slot + 1)
  }

  /** Whether a slot is in the index. */
  has(slot: number): boolean {
    let at = this.start(this.#hashOf(slot))
    while (this.#table[at] !== 0 && this.slotAt(at) !== slot) at = this.after(at)
    return this.slotAt(at) === slot
  }

  /** Takes a slot out; does nothing when it is not there. Others of the same run move up. */
  remove(slot: number): void {
    let hole = this.start(this.#hashOf(slot))
    while (this.slotAt(hole) !== slot) {
      if (this.#table[hole] === 0) return
      hole = this.after(hole)
    }
    for (let at = this.after(hole); this.#table[at] !== 0; at = this.after(at)) {
      const home = this.#hashOf(this.slotAt(at)) & this.#mask
      if (((at - home) & this.#mask) < ((at - hole) & this.#mask)) continue
      this.#table[hole] = this.#table[at] as number
      hole = at
    }
    this.#table[hole] = 0
    this.size--
  }
}
