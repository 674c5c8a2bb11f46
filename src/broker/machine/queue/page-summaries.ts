/**
 * A page summary holds what 64 consecutive full pages of a queue add to the digest, so that a start does not have to read
 * them. Summaries are local to a member: they are stored with the tables, outside the rows that are replicated.
 *
 *   key    u8 0xff, u8 0xff, u8 1, u32 queue number, u64 number of the first page, a multiple of 64
 *   value  u8 version, 1; for each page u32 and u32: its two sums; u32 CRC-32 of the key and all before
 *
 * A full page never changes, so a summary holds for as long as its first page exists. The newest page of a queue is never
 * in a summary, because the machine needs its pointers.
 */
import { Reader, uint32At, uint64At, Writer } from '../../../base/bytes.ts'
import type { KvWrite } from '../../../base/ports.ts'
import type { QueueNumber } from '../commands.ts'
import { rowCrc } from '../rows/digest.ts'
import { TABLE_PAGE } from '../rows/tables.ts'
import type { Queue } from './consume-queue.ts'

export const SUMMARY_PAGES = 64
/** All summaries have keys with `SUMMARIES_START <= key < SUMMARIES_END`. */
export const SUMMARIES_START = Uint8Array.of(0xff, 0xff, 1)
export const SUMMARIES_END = Uint8Array.of(0xff, 0xff, 2)

const VERSION = 1
const KEY_BYTES = 15
const CRC_AT = 1 + 8 * SUMMARY_PAGES
const VALUE_BYTES = CRC_AT + 4

export interface PageSummary {
  readonly queue: QueueNumber
  readonly firstPage: number
  /** Two big-endian u32 for each page. */
  readonly sums: Uint8Array
}

/** `undefined` for a summary that is damaged or of another version. `sums` is a view of `value`. */
export function readPageSummary(key: Uint8Array, value: Uint8Array): PageSummary | undefined {
  if (key.byteLength !== KEY_BYTES || value.byteLength !== VALUE_BYTES || value[0] !== VERSION)
    return undefined
  if (uint32At(value, CRC_AT) !== rowCrc(key, value.subarray(0, CRC_AT))) return undefined
  const reader = new Reader(key, SUMMARIES_START.byteLength)
  return { queue: reader.uint32(), firstPage: reader.uint64(), sums: value.subarray(1, CRC_AT) }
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
    for (const { key, value } of rows) {
      if (key[1] !== TABLE_PAGE) continue
      const number = uint32At(key, 2)
      const page = uint64At(key, 6)
      if (page % SUMMARY_PAGES !== 0) continue
      const queue = this.#queues.get(number)
      if (value === null) writes.push({ key: summaryKey(number, page), value: null })
      else if (queue !== undefined && page - SUMMARY_PAGES >= (queue.firstPage ?? page)) {
        writes.push(summaryOf(queue, page - SUMMARY_PAGES))
      }
    }
    return writes
  }

  /** Every summary that the tables should have and for which `isStored` is false. */
  *missing(isStored: (queue: QueueNumber, firstPage: number) => boolean): Generator<KvWrite> {
    for (const queue of this.#queues.values()) {
      const { first = 0, count } = queue.pages
      const start = Math.ceil(first / SUMMARY_PAGES) * SUMMARY_PAGES
      for (let page = start; page + SUMMARY_PAGES < first + count; page += SUMMARY_PAGES) {
        if (!isStored(queue.queue, page)) yield summaryOf(queue, page)
      }
    }
  }
}

function summaryKey(queue: QueueNumber, firstPage: number): Uint8Array {
  return new Writer(KEY_BYTES).raw(SUMMARIES_START).uint32(queue).uint64(firstPage).done()
}

function summaryOf(queue: Queue, firstPage: number): KvWrite {
  const key = summaryKey(queue.queue, firstPage)
  const value = new Writer(VALUE_BYTES).uint8(VERSION)
  queue.pages.write(value, firstPage, SUMMARY_PAGES)
  return { key, value: value.uint32(rowCrc(key, value.done())).done() }
}
