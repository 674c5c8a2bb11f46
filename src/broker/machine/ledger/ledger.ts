/**
 * One ledger: entries with consecutive indexes from 1. Retention or a trim deletes the oldest ones.
 *
 * Ledger row: u8 version, u8 when full (0 refuse, 1 drop the oldest), u16 flags (1: was updated), u64 entries max,
 * u64 bytes max, u64 age max in ms (0: none), u64 created at, u64 first index, u64 next index, u64 bytes of all entries
 * ever appended, name, and with flag 1 the u64 end index of the sealed pages and the `RETENTION` at creation.
 */
import { assert } from '../../../base/assert.ts'
import { ledgerIndex, type LogPosition, type Millis } from '../../../base/brand.ts'
import type { Writer } from '../../../base/bytes.ts'
import { converted, struct, U64, U8 } from '../../../base/encoding/layout.ts'
import {
  LEDGER_PAGE_BYTES,
  LEDGER_PAGE_POINTERS,
  LEDGER_PAGES_PER_BYTES_MAX,
  LEDGER_POINTER_BYTES,
  PAGES_DROPPED_MAX,
} from '../../../base/limits.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey } from '../rows/tables.ts'
import type { LedgerId, Retention } from './commands.ts'
import type { MovedPage } from './move-codec.ts'
import { LedgerPage } from './page.ts'
import type { Snapshot } from './snapshot.ts'
import { TABLE_LEDGER } from './tables.ts'
import type { LedgerView } from './view.ts'

/** The page array is compacted once this many dropped pages have accumulated at its front. */
const FRONT_MAX = 1024

export const RETENTION = struct<Retention>({
  entriesMax: U64,
  bytesMax: U64,
  ageMsMax: U64,
  dropOldest: converted<boolean, number>(U8, Number, (byte) => byte === 1),
})

/** Accounting for the pages of all ledgers. */
export interface PageAccounting {
  readonly rows: RowTracker
  /** The number of pages. */
  count: number
  /** The number and total size of the entries in all pages. */
  entries: number
  bytes: number
  /** Full pages whose rows have not yet been drained to the tables. */
  filled: LedgerPage[]
}

export class Ledger extends Row implements LedgerView {
  readonly id: LedgerId
  readonly name: string
  retention: Retention
  createdWith: Retention | undefined
  readonly createdAt: Millis
  /** Rule: firstIndex <= nextIndex. They are equal when the ledger is empty. */
  firstIndex = ledgerIndex(1)
  nextIndex = ledgerIndex(1)
  /** The total size of all entries ever appended. */
  bytesEnd = 0
  /** Pages that end at or before this index are full, whatever their size. */
  sealedEnd = 0
  /** The complete snapshots by rising index. Rule: the entries after each of them are retained. */
  snapshots: readonly Snapshot[] = []
  uploads: readonly Snapshot[] = []
  readonly #accounting: PageAccounting
  /**
   * Elements before `#front` are dropped. Rule: pages have no gaps, and the last one ends at `nextIndex`. A command
   * drops a bounded number of pages, so pages without retained entries may remain at the front.
   */
  #pages: LedgerPage[] = []
  #front = 0
  /** The cached lowest log position of any entry; `undefined` when it must be recomputed. */
  #lowest: LogPosition | undefined

  constructor(
    id: LedgerId,
    name: string,
    retention: Retention,
    createdAt: Millis,
    accounting: PageAccounting,
  ) {
    super()
    this.id = id
    this.name = name
    this.retention = retention
    this.createdAt = createdAt
    this.#accounting = accounting
  }

  get entries(): number {
    return this.nextIndex - this.firstIndex
  }

  /** The size of the entries in the remaining pages. A partly trimmed page counts in full. */
  get bytes(): number {
    return this.bytesEnd - (this.#firstPage?.bytesBefore ?? this.bytesEnd)
  }

  /** What `bytes` would be after a trim to this index. */
  bytesFrom(index: number): number {
    return this.bytesEnd - (this.pageAt(index)?.bytesBefore ?? this.bytesEnd)
  }

  get snapshot(): Snapshot | undefined {
    return this.snapshots.at(-1)
  }

  /** The first entry that a snapshot needs; `nextIndex` without a snapshot. */
  get keptFrom(): number {
    const oldest = this.snapshots.at(0)
    return oldest === undefined ? this.nextIndex : oldest.index + 1
  }

  adopt(snapshot: Snapshot): void {
    if (!snapshot.isComplete) this.uploads = [...this.uploads, snapshot]
    else this.snapshots = [...this.snapshots, snapshot].sort((one, other) => one.index - other.index)
  }

  /** A new page size seals the existing pages: a full page may have been evicted, so it must never grow again. */
  setRetention(retention: Retention): void {
    const pageBytes = this.#pageBytes
    this.createdWith ??= this.retention
    this.retention = retention
    this.#accounting.rows.touch(this)
    const last = this.#pages.at(-1)
    if (last === undefined || this.#pageBytes === pageBytes) return
    this.sealedEnd = last.endIndex
    this.#accounting.filled.push(last)
  }

  /** The lowest log position that the ledger still needs; `undefined` if it has no entries. */
  get neededFrom(): LogPosition | undefined {
    this.#lowest ??= this.#findLowest()
    return this.#lowest
  }

  #findLowest(): LogPosition | undefined {
    let lowest: LogPosition | undefined
    for (let at = this.#front; at < this.#pages.length; at++) {
      const { lowestPosition } = this.#pages[at] as LedgerPage
      if (lowest === undefined || lowestPosition < lowest) lowest = lowestPosition
    }
    return lowest
  }

  /** The pages with entries below a log position. */
  *pagesBelow(position: LogPosition): Generator<LedgerPage> {
    for (let at = this.#front; at < this.#pages.length; at++) {
      const page = this.#pages[at] as LedgerPage
      if (page.lowestPosition < position && page.endIndex > this.firstIndex) yield page
    }
  }

  /** The log time of the newest entry, or 0 if there is none. */
  get lastStampMs(): Millis {
    return this.#pages.at(-1)?.lastStampMs ?? (0 as Millis)
  }

  get #firstPage(): LedgerPage | undefined {
    return this.#pages[this.#front]
  }

