/**
 * The size of the messages in a queue, from its minimum offset on. Derived from the pointers; `apply` never reads it.
 *
 * Memory holds one sum for each block of 8,192 offsets. `apply` cannot read the pointers that a trim removes, so the size of
 * the *head*, the rest of the block in which a trim ends, is interpolated until the shell has measured it (`usage.ts`).
 * The same holds for an *edge*, a block in which a gap starts or ends.
 */
import { presentCount, type Interval, type QueueExtent } from '../../../base/gaps.ts'
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'

/** A block is what one page summary covers. */
export const BLOCK_PAGES = 64
export const BLOCK_OFFSETS = BLOCK_PAGES * QUEUE_PAGE_POINTERS

/** The offsets `[start, end)` of a queue's head or of an edge, and the bytes that are counted for them. */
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
  /** The blocks before `#firstBlock` that are not empty. Only a gap moves blocks here. */
  #earlier: Map<number, number> | undefined
  /** The edges whose size is interpolated. */
  #edges: Set<number> | undefined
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
    if (block > this.#firstBlock + this.#blocks.length) this.#splitAt(block)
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

  /** All bytes that were added to the block of an offset, including those below the minimum but not those in a gap. */
  ofBlock(offset: number): number {
    const block = blockOf(offset)
    return this.#earlier?.get(block) ?? this.#blocks[block - this.#firstBlock] ?? 0
  }

  head(minOffset: number, nextOffset: number): QueueHead {
    const block = blockOf(minOffset)
    let bytes = this.#total
    for (const later of this.#blocks.slice(Math.max(0, block + 1 - this.#firstBlock))) bytes -= later
    for (const [number, later] of this.#earlier ?? []) if (number > block) bytes -= later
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

  /** Subtracts the present messages `[start, end)`. Call it before they become a gap of the queue. */
  cut(queue: QueueExtent, { start, end }: Interval): void {
    for (let block = blockOf(start); block <= blockOf(end - 1); block++) {
      const part = this.#partOf(queue, block)
      const count = Math.min(end, part.end) - Math.max(start, part.start)
      const share = count / presentCount(queue, part.start, part.end)
      this.#adjustBlock(block, -Math.round(part.bytes * share))
    }
    this.noteEdges({ start, end })
  }

  noteEdges({ start, end }: Interval): void {
    this.#edges = (this.#edges ?? new Set<number>()).add(blockOf(start)).add(blockOf(end - 1))
  }

  /** An edge after the head whose size is interpolated. */
  unmeasuredEdge(queue: QueueExtent): QueueHead | undefined {
    for (const block of this.#edges ?? [])
      if (block > blockOf(queue.minOffset)) return this.#partOf(queue, block)
    this.#edges = undefined
    return undefined
  }

  edgeMeasured(edge: QueueHead, bytes: number): void {
    const block = blockOf(edge.start)
    if (this.#edges?.delete(block) === true) this.#adjustBlock(block, bytes - edge.bytes)
  }

  #partOf({ minOffset, nextOffset }: QueueExtent, block: number): QueueHead {
    if (block === blockOf(minOffset)) return this.head(minOffset, nextOffset)
    const start = block * BLOCK_OFFSETS
    return { start, end: Math.min(nextOffset, start + BLOCK_OFFSETS), bytes: this.ofBlock(start) }
  }

  #adjustBlock(block: number, delta: number): void {
    const bytes = Math.max(0, this.ofBlock(block * BLOCK_OFFSETS) + delta)
    this.#splitAt(block)
    if (block === this.#firstBlock) this.#blocks[0] = bytes
    else this.#setEarlier(block, bytes)
    this.adjust(delta)
  }

  /** Moves the blocks before `block` to `#earlier`. */
  #splitAt(block: number): void {
    for (const bytes of this.#blocks.splice(0, block - this.#firstBlock))
      this.#setEarlier(this.#firstBlock++, bytes)
    this.#firstBlock = Math.max(this.#firstBlock, block)
  }

  #setEarlier(block: number, bytes: number): void {
    if (bytes === 0) this.#earlier?.delete(block)
    else (this.#earlier ??= new Map()).set(block, bytes)
  }

  adjust(delta: number): void {
    this.#total += delta
    if (this.#account !== undefined) this.#account.bytes += delta
  }

  /** Forgets the blocks that end at or before an offset. Rule: it is not above the minimum offset. */
  dropBelow(offset: number): void {
    for (const block of this.#earlier?.keys() ?? []) if (block < blockOf(offset)) this.#earlier?.delete(block)
    this.#firstBlock += this.#blocks.splice(0, blockOf(offset) - this.#firstBlock).length
  }
}

export function blockOf(offset: number): number {
  return Math.floor(offset / BLOCK_OFFSETS)
}
