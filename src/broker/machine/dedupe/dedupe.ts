/**
 * The deduplication window below `LEADER_DEDUPE_LEVEL`, in which `apply` looks up every message. From that level on it takes no
 * more messages (`send-window.ts`), and its memory is freed when the last one has expired.
 *
 * Slot: u32 identity A, identity B, body length, body CRC, topic id, queue id, offset (2 words), stamp (2). For a
 * delayed message the three words of queue id and offset hold instead: the bits 10, the upper 16 bits of the due time
 * and the upper 14 of the timer id; the lower 32 bits of the due time; the lower 32 bits of the timer id. For a half
 * message the queue id is 2^32 - 1 and the offset is the transaction, so a repeated send returns the same transaction id.
 */
import { assert } from '../../../base/assert.ts'
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'
import { DEDUPE_IDS_FIRST_MAX, DEDUPE_IDS_MAX, DEDUPE_MS } from '../../../base/limits.ts'
import type { SentMessage, TimerName } from '../commands.ts'
import { exactHashOf, identityHashOf } from './dedupe-block.ts'
import { DedupeRing } from './dedupe-ring.ts'
import type { MessageKey } from './message-key.ts'
import type { WindowExtent } from './send-window.ts'
import type { RowTracker } from '../rows/rows.ts'
import { SlotWindow } from './slot-window.ts'
import { TABLE_DEDUPE } from '../rows/tables.ts'

const TWO_32 = 0x1_0000_0000
/** The upper two bits of the queue id word, which mark a delayed message. Only a lite topic's id can have them too. */
const TIMER_BITS = 2
/** Marks a half message. Its offset then holds the transaction number. */
const HALF_QUEUE_ID = 0xffff_ffff
const NO_OFFSET = 0 as QueueOffset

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

  /** The extent of the window when `timeWithLeader` is `now`. */
  extent(now: Millis): WindowExtent {
    const { head, tail } = this.ring
    return { ids: head - tail, oldestAgeMs: this.oldestAge(now), reachMs: this.reach(now) }
  }

  /** The result of an equal message that was stored within the window. */
  originalOf(key: MessageKey, isLite: boolean, now: Millis): SentMessage | undefined {
    const slot = this.#find(key, now)
    if (slot < 0) return undefined
    const words = this.ring.wordsOf(slot)
    const at = this.ring.wordAt(slot)
    const [queueId = 0, upper = 0, lower = 0] = words.subarray(at + 5, at + 8)
    const unqueued = {
      queueId: 0,
      offset: NO_OFFSET,
      repeated: true,
      timer: undefined,
      transaction: undefined,
    }
    // From 2^31 on, the queue id of a lite topic has the bits that otherwise mark a timer.
    if (!isLite && queueId >>> 30 === TIMER_BITS) {
      const dueMs = (((queueId >>> 14) & 0xffff) * TWO_32 + upper) as Millis
      return { ...unqueued, timer: { id: (queueId & 0x3fff) * TWO_32 + lower, dueMs } }
    }
    const offset = upper * TWO_32 + lower
    if (queueId === HALF_QUEUE_ID) return { ...unqueued, transaction: offset as LogPosition }
    return { ...unqueued, queueId, offset: offset as QueueOffset }
  }

  /** Records a message that has no original. */
  remember(key: MessageKey, sent: SentMessage, now: Millis): void {
    const sequence = this.pushSlot(now)
    const words = this.ring.wordsOf(sequence)
    const at = this.ring.wordAt(sequence)
    words[at] = key.identityA
    words[at + 1] = key.identityB
    words[at + 2] = key.bodyLength
    words[at + 3] = key.bodyCrc
    words[at + 4] = key.topicId
    if (sent.timer === undefined) {
      const offset = sent.transaction ?? sent.offset
      words[at + 5] = sent.transaction === undefined ? sent.queueId : HALF_QUEUE_ID
      words[at + 6] = Math.floor(offset / TWO_32)
      words[at + 7] = offset >>> 0
    } else putTimer(words, at + 5, sent.timer)
    const before = this.#newestOf(key.identityA >>> 0, key.identityB >>> 0, key.topicId)
    if (before >= 0 && this.#isRetained(before, now)) this.conflicts++
    this.addToIndex(sequence)
  }

  /** The slot of an equal message that was stored within the window, or -1. */
  #find({ identityA, identityB, bodyLength, bodyCrc, topicId }: MessageKey, now: Millis): number {
    const { blocks } = this.ring
    if (blocks.length === 0) return -1
    const hash = exactHashOf(identityA, identityB, bodyLength, bodyCrc, topicId)
    for (let at = blocks.length - 1; at >= 0; at--) {
      const slot =
        blocks[at]?.find(identityA >>> 0, identityB >>> 0, bodyLength, bodyCrc >>> 0, topicId, hash) ?? -1
      if (slot >= 0) return this.#isRetained(slot, now) ? slot : -1
    }
    return -1
  }

  /** A slot that was evicted, because the window was full or it expired, is still in its block. */
  #isRetained(slot: number, now: Millis): boolean {
    return slot >= this.ring.tail && this.isLive(slot, now)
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

function putTimer(words: Uint32Array, at: number, { id, dueMs }: TimerName): void {
  const idHigh = Math.floor(id / TWO_32)
  const dueHigh = Math.floor(dueMs / TWO_32)
  assert(idHigh <= 0x3fff && dueHigh <= 0xffff, 'a timer fits a slot', { id, dueMs })
  words[at] = (TIMER_BITS << 30) | (dueHigh << 14) | idHigh
  words[at + 1] = dueMs >>> 0
  words[at + 2] = id >>> 0
}
