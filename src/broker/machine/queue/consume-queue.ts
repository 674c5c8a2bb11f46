/**
 * A queue of a topic (RocketMQ: ConsumeQueue): one log pointer per message, stored in pages at fixed offsets. Page k
 * holds the offsets [128k, 128k + 128). The newest page of a queue is always in memory, and a full page stays there
 * until it is drained, so every pointer is either in memory or in the tables.
 *
 * Page row:                              Pointer, 20 bytes:
 *   0  u8   version, 1 to 3                0  u64  position in the log
 *   1  u8   0                              8  u32  size
 *   2  u16  number of pointers            12  u32  tag CRC-32
 *   4  u32  0                             16  u32  since
 *   8  u64  offset of the first
 *  16       pointers
 *
 * `since` is the enqueue time in seconds of log time if the message's bytes are older, as for a dead letter or a
 * delayed message. It is 0 for a message that was enqueued when it was sent. A pointer with a `since` is *late*.
 *
 * A page that holds a FIFO message has version 2: the pointers are followed by a u32 order hash for each of them
 * (`orderHashOf`), 0 for a message of another type.
 *
 * A page with a moved message has version 3: the order hashes are followed by a u64 for each pointer, the position of the
 * message's copy or 0. The pointer keeps the original position, which orders messages across queues and decides expiry.
 *
 * Queue row: u8 version, u32 topic id, u32 queue id, u64 min offset, u64 next offset; in version 2 then u64 released, u64 kept from;
 * in version 3 then u8 number of gaps, and u64 start and u64 end of each.
 */
import { assert } from '../../../base/assert.ts'
import type { LogPosition, QueueOffset } from '../../../base/brand.ts'
import { putUint32, putUint64, uint32At, uint64At, Writer } from '../../../base/bytes.ts'
import {
  hasValidGaps,
  NO_GAPS,
  presentCount,
  presentRanges,
  withGap,
  type Interval,
} from '../../../base/gaps.ts'
import { POINTER_BYTES, QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { Pointer, QueueEntry, QueueNumber, TopicId } from '../commands.ts'
import type { Moved } from '../retention/moved.ts'
import { type Unowned, narrowUnowned } from '../retention/unowned.ts'
import { type LatePage, LatePages } from './late-pages.ts'
import { isLightQueue } from './light-queues.ts'
import { PageSums } from './page-sums.ts'
import { QueueBytes } from './queue-bytes.ts'
import { DigestSum, laneA, rowCrc } from '../rows/digest.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import {
  PAGE_MOVED_VERSION,
  PAGE_ORDER_VERSION,
  pageRowKey,
  pageRowKeys,
  QUEUE_GAPS_VERSION,
  QUEUE_RELEASED_VERSION,
  ROW_VERSION,
  startKey,
  TABLE_PAGE,
  TABLE_QUEUE,
} from '../rows/tables.ts'

export const PAGE_HEADER_BYTES = 16
const ORDER_HASH_BYTES = 4
const MOVED_POSITION_BYTES = 8
export const PAGE_BYTES_MAX = pageBytes(PAGE_MOVED_VERSION, QUEUE_PAGE_POINTERS)
const POINTERS_AT_FIRST = 8

/** The page that holds an offset. */
export function pageOf(offset: number): number {
  return Math.floor(offset / QUEUE_PAGE_POINTERS)
}

/** The length of a page row with `count` pointers. */
export function pageBytes(version: number, count: number): number {
  const hashBytes = version >= PAGE_ORDER_VERSION ? ORDER_HASH_BYTES : 0
  const movedBytes = version >= PAGE_MOVED_VERSION ? MOVED_POSITION_BYTES : 0
  return PAGE_HEADER_BYTES + count * (POINTER_BYTES + hashBytes + movedBytes)
}

/** One page in memory. Its buffer grows up to a full page. */
export class Page extends Row {
  readonly queue: Queue
  readonly number: number
  count = 0
  #bytes = new Uint8Array(POINTERS_AT_FIRST * POINTER_BYTES)
  /** One per message; `undefined` while all are 0. */
  #orderHashes: number[] | undefined
  /** One per message: the position of its copy, or 0. Rule: `undefined` if `#orderHashes` is. */
  #movedTo: number[] | undefined

