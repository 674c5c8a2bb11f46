/**
 * A page summary holds the digest sums of 64 consecutive full pages of a queue, the size of their messages, and those
 * with late pointers, so that startup does not have to read the pages. Summaries are local to a member: they are stored
 * with the tables, outside the replicated rows.
 *
 * Reading all pages would make startup take time in proportion to the backlog. The cost of verifying only the summaries
 * is that a damaged page can be found after the member has joined its group.
 *
 *   key    u8 0xff, u8 0xff, u8 1, u32 queue number, u64 number of the first page, a multiple of 64
 *   value  u8 version, 3; for each page u32 and u32: its two sums; u64 the size of all messages; for each page with late
 *          pointers u8 its index among the 64 and u64 their lowest position; u32 CRC-32 of the key and all preceding bytes
 *
 * A summary with a moved pointer has version 4. It also lists the pages with moved pointers, and each position is followed
 * by u64 moved bytes, u8 start slot and u8 end slot (`LatePage`).
 *
 * Version 1 lacked the late pointers and version 2 the size, so they are ignored and replaced.
 *
 * A summary is rewritten with any of its pages, and deleted with the first that is deleted. The newest page of a queue is never in a
 * summary, because the machine needs its pointers.
 */
import { Reader, uint32At, uint64At, Writer } from '../../../base/bytes.ts'
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { KvWrite } from '../../../base/ports.ts'
import type { QueueNumber } from '../commands.ts'
import { rowCrc } from '../rows/digest.ts'
import { TABLE_PAGE } from '../rows/tables.ts'
import type { Queue } from './consume-queue.ts'
import type { LatePage } from './late-pages.ts'
import { BLOCK_PAGES } from './queue-bytes.ts'

export const SUMMARY_PAGES = BLOCK_PAGES
/** All summaries have keys with `SUMMARIES_START <= key < SUMMARIES_END`. */
export const SUMMARIES_START = Uint8Array.of(0xff, 0xff, 1)
export const SUMMARIES_END = Uint8Array.of(0xff, 0xff, 2)

const VERSION = 3
const MOVED_VERSION = 4
const KEY_BYTES = 15
const SIZE_AT = 1 + 8 * SUMMARY_PAGES
const LATE_AT = SIZE_AT + 8
const LATE_PAGE_BYTES = 9
const MOVED_PAGE_BYTES = 19
const CRC_BYTES = 4

export interface PageSummary {
  readonly queue: QueueNumber
  readonly firstPage: number
  /** Two big-endian u32 for each page. */
  readonly sums: Uint8Array
  readonly messageBytes: number
  readonly late: readonly LatePage[]
}

/** `undefined` for a summary that is damaged or of another version. `sums` is a view of `value`. */
export function readPageSummary(key: Uint8Array, value: Uint8Array): PageSummary | undefined {
  const crcAt = value.byteLength - CRC_BYTES
  const hasMoved = value[0] === MOVED_VERSION
  const itemBytes = hasMoved ? MOVED_PAGE_BYTES : LATE_PAGE_BYTES
  const isWhole = crcAt >= LATE_AT && (crcAt - LATE_AT) % itemBytes === 0
  if (key.byteLength !== KEY_BYTES || !isWhole || (value[0] !== VERSION && !hasMoved)) return undefined
  if (uint32At(value, crcAt) !== rowCrc(key, value.subarray(0, crcAt))) return undefined
  const reader = new Reader(key, SUMMARIES_START.byteLength)
  const [queue, firstPage] = [reader.uint32(), reader.uint64()]
  const late: LatePage[] = []
  for (let at = LATE_AT; at < crcAt; at += itemBytes) {
    late.push({
      page: firstPage + (value[at] as number),
      position: uint64At(value, at + 1),
      movedBytes: hasMoved ? uint64At(value, at + 9) : 0,
      movedStart: hasMoved ? (value[at + 17] as number) : 0,
      movedEnd: hasMoved ? (value[at + 18] as number) : 0,
    })
  }
  return { queue, firstPage, sums: value.subarray(1, SIZE_AT), messageBytes: uint64At(value, SIZE_AT), late }
}

/** Derives summaries from the queues of a machine. Rule: the machine is drained, or was just loaded. */
export class PageSummaries {
  readonly #queues: ReadonlyMap<QueueNumber, Queue>

  constructor(queues: ReadonlyMap<QueueNumber, Queue>) {
    this.#queues = queues
  }

  /** The summaries to write and to delete atomically with these rows of the machine. */
  changedBy(rows: readonly KvWrite[]): KvWrite[] {
    const writes: KvWrite[] = []
    const blocks = new Map<Queue, Set<number>>()
    for (const { key, value } of rows) {
      if (key[1] !== TABLE_PAGE) continue
      const number = uint32At(key, 2)
      const page = uint64At(key, 6)
      const first = page - (page % SUMMARY_PAGES)
      const queue = this.#queues.get(number)
      if (value === null && (page === first || queue?.pages.hasAll(first, page) === true))
        writes.push({ key: summaryKey(number, first), value: null })
      if (value === null || queue === undefined) continue
      // The first page of a block completes the summary of the block before.
      for (const block of page === first ? [first - SUMMARY_PAGES, first] : [first]) {
        if (hasSummary(queue, block)) blocks.set(queue, (blocks.get(queue) ?? new Set<number>()).add(block))
      }
    }
    for (const [queue, firstPages] of blocks)
      for (const page of firstPages) writes.push(summaryOf(queue, page))
    return writes
  }

  /** Every summary that the tables should have and for which `isStored` is false. */
  *missing(isStored: (queue: QueueNumber, firstPage: number) => boolean): Generator<KvWrite> {
    for (const queue of this.#queues.values()) {
      for (const run of queue.pages.runs()) {
        const start = Math.ceil(run.start / SUMMARY_PAGES) * SUMMARY_PAGES
        for (let page = start; page < run.end && hasSummary(queue, page); page += SUMMARY_PAGES) {
          if (!isStored(queue.queue, page)) yield summaryOf(queue, page)
        }
      }
    }
  }
}

function hasSummary({ pages, page }: Queue, firstPage: number): boolean {
  const end = firstPage + SUMMARY_PAGES
  return end <= (page?.number ?? 0) && pages.hasAll(firstPage, end)
}

function summaryKey(queue: QueueNumber, firstPage: number): Uint8Array {
  return new Writer(KEY_BYTES).raw(SUMMARIES_START).uint32(queue).uint64(firstPage).done()
}

function summaryOf(queue: Queue, firstPage: number): KvWrite {
  const key = summaryKey(queue.queue, firstPage)
  const late = [...(queue.late?.find(firstPage, firstPage + SUMMARY_PAGES) ?? [])]
  const hasMoved = late.some(({ movedEnd }) => movedEnd > 0)
  const value = new Writer(LATE_AT + late.length * MOVED_PAGE_BYTES + CRC_BYTES)
  value.uint8(hasMoved ? MOVED_VERSION : VERSION)
  queue.pages.write(value, firstPage, SUMMARY_PAGES)
  value.uint64(queue.bytes.ofBlock(firstPage * QUEUE_PAGE_POINTERS))
  for (const { page, position, movedBytes, movedStart, movedEnd } of late) {
    value.uint8(page - firstPage).uint64(position)
    if (hasMoved) value.uint64(movedBytes).uint8(movedStart).uint8(movedEnd)
  }
  return { key, value: value.uint32(rowCrc(key, value.done())).done() }
}
