/** Layouts that store neighboring offsets and receipts as bitmaps. They keep the order and the repeats of any list. */
import type { QueueOffset } from '../../../../base/brand.ts'
import { BytesError, type Reader } from '../../../../base/bytes.ts'
import type { Layout } from '../../../../base/encoding/layout.ts'
import { MILLIS, OFFSET } from '../../codec/fields.ts'
import type { Receipt } from '../../primitives.ts'
import { appendOffsets, groupOffsets, lastOffset } from './range-bits.ts'

/** u32 count, and for each range u64 first offset, u32 bitmap. */
export const OFFSET_RANGES: Layout<readonly QueueOffset[]> = {
  write: (into, offsets) => {
    const groups = groupOffsets(offsets)
    into.uint32(groups.length)
    for (const { offset, bits } of groups) into.uint64(offset).uint32(bits >>> 0)
  },
  read: readOffsets,
}

/** u32 count, and for each run of receipts that differ only in offset: u32 group, u32 queue, u32 delivery, u64 deadline, offsets. */
export const RECEIPT_RANGES: Layout<readonly Receipt[]> = {
  write: (into, receipts) => {
    const runs = runsOf(receipts)
    into.uint32(runs.length)
    for (const { first, offsets } of runs) {
      into.uint32(first.groupId).uint32(first.queue).uint32(first.attempt).uint64(first.deadline)
      OFFSET_RANGES.write(into, offsets)
    }
  },
  read: (from) => {
    const receipts: Receipt[] = []
    for (let left = from.uint32(); left > 0; left--) {
      const groupId = from.uint32()
      const queue = from.uint32()
      const attempt = from.uint32()
      const deadline = MILLIS.read(from)
      for (const offset of readOffsets(from)) receipts.push({ groupId, queue, offset, attempt, deadline })
    }
    return receipts
  },
}

function readOffsets(from: Reader): QueueOffset[] {
  const offsets: QueueOffset[] = []
  for (let left = from.uint32(); left > 0; left--) {
    const range = { offset: OFFSET.read(from), bits: from.uint32() }
    if (lastOffset(range) > Number.MAX_SAFE_INTEGER) throw new BytesError('an offset is out of range')
    appendOffsets(offsets, range.offset, range.bits)
  }
  return offsets
}

interface Run {
  readonly first: Receipt
  readonly offsets: QueueOffset[]
}

function runsOf(receipts: readonly Receipt[]): Run[] {
  const runs: Run[] = []
  let run: Run | undefined
  for (const receipt of receipts) {
    const { groupId, queue, attempt, deadline } = receipt
    if (
      run?.first.queue !== queue ||
      run.first.groupId !== groupId ||
      run.first.attempt !== attempt ||
      run.first.deadline !== deadline
    ) {
      run = { first: receipt, offsets: [] }
      runs.push(run)
    }
    run.offsets.push(receipt.offset)
  }
  return runs
}
