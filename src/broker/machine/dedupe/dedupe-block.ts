/**
 * A block of consecutive slots of the deduplication window, in send order, with its own indexes. It is append-only and
 * is freed as a whole when its last slot is evicted, so the window grows and shrinks without copying. Expired slots
 * stay in the indexes, and the owner ignores them.
 */
import { SlotIndex } from './slot-index.ts'
import { SLOT_WORDS } from './slot-ring.ts'
import { mixWords } from './slot-window.ts'

/** Lookups return the sequence number of the newest matching slot. */
export class DedupeBlock {
  /** The sequence number of its first slot. */
  readonly start: number
  readonly end: number
  readonly words: Uint32Array
  /** Indexes messages by the full duplicate key: identity, body length, body CRC and topic. */
  #exact: SlotIndex
  /** Indexes the newest message of each identity, to detect conflicts. */
  #identities: SlotIndex

  /** `slots` is a power of two. Unused slots take address space but no resident memory. */
  constructor(start: number, slots: number) {
    this.start = start
    this.end = start + slots
    this.words = new Uint32Array(slots * SLOT_WORDS)
    this.#exact = new SlotIndex(slots, (slot) => this.#exactHash(slot))
    this.#identities = new SlotIndex(slots, (slot) => this.#identityHash(slot))
  }

  /** The sequence number of the newest equal message, or -1. `hash` comes from `exactHashOf`. */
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

  /** The sequence number of the newest message with this identity, or -1. `hash` comes from `identityHashOf`. */
  newestOf(a: number, b: number, topicId: number, hash: number): number {
    const slot = this.#identities.slotAt(this.#placeOf(a, b, topicId, hash))
    return slot < 0 ? -1 : this.start + slot
  }

  /** Indexes the newest slot, whose words must already be written. */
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

  /** Whether a slot is in the index. For invariant checks only. */
  has(sequence: number): boolean {
    return this.#exact.has(sequence - this.start)
  }

  /** The bucket that holds an identity, or the empty bucket at which the probe ends. */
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

/** The hash of the full duplicate key. */
export function exactHashOf(a: number, b: number, length: number, crc: number, topicId: number): number {
  return mixWords(a, b ^ topicId, length, crc)
}

/** The hash of an identity in a topic. */
export function identityHashOf(a: number, b: number, topicId: number): number {
  return mixWords(a, b, topicId, 0)
}
