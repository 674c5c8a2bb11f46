/**
 * The log index: the position and header CRC of each record. The CRC identifies the whole history up to its record, so
 * every later read is verified against it.
 *
 * The index is paged. Only the tail and a small page cache are in memory; every other page has a three-number summary,
 * with which page-loader.ts reloads it. A page leaves the tail only once it is settled: committed and durable, and
 * therefore immutable.
 *
 * At a low send rate each message has its own entry, so a complete index could fill the memory. The cost of paging is
 * an extra disk read for an old entry.
 */
import { assert, broken } from '../../base/assert.ts'
import { type LogIndex, type LogPosition, logIndex, logPosition, type Term } from '../../base/brand.ts'
import { INDEX_CACHE_BYTES_MAX, INDEX_PAGE_RECORDS, INDEX_TAIL_BYTES_MAX } from '../../base/limits.ts'
import type { Configuration, ConfigurationAt, TermRun } from '../../raft/types.ts'
import { PageCache } from './cache/page-cache.ts'
import type { IndexedSegment, IndexFileLayout, SegmentFacts } from './files/segment-index.ts'
import { IndexPage, lastNotAbove, type PageSummary } from './index-page.ts'
import { type LogBase, NO_BASE } from './log-base.ts'

/** The memory of one page summary: its offset, chain and checksum, of eight bytes each. */
const SUMMARY_BYTES = 24

/** How much of the index is in memory. Only tests use other values than `INDEX_LIMITS`. */
export interface IndexLimits {
  readonly pageRecords: number
  readonly tailBytesMax: number
  readonly cacheBytesMax: number
}

export const INDEX_LIMITS: IndexLimits = {
  pageRecords: INDEX_PAGE_RECORDS,
  tailBytesMax: INDEX_TAIL_BYTES_MAX,
  cacheBytesMax: INDEX_CACHE_BYTES_MAX,
}

/** A record's location and its expected header values. */
export interface RecordLocation {
  readonly index: number
  readonly position: number
  readonly size: number
  readonly chain: number
  readonly headerCrc: number
  readonly term: number
}

interface SegmentPart {
  readonly start: number
  readonly firstIndex: number
  /** The positions that all earlier segments have skipped (`bytesBefore`). */
  readonly skippedBytes: number
  count: number
  /** Where the last record ends, counted from the segment's start. */
  used: number
  /** The summaries, by page number. A checksum is set when its page leaves the tail. */
  readonly offsets: number[]
  readonly chains: number[]
  readonly checksums: number[]
  /** `withdrawn`: deleted deliberately, so that the next startup scans the segment. */
  indexFile: IndexFileLayout | 'missing' | 'withdrawn'
}

/** Rule: indexes are contiguous from the base to `lastIndex`, positions increase, and terms never decrease. */
export class RecordIndex {
  readonly #segmentBytes: number
  readonly #recordBytesMax: number
  #base: LogBase
  readonly #parts: SegmentPart[] = []
  readonly limits: IndexLimits
  /** The newest pages, without a gap. Rule: it holds the last record, the last settled one and all between. */
  readonly #tail: IndexPage[] = []
  readonly #cache: PageCache
  #settled: number
  /** No segment before this position lacks an index file. */
  #indexedEnd = 0
  readonly #runs: TermRun[] = []
  /** The configuration in effect at the base (unless it is the initial one), then those in the log. */
  #configurations: ConfigurationAt[]
  #lastIndex: number

  /** An empty index for a log that starts at `base`. */
  constructor(segmentBytes: number, base: LogBase = NO_BASE, limits = INDEX_LIMITS, recordBytesMax = 0) {
    this.#recordBytesMax = recordBytesMax
    this.limits = limits
    this.#cache = new PageCache(limits.cacheBytesMax)
    this.#settled = base.index
    this.#segmentBytes = segmentBytes
    this.#base = base
    this.#configurations = base.configuration === null ? [] : [base.configuration]
    this.#lastIndex = base.index
  }

  /** Where the log begins, and the record before it. */
  get base(): LogBase {
    return this.#base
  }

