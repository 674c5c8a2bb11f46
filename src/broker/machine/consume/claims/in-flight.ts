/**
 * A group's in-flight messages in one queue. Each has a claim of its own or a bit in a range, never both. Readers need not
 * know which: for a message of a range they get a copy, which `claim-ownership.ts` takes out of the range at its first change.
 */
import { assert } from '../../../../base/assert.ts'
import type { QueueOffset } from '../../../../base/brand.ts'
import {
  appendOffsets,
  bitCount,
  firstOffset,
  lastOffset,
  type OffsetBits,
  RANGE_SPAN,
} from './range-bits.ts'

interface Placed {
  readonly offset: QueueOffset
}

export interface RangeOf<Claim> extends OffsetBits {
  /** A copy of the state of one message. */
  claimAt(offset: QueueOffset): Claim
  /** Copies for all messages, in ascending order. */
  claims(): Claim[]
}

export class InFlight<Claim extends Placed, Range extends RangeOf<Claim>> {
  /** The number of messages. Only this class changes it. */
  size = 0
  readonly #keepsOrder: boolean
  #claims = new Map<QueueOffset, Claim>()
  /** Rule: no range is empty, and each starts after the last message of the one before. */
  readonly #ranges: Range[] = []
  /** Bounds of the keys of `#claims`. */
  #lowest = 0
  #highest = 0
  #needsSort = false

  /** With `keepsOrder`, `values` is in ascending order. */
  constructor(keepsOrder: boolean) {
    this.#keepsOrder = keepsOrder
  }

  get ranges(): readonly Range[] {
    return this.#ranges
  }

  /** The lowest offset; `Infinity` if nothing is in flight. */
  get first(): number {
    const range = this.#ranges[0]
    const inRanges = range === undefined ? Number.POSITIVE_INFINITY : firstOffset(range)
    return this.#claims.size === 0 ? inRanges : Math.min(inRanges, this.#firstClaim())
  }

  has(offset: QueueOffset): boolean {
    return this.#claims.has(offset) || this.rangeOf(offset) !== undefined
  }

  get(offset: QueueOffset): Claim | undefined {
    return this.#claims.get(offset) ?? this.rangeOf(offset)?.claimAt(offset)
  }

  /** The range in which the bit of this offset is set. */
  rangeOf(offset: QueueOffset): Range | undefined {
    const count = this.#rangesUpTo(offset)
    const range = count === 0 ? undefined : this.#ranges[count - 1]
    if (range === undefined || offset >= range.offset + RANGE_SPAN) return undefined
    return (range.bits & (1 << (offset - range.offset))) === 0 ? undefined : range
  }

  /** The caller may change or end claims while it iterates. */
  values(): Iterable<Claim> {
    if (this.#needsSort) this.#claims = new Map([...this.#claims].sort((one, other) => one[0] - other[0]))
    this.#needsSort = false
    return this.#ranges.length === 0 ? this.#claims.values() : this.#merged()
  }

  /** The claims of their own, in no particular order. */
  outsideRanges(): Iterable<Claim> {
    return this.#claims.values()
  }

  add(claim: Claim): void {
    const { offset } = claim
    const count = this.#claims.size
    assert(this.#claims.set(offset, claim).size > count, 'a message has one claim')
    if (count === 0 || offset < this.#lowest) this.#lowest = offset
    if (count === 0 || offset > this.#highest) this.#highest = offset
    else this.#needsSort = this.#keepsOrder
    this.size++
  }

  delete(claim: Claim): void {
    assert(this.#claims.get(claim.offset) === claim, 'the claim to end is in flight')
    this.#claims.delete(claim.offset)
    this.size--
  }

  /** Whether a range may start at this offset. */
  isAfterRanges(offset: QueueOffset): boolean {
    const last = this.#ranges.at(-1)
    return last === undefined || lastOffset(last) < offset
  }

  /** Adds a range, and returns the number of its messages. */
  addRange(range: Range): number {
    assert(this.isAfterRanges(range.offset), 'ranges ascend')
    const count = bitCount(range.bits)
    this.#ranges.push(range)
    this.size += count
    return count
  }

  /** Removes messages of a range, and the range with its last one. Returns their number. */
  clearBits(range: Range, bits: number): number {
    assert((range.bits & bits) === bits, 'the messages to remove are in their range')
    const count = bitCount(bits)
    range.bits ^= bits
    this.size -= count
    if (range.bits !== 0) return count
    if (this.#ranges[0] === range) this.#ranges.shift()
    else this.#ranges.splice(this.#rangesUpTo(range.offset) - 1, 1)
    return count
  }

  /** The number of ranges that start at or before an offset. */
  #rangesUpTo(offset: QueueOffset): number {
    let start = 0
    for (let end = this.#ranges.length; start < end;) {
      const middle = (start + end) >> 1
      if ((this.#ranges[middle] as Range).offset <= offset) start = middle + 1
      else end = middle
    }
    return start
  }

  /**
   * The search continues from the last result, because reading the first key of a map costs one step per earlier deletion on
   * every call. On a follower that result can be months old, so the search takes at most two steps for each claim.
   */
  #firstClaim(): number {
    for (let steps = this.#claims.size; steps > 0; steps--, this.#lowest++)
      if (this.#claims.has(this.#lowest as QueueOffset)) return this.#lowest
    this.#lowest = this.#highest
    for (const offset of this.#claims.keys()) this.#lowest = Math.min(this.#lowest, offset)
    return this.#lowest
  }

  /** Looks each message up when its turn comes, because it may have ended or left its range since the iteration began. */
  *#merged(): Generator<Claim> {
    const offsets = [...this.#claims.keys()]
    for (const { offset, bits } of this.#ranges) appendOffsets(offsets, offset, bits)
    if (this.#claims.size > 0) offsets.sort((one, other) => one - other)
    for (const offset of offsets) {
      const claim = this.get(offset)
      if (claim !== undefined) yield claim
    }
  }
}
