/**
 * The segment files of the log. The log is one byte address space: segment k starts at position k * SEGMENT_BYTES and
 * is stored in `log/<start as 20 digits>.segment`. A record that does not fit into the rest of a segment starts the
 * next one, and so does a record with which the leader closes a segment early. Each record states its position, so the
 * records alone determine the files, which are identical on all members. Files are not preallocated.
 */
import { assert, rethrowInvariant } from '../../../base/assert.ts'
import type { Disk, DiskFile } from '../../../base/ports.ts'
import { Mutex } from '../../../base/tasks/mutex.ts'
import { hasCode } from '../../../store/has-code.ts'

/** Relative to the data directory. */
export const LOG_FOLDER = 'log'

/** Sizes that the layout and its recovery depend on. They never change for a log. */
export interface LogShape {
  readonly segmentBytes: number
  /** The maximum record size, including the header. */
  readonly recordBytesMax: number
  /** The maximum number of bytes written between syncs. Rule: larger than `recordBytesMax`. */
  readonly writeBytesMax: number
}

const NAME = /^(\d{20})\.segment$/
const INDEX_NAME = /^(\d{20})\.index(?:\.new)?$/

/** The path of the segment that starts at `start`. */
export function segmentPath(start: number): string {
  return `${LOG_FOLDER}/${String(start).padStart(20, '0')}.segment`
}

/** The path of the index file of that segment (segment-index.ts). */
export function segmentIndexPath(start: number): string {
  return `${LOG_FOLDER}/${String(start).padStart(20, '0')}.index`
}

