/**
 * A run of slots of the window of repeats, in the order of sending, with indexes of its own. It is filled once from
 * start to end, nothing in it ever moves, and it goes as a whole when its last slot does: so the window grows and shrinks
 * without a copy. What is over stays in the indexes; the owner passes it by.
 */
import { SlotIndex } from './slot-index.ts'
import { SLOT_WORDS } from './slot-ring.ts'
import { mixWords } from './slot-window.ts'

/** Found in it are sequence numbers, of the newest slot that fits. */
export class DedupeBlock {
  /** The sequence number of its first slot. */
  readonly start: number
  readonly end: number
  readonly words: Uint32Array
  /** Finds a message by everything that makes a repeat. */
  #exact: SlotIndex
  /** Finds the newest message of an identity, to see conflicts. */
  #identities: SlotIndex

  /** `slots` is a power of two. What is not used yet costs address space and no memory. */
  constructor(start: number, slots: number) {
    this.start = start
    this.end = start + slots
    this.words = new Uint32Array(slots * SLOT_WORDS)
    this.#exact = new SlotIndex(slots, (slot) => this.#exactHash(slot))
    this.#identities = new SlotIndex(slots, (slot) => this.#identityHash(slot))
  }

  /** The newest equal message, by its sequence number, or -1. `hash` is the `exactHashOf` it. */
  find(a: number, b: number, length: number, crc: number, topicId: number, hash: number): number {
    const { words } = this
    let found = -1
    let place = this.#exact.start(hash)
    for (;;) {
      place = this.#exact.next(place, hash)
      const slot = this.#exact.slotAt(place)
      if (slot < 0) return found < 0 ? -1 : this.start + found
      const at = slot * SLOT_WORDS
      if (
        slot > found &&
        words[at] === a &&
        words[at + 1] === b &&
        words[at + 2] === length &&
        words[at + 3] === crc &&
        words[at + 4] === topicId
      ) {
        found = slot
      }
      place = this.#exact.after(place)
    }
  }

  /** The newest message of an identity, by its sequence number, or -1. `hash` is the `identityHashOf` it. */
  newestOf(a: number, b: number, topicId: number, hash: number): number {
    const slot = this.#identities.slotAt(this.#placeOf(a, b, topicId, hash))
    return slot < 0 ? -1 : this.start + slot
  }

  /** Adds a slot whose words are written, the newest of all. */
  add(sequence: number): void {
    const slot = sequence - this.start
    const at = slot * SLOT_WORDS
    const { words } = this
    this.#exact.insert(slot)
    const hash = this.#identityHash(slot)
    const place = this.#placeOf(words[at] as number, words[at + 1] as number, words[at + 4] as number, hash)
    if (this.#identities.slotAt(place) < 0) this.#identities.insert(slot)
    else this.#identities.replace(place, slot)
  }

  /** Whether a slot is in the index: for checks only. */
  has(sequence: number): boolean {
    return this.#exact.has(sequence - this.start)
  }

  /** Where the index has an identity, or the empty place where the search for it ends. */
  #placeOf(a: number, b: number, topicId: number, hash: number): number {
    const { words } = this
    let place = this.#identities.start(hash)
    for (;;) {
      place = this.#identities.next(place, hash)
      const slot = this.#identities.slotAt(place)
      if (slot < 0) return place
      const at = slot * SLOT_WORDS
      if (words[at] === a && words[at + 1] === b && words[at + 4] === topicId) return place
      place = this.#identities.after(place)
    }
  }

  #exactHash(slot: number): number {
    const at = slot * SLOT_WORDS
    const { words } = this
    return exactHashOf(
      words[at] as number,
      words[at + 1] as number,
      words[at + 2] as number,
      words[at + 3] as number,
      words[at + 4] as number,
    )
  }

  #identityHash(slot: number): number {
    const at = slot * SLOT_WORDS
    const { words } = this
    return identityHashOf(words[at] as number, words[at + 1] as number, words[at + 4] as number)
  }
}

/** The hash of everything that makes a repeat. */
export function exactHashOf(a: number, b: number, length: number, crc: number, topicId: number): number {
  return mixWords(a, b ^ topicId, length, crc)
}

/** The hash of an identity in a topic. */
export function identityHashOf(a: number, b: number, topicId: number): number {
  return mixWords(a, b, topicId, 0)
}