  /** The total entry size at which a page is full. */
  get #pageBytes(): number {
    return Math.min(LEDGER_PAGE_BYTES, this.retention.bytesMax / LEDGER_PAGES_PER_BYTES_MAX)
  }

  /** An upper bound on the pages that `count` entries with a total size of `bytes` can add. */
  pagesFor(count: number, bytes: number): number {
    return Math.min(count, 1 + Math.ceil(count / LEDGER_PAGE_POINTERS) + Math.ceil(bytes / this.#pageBytes))
  }

  append(position: number, size: number, stampMs: Millis): void {
    let page = this.#pages.at(-1)
    if (page === undefined || this.#isFull(page)) {
      page = new LedgerPage(this.id, this.nextIndex, this.bytesEnd)
      this.#pages.push(page)
      this.#accounting.count++
    }
    assert(page.endIndex === this.nextIndex, 'pages of a ledger have no holes')
    page.add(position, size, stampMs)
    this.#accounting.entries++
    this.#accounting.bytes += size
    this.bytesEnd += size
    this.nextIndex = ledgerIndex(this.nextIndex + 1)
    this.#accounting.rows.touch(page)
    if (this.#isFull(page)) this.#accounting.filled.push(page)
  }

  /**
   * Points a page at the new location of its entries, whose total size is `bytes`. The move covers the whole page, or a
   * prefix of a page that is still growing. It is ignored if the page has changed in any other way since it was read.
   */
  relocate({ firstIndex, lowestPosition, pointers }: MovedPage, bytes: number): void {
    const page = this.pageAt(Math.max(firstIndex, this.firstIndex))
    if (page?.firstIndex !== firstIndex || page.lowestPosition !== lowestPosition) return
    const count = pointers.byteLength / LEDGER_POINTER_BYTES
    // A full page may have been evicted, at a different time on each member, so it can only be moved as a whole.
    const isFull = this.#isFull(page)
    if ((isFull && count !== page.count) || page.bytesOfFirst(count) !== bytes) return
    page.relocate(pointers)
    this.#lowest = undefined
    this.#accounting.rows.touch(page)
    if (isFull) this.#accounting.filled.push(page)
  }

  #isFull(page: LedgerPage): boolean {
    return (
      page.count === LEDGER_PAGE_POINTERS || page.bytes >= this.#pageBytes || page.endIndex <= this.sealedEnd
    )
  }

  /** The page that holds an index; `undefined` outside the ledger. */
  pageAt(index: number): LedgerPage | undefined {
    if (index < this.firstIndex || index >= this.nextIndex) return undefined
    return this.#pages[this.#binarySearch((page) => page.endIndex > index)]
  }

  /** The first page whose newest entry is at or after a log time. */
  pageAtTime(timeMs: number): LedgerPage | undefined {
    return this.#pages[this.#binarySearch((page) => page.lastStampMs >= timeMs)]
  }

  /** The page that holds a byte of the concatenation of all entries ever appended. */
  pageAtByte(offset: number): LedgerPage | undefined {
    return this.#pages[this.#binarySearch((page) => page.bytesEnd > offset)]
  }

  /** The first array index at which `holds` is true. `holds` must also be true for all later pages. */
  #binarySearch(holds: (page: LedgerPage) => boolean): number {
    let low = this.#front
    let high = this.#pages.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (holds(this.#pages[middle] as LedgerPage)) high = middle
      else low = middle + 1
    }
    return low
  }

  /** Applies retention at this log time. */
  expire(now: Millis): void {
    this.moveFirst(this.firstIndexUnder(this.retention, now, this.keptFrom))
  }

  /** The oldest entry that a retention keeps, up to `firstMax`. The size and age limits delete only whole pages. */
  firstIndexUnder(retention: Retention, now: Millis, firstMax: number): number {
    const { entriesMax, bytesMax, ageMsMax, dropOldest } = retention
    let first: number = this.firstIndex
    if (dropOldest) first = Math.max(first, this.nextIndex - entriesMax)
    for (let at = this.#binarySearch((page) => page.endIndex > first); at < this.#pages.length; at++) {
      const page = this.#pages[at] as LedgerPage
      const isLarge = dropOldest && this.bytesEnd - page.bytesEnd >= bytesMax
      const isOld = ageMsMax > 0 && page.lastStampMs + ageMsMax <= now
      if ((!isLarge && !isOld) || first >= firstMax) break
      first = Math.max(first, page.endIndex)
    }
    return Math.min(first, firstMax)
  }

  /** Whether `expire` would delete entries by age, or drop pages that have no retained entries. */
  isExpiryDue(now: Millis): boolean {
    const page = this.#firstPage
    if (page === undefined) return false
    const { ageMsMax } = this.retention
    const isOld = ageMsMax > 0 && page.lastStampMs + ageMsMax <= now
    return page.endIndex <= this.firstIndex || (isOld && this.firstIndex < this.keptFrom)
  }

  /** Deletes the entries before `first`, and drops a bounded number of pages that have no retained entries. */
  moveFirst(first: number): void {
    if (first > this.firstIndex) {
      assert(first <= this.nextIndex, 'a ledger begins at or before its end')
      assert(first <= this.keptFrom, 'the entries after a snapshot are retained')
      this.firstIndex = ledgerIndex(first)
      this.#accounting.rows.touch(this)
    }
    for (let dropped = 0; dropped < PAGES_DROPPED_MAX; dropped++) {
      const page = this.#firstPage
      if (page === undefined || page.endIndex > this.firstIndex) break
      if (page.lowestPosition === this.#lowest) this.#lowest = undefined
      this.#accounting.rows.remove(page)
      this.#accounting.count--
      this.#accounting.entries -= page.count
      this.#accounting.bytes -= page.bytes
      this.#front++
    }
    const few = this.#front < FRONT_MAX && this.#front < this.#pages.length
    if (few) return
    this.#pages = this.#pages.slice(this.#front)
    this.#front = 0
  }

  /** Deletes the ledger. Returns false if some pages remain, in which case it must be called again. */
  remove(): boolean {
    this.moveFirst(this.nextIndex)
    if (this.pageCount > 0) return false
    this.#accounting.rows.remove(this)
    return true
  }

  /** Adopts the loaded pages, which must be in order. Returns the inconsistency that it finds, if any. */
  restore(pages: readonly LedgerPage[]): string | undefined {
    let end: number = pages[0]?.firstIndex ?? this.nextIndex
    let bytes = pages[0]?.bytesBefore ?? this.bytesEnd
    for (const page of pages) {
      if (page.firstIndex !== end || page.bytesBefore !== bytes) return 'a ledger lacks a page'
      end = page.endIndex
      bytes = page.bytesEnd
      this.#pages.push(page)
      this.#accounting.count++
      this.#accounting.entries += page.count
      this.#accounting.bytes += page.bytes
      if (page !== pages.at(-1) || this.#isFull(page)) page.release()
    }
    const first = pages[0]
    const fits = first !== undefined || this.entries === 0
    if (end !== this.nextIndex || bytes !== this.bytesEnd || !fits)
      return 'the pages of a ledger do not fit it'
    return first === undefined || first.firstIndex <= this.firstIndex
      ? undefined
      : 'a ledger lacks its first page'
  }

  /** The violated invariants. */
  faults(): string[] {
    const faults: string[] = []
    const pages = this.#pages.slice(this.#front)
    if (this.firstIndex > this.nextIndex) faults.push('a ledger does not end before it begins')
    if (this.firstIndex > this.keptFrom) faults.push('the entries after a snapshot are retained')
    if (this.neededFrom !== this.#findLowest()) faults.push('the lowest entry is known')
    if (pages.length === 0 && this.entries > 0) faults.push('entries have pages')
    if (pages.length > 0 && pages.at(-1)?.endIndex !== this.nextIndex) faults.push('pages reach the end')
    for (const [at, page] of pages.entries()) {
      if (at > 0 && pages[at - 1]?.endIndex !== page.firstIndex) faults.push('pages have no holes')
    }
    return faults
  }

  get pageCount(): number {
    return this.#pages.length - this.#front
  }

  override sizeHint(): number {
    return 128 + this.name.length * 3
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_LEDGER).uint32(this.id)
  }

  override writeValue(into: Writer): void {
    const { entriesMax, bytesMax, ageMsMax, dropOldest } = this.retention
    into
      .uint8(ROW_VERSION)
      .uint8(dropOldest ? 1 : 0)
      .uint16(this.createdWith === undefined ? 0 : 1)
    into.uint64(entriesMax).uint64(bytesMax).uint64(ageMsMax).uint64(this.createdAt)
    into.uint64(this.firstIndex).uint64(this.nextIndex).uint64(this.bytesEnd).text16(this.name)
    if (this.createdWith !== undefined) RETENTION.write(into.uint64(this.sealedEnd), this.createdWith)
  }
}
