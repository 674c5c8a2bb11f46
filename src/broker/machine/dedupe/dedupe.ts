/**
 * The deduplication window: recently stored messages, so that a send that a client retries is not stored twice.
 *
 * Slot: u32 identity A, identity B, body length, body CRC, topic id, queue id, offset (2 words), stamp (2). For a
 * delayed message the three words of queue id and offset hold instead: the bits 10, the upper 16 bits of the due time
 * and the upper 14 of the timer id; the lower 32 bits of the due time; the lower 32 bits of the timer id. For a half
 * message the queue id is 2^32 - 1 and the offset is the transaction, so a repeated send returns the same transaction id.
 */
import { assert } from '../../../base/assert.ts'
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { DEDUPE_IDS_FIRST_MAX, DEDUPE_IDS_MAX, DEDUPE_MS } from '../../../base/limits.ts'
import type { TimerName } from '../commands.ts'
import { exactHashOf, identityHashOf } from './dedupe-block.ts'
import { DedupeRing } from './dedupe-ring.ts'
import type { RowTracker } from '../rows/rows.ts'
import { SlotWindow } from './slot-window.ts'
import { TABLE_DEDUPE } from '../rows/tables.ts'

const TWO_32 = 0x1_0000_0000
/** The upper two bits of the queue id word, which mark a delayed message. Only a lite topic's id can have them too. */
const TIMER_BITS = 2

/** How far back duplicates are detected, in led time. */
export interface DedupeWindow {
  readonly ids: number
  readonly oldestAgeMs: Millis
  /** A duplicate that arrives within this time is guaranteed to be detected. */
  readonly reachMs: Millis
  /** The number of messages that had the id of an earlier one but a different body. */
  readonly conflicts: number
}

/** Records messages by identity, body and topic. Slots are identified by their sequence numbers. */
export class Dedupe extends SlotWindow<DedupeRing> {
  /** The number of messages that had the identity of an earlier one but a different body. Both are stored. */
  conflicts = 0
  readonly #idsMax: number

  /** `idsMax` is the capacity before `widen` is called. */
  constructor(rows: RowTracker, idsMax: number = DEDUPE_IDS_FIRST_MAX) {
    super(new DedupeRing(TABLE_DEDUPE, idsMax, rows), DEDUPE_MS)
    this.#idsMax = idsMax
  }

  /** Raises the capacity, from `WIDE_DEDUPE_LEVEL` on. */
  widen(): void {
    this.ring.slotsMax = this.#idsMax * (DEDUPE_IDS_MAX / DEDUPE_IDS_FIRST_MAX)
  }

  /** The extent of the window at led time `now`. */
  window(now: Millis): DedupeWindow {
    const { head, tail } = this.ring
    return {
      ids: head - tail,
      oldestAgeMs: this.oldestAge(now),
      reachMs: this.reach(now),
      conflicts: this.conflicts,
    }
  }

  /** The slot of an equal message that was stored within the window, or -1. */
  find(a: number, b: number, length: number, crc: number, topicId: number, now: Millis): number {
    const { blocks } = this.ring
    const hash = exactHashOf(a, b, length, crc, topicId)
    for (let at = blocks.length - 1; at >= 0; at--) {
      const slot = blocks[at]?.find(a, b, length, crc, topicId, hash) ?? -1
      if (slot >= 0) return this.#isRetained(slot, now) ? slot : -1
    }
    return -1
  }

