/** Sets of nearby offsets as a first offset and a bitmap. Bit `n` stands for `offset + n`. */
import type { QueueOffset } from '../../../../base/brand.ts'

/** A bitmap is a signed 32-bit integer, which V8 stores without an allocation. */
export const RANGE_SPAN = 32

export interface OffsetBits {
  readonly offset: QueueOffset
  bits: number
}

/** Groups offsets without changing their order, so an offset that does not ascend starts another group. */
export function groupOffsets(offsets: readonly QueueOffset[]): OffsetBits[] {
  const groups: OffsetBits[] = []
  let group: OffsetBits | undefined
  let previous = 0
  for (const offset of offsets) {
    if (group === undefined || offset <= previous || offset >= group.offset + RANGE_SPAN) {
      group = { offset, bits: 0 }
      groups.push(group)
    }
    group.bits |= 1 << (offset - group.offset)
    previous = offset
  }
  return groups
}

/** Appends the offsets of a bitmap in ascending order. */
export function appendOffsets(into: QueueOffset[], offset: QueueOffset, bits: number): QueueOffset[] {
  for (let rest = bits, next = offset; rest !== 0; rest >>>= 1, next++) if ((rest & 1) === 1) into.push(next)
  return into
}

export function bitCount(bits: number): number {
  let count = 0
  for (let rest = bits; rest !== 0; rest &= rest - 1) count++
  return count
}

/** Rule: the bitmap is not empty. */
export function firstOffset({ offset, bits }: OffsetBits): number {
  return offset + (RANGE_SPAN - 1 - Math.clz32(bits & -bits))
}

/** Rule: the bitmap is not empty. */
export function lastOffset({ offset, bits }: OffsetBits): number {
  return offset + (RANGE_SPAN - 1 - Math.clz32(bits))
}
