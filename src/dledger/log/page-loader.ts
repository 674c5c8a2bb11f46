/**
 * Loads index pages that are not in memory: from the segment's index file, or else from the record headers in the
 * segment, where a peer supplies the damaged ones. Whatever the source, a page must match the checksum in its summary.
 */
import { InvariantError } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import type { DiskFile } from '../../base/ports.ts'
import { readIfReadable } from '../../store/read-fully.ts'
import { parseHeader, RECORD_HEADER_BYTES, type RecordHeader } from './files/record-codec.ts'
import { readIndexPage } from './files/segment-index.ts'
import { type SegmentFiles, segmentPath } from './files/segment.ts'
import { IndexPage, type PageSummary } from './index-page.ts'
import type { RecordIndex } from './log-index.ts'

/** Headers are read in windows of this size, which skip the bodies of large records. */
const WINDOW_BYTES = 64 * 1024

/** The expected values of a record header. */
export interface ExpectedHeader {
  readonly index: number
  readonly position: number
  readonly chain: number
  readonly term: number
}

/** Fetches from the peers a header that is damaged here; `undefined` when none of them supplies it. */
export type HeaderSource = (wanted: ExpectedHeader) => Promise<RecordHeader | undefined>

export class PageLoader {
  readonly #files: SegmentFiles
  readonly #index: RecordIndex
  readonly #source: HeaderSource | undefined
  readonly #inProgress = new Map<number, Promise<IndexPage>>()

  constructor(files: SegmentFiles, index: RecordIndex, source?: HeaderSource) {
    this.#files = files
    this.#index = index
    this.#source = source
  }

  /**
   * The page that holds `index`, which is in the log. Rejects with DATA_DAMAGED when no source has it, CANCELLED when
   * retention deleted it, CLOSED and STORAGE_FAILED.
   */
  async pageOf(index: number): Promise<IndexPage> {
    if (index <= this.#index.base.index) throw deleted(index)
    const resident = this.#index.residentPage(index)
    if (resident !== undefined) return resident
    const summary = this.#index.summaryOf(index)
    let loading = this.#inProgress.get(summary.firstIndex)
    if (loading === undefined) {
      loading = this.#load(summary).finally(() => this.#inProgress.delete(summary.firstIndex))
      this.#inProgress.set(summary.firstIndex, loading)
    }
    return loading
  }

  async #load(summary: PageSummary): Promise<IndexPage> {
    try {
      const page = (await this.#fromIndexFile(summary)) ?? (await this.#fromSegment(summary))
      this.#index.cache(page)
      return page
    } catch (error) {
      if (error instanceof InvariantError) throw error
      if (summary.firstIndex <= this.#index.base.index) throw deleted(summary.firstIndex)
      if (error instanceof BrokerError) throw error
      throw new BrokerError('STORAGE_FAILED', 'The log index could not be read.', { cause: error })
    }
  }

  async #fromIndexFile(summary: PageSummary): Promise<IndexPage | undefined> {
    const layout = this.#index.indexFileOf(summary.start)
    if (layout === undefined) return undefined
    const page = await readIndexPage(this.#files.disk, layout, summary)
    if (page === undefined) this.#index.noteIndexFileLost(summary.start, layout)
    return page
  }

  async #fromSegment(summary: PageSummary): Promise<IndexPage> {
    if (this.#files.isClosed) throw new BrokerError('CLOSED', 'The log is closed.')
    const file = this.#files.pin(summary.start)
    if (file === undefined) throw deleted(summary.firstIndex)
    try {
      return await this.#walk(new HeaderWindow(file), summary)
    } finally {
      await this.#files.unpin(file)
    }
  }

  async #walk(window: HeaderWindow, summary: PageSummary): Promise<IndexPage> {
    const { start, firstIndex, count } = summary
    const page = new IndexPage(summary)
    let { offset, chain } = summary
    for (let index = firstIndex; index < firstIndex + count; index++) {
      if (!window.holds(offset)) await window.moveTo(offset)
      if (index <= this.#index.base.index) throw deleted(index)
      const wanted = { index, position: start + offset, chain, term: this.#index.termOf(index) }
      const header = window.headerAt(offset, wanted) ?? (await this.#source?.(wanted))
      if (header === undefined) throw damaged(start, offset, index, 'its header is unreadable')
      page.push(offset, header.length, header.headerCrc)
      offset += header.length
      chain = header.headerCrc
    }
    if (offset === summary.end && page.checksum === summary.checksum) return page
    throw damaged(
      start,
      summary.offset,
      firstIndex,
      'the records from there on are not those that were written',
    )
  }
}

/** The header at `at`, if it is intact and the wanted one. */
export function expectedHeaderAt(
  bytes: Uint8Array,
  at: number,
  wanted: ExpectedHeader,
): RecordHeader | undefined {
  const parsed = parseHeader(bytes, at)
  if (parsed.type !== 'ok') return undefined
  const { index, position, chain, term } = parsed.header
  const isPlaced = index === wanted.index && position === wanted.position
  return isPlaced && chain === wanted.chain && term === wanted.term ? parsed.header : undefined
}

/** The part of a segment that is in memory while its headers are walked. */
class HeaderWindow {
  readonly #file: DiskFile
  readonly #buffer = new Uint8Array(WINDOW_BYTES)
  #bytes: Uint8Array = new Uint8Array(0)
  #offset = 0

  constructor(file: DiskFile) {
    this.#file = file
  }

  holds(offset: number): boolean {
    return offset + RECORD_HEADER_BYTES <= this.#offset + this.#bytes.byteLength
  }

  /** Falls back to the header alone, so that a bad sector costs only the headers in it. */
  async moveTo(offset: number): Promise<void> {
    this.#offset = offset
    this.#bytes =
      (await readIfReadable(this.#file, this.#buffer, offset)) ??
      (await readIfReadable(this.#file, this.#buffer.subarray(0, RECORD_HEADER_BYTES), offset)) ??
      new Uint8Array(0)
  }

  headerAt(offset: number, wanted: ExpectedHeader): RecordHeader | undefined {
    return expectedHeaderAt(this.#bytes, offset - this.#offset, wanted)
  }
}

function deleted(index: number): BrokerError {
  return new BrokerError('CANCELLED', `Retention deleted index ${index} while it was read.`)
}

function damaged(start: number, offset: number, index: number, reason: string): BrokerError {
  const where = `${segmentPath(start)} is damaged at offset ${offset}`
  return new BrokerError('DATA_DAMAGED', `${where}, in the record of index ${index}: ${reason}.`)
}
