/**
 * Loads the pages of consume queues. All count toward the digest, but only the newest of each queue stays in memory.
 * The pages of a deleted queue do not count, and their deletion is resumed.
 */
import { BytesError, Reader, viewOf } from '../../../base/bytes.ts'
import { appendTo } from '../../../base/collections.ts'
import { presentRanges, rangesOutside, type Interval } from '../../../base/gaps.ts'
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { QueueNumber } from '../commands.ts'
import {
  latePageOf,
  messageBytesInPage,
  Page,
  PAGE_HEADER_BYTES,
  pageBytes,
  pageOf,
  type Queue,
} from './consume-queue.ts'
import { DigestSum } from '../rows/digest.ts'
import type { LatePage } from './late-pages.ts'
import { isLightQueueNumber } from './light-queues.ts'
import type { PageSummary } from './page-summaries.ts'
import { PageSums } from './page-sums.ts'
import { blockOf } from './queue-bytes.ts'
import type { MachineState } from '../state.ts'
import { pageRowKeys } from '../rows/tables.ts'

interface FoundPage {
  readonly number: number
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** The pages of one queue that were found so far. */
interface FoundPages {
  /** The digest sums of all pages but the newest, in runs of consecutive pages. Rows in key order yield one run. */
  readonly older: PageSums[]
  olderFull: boolean
  first: number
  newest: FoundPage
}

/** Accepts pages in any order. */
export class PageLoader {
  readonly #state: MachineState
  readonly #found = new Map<QueueNumber, FoundPages>()
  /** The pages that are known from summaries, in runs of consecutive pages. */
  readonly #summarized = new Map<QueueNumber, PageSums[]>()
  readonly #late = new Map<QueueNumber, LatePage[]>()
  /** The size of the messages, by an offset in their block. Rows in key order yield one entry for each block. */
  readonly #sizes = new Map<QueueNumber, { readonly offset: number; bytes: number }[]>()

  constructor(state: MachineState) {
    this.#state = state
  }

  /** Adds one page. Of a page that is not the newest, only the digest sums are kept. Throws `BytesError`. */
  add(key: Uint8Array, value: Uint8Array): void {
    const reader = new Reader(key, 2)
    const queue = reader.uint32()
    const page: FoundPage = { number: reader.uint64(), key, value }
    reader.end()
    checkPage(page)
    const late = latePageOf(page.number, value)
    if (late !== undefined) this.#addLate(queue, late)
    this.#addSize(queue, page.number, messageBytesInPage(value))
    const found = this.#found.get(queue)
    if (found === undefined) {
      const { number } = page
      this.#found.set(queue, { older: [], olderFull: true, first: number, newest: copy(page) })
      return
    }
    found.first = Math.min(found.first, page.number)
    const isNewer = page.number > found.newest.number
    const older = isNewer ? found.newest : page
    const sum = new DigestSum()
    sum.addRow(older.key, older.value)
    let run = found.older.at(-1)
    if (run?.isNext(older.number) !== true) found.older.push((run = new PageSums()))
    run.add(older.number, sum)
    if (pointerCount(older) !== QUEUE_PAGE_POINTERS) found.olderFull = false
    if (isNewer) found.newest = copy(page)
  }

  /** Adds a summary instead of its pages, which must not be added. */
  addSummary({ queue, firstPage, sums, messageBytes, late }: PageSummary): void {
    const runs = this.#summarized.get(queue) ?? []
    this.#summarized.set(queue, runs)
    let run = runs.at(-1)
    if (run?.isNext(firstPage) !== true) runs.push((run = new PageSums()))
    run.addEncoded(firstPage, sums)
    this.#addSize(queue, firstPage, messageBytes)
    for (const page of late) this.#addLate(queue, page)
  }

  #addSize(queue: QueueNumber, page: number, bytes: number): void {
    const offset = page * QUEUE_PAGE_POINTERS
    const sizes = this.#sizes.get(queue)
    const last = sizes?.at(-1)
    if (last !== undefined && blockOf(last.offset) === blockOf(offset)) last.bytes += bytes
    else if (sizes === undefined) this.#sizes.set(queue, [{ offset, bytes }])
    else sizes.push({ offset, bytes })
  }

  #addLate(queue: QueueNumber, page: LatePage): void {
    appendTo(this.#late, queue, page)
  }

