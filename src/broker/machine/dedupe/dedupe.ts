/**
 * The messages that were stored lately, so that a send that a client repeats is not stored again.
 *
 * Slot: u32 identity A, identity B, body length, body CRC, topic id, queue id, offset (2 words), stamp (2). For a
 * message that waits for its time the three words of queue id and offset hold instead: bits 10, 16 bits of its due
 * time and 14 of its timer id; the 32 lower bits of the due time; those of the timer id.
 */
import { assert } from '../../../base/assert.ts'
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { DEDUPE_IDS_FIRST_MAX, DEDUPE_IDS_MAX, DEDUPE_MS } from '../../../base/limits.ts'
import type { TimerName } from '../commands.ts'
import { exactHashOf, identityHashOf } from './dedupe-block.ts'
import { DedupeRing } from './dedupe-ring.ts'
import type { RowLedger } from '../rows/rows.ts'
import { SlotWindow } from './slot-window.ts'
import { TABLE_DEDUPE } from '../rows/tables.ts'

const TWO_32 = 0x1_0000_0000
/** The upper bits of the queue id word of a message that waits: no queue id has them. */
const TIMER_BITS = 2

/** How far back repeated messages are known, in log time. */
export interface DedupeWindow {
  readonly ids: number
  readonly oldestAgeMs: Millis
  /** A message that comes again within this time is surely known. */
  readonly reachMs: Millis
  /** Messages with the id of another one and another body. */
  readonly conflicts: number
}

/** Remembers messages by identity, body and topic. Slots are named by their sequence numbers. */
export class Dedupe extends SlotWindow<DedupeRing> {
  /** Messages that had the identity of another one but another body: both are stored. */
  conflicts = 0
  readonly #idsMax: number

  /** `idsMax` is how many it holds before it is widened. */
  constructor(rows: RowLedger, idsMax: number = DEDUPE_IDS_FIRST_MAX) {
    super(new DedupeRing(TABLE_DEDUPE, idsMax, rows), DEDUPE_MS)
    this.#idsMax = idsMax
  }

  /** From `WIDE_DEDUPE_LEVEL` on it holds more. */
  widen(): void {
    this.ring.slotsMax = this.#idsMax * (DEDUPE_IDS_MAX / DEDUPE_IDS_FIRST_MAX)
  }

  /** How far back messages are known at a log time. */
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
      if (slot >= 0) return this.#isKept(slot, now) ? slot : -1
    }
    return -1
  }

  /** What was taken out, since the window was full or its time was over, is still in the block. */
  #isKept(slot: number, now: Millis): boolean {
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

  /** The timer of a message that waited for its time when it was remembered. */
  timerOf(slot: number): TimerName | undefined {
    const words = this.ring.wordsOf(slot)
    const at = this.ring.wordAt(slot)
    const high = words[at + 5] as number
    if (high >>> 30 !== TIMER_BITS) return undefined
    const dueMs = ((high >>> 14) & 0xffff) * TWO_32 + (words[at + 6] as number)
    return { id: (high & 0x3fff) * TWO_32 + (words[at + 7] as number), dueMs: dueMs as Millis }
  }

  /** Remembers a message that `find` did not know and that waits for its time. */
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

  /** Remembers a message that `find` did not know. */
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

  /** Takes a slot for a message and returns its sequence number. */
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
    if (before >= 0 && this.#isKept(before, now)) this.conflicts++
    this.addToIndex(sequence)
  }

  /** What is inconsistent: for checks only, it walks. */
  faults(): string[] {
    const { ring } = this
    const { blocks } = ring
    const follow = blocks.every((block, at) => block.start === (blocks[at - 1]?.end ?? block.start))
    const isWhole =
      ring.keptFrom >= (blocks[0]?.start ?? 0) && ring.head <= (blocks.at(-1)?.end ?? ring.keptFrom)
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
    // The blocks were made anew with the ring.
  }

  protected override addToIndex(slot: number): void {
    this.ring.blockOf(slot).add(slot)
  }

  protected override removeFromIndex(): void {
    // The index goes with its block.
  }
}
