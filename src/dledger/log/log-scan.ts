/**
 * Scans the log on disk and verifies each record that no index file covers: header and body CRC, chain, index, position
 * and term. It stops at the first fault, and can resume there after a repair.
 */
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { DiskFile } from '../../base/ports.ts'
import type { Configuration } from '../../raft/types.ts'
import { hasCode } from '../../store/has-code.ts'
import { readFully } from '../../store/read-fully.ts'
import type { RecordIndex } from './log-index.ts'
import { configurationIn } from '../membership/configuration-record.ts'
import { checkRecord, type RecordCheck, type RecordHeader } from './files/record-codec.ts'
import type { IndexedSegment } from './files/segment-index.ts'
import { expectedPosition, type LogShape, type SegmentFiles, segmentStart } from './files/segment.ts'

/** The maximum read size. A larger record is still read whole. */
const SCAN_BYTES = 4 * 1024 * 1024
/** The first read after a fault is small, because the next fault may be near. Each further read doubles. */
const FIRST_BYTES = 64 * 1024
/** The read size after a larger read has failed: one disk sector. */
const SMALL_BYTES = 4096

/** The first invalid position, and the reason. */
export interface ScanFault {
  /** Where the next record should be, judging by the files. Only its size would determine that with certainty. */
  readonly position: number
  readonly reason: string
  /** The file ends inside the record at this position, and no error was found in the part that exists. */
  readonly isUnfinished?: true
}

/** Loads the index file of the full segment at `start`. */
export type KnownSegments = (start: number) => Promise<IndexedSegment | undefined>

export class LogScan {
  readonly #files: SegmentFiles
  readonly #index: RecordIndex
  readonly #shape: LogShape
  readonly #known: KnownSegments

  /**
   * Starts after the last record of `index`, and adds the intact records to it. A segment with an index file is not
   * read; later reads and the scrub verify it against the index.
   */
  constructor(files: SegmentFiles, index: RecordIndex, shape: LogShape, known: KnownSegments) {
    this.#known = known
    this.#files = files
    this.#index = index
    this.#shape = shape
  }

