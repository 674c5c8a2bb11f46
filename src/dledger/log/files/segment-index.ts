/**
 * The index file of a full segment, `log/<start>.index`. Startup reads it instead of the segment, and pages are loaded
 * from it on demand. It is written once the whole segment is applied, so its records are never truncated. A missing or
 * corrupt file is rebuilt from the segment. Neither reading nor writing holds the whole file in memory.
 *
 * ```
 *  0  u32  magic "DLSI"
 *  4  u32  format version, 2
 *  8  u64  start of the segment
 * 16  u64  index of its first record
 * 24  u32  where its last record ends, from the start of the segment
 * 28  u32  chain of its first record
 * 32  u32  count of records, 1 or more
 * 36  u32  count of term runs, 1 or more
 * 40       for each term run: u64 index of its first record here, u64 term
 *  .       for each record: u32 offset in the segment
 *  .       for each record: u32 header CRC
 *  .  u32  count of configurations among the records
 *  .       for each: u64 index, u32 length, body (configuration-codec.ts)
 *  .  u32  CRC-32 of all preceding bytes
 * ```
 *
 * Version 1 predates configuration records and omits their count and list.
 */
import { type LogIndex, logIndex, type LogPosition, logPosition, term } from '../../../base/brand.ts'
import { BytesError, Reader, Writer } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import { INDEX_PAGE_RECORDS } from '../../../base/limits.ts'
import type { Disk, DiskFile } from '../../../base/ports.ts'
import type { ConfigurationAt, TermRun } from '../../../raft/types.ts'
import { hasCode } from '../../../store/has-code.ts'
import { readFully } from '../../../store/read-fully.ts'
import { decodeConfiguration, encodeConfiguration } from '../../membership/configuration-codec.ts'
import { bytesOf, IndexPage, type PageSummary } from '../index-page.ts'
import { segmentIndexPath } from './segment.ts'

/** "DLSI". */
export const SEGMENT_INDEX_MAGIC = 0x444c5349

const VERSION = 2
const HEADER_BYTES = 40
const RUN_BYTES = 16
const WORD_BYTES = 4
const CRC_BYTES = 4
/** Pages per read at startup. */
const PAGES_PER_READ = 64

/** The content of an index file other than its pages. */
export interface SegmentFacts {
  readonly start: LogPosition
  readonly firstIndex: LogIndex
  /** Where the last record ends, counted from the segment's start. */
  readonly used: number
  /** The chain of the first record. */
  readonly chain: number
  readonly count: number
  /** The terms of the records; the first run begins with the first record. */
  readonly runs: readonly TermRun[]
  /** The configurations among the records. */
  readonly configurations: readonly ConfigurationAt[]
}

/** Where the pages are in an index file. */
export interface IndexFileLayout {
  readonly firstIndex: number
  readonly offsetsAt: number
  readonly headerCrcsAt: number
}

/** A verified index file, with the summaries of its pages by page number. */
export interface IndexedSegment extends SegmentFacts {
  readonly layout: IndexFileLayout
  readonly offsets: number[]
  readonly chains: number[]
  readonly checksums: number[]
  readonly lastPage: IndexPage
}