/** The start position in a segment's file name; `undefined` for any other file. */
export function segmentStartOf(name: string): number | undefined {
  const digits = NAME.exec(name)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** The start of the segment that holds `position`. */
export function segmentStart(position: number, segmentBytes: number): number {
  return position - (position % segmentBytes)
}

/** The position of a new record of `length` bytes: the log's `end`, or the next segment if it does not fit or `startsSegment`. */
export function placeRecord(
  end: number,
  length: number,
  segmentBytes: number,
  startsSegment = false,
): number {
  assert(length <= segmentBytes, 'a record fits a segment', { length, segmentBytes })
  const used = end % segmentBytes
  const staysInSegment = startsSegment ? used === 0 : used + length <= segmentBytes
  return staysInSegment ? end : end - used + segmentBytes
}

/** The position that a record which states `position` must have, if it follows the log's `end`. */
export function expectedPosition(
  end: number,
  position: number,
  length: number,
  segmentBytes: number,
): number {
  return placeRecord(end, length, segmentBytes, position % segmentBytes === 0)
}

/**
 * The open segment files. Rule: after recovery they are contiguous. Changes run one at a time; reads, and `overwrite` of
 * bytes that are not being changed, may run concurrently.
 */
export class SegmentFiles {
  readonly #disk: Disk
  readonly #shape: LogShape
  /** `undefined` where a file is missing. */
  readonly #files: (DiskFile | undefined)[] = []
  /** The segment number of `#files[0]`. */
  #first: number
  /** The number of reads in progress for each file. */
  readonly #pins = new Map<DiskFile, number>()
  /** Files that were deleted during a read. The last read closes them. */
  readonly #removed = new Set<DiskFile>()
  readonly #overwrites = new Set<Promise<void>>()
  /** The space of deleted files is freed one file at a time. */
  readonly #discards = new Mutex()
  #isClosed = false

  private constructor(disk: Disk, shape: LogShape, start: number) {
    this.#disk = disk
    this.#shape = shape
    this.#first = start / shape.segmentBytes
  }

  /**
   * Opens the segments at or after `start`, a segment boundary. Older ones are left over from an interrupted deletion
   * and are deleted durably. Files that are not segments of this shape are ignored.
   */
  static async open(disk: Disk, shape: LogShape, start = 0): Promise<SegmentFiles> {
    const files = new SegmentFiles(disk, shape, start)
    try {
      for (const name of await disk.list(LOG_FOLDER)) {
        const indexed = INDEX_NAME.exec(name)?.[1]
        if (indexed !== undefined && Number(indexed) < start) await disk.remove(`${LOG_FOLDER}/${name}`)
        const begin = segmentStartOf(name)
        if (begin === undefined || begin % shape.segmentBytes !== 0) continue
        if (begin < start) {
          await files.#remove(begin)
          continue
        }
        const at = begin / shape.segmentBytes - files.#first
        while (files.#files.length < at) files.#files.push(undefined)
        files.#files[at] = await disk.open(segmentPath(begin), { create: false, isDurable: true })
      }
    } catch (error) {
      await files.close()
      throw error
    }
    return files
  }

  /** For the index files beside the segments. */
  get disk(): Disk {
    return this.#disk
  }

  /** The number of segments since position 0, including missing and deleted ones. */
  get count(): number {
    return this.#first + this.#files.length
  }

  /** The file that contains `position`; `undefined` if it is missing or past the last one. */
  at(position: number): DiskFile | undefined {
    return this.#files[Math.floor(position / this.#shape.segmentBytes) - this.#first]
  }

  /** As `at`; the file stays open until it is unpinned, even when it is removed. */
  pin(position: number): DiskFile | undefined {
    const file = this.at(position)
    if (file !== undefined) this.#pins.set(file, (this.#pins.get(file) ?? 0) + 1)
    return file
  }

  async unpin(file: DiskFile): Promise<void> {
    const left = (this.#pins.get(file) ?? 0) - 1
    assert(left >= 0, 'the pin count is not negative')
    if (left > 0) {
      this.#pins.set(file, left)
      return
    }
    this.#pins.delete(file)
    if (this.#removed.delete(file)) this.#discard(file)
  }

  /**
   * Deletes the segments before `start`, oldest first and each durably, so that a crash leaves no gap. Reads in
   * progress continue.
   */
  async dropBelow(start: number): Promise<void> {
    const end = start / this.#shape.segmentBytes
    while (this.#first < end && this.#files.length > 0) {
      const file = this.#files.shift()
      const begin = this.#first * this.#shape.segmentBytes
      this.#first++
      await Promise.allSettled(this.#overwrites)
      await this.#removeIndex(begin)
      if (file === undefined) continue
      await this.#remove(begin)
      if (this.#pins.has(file)) this.#removed.add(file)
      else this.#discard(file)
    }
  }

  /** Never awaited, even by `close`, and may fail: the OS frees any remaining space when the process exits. */
  #discard(file: DiskFile): void {
    void this.#discards.run(() => file.discard()).catch(rethrowInvariant)
  }

  /** The file may be deleted concurrently, or still have its temporary name (segment-index.ts). */
  async #removeIndex(start: number): Promise<void> {
    const path = segmentIndexPath(start)
    for (const one of [path, `${path}.new`]) {
      try {
        await this.#disk.remove(one)
      } catch (error) {
        if (!hasCode(error, 'ENOENT')) throw error
      }
    }
  }

  async #remove(start: number): Promise<void> {
    await this.#disk.remove(segmentPath(start))
    await this.#disk.syncFolder(LOG_FOLDER)
  }

  /** Writes chunks within one segment. Resolves when they, and a new segment's directory entry, are durable. */
  async write(chunks: readonly Uint8Array[], position: number): Promise<void> {
    const offset = position % this.#shape.segmentBytes
    const existing = this.at(position)
    if (existing !== undefined) {
      await existing.write(chunks, offset)
      return
    }
    assert(position === this.count * this.#shape.segmentBytes, 'segments follow without a gap', {
      position,
    })
    const file = await this.#disk.open(segmentPath(position), { create: true, isDurable: true })
    this.#files.push(file)
    await file.write(chunks, offset)
    await this.#disk.syncFolder(LOG_FOLDER)
  }

  /**
   * Durably overwrites bytes within one segment, and creates the file if it is missing. A segment that retention has
   * deleted is skipped. It opens its own handle, because the kernel reports a failed sync once per handle, and the
   * appending handle must see the error too.
   */
  async overwrite(bytes: Uint8Array, position: number): Promise<void> {
    await this.#withSegmentPinned(position, () => this.#overwrite(bytes, position))
  }

  /** Durably deletes the index file of the segment at `position`, so that the next startup scans the segment. */
  async dropIndex(position: number): Promise<void> {
    const start = segmentStart(position, this.#shape.segmentBytes)
    await this.#withSegmentPinned(position, async () => {
      await this.#removeIndex(start)
      await this.#disk.syncFolder(LOG_FOLDER)
    })
  }

  /** Runs `run` unless the segment has been deleted, and delays its deletion until `run` finishes. */
  async #withSegmentPinned(position: number, run: () => Promise<void>): Promise<void> {
    if (position < this.#first * this.#shape.segmentBytes) return
    const work = run()
    this.#overwrites.add(work)
    try {
      await work
    } finally {
      this.#overwrites.delete(work)
    }
  }

  async #overwrite(bytes: Uint8Array, position: number): Promise<void> {
    const start = segmentStart(position, this.#shape.segmentBytes)
    const isNew = this.at(position) === undefined
    const file = await this.#disk.open(segmentPath(start), { create: isNew, isDurable: true })
    let keep = false
    try {
      await file.write([bytes], position - start)
      if (isNew) {
        await this.#disk.syncFolder(LOG_FOLDER)
        this.#files[start / this.#shape.segmentBytes - this.#first] = file
        keep = true
      }
    } finally {
      if (!keep) await file.close()
    }
  }

  /** Durably truncates one segment at `position`. Bytes after this position belong to no record. */
  async trim(position: number): Promise<void> {
    const file = this.at(position)
    if (file === undefined) return
    await file.truncate(position % this.#shape.segmentBytes)
    await file.sync()
  }

  /**
   * Durably truncates the log at `end`. Segments, including one left empty, are deleted newest first and each durably,
   * so that a crash leaves no gap. The last file shrinks in steps, because a crash may leave zeros from the step's
   * start to the old end. These zeros and the partial record before them must fit one write, or recovery would not
   * accept them as a torn tail.
   */
  async truncate(end: number): Promise<void> {
    // A repair in progress may target the truncated range.
    while (this.#overwrites.size > 0) await Promise.allSettled(this.#overwrites)
    const keep = Math.ceil(end / this.#shape.segmentBytes)
    while (this.count > keep && this.#files.length > 0) {
      const file = this.#files.pop()
      if (file === undefined) continue
      await file.close()
      await this.#remove(this.count * this.#shape.segmentBytes)
    }
    const last = this.#files.at(-1)
    if (last === undefined) return
    const wanted = end - (this.count - 1) * this.#shape.segmentBytes
    const step = this.#shape.writeBytesMax - this.#shape.recordBytesMax
    let size = await last.size()
    assert(wanted <= size, 'truncation does not extend the log', { wanted, size })
    do {
      size = Math.max(wanted, size - step)
      await last.truncate(size)
      await last.sync()
    } while (size > wanted)
  }

  /** Once closed, no position has a file. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  async close(): Promise<void> {
    this.#isClosed = true
    for (const file of this.#files.splice(0)) await file?.close()
  }
}
