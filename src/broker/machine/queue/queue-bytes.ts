/**
 * The size of the messages in a queue, from its minimum offset on. Derived from the pointers; `apply` never reads it.
 *
 * Memory holds one sum for each block of 8,192 offsets. `apply` cannot read the pointers that a trim removes, so the size of
 * the *head*, the rest of the block in which a trim ends, is interpolated until the shell has measured it (`usage.ts`).
 */
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'

/** A block is what one page summary covers. */
export const BLOCK_PAGES = 64
const BLOCK_OFFSETS = BLOCK_PAGES * QUEUE_PAGE_POINTERS

/** The offsets `[start, end)` from a queue's minimum to the end of its block, and the bytes that are counted for them. */
export interface QueueHead {
  readonly start: number
  readonly end: number
  readonly bytes: number
}

/** The sum over the queues of one topic. */
export interface BytesAccount {
  bytes: number
}

export class QueueBytes {
  #total = 0
  /** The bytes of the pointers that were added to each block, from `#firstBlock` on. */
  #blocks: number[] = []
  #firstBlock = 0
  #account: BytesAccount | undefined

  get total(): number {
    return this.#total
  }

  /** Counts this queue in another account from now on, or in none. */
  chargeTo(account: BytesAccount | undefined): void {
    if (this.#account !== undefined) this.#account.bytes -= this.#total
    this.#account = account
    if (account !== undefined) account.bytes += this.#total
  }

  /** Adds the bytes of one or more messages to the block of `offset`, which is the newest or follows it. */
  add(offset: number, bytes: number): void {
    const block = blockOf(offset)
    if (this.#blocks.length === 0) {
      this.#firstBlock = block
      // A literal reserves no spare capacity, which matters for lite topics.
      this.#blocks = [bytes]
    } else {
      const at = block - this.#firstBlock
      this.#blocks[at] = (this.#blocks[at] ?? 0) + bytes
    }
    this.adjust(bytes)
  }

  /** All bytes that were added to the block of an offset, including those of trimmed messages. */
  ofBlock(offset: number): number {
    return this.#blocks[blockOf(offset) - this.#firstBlock] ?? 0
  }

  head(minOffset: number, nextOffset: number): QueueHead {
    const block = blockOf(minOffset)
    let bytes = this.#total
    for (const later of this.#blocks.slice(block + 1 - this.#firstBlock)) bytes -= later
    return { start: minOffset, end: Math.min(nextOffset, (block + 1) * BLOCK_OFFSETS), bytes }
  }

  /** The minimum offset rose from `before` to `minOffset`. */
  trim(before: number, minOffset: number, nextOffset: number): void {
    const blockStart = blockOf(minOffset) * BLOCK_OFFSETS
    const { end, bytes } = this.head(minOffset, nextOffset)
    const start = Math.max(before, blockStart)
    const fromStart = before > blockStart ? bytes : this.ofBlock(minOffset)
    const kept = end === minOffset ? 0 : Math.round((fromStart * (end - minOffset)) / (end - start))
    this.adjust(kept - bytes)
  }

  adjust(delta: number): void {
    this.#total += delta
    if (this.#account !== undefined) this.#account.bytes += delta
  }

  /** Forgets the blocks that end at or before an offset. Rule: it is not above the minimum offset. */
  dropBelow(offset: number): void {
    this.#firstBlock += this.#blocks.splice(0, blockOf(offset) - this.#firstBlock).length
  }
}

export function blockOf(offset: number): number {
  return Math.floor(offset / BLOCK_OFFSETS)
}