  get lastIndex(): LogIndex {
    return logIndex(this.#lastIndex)
  }

  /** The end of the last record. */
  get end(): LogPosition {
    const part = this.#parts.at(-1)
    return part === undefined ? this.#base.position : logPosition(part.start + part.used)
  }

  /**
   * The size of the log before a position, from an arbitrary origin that deleting segments does not change. A segment that was
   * closed early counts with its records. One counts whole if its unused rest is smaller than the largest record.
   */
  bytesBefore(position: number): number {
    const parts = this.#parts
    const at = Math.max(
      0,
      lastNotAbove(parts.length, position, (i) => (parts[i] as SegmentPart).start),
    )
    const [part, next] = [parts[at], parts[at + 1]]
    const bytes = position - (part?.skippedBytes ?? 0)
    return next === undefined ? bytes : Math.min(bytes, next.start - next.skippedBytes)
  }

  /** The size of the retained log, counted as in `bytesBefore`. */
  get bytes(): number {
    return this.bytesBefore(this.end) - this.bytesBefore(this.#base.position)
  }

  /** The header CRC of the last record, 0 for an empty log. */
  get lastCrc(): number {
    return this.headerCrcOf(this.#lastIndex)
  }

  /** The runs of terms, oldest first. A live list: copy it to keep it. */
  get termRuns(): readonly TermRun[] {
    return this.#runs
  }

  /**
   * The configuration in effect at the base (unless it is the initial one), then those in the log. A live list: copy it
   * to keep it.
   */
  get configurations(): readonly ConfigurationAt[] {
    return this.#configurations
  }

  /** Does the record hold a configuration instead of commands? `index` must be in the log. */
  isConfiguration(index: number): boolean {
    const list = this.#configurations
    for (let at = list.length - 1; at >= 0; at--) {
      const known = (list[at] as ConfigurationAt).index
      if (known <= index) return known === index
    }
    return false
  }

  /** Adds the next record. `position` must come from `placeRecord`. */
  append(
    recordTerm: Term,
    position: number,
    size: number,
    headerCrc: number,
    configuration?: Configuration,
  ): void {
    const offset = position % this.#segmentBytes
    assert(position >= this.end, 'records do not overlap', { position, end: this.end })
    assert(offset + size <= this.#segmentBytes, 'a record stays inside its segment', { position, size })
    const part = this.#partFor(position - offset)
    if (part.count % this.limits.pageRecords === 0) this.#beginPage(part, offset)
    this.#lastPage().push(offset, size, headerCrc)
    part.count++
    part.used = offset + size
    this.#lastIndex++
    const run = this.#runs.at(-1)
    assert(run === undefined || recordTerm >= run.term, 'terms never decrease along the log')
    if (run?.term !== recordTerm) this.#runs.push({ first: logIndex(this.#lastIndex), term: recordTerm })
    if (configuration !== undefined) {
      this.#configurations.push({ index: logIndex(this.#lastIndex), configuration })
    }
  }

  /** Removes the records at or after `index`. */
  cut(index: number): void {
    assert(
      index > this.#base.index && index <= this.#lastIndex + 1,
      'the truncation point is within the log',
      { index },
    )
    if (index > this.#lastIndex) return
    while ((this.#tail.at(-1)?.firstIndex ?? 0) >= index) this.#tail.pop()
    while ((this.#parts.at(-1)?.firstIndex ?? 0) >= index) this.#parts.pop()
    const part = this.#parts.at(-1)
    if (part !== undefined) {
      const page = this.#lastPage()
      if (index <= page.lastIndex) page.cut(index)
      part.count = index - part.firstIndex
      part.used = page.endOf(index - 1) - part.start
      part.offsets.length = part.chains.length = Math.ceil(part.count / this.limits.pageRecords)
    }
    this.#lastIndex = index - 1
    while ((this.#runs.at(-1)?.first ?? 0) >= index) this.#runs.pop()
    while ((this.#configurations.at(-1)?.index ?? 0) >= index) this.#configurations.pop()
  }

  /** Entries up to `index` are committed and durable, so their pages may leave memory. */
  settle(index: number): void {
    if (index <= this.#settled) return
    this.#settled = index
    this.#trim()
  }

  /** The memory that grows with the number of records, in bytes. */
  get heldBytes(): number {
    const summaries = this.#parts.reduce((sum, part) => sum + part.offsets.length, 0)
    return this.#tailBytes() + this.#cache.bytes + summaries * SUMMARY_BYTES
  }

  /** The page of a record of the log, if it is in memory. */
  residentPage(index: number): IndexPage | undefined {
    const last = this.#tail.at(-1)
    if (last !== undefined && index >= last.firstIndex && index <= this.#lastIndex) return last
    const { firstIndex } = this.#partOf(index)
    const tail = this.#tail
    const at = lastNotAbove(tail.length, index, (i) => (tail[i] as IndexPage).firstIndex)
    if (at >= 0) return tail[at]
    return this.#cache.get(index - ((index - firstIndex) % this.limits.pageRecords))
  }

  /** The summary of the page of a record. Its checksum is valid if the page is not in the tail. */
  summaryOf(index: number): PageSummary {
    const { pageRecords } = this.limits
    const part = this.#partOf(index)
    const page = Math.floor((index - part.firstIndex) / pageRecords)
    return {
      start: part.start,
      firstIndex: part.firstIndex + page * pageRecords,
      count: Math.min(pageRecords, part.count - page * pageRecords),
      offset: part.offsets[page] as number,
      end: part.offsets[page + 1] ?? part.used,
      chain: part.chains[page] as number,
      checksum: part.checksums[page] ?? 0,
    }
  }

  /** Adds a loaded page to the cache. */
  cache(page: IndexPage): void {
    this.#cache.put(page)
  }

  /** The record's page must be in memory. */
  positionOf(index: number): LogPosition {
    return logPosition(this.#pageOf(index).positionOf(index))
  }

  /** The whole record's size in bytes, header included. Its page must be in memory. */
  sizeOf(index: number): number {
    const page = this.#pageOf(index)
    return page.endOf(index) - page.positionOf(index)
  }

  /** The end of the record, or the start of the log for the base. Its page must be in memory. */
  endOf(index: number): LogPosition {
    if (index === this.#base.index) return this.#base.position
    return logPosition(this.#pageOf(index).endOf(index))
  }

  /** As `endOf` for any record, but rounded down to a page boundary if its page is not in memory. */
  endAtLeast(index: number): LogPosition {
    if (index === this.#base.index || this.residentPage(index) !== undefined) return this.endOf(index)
    const { start, firstIndex, count, offset, end } = this.summaryOf(index)
    return logPosition(start + (index === firstIndex + count - 1 ? end : offset))
  }

  /** The record's header CRC, which the next record stores as its `chain`; 0 for index 0. The record's page must be in memory. */
  headerCrcOf(index: number): number {
    if (index === this.#base.index) return this.#base.chain
    return this.#pageOf(index).headerCrcOf(index)
  }

  /** The location of the record at `index`, which must be in `page`. */
  locationIn(page: IndexPage, index: number): RecordLocation {
    const position = page.positionOf(index)
    return {
      index,
      position,
      size: page.endOf(index) - position,
      chain: page.headerCrcOf(index - 1),
      headerCrc: page.headerCrcOf(index),
      term: this.termOf(index),
    }
  }

  /** Whether the log still has this record. Index and term identify it (thesis 3.5, Log Matching). */
  holds({ index, term }: Pick<RecordLocation, 'index' | 'term'>): boolean {
    return index > this.#base.index && index <= this.#lastIndex && this.termOf(index) === term
  }

  /** The term of a record or of the base; 0 for index 0. */
  termOf(index: number): Term {
    assert(index >= this.#base.index && index <= this.#lastIndex, 'the index is in the log', { index })
    if (index === this.#base.index) return this.#base.term
    const at = lastNotAbove(this.#runs.length, index, (i) => (this.#runs[i] as TermRun).first)
    return (this.#runs[at] as TermRun).term
  }

  /** The first record of the page whose records hold `position`, `undefined` when no record does. */
  pageAt(position: number): number | undefined {
    const part = this.#partNotAbove(position)
    if (part === undefined || position >= part.start + part.used) return undefined
    const { offsets } = part
    const page = lastNotAbove(offsets.length, position - part.start, (i) => offsets[i] as number)
    return part.firstIndex + page * this.limits.pageRecords
  }

  /** The record whose bytes hold `position`, `undefined` when none does or its page is not in memory. */
  indexAt(position: number): LogIndex | undefined {
    const first = this.pageAt(position)
    const page = first === undefined ? undefined : this.residentPage(first)
    return page === undefined ? undefined : logIndex(page.indexAt(position))
  }

  /** The first record of the first segment that starts at or after `position`; `lastIndex + 1` if there is none. */
  firstOfSegmentFrom(position: number): LogIndex {
    const before = this.#partNotAbove(position - 1)
    return logIndex(before === undefined ? this.#base.index + 1 : before.firstIndex + before.count)
  }

  /** The last record in the segment of `index`. */
  lastOfSegment(index: number): number {
    const { firstIndex, count } = this.#partOf(index)
    return firstIndex + count - 1
  }

  /** Adds the next segment from its index file. Only applied segments have one. */
  adopt(segment: IndexedSegment): void {
    const { start, firstIndex, count, used, runs, configurations, offsets, chains, checksums } = segment
    assert(start >= this.end && firstIndex === this.#lastIndex + 1, 'segments are added in log order', {
      start,
    })
    while (this.#tail.length > 0) this.#release()
    const indexFile = segment.layout
    const skippedBytes = this.#skippedBefore(start)
    this.#parts.push({ start, firstIndex, skippedBytes, count, used, offsets, chains, checksums, indexFile })
    this.#tail.push(segment.lastPage)
    this.#lastIndex += count
    this.#settled = Math.max(this.#settled, this.#lastIndex)
    for (const run of runs) {
      const last = this.#runs.at(-1)
      assert(last === undefined || run.term >= last.term, 'terms never decrease along the log')
      if (last?.term !== run.term) this.#runs.push(run)
    }
    this.#configurations.push(...configurations)
  }

  /** The segments that need an index file, oldest first: they have none, and a record of a later segment is settled. */
  unindexed(): readonly number[] {
    const parts = this.#parts
    const starts: number[] = []
    const from = lastNotAbove(parts.length, this.#indexedEnd, (i) => (parts[i] as SegmentPart).start)
    for (let at = Math.max(0, from); at < parts.length - 1; at++) {
      const { start, firstIndex, count, indexFile } = parts[at] as SegmentPart
      if (starts.length === 0) this.#indexedEnd = start
      if (firstIndex + count > this.#settled) break
      if (indexFile === 'missing') starts.push(start)
    }
    return starts
  }

  /** The layout of the segment's index file, if it has one that was not found damaged. */
  indexFileOf(start: number): IndexFileLayout | undefined {
    const file = this.#partNotAbove(start)?.indexFile
    return typeof file === 'object' ? file : undefined
  }

  /** Records that the segment's index file was written. Returns false if the file is no longer needed. */
  noteIndexFile(start: number, layout: IndexFileLayout): boolean {
    const part = this.#partNotAbove(start)
    if (part?.indexFile !== 'missing') return false
    part.indexFile = layout
    this.#trim()
    return true
  }

  /** The index file that had this layout is damaged or missing, and is to be written again. */
  noteIndexFileLost(start: number, layout: IndexFileLayout): void {
    const part = this.#partNotAbove(start)
    if (part?.indexFile !== layout) return
    part.indexFile = 'missing'
    this.#indexedEnd = 0
  }

  /** The segment of `position` must have no index file at the next startup. */
  withdrawIndexFile(position: number): void {
    const part = this.#partNotAbove(position)
    if (part !== undefined) part.indexFile = 'withdrawn'
  }

  /** The content of the segment's index file other than its pages. */
  factsOf(start: number): SegmentFacts {
    const { firstIndex, count, used, chains } = this.#partAt(start)
    const last = firstIndex + count - 1
    const first = { first: logIndex(firstIndex), term: this.termOf(firstIndex) }
    return {
      start: logPosition(start),
      firstIndex: logIndex(firstIndex),
      used,
      count,
      chain: chains[0] as number,
      runs: [first, ...this.#runs.filter((run) => run.first > firstIndex && run.first <= last)],
      configurations: this.#configurations.filter(({ index }) => index >= firstIndex && index <= last),
    }
  }

  /** The base that the log would have if it started with the segment at `start`. */
  baseAt(start: number): LogBase {
    const { firstIndex, chains } = this.#partAt(start)
    const before = firstIndex - 1
    return {
      position: logPosition(start),
      index: logIndex(before),
      term: this.termOf(before),
      chain: chains[0] as number,
      configuration: this.#configurations.findLast(({ index }) => index <= before) ?? null,
    }
  }

  /** Drops everything before `base`, which must come from `baseAt`. */
  dropBelow(base: LogBase): void {
    assert(base.index >= this.#base.index, 'the base index never decreases', { index: base.index })
    while ((this.#parts[0]?.start ?? base.position) < base.position) this.#parts.shift()
    while ((this.#tail[0]?.start ?? base.position) < base.position) this.#tail.shift()
    while ((this.#runs[1]?.first ?? Number.POSITIVE_INFINITY) <= base.index + 1) this.#runs.shift()
    const run = this.#runs[0]
    if (run !== undefined && run.first <= base.index) {
      this.#runs[0] = { first: logIndex(base.index + 1), term: run.term }
    }
    const behind = this.#configurations.filter(({ index }) => index > base.index)
    this.#configurations = base.configuration === null ? behind : [base.configuration, ...behind]
    this.#base = base
  }

  #beginPage(part: SegmentPart, offset: number): void {
    const chain = this.lastCrc
    this.#trim()
    part.offsets.push(offset)
    part.chains.push(chain)
    this.#tail.push(new IndexPage({ start: part.start, firstIndex: this.#lastIndex + 1, chain }))
  }

  /** Settled pages leave the tail once their segment has an index file, or when the tail is too large. */
  #trim(): void {
    let excess: number | undefined
    while (this.#tail.length > 1) {
      const page = this.#tail[0] as IndexPage
      if (page.lastIndex >= this.#settled) return
      excess ??= this.#tailBytes() - this.limits.tailBytesMax
      if (excess <= 0 && this.indexFileOf(page.start) === undefined) return
      excess -= page.heldBytes
      this.#release()
    }
  }

  /** Moves the oldest page of the tail to the cache. */
  #release(): void {
    const page = this.#tail.shift() ?? broken('the tail has a page')
    const part = this.#partOf(page.firstIndex)
    part.checksums[(page.firstIndex - part.firstIndex) / this.limits.pageRecords] = page.checksum
    this.#cache.put(page)
  }

  #tailBytes(): number {
    let bytes = 0
    for (const page of this.#tail) bytes += page.heldBytes
    return bytes
  }

  #lastPage(): IndexPage {
    return this.#tail.at(-1) ?? broken('truncation stays within the in-memory tail of the index')
  }

  #pageOf(index: number): IndexPage {
    return this.residentPage(index) ?? broken('the page is in memory', { index })
  }

  #partNotAbove(position: number): SegmentPart | undefined {
    const parts = this.#parts
    return parts[lastNotAbove(parts.length, position, (i) => (parts[i] as SegmentPart).start)]
  }

  #partAt(start: number): SegmentPart {
    return (
      this.#parts.find((one) => one.start === start) ?? broken('a segment starts at this position', { start })
    )
  }

  #partFor(start: number): SegmentPart {
    const last = this.#parts.at(-1)
    if (last?.start === start) {
      last.indexFile = 'missing'
      return last
    }
    assert(last === undefined || last.start < start, 'segment start positions increase', { start })
    const part: SegmentPart = {
      start,
      firstIndex: this.#lastIndex + 1,
      skippedBytes: this.#skippedBefore(start),
      count: 0,
      used: 0,
      offsets: [],
      chains: [],
      checksums: [],
      indexFile: 'missing',
    }
    this.#parts.push(part)
    return part
  }

  /** `skippedBytes` for a new last segment. */
  #skippedBefore(start: number): number {
    const restBytes = start - this.end
    return (this.#parts.at(-1)?.skippedBytes ?? 0) + (restBytes < this.#recordBytesMax ? 0 : restBytes)
  }

  #partOf(index: number): SegmentPart {
    assert(index > this.#base.index && index <= this.#lastIndex, 'the index is in the log', {
      index,
      last: this.#lastIndex,
    })
    const last = this.#parts.at(-1)
    if (last !== undefined && index >= last.firstIndex) return last
    const at = lastNotAbove(this.#parts.length, index, (i) => (this.#parts[i] as SegmentPart).firstIndex)
    return this.#parts[at] ?? broken('every index is in a segment', { index })
  }
}