  /** Attaches the newest page to each queue. Returns the problems found. */
  finish(queues: ReadonlyMap<QueueNumber, Queue>): string[] {
    const problems: string[] = []
    for (const [number, runs] of this.#summarized) {
      const found = this.#found.get(number)
      for (const run of runs) {
        const { first = 0, count } = run
        if (found === undefined || first + count > found.newest.number) {
          problems.push('a page summary reaches the end of its queue')
          continue
        }
        found.older.push(run)
        found.first = Math.min(found.first, first)
      }
    }
    for (const [number, found] of this.#found) {
      const queue = queues.get(number)
      const pages = pagesOf(found)
      if (pages !== undefined && queue !== undefined && isWhole(queue, found, pages)) {
        this.#restore(queue, found)
      } else if (pages !== undefined && queue === undefined && this.#wasAllocated(number)) {
        for (const { start, end } of pages) this.#state.rows.deleteLater(pageRowKeys(number, start, end))
      } else {
        problems.push('the pages of a queue do not match its offsets')
        for (const { total } of found.older) this.#state.rows.restoreSum(total)
        this.#state.rows.digest.addRow(found.newest.key, found.newest.value)
      }
    }
    for (const queue of queues.values()) {
      if (queue.nextOffset > queue.minOffset && queue.page === undefined)
        problems.push('a queue lacks its pages')
    }
    return problems
  }

  #wasAllocated(queue: QueueNumber): boolean {
    return queue < this.#state.nextQueue || isLightQueueNumber(queue)
  }

  #restore(queue: Queue, found: FoundPages): void {
    const { newest } = found
    const page = new Page(queue, newest.number)
    page.fill(newest.value, pointerCount(newest))
    queue.page = page
    for (const run of runsOf(found)) {
      queue.pages.addAll(run)
      this.#state.rows.restoreSum(run.total)
    }
    const late = this.#late.get(queue.queue)?.sort((one, other) => one.page - other.page) ?? []
    for (const one of late) queue.latePages().set(one)
    this.#state.movedBytes += queue.mergedBytes()
    const sizes = this.#sizes.get(queue.queue)?.sort((one, other) => one.offset - other.offset) ?? []
    for (const { offset, bytes } of sizes) queue.bytes.add(offset, bytes)
    this.#state.topics.trimmed(queue, found.first * QUEUE_PAGE_POINTERS)
    for (const gap of queue.gaps) queue.bytes.noteEdges(gap)
    if (queue.gaps.length > 0) this.#state.topics.unmeasured.add(queue)
    this.#state.rows.restore(page, newest.key, newest.value)
  }
}

function copy(page: FoundPage): FoundPage {
  return { number: page.number, key: new Uint8Array(page.key), value: new Uint8Array(page.value) }
}

function pointerCount(page: FoundPage): number {
  return viewOf(page.value).getUint16(2)
}

function checkPage(page: FoundPage): void {
  if (page.value.byteLength < PAGE_HEADER_BYTES) throw new BytesError('a page is too short')
  const count = pointerCount(page)
  const fits = count > 0 && count <= QUEUE_PAGE_POINTERS
  const first = new Reader(page.value, 8).uint64()
  if (!fits || page.value.byteLength !== pageBytes(page.value[0] ?? 0, count)) {
    throw new BytesError('the length of a page does not match its pointer count')
  }
  if (first !== page.number * QUEUE_PAGE_POINTERS)
    throw new BytesError('the first offset of a page does not match its key')
}

/** Whether every message has its page. Pages may be missing in a gap, and below the minimum, where a gap may have been. */
function isWhole(
  queue: Queue,
  { first, newest, olderFull }: FoundPages,
  pages: readonly Interval[],
): boolean {
  const isCovered = presentRanges(queue).every(
    ({ start, end }) => rangesOutside(pages, pageOf(start), pageOf(end - 1) + 1).length === 0,
  )
  const end = newest.number * QUEUE_PAGE_POINTERS + pointerCount(newest)
  return isCovered && olderFull && first <= pageOf(queue.minOffset) && end === queue.nextOffset
}

/** All runs in order. The last is the newest page, whose sums are added when its row is restored. */
function runsOf({ older, newest }: FoundPages): PageSums[] {
  const last = new PageSums()
  last.add(newest.number)
  return [...older.toSorted((one, other) => (one.first ?? 0) - (other.first ?? 0)), last]
}

/** The numbers of the pages; `undefined` if one was found twice. */
function pagesOf(found: FoundPages): Interval[] | undefined {
  const pages = runsOf(found).flatMap((run) => run.runs())
  return pages.every(({ start }, at) => start >= (pages[at - 1]?.end ?? 0)) ? pages : undefined
}