  /** A slot that was evicted, because the window was full or it expired, is still in its block. */
  #isRetained(slot: number, now: Millis): boolean {
    return slot >= this.ring.tail && this.isLive(slot, now)
  }

  queueIdOf(slot: number): number {
    return this.ring.wordsOf(slot)[this.ring.wordAt(slot) + 5] as number
  }

  offsetOf(slot: number): QueueOffset {
    const at = this.ring.wordAt(slot) + 6
    const words = this.ring.wordsOf(slot)
    return ((words[at] as number) * TWO_32 + (words[at + 1] as number)) as QueueOffset
  }

  /** The timer of a delayed message; `undefined` for other messages. */
  timerOf(slot: number): TimerName | undefined {
    const words = this.ring.wordsOf(slot)
    const at = this.ring.wordAt(slot)
    const high = words[at + 5] as number
    if (high >>> 30 !== TIMER_BITS) return undefined
    const dueMs = ((high >>> 14) & 0xffff) * TWO_32 + (words[at + 6] as number)
    return { id: (high & 0x3fff) * TWO_32 + (words[at + 7] as number), dueMs: dueMs as Millis }
  }

  /** Records a delayed message that `find` did not find. */
  rememberTimer(
    a: number,
    b: number,
    length: number,
    crc: number,
    topicId: number,
    { id, dueMs }: TimerName,
    now: Millis,
  ): void {
    const idHigh = Math.floor(id / TWO_32)
    const dueHigh = Math.floor(dueMs / TWO_32)
    assert(idHigh <= 0x3fff && dueHigh <= 0xffff, 'a timer fits a slot', { id, dueMs })
    const sequence = this.#remember(a, b, length, crc, topicId, now)
    const at = this.ring.wordAt(sequence)
    const words = this.ring.wordsOf(sequence)
    words[at + 5] = ((TIMER_BITS << 30) | (dueHigh << 14) | idHigh) >>> 0
    words[at + 6] = dueMs >>> 0
    words[at + 7] = id >>> 0
    this.#index(sequence, a, b, topicId, now)
  }

  /** Records a message that `find` did not find. */
  remember(
    a: number,
    b: number,
    length: number,
    crc: number,
    topicId: number,
    queueId: number,
    offset: QueueOffset,
    now: Millis,
  ): void {
    const sequence = this.#remember(a, b, length, crc, topicId, now)
    const at = this.ring.wordAt(sequence)
    const words = this.ring.wordsOf(sequence)
    words[at + 5] = queueId
    words[at + 6] = Math.floor(offset / TWO_32)
    words[at + 7] = offset >>> 0
    this.#index(sequence, a, b, topicId, now)
  }

  /** Allocates a slot for a message and returns its sequence number. */
  #remember(a: number, b: number, length: number, crc: number, topicId: number, now: Millis): number {
    const sequence = this.pushSlot(now)
    const words = this.ring.wordsOf(sequence)
    const at = this.ring.wordAt(sequence)
    words[at] = a
    words[at + 1] = b
    words[at + 2] = length
    words[at + 3] = crc
    words[at + 4] = topicId
    return sequence
  }

  #index(sequence: number, a: number, b: number, topicId: number, now: Millis): void {
    const before = this.#newestOf(a, b, topicId)
    if (before >= 0 && this.#isRetained(before, now)) this.conflicts++
    this.addToIndex(sequence)
  }

  /** Violated invariants, as sentences. Scans all slots. */
  faults(): string[] {
    const { ring } = this
    const { blocks } = ring
    const follow = blocks.every((block, at) => block.start === (blocks[at - 1]?.end ?? block.start))
    const isWhole =
      ring.retainedFrom >= (blocks[0]?.start ?? 0) && ring.head <= (blocks.at(-1)?.end ?? ring.retainedFrom)
    if (!follow || !isWhole) return ['blocks hold all messages that are kept']
    for (let sequence = ring.tail; sequence < ring.head; sequence++) {
      if (!ring.blockOf(sequence).has(sequence)) return ['the index knows every remembered message']
    }
    return []
  }

  #newestOf(a: number, b: number, topicId: number): number {
    const { blocks } = this.ring
    const hash = identityHashOf(a, b, topicId)
    for (let at = blocks.length - 1; at >= 0; at--) {
      const slot = blocks[at]?.newestOf(a, b, topicId, hash) ?? -1
      if (slot >= 0) return slot
    }
    return -1
  }

  protected override clearIndex(): void {
    // Restoring the ring has already created new blocks with empty indexes.
  }

  protected override addToIndex(slot: number): void {
    this.ring.blockOf(slot).add(slot)
  }

  protected override removeFromIndex(): void {
    // The index is freed with its block.
  }
}