  /** Scans to the next fault. Returns `undefined` at the end of the log. */
  async toFault(): Promise<ScanFault | undefined> {
    for (;;) {
      const position = await this.#next()
      if (position === undefined) return undefined
      if (await this.#adoptKnown(position)) continue
      const fault = await this.#scanSegment(position)
      if (fault !== undefined) return fault
    }
  }

  /** The position of the next record; `undefined` at the end of the last file. */
  async #next(): Promise<number | undefined> {
    const { segmentBytes } = this.#shape
    const end: number = this.#index.end
    const start = segmentStart(end, segmentBytes)
    const size = (await this.#files.at(end)?.size()) ?? 0
    if (end - start < size) return end
    const next = end === start ? end : start + segmentBytes
    const left = this.#files.count - next / segmentBytes
    if (left <= 0) return undefined
    // An empty last file is not a fault: it was created for a write that never happened.
    const isEmptyLast = left === 1 && (await this.#files.at(next)?.size()) === 0
    return isEmptyLast ? undefined : next
  }

  /** Loads a full segment from its index file, if that matches the preceding records and the segment's size. */
  async #adoptKnown(position: number): Promise<boolean> {
    const { segmentBytes } = this.#shape
    const index = this.#index
    const isFull = position % segmentBytes === 0 && position / segmentBytes < this.#files.count - 1
    const records = isFull ? await this.#known(position) : undefined
    if (records === undefined || records.used !== (await this.#files.at(position)?.size())) return false
    const fits = records.firstIndex === index.lastIndex + 1 && records.chain === index.lastCrc
    if (!fits || (records.runs[0]?.term ?? 0) < index.termOf(index.lastIndex)) return false
    index.adopt(records)
    return true
  }

  async #scanSegment(position: number): Promise<ScanFault | undefined> {
    const { segmentBytes } = this.#shape
    const start = segmentStart(position, segmentBytes)
    const file = this.#files.at(position)
    const size = (await file?.size()) ?? 0
    if (file === undefined) return { position, reason: 'its segment is missing' }
    if (position - start >= size) return { position, reason: 'its segment is empty' }
    const window = new Window(file, size)
    let offset = position - start
    while (offset < size) {
      const check = this.#check(window, offset, start + offset)
      const at = start + offset
      if (check.type === 'bad') return { position: at, reason: check.reason }
      if (check.type === 'ok') {
        const { header } = check
        const configuration = this.#configurationIn(header, window, offset)
        this.#index.append(header.term, header.position, header.length, header.headerCrc, configuration)
        offset += header.length
        continue
      }
      if (window.end >= offset + Math.min(check.needed, size - offset)) {
        return { position: at, reason: 'it is incomplete', isUnfinished: true }
      }
      const failure = await window.fill(offset, check.needed)
      if (failure !== undefined) return { position: at, reason: failure }
    }
    return undefined
  }

  /** An intact record that cannot be decoded was written by a newer version. */
  #configurationIn(header: RecordHeader, window: Window, offset: number): Configuration | undefined {
    const configuration = configurationIn(header, window.bytes, offset - window.start)
    if (typeof configuration !== 'string') return configuration
    const message = `The record of index ${header.index} cannot be used by this program: ${configuration}.`
    throw new BrokerError('FOLDER_REFUSED', message)
  }

  #check(window: Window, offset: number, position: number): RecordCheck {
    const { segmentBytes } = this.#shape
    const index = this.#index
    const check = checkRecord(window.bytes, offset - window.start, {
      index: index.lastIndex + 1,
      position,
      chain: index.lastCrc,
      termMin: index.termOf(index.lastIndex),
    })
    if (check.type !== 'ok') return check
    const { length } = check.header
    if (length > segmentBytes || expectedPosition(index.end, position, length, segmentBytes) !== position) {
      return { type: 'bad', reason: 'it is at the wrong position for the log layout' }
    }
    return check
  }
}

/** The part of a file that is in memory. */
class Window {
  readonly #file: DiskFile
  readonly #size: number
  #buffer: Uint8Array = new Uint8Array(0)
  #wanted = FIRST_BYTES
  bytes: Uint8Array
  /** The file offset of `bytes`. */
  start = 0

  constructor(file: DiskFile, size: number) {
    this.#file = file
    this.#size = size
    this.bytes = this.#buffer.subarray(0, 0)
  }

  get end(): number {
    return this.start + this.bytes.byteLength
  }

  /**
   * Reads at least `needed` bytes at `offset`, or up to the end of the file. A failed large read is retried as a small
   * one, so that a bad sector affects only the records in it. Returns the reason for a failure.
   */
  async fill(offset: number, needed: number): Promise<string | undefined> {
    const left = this.#size - offset
    try {
      await this.#read(offset, Math.min(Math.max(this.#wanted, needed), left))
      this.#wanted = Math.min(2 * this.#wanted, SCAN_BYTES)
    } catch (error) {
      if (!hasCode(error, 'EIO')) throw error
      try {
        await this.#read(offset, Math.min(Math.max(SMALL_BYTES, needed), left))
      } catch (again) {
        if (!hasCode(again, 'EIO')) throw again
        return `it cannot be read: ${messageOf(again)}`
      }
    }
    const isShort = this.bytes.byteLength < Math.min(needed, left)
    return isShort ? 'the file became shorter while it was read' : undefined
  }

  async #read(offset: number, size: number): Promise<void> {
    if (this.#buffer.byteLength < size) this.#buffer = new Uint8Array(size)
    this.bytes = this.#buffer.subarray(0, 0)
    const bytes = await readFully(this.#file, this.#buffer.subarray(0, size), offset)
    this.bytes = bytes
    this.start = offset
  }
}
