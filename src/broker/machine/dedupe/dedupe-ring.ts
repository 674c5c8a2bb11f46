/**
 * The ring of the window of repeats. It holds up to millions of slots, which few nodes ever need at once: so it is made
 * of blocks that come as they are filled and go when all in them is over.
 */
import { DedupeBlock } from './dedupe-block.ts'
import { PagedRing, SLOT_WORDS, SLOTS_PER_PAGE } from './slot-ring.ts'

/** A slot takes 56 bytes of memory as soon as it is used. */
const BLOCK_SLOTS_MIN = 2 ** 16
const BLOCK_SLOTS_MAX = 2 ** 20

/** Slots are named by their sequence numbers. */
export class DedupeRing extends PagedRing {
  /** Oldest first. Rule: they follow each other without a gap, and hold all slots that are kept. */
  readonly blocks: DedupeBlock[] = []

  /** The block that holds a slot which is kept. */
  blockOf(sequence: number): DedupeBlock {
    const { blocks } = this
    let at = blocks.length - 1
    while (at > 0 && (blocks[at] as DedupeBlock).start > sequence) at--
    return blocks[at] as DedupeBlock
  }

  override wordsOf(sequence: number): Uint32Array {
    return this.blockOf(sequence).words
  }

  override wordAt(sequence: number): number {
    return (sequence - this.blockOf(sequence).start) * SLOT_WORDS
  }

  override slotOf(sequence: number): number {
    return sequence
  }

  override push(): number {
    if (this.head === (this.blocks.at(-1)?.end ?? this.head))
      this.#grow(this.head, 2 * (this.head - this.tail))
    return super.push()
  }

  override dropTail(): void {
    super.dropTail()
    while ((this.blocks[0]?.end ?? Number.POSITIVE_INFINITY) <= this.tail) this.blocks.shift()
  }

  protected override reserve(start: number, end: number): void {
    this.blocks.length = 0
    for (let next = start; next < end; next = this.blocks.at(-1)?.end ?? end) this.#grow(next, end - next)
  }

  /** Adds a block for about so many slots. */
  #grow(start: number, slots: number): void {
    const least = Math.min(BLOCK_SLOTS_MIN, Math.max(SLOTS_PER_PAGE, this.slotsMax))
    let size = least
    while (size < slots && size < BLOCK_SLOTS_MAX) size *= 2
    this.blocks.push(new DedupeBlock(start, size))
  }
}