  constructor(queue: Queue, number: number) {
    super()
    this.queue = queue
    this.number = number
  }

  add(position: number, size: number, tagHash: number, sinceSeconds: number, orderHash = 0): void {
    assert(this.count < QUEUE_PAGE_POINTERS, 'a page has room')
    if (orderHash !== 0) this.#orderHashes ??= Array.from({ length: this.count }, () => 0)
    this.#orderHashes?.push(orderHash)
    this.#movedTo?.push(0)
    const at = this.count * POINTER_BYTES
    if (at === this.#bytes.byteLength) this.#grow()
    putUint64(this.#bytes, at, position)
    putUint32(this.#bytes, at + 8, size)
    putUint32(this.#bytes, at + 12, tagHash)
    putUint32(this.#bytes, at + 16, sinceSeconds)
    this.count++
  }

  /** Records the position of a message's copy. */
  move(slot: number, position: LogPosition): void {
    assert(slot >= 0 && slot < this.count, 'a moved message is in its page', { slot })
    this.#orderHashes ??= Array.from({ length: this.count }, () => 0)
    this.#movedTo ??= Array.from({ length: this.count }, () => 0)
    this.#movedTo[slot] = position
  }

  #grow(): void {
    const larger = new Uint8Array(this.#bytes.byteLength * 2)
    larger.set(this.#bytes)
    this.#bytes = larger
  }

  /** Loads the `count` pointers of a page row. */
  fill(row: Uint8Array, count: number): void {
    while (this.#bytes.byteLength < count * POINTER_BYTES) this.#grow()
    const hashesAt = PAGE_HEADER_BYTES + count * POINTER_BYTES
    this.#bytes.set(row.subarray(PAGE_HEADER_BYTES, hashesAt))
    if (row[0] !== ROW_VERSION) {
      this.#orderHashes = Array.from({ length: count }, (_, slot) => uint32At(row, hashesAt + 4 * slot))
    }
    if (row[0] === PAGE_MOVED_VERSION) {
      this.#movedTo = Array.from({ length: count }, (_, slot) => movedPositionIn(row, slot))
    }
    this.count = count
  }

  pointer(slot: number): Pointer | undefined {
    if (slot < 0 || slot >= this.count) return undefined
    return readPointer(this.#bytes, slot * POINTER_BYTES, this.#movedTo?.[slot] ?? 0)
  }

  entry(slot: number): QueueEntry | undefined {
    if (slot < 0 || slot >= this.count) return undefined
    return readEntry(this.#bytes, slot * POINTER_BYTES, this.#orderHashes?.[slot] ?? 0)
  }

  /** The value of the page's row. */
  encode(): Uint8Array {
    const into = new Writer(this.sizeHint())
    this.writeValue(into)
    return into.done()
  }

  get #version(): number {
    if (this.#movedTo !== undefined) return PAGE_MOVED_VERSION
    return this.#orderHashes === undefined ? ROW_VERSION : PAGE_ORDER_VERSION
  }

  override sizeHint(): number {
    return 14 + pageBytes(this.#version, this.count)
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_PAGE).uint32(this.queue.queue).uint64(this.number)
  }

  override writeValue(into: Writer): void {
    into.uint8(this.#version).uint8(0).uint16(this.count).uint32(0)
    into.uint64(this.number * QUEUE_PAGE_POINTERS)
    into.raw(this.#bytes.subarray(0, this.count * POINTER_BYTES))
    for (const orderHash of this.#orderHashes ?? []) into.uint32(orderHash)
    for (const position of this.#movedTo ?? []) into.uint64(position)
  }

  override lanesMoved(deltaA: number, deltaB: number): void {
    if (!this.gone) this.queue.pages.move(this.number, deltaA, deltaB)
  }

  override handedOut(): void {
    this.queue.full?.delete(this.number)
  }
}

export class Queue extends Row {
  readonly queue: QueueNumber
  readonly topicId: TopicId
  readonly queueId: number
  /** Rule: minOffset <= nextOffset. */
  minOffset = 0 as QueueOffset
  nextOffset = 0 as QueueOffset
  /** The marks of `retention/release-mark.ts`. */
  released = 0 as QueueOffset
  keptFrom = 0 as QueueOffset
  unowned: Unowned | undefined = undefined
  /** Rule: `hasValidGaps`, and no cursor or held message is in a gap (`retention/cut-gaps.ts`). */
  gaps = NO_GAPS
  /** The newest page; none before the first message. */
  page: Page | undefined
  /** Pages before the newest that have not been drained yet, by page number. */
  full: Map<number, Page> | undefined
  /** The digest sums of all pages of the queue. */
  readonly pages = new PageSums()
  readonly bytes = new QueueBytes()
  /** The moved rows of the queue, which override the pointers in its pages. */
  readonly moved = new Map<QueueOffset, Moved>()
  /** `undefined` until the queue has a late or moved pointer in a page. */
  late: LatePages | undefined

  constructor(queue: QueueNumber, topicId: TopicId, queueId: number) {
    super()
    this.queue = queue
    this.topicId = topicId
    this.queueId = queueId
  }

  /** The number of the oldest page kept; `undefined` before the first message. */
  get firstPage(): number | undefined {
    return this.pages.first
  }

  /** Appends a pointer and returns its offset. `sinceSeconds` is the enqueue time of a late pointer, otherwise 0. */
  append(
    rows: RowTracker,
    position: number,
    size: number,
    tagHash: number,
    sinceSeconds = 0,
    orderHash = 0,
  ): QueueOffset {
    const offset = this.nextOffset
    let page = this.page
    if (page === undefined || page.count === QUEUE_PAGE_POINTERS) {
      this.#keepFull(page)
      page = new Page(this, pageOf(offset))
      this.page = page
      this.pages.add(page.number)
    }
    assert(page.number * QUEUE_PAGE_POINTERS + page.count === offset, 'pages have no holes')
    page.add(position, size, tagHash, sinceSeconds, orderHash)
    this.bytes.add(offset, size)
    if (sinceSeconds > 0) this.latePages().add(page.number, position)
    this.nextOffset = (offset + 1) as QueueOffset
    rows.touch(page)
    rows.touch(this)
    if (!isLightQueue(this))
      rows.onAppend?.(this.queue, offset, { position: position as LogPosition, size, tagHash })
    return offset
  }

  /** Called when a held message returns to the queue, where only the marks can keep it. */
  keepAgain(rows: RowTracker, offset: QueueOffset): void {
    if (offset < this.released || offset >= this.keptFrom) return
    this.keptFrom = offset
    rows.touch(this)
  }

  /** The size of the present messages in `[start, end)` whose pages record a move. */
  mergedBytes(start?: number, end?: number): number {
    const { late } = this
    if (late === undefined) return 0
    return presentRanges(this, start, end).reduce((sum, one) => sum + late.movedBytes(one.start, one.end), 0)
  }

  latePages(): LatePages {
    return (this.late ??= new LatePages())
  }

  /**
   * Brings a page into memory until the next drain, and marks it as changed. Unless the page is the newest, `row` must be
   * its current value, or the result is `undefined`. That also holds for an undrained page, because members drain at
   * different times and must agree.
   */
  reopenPage(rows: RowTracker, number: number, row: Uint8Array): Page | undefined {
    const page = this.page?.number === number ? this.page : this.#reopenFull(number, row)
    if (page !== undefined) rows.touch(page)
    return page
  }

  #reopenFull(number: number, row: Uint8Array): Page | undefined {
    const key = pageRowKey(this.queue, number)
    const undrained = this.full?.get(number)
    const expected = undrained ? laneA(rowCrc(key, undrained.encode())) : this.pages.sumOf(number)
    const sum = new DigestSum()
    sum.addRow(key, row)
    if (sum.a !== expected || row.byteLength !== pageBytes(row[0] ?? 0, QUEUE_PAGE_POINTERS)) return undefined
    if (undrained !== undefined) return undrained
    const page = new Page(this, number)
    page.fill(row, QUEUE_PAGE_POINTERS)
    // The digest already includes the page.
    page.laneA = sum.a
    page.laneB = sum.b
    page.saved = true
    this.full ??= new Map()
    this.full.set(number, page)
    return page
  }

  #keepFull(page: Page | undefined): void {
    if (page === undefined || (!page.changed && page.pendingAt === -1)) return
    this.full ??= new Map()
    this.full.set(page.number, page)
  }

  /** The page in memory that holds an offset. */
  pageAt(offset: number): Page | undefined {
    const number = pageOf(offset)
    return this.page?.number === number ? this.page : this.full?.get(number)
  }

  /** The pointer at an offset if the message has a moved row or its page is in memory. */
  pointerInMemory(offset: QueueOffset): Pointer | undefined {
    const moved = this.moved.get(offset)
    if (moved !== undefined) return moved.pointer()
    const page = this.pageAt(offset)
    return page?.pointer(offset - page.number * QUEUE_PAGE_POINTERS)
  }

  /** The entry at an offset, if its page is in memory. */
  entryInMemory(offset: number): QueueEntry | undefined {
    const page = this.pageAt(offset)
    return page?.entry(offset - page.number * QUEUE_PAGE_POINTERS)
  }

  /** Deletes the pages before `endPage`, except the newest, which appends need. */
  dropPages(rows: RowTracker, endPage: number): void {
    const end = Math.min(endPage, this.page?.number ?? 0)
    this.#drop(rows, 0, end, this.#pageKeys(0, end))
  }

  /** Turns present messages into a gap, and deletes the pages that the gap covers, except the newest. */
  cut(rows: RowTracker, range: Interval): void {
    assert(
      presentCount(this, range.start, range.end) === range.end - range.start,
      'a cut deletes present messages',
    )
    this.bytes.cut(this, range)
    this.gaps = withGap(this.gaps, range)
    assert(hasValidGaps(this), 'the gaps are in their queue, and in order')
    rows.touch(this)
    const gap = this.gaps.find(({ end }) => end >= range.end) ?? range
    const [start, end] = [pageOf(gap.start - 1) + 1, pageOf(Math.min(gap.end, this.nextOffset - 1))]
    if (start < end) this.#drop(rows, start, end, this.#pageKeys(start, end))
  }

  #pageKeys(startPage: number, endPage: number): Uint8Array[] {
    return this.pages
      .runs(startPage, endPage)
      .flatMap(({ start, end }) => [...pageRowKeys(this.queue, start, end)])
  }

  /** Deletes the queue. Its pages leave the digest immediately, and the tables in later drains (`load-pages.ts`). */
  remove(rows: RowTracker): void {
    narrowUnowned(rows, this, 0, 0)
    for (const { start, end } of this.pages.runs()) rows.deleteLater(pageRowKeys(this.queue, start, end))
    if (this.page !== undefined) this.#drop(rows, 0, this.page.number + 1, [])
    rows.remove(this)
  }

  /** `startPage` is 0 for the oldest pages, and positive for those of a gap. */
  #drop(rows: RowTracker, startPage: number, endPage: number, keys: readonly Uint8Array[]): void {
    const inMemory = [...(this.full?.values() ?? []), ...(this.page === undefined ? [] : [this.page])]
    const dropped = inMemory.filter(({ number }) => number >= startPage && number < endPage)
    for (const { number } of dropped) this.full?.delete(number)
    this.late?.drop(startPage, endPage)
    if (startPage > 0) return rows.removeMany(this.pages.dropBetween(startPage, endPage), dropped, keys)
    this.bytes.dropBelow(endPage * QUEUE_PAGE_POINTERS)
    rows.removeMany(this.pages.dropBelow(endPage), dropped, keys)
  }

  override sizeHint(): number {
    return 48 + 16 * this.gaps.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_QUEUE).uint32(this.queue)
  }

  override writeValue(into: Writer): void {
    const hasGaps = this.gaps.length > 0
    const hasMark = hasGaps || this.keptFrom > this.minOffset
    into.uint8(hasGaps ? QUEUE_GAPS_VERSION : hasMark ? QUEUE_RELEASED_VERSION : ROW_VERSION)
    into.uint32(this.topicId).uint32(this.queueId).uint64(this.minOffset).uint64(this.nextOffset)
    if (hasMark) into.uint64(this.released).uint64(this.keptFrom)
    if (!hasGaps) return
    into.uint8(this.gaps.length)
    for (const { start, end } of this.gaps) into.uint64(start).uint64(end)
  }
}

/** The pointer of `offset` in the bytes of a page row; `undefined` when the page does not hold it. */
export function pointerInPage(page: Uint8Array, offset: number): Pointer | undefined {
  const slot = slotInPage(page, offset)
  if (slot === undefined) return undefined
  return readPointer(page, PAGE_HEADER_BYTES + slot * POINTER_BYTES, movedPositionIn(page, slot))
}

/** Like `pointerInPage`, but returns the whole entry, with the original position of a moved message. */
export function entryInPage(page: Uint8Array, offset: number): QueueEntry | undefined {
  const slot = slotInPage(page, offset)
  if (slot === undefined) return undefined
  const at = PAGE_HEADER_BYTES + slot * POINTER_BYTES
  const orderHash = page[0] === ROW_VERSION ? 0 : uint32At(page, orderHashAt(page, slot))
  return readEntry(page, at, orderHash)
}

/** Describes the late and moved pointers of a page row of valid length; `undefined` without one. */
export function latePageOf(page: number, row: Uint8Array): LatePage | undefined {
  const late = { page, position: Number.POSITIVE_INFINITY, movedBytes: 0, movedStart: 0, movedEnd: 0 }
  for (let slot = 0, count = countOf(row); slot < count; slot++) {
    const at = PAGE_HEADER_BYTES + slot * POINTER_BYTES
    const movedTo = movedPositionIn(row, slot)
    if (movedTo !== 0) {
      if (late.movedEnd === 0) late.movedStart = slot
      late.movedEnd = slot + 1
      late.movedBytes += uint32At(row, at + 8)
    } else if (uint32At(row, at + 16) === 0) continue
    late.position = Math.min(late.position, movedTo || uint64At(row, at))
  }
  return Number.isFinite(late.position) ? late : undefined
}

/** The total size of the messages in a page row of valid length. */
export function messageBytesInPage(page: Uint8Array): number {
  let bytes = 0
  const end = PAGE_HEADER_BYTES + countOf(page) * POINTER_BYTES
  for (let at = PAGE_HEADER_BYTES; at < end; at += POINTER_BYTES) bytes += uint32At(page, at + 8)
  return bytes
}

/** How many messages a page holds. */
function countOf(page: Uint8Array): number {
  return ((page[2] as number) << 8) | (page[3] as number)
}

function orderHashAt(page: Uint8Array, slot: number): number {
  return PAGE_HEADER_BYTES + countOf(page) * POINTER_BYTES + slot * ORDER_HASH_BYTES
}

function movedPositionAt(page: Uint8Array, slot: number): number {
  return orderHashAt(page, countOf(page)) + slot * MOVED_POSITION_BYTES
}

/** 0 unless the message was moved. */
function movedPositionIn(page: Uint8Array, slot: number): number {
  return page[0] === PAGE_MOVED_VERSION ? uint64At(page, movedPositionAt(page, slot)) : 0
}

/** The slot of an offset; `undefined` unless the page contains its complete entry. */
function slotInPage(page: Uint8Array, offset: number): number | undefined {
  const version = page[0]
  const isKnown = version === ROW_VERSION || version === PAGE_ORDER_VERSION || version === PAGE_MOVED_VERSION
  if (page.byteLength < PAGE_HEADER_BYTES || !isKnown) return undefined
  if (uint32At(page, 8) > 0x1f_ffff) return undefined
  const slot = offset - uint64At(page, 8)
  if (slot < 0 || slot >= countOf(page)) return undefined
  const at = PAGE_HEADER_BYTES + slot * POINTER_BYTES
  if (version === PAGE_MOVED_VERSION) {
    const movedAt = movedPositionAt(page, slot)
    if (movedAt + MOVED_POSITION_BYTES > page.byteLength || uint32At(page, movedAt) > 0x1f_ffff)
      return undefined
  }
  const end = version === ROW_VERSION ? at + POINTER_BYTES : orderHashAt(page, slot) + ORDER_HASH_BYTES
  return end > page.byteLength || uint32At(page, at) > 0x1f_ffff ? undefined : slot
}

function readPointer(bytes: Uint8Array, at: number, movedTo: number): Pointer {
  return {
    position: (movedTo || uint64At(bytes, at)) as LogPosition,
    size: uint32At(bytes, at + 8),
    tagHash: uint32At(bytes, at + 12),
  }
}

function readEntry(bytes: Uint8Array, at: number, orderHash: number): QueueEntry {
  const { position, size, tagHash } = readPointer(bytes, at, 0)
  return { sinceSeconds: uint32At(bytes, at + 16), orderHash, position, size, tagHash }
}