/** Writes a segment's index file page by page. The rename is not synced, because a lost file is rebuilt. */
export async function writeSegmentIndex(
  disk: Disk,
  facts: SegmentFacts,
  pageOf: (index: number) => Promise<IndexPage>,
): Promise<IndexFileLayout> {
  const path = segmentIndexPath(facts.start)
  const layout = layoutOf(facts.firstIndex, facts.count, facts.runs.length)
  const file = await disk.open(`${path}.new`, { create: true })
  try {
    const head = encodeHead(facts)
    await file.write([head], 0)
    let [crcToOffsets, crcOfHeaderCrcs] = [crc32(head), 0]
    for (let done = 0; done < facts.count;) {
      const page = await pageOf(facts.firstIndex + done)
      const [offsets, headerCrcs] = [bigEndian(page.offsets), bigEndian(page.headerCrcs)]
      await file.write([offsets], layout.offsetsAt + done * WORD_BYTES)
      await file.write([headerCrcs], layout.headerCrcsAt + done * WORD_BYTES)
      crcToOffsets = crc32(offsets, crcToOffsets)
      crcOfHeaderCrcs = crc32(headerCrcs, crcOfHeaderCrcs)
      done += page.count
    }
    const tail = encodeConfigurations(facts.configurations)
    const crc = crc32(tail, joinedCrc(crcToOffsets, crcOfHeaderCrcs, facts.count * WORD_BYTES))
    const tailAt = layout.headerCrcsAt + facts.count * WORD_BYTES
    await file.write([tail, new Writer(CRC_BYTES).uint32(crc).done()], tailAt)
    await file.truncate(tailAt + tail.byteLength + CRC_BYTES)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(`${path}.new`, path)
  return layout
}

/** Verifies and summarizes the file of the segment at `start`; `undefined` when it is missing or damaged. */
export async function readSegmentIndex(
  disk: Disk,
  start: number,
  pageRecords = INDEX_PAGE_RECORDS,
): Promise<IndexedSegment | undefined> {
  const segment = await reading(disk, start, (file) => summarize(file, pageRecords))
  return segment?.start === start ? segment : undefined
}

/** Reads one page; `undefined` when the file is missing or the page does not match its summary. */
export function readIndexPage(
  disk: Disk,
  layout: IndexFileLayout,
  summary: PageSummary,
): Promise<IndexPage | undefined> {
  return reading(disk, summary.start, (file) => pageIn(file, layout, summary))
}

async function reading<T>(
  disk: Disk,
  start: number,
  read: (file: DiskFile) => Promise<T | undefined>,
): Promise<T | undefined> {
  try {
    const file = await disk.open(segmentIndexPath(start), { create: false })
    try {
      return await read(file)
    } finally {
      await file.close()
    }
  } catch (error) {
    if (error instanceof BytesError || hasCode(error, 'ENOENT') || hasCode(error, 'EIO')) return undefined
    throw error
  }
}

function layoutOf(firstIndex: number, count: number, runCount: number): IndexFileLayout {
  const offsetsAt = HEADER_BYTES + runCount * RUN_BYTES
  return { firstIndex, offsetsAt, headerCrcsAt: offsetsAt + count * WORD_BYTES }
}

async function pageIn(
  file: DiskFile,
  layout: IndexFileLayout,
  summary: PageSummary,
): Promise<IndexPage | undefined> {
  const skipped = (summary.firstIndex - layout.firstIndex) * WORD_BYTES
  const [offsets, headerCrcs] = [new Uint32Array(summary.count), new Uint32Array(summary.count)]
  await readExactly(file, bytesOf(offsets), layout.offsetsAt + skipped)
  await readExactly(file, bytesOf(headerCrcs), layout.headerCrcsAt + skipped)
  bytesOf(offsets).swap32()
  bytesOf(headerCrcs).swap32()
  const page = IndexPage.of(summary, offsets, headerCrcs)
  return page.checksum === summary.checksum ? page : undefined
}

async function summarize(file: DiskFile, pageRecords: number): Promise<IndexedSegment | undefined> {
  const size = await file.size()
  const cursor = new CheckedCursor(file)
  const head = new Reader(await cursor.bytes(HEADER_BYTES))
  if (head.uint32() !== SEGMENT_INDEX_MAGIC) return undefined
  const version = head.uint32()
  if (version < 1 || version > VERSION) return undefined
  const [start, firstIndex] = [logPosition(head.uint64()), logIndex(head.uint64())]
  const [used, chain, count, runCount] = [head.uint32(), head.uint32(), head.uint32(), head.uint32()]
  const layout = layoutOf(firstIndex, count, runCount)
  const tailBytes = size - CRC_BYTES - layout.headerCrcsAt - count * WORD_BYTES
  if (count === 0 || runCount === 0 || tailBytes < 0) return undefined
  const runs = new Reader(await cursor.bytes(runCount * RUN_BYTES))
  const [offsets, chains, checksums]: [number[], number[], number[]] = [[], [chain], []]
  await cursor.pages(count, pageRecords, (words) => {
    offsets.push(words[0] as number)
    checksums.push(crc32(bytesOf(words)))
  })
  await cursor.pages(count, pageRecords, (words, page) => {
    checksums[page] = crc32(bytesOf(words), checksums[page])
    if (page + 1 < offsets.length) chains.push(words.at(-1) as number)
  })
  const tail = new Reader(await cursor.bytes(tailBytes))
  const { crc } = cursor
  if (new Reader(await cursor.bytes(CRC_BYTES)).uint32() !== crc) return undefined
  const configurations = version === 1 ? [] : readConfigurations(tail)
  tail.end()
  const last = offsets.length - 1
  const lastPage = await pageIn(file, layout, {
    start,
    firstIndex: firstIndex + last * pageRecords,
    count: count - last * pageRecords,
    offset: offsets[last] as number,
    end: used,
    chain: chains[last] as number,
    checksum: checksums[last] as number,
  })
  const facts = { start, firstIndex, used, chain, count, runs: readRuns(runs, runCount), configurations }
  return lastPage && { ...facts, layout, offsets, chains, checksums, lastPage }
}

/** Reads a file from its start, and keeps the CRC of what it has read. */
class CheckedCursor {
  readonly #file: DiskFile
  #at = 0
  crc = 0

  constructor(file: DiskFile) {
    this.#file = file
  }

  async bytes(size: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(size)
    await this.#fill(bytes)
    return bytes
  }

  /** Passes the next `count` words to `visit`, a page at a time. The words are valid only during the call. */
  async pages(
    count: number,
    pageRecords: number,
    visit: (words: Uint32Array, page: number) => void,
  ): Promise<void> {
    const buffer = new Uint32Array(Math.min(count, pageRecords * PAGES_PER_READ))
    for (let done = 0; done < count; done += buffer.length) {
      const words = buffer.subarray(0, count - done)
      await this.#fill(bytesOf(words))
      bytesOf(words).swap32()
      for (let at = 0; at < words.length; at += pageRecords) {
        visit(words.subarray(at, at + pageRecords), (done + at) / pageRecords)
      }
    }
  }

  async #fill(into: Uint8Array): Promise<void> {
    await readExactly(this.#file, into, this.#at)
    this.#at += into.byteLength
    this.crc = crc32(into, this.crc)
  }
}

async function readExactly(file: DiskFile, into: Uint8Array, position: number): Promise<void> {
  const bytes = await readFully(file, into, position)
  if (bytes.byteLength < into.byteLength) throw new BytesError('the index file is too short')
}

function encodeHead({ start, firstIndex, used, chain, count, runs }: SegmentFacts): Uint8Array {
  const head = new Writer(HEADER_BYTES + RUN_BYTES * runs.length)
  head.uint32(SEGMENT_INDEX_MAGIC).uint32(VERSION).uint64(start).uint64(firstIndex)
  head.uint32(used).uint32(chain).uint32(count).uint32(runs.length)
  for (const run of runs) head.uint64(run.first).uint64(run.term)
  return head.done()
}

function encodeConfigurations(configurations: readonly ConfigurationAt[]): Uint8Array {
  const writer = new Writer().uint32(configurations.length)
  for (const { index, configuration } of configurations) {
    const body = encodeConfiguration(configuration)
    writer.uint64(index).uint32(body.byteLength).raw(body)
  }
  return writer.done()
}

/** The CRC of A followed by B, from the CRC of each. A CRC is affine, so zeros can stand in for the bytes of B. */
function joinedCrc(crcOfA: number, crcOfB: number, bytesOfB: number): number {
  const zeros = new Uint8Array(Math.min(bytesOfB, 64 * 1024))
  let [continued, alone] = [crcOfA, 0]
  for (let left = bytesOfB; left > 0; left -= zeros.byteLength) {
    continued = crc32(zeros.subarray(0, left), continued)
    alone = crc32(zeros.subarray(0, left), alone)
  }
  return (continued ^ alone ^ crcOfB) >>> 0
}

function readRuns(reader: Reader, count: number): readonly TermRun[] {
  return Array.from({ length: count }, () => ({
    first: logIndex(reader.uint64()),
    term: term(reader.uint64()),
  }))
}

function readConfigurations(reader: Reader): readonly ConfigurationAt[] {
  const configurations: ConfigurationAt[] = []
  for (let left = reader.uint32(); left > 0; left--) {
    const index = logIndex(reader.uint64())
    configurations.push({ index, configuration: decodeConfiguration(reader.bytes32()) })
  }
  return configurations
}

/** A copy as bytes. All platforms that Node runs on are little-endian. */
function bigEndian(numbers: Uint32Array): Uint8Array {
  return Buffer.from(numbers.slice().buffer).swap32()
}
