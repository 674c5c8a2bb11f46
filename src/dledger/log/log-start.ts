/** Tracks the start of this member's log and deletes its oldest segments. */
import { assert } from '../../base/assert.ts'
import { type LogIndex, logIndex, type LogPosition } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Disk } from '../../base/ports.ts'
import { hasCode } from '../../store/has-code.ts'
import type { FailStop } from './fail-stop.ts'
import { type LogBase, writeLogBase } from './log-base.ts'
import type { RecordIndex } from './log-index.ts'
import type { LogReader } from './log-reader.ts'
import { type LogShape, type SegmentFiles, segmentStart } from './files/segment.ts'

export interface LogStartParts {
  readonly disk: Disk
  readonly index: RecordIndex
  readonly reader: LogReader
  readonly files: SegmentFiles
  readonly shape: LogShape
  readonly failStop: FailStop
  /** Everything below this position is durable. */
  readonly durableEnd: () => number
}

export class LogStart {
  readonly #log: LogStartParts

  constructor(log: LogStartParts) {
    this.#log = log
  }

  /** The position range of the in-memory log, and its segment size. */
  get span(): { readonly start: LogPosition; readonly end: LogPosition; readonly segmentBytes: number } {
    const { index, shape } = this.#log
    return { start: index.base.position, end: index.end, segmentBytes: shape.segmentBytes }
  }

  /** See `RecordIndex.bytesBefore`. A difference of positions is no size, because a segment can be closed early. */
  bytesBefore(position: number): number {
    return this.#log.index.bytesBefore(position)
  }

  /** The size of the log from a position to its end. */
  bytesFrom(position: number): number {
    return this.bytesBefore(this.#log.index.end) - this.bytesBefore(position)
  }

  get base(): LogBase {
    return this.#log.index.base
  }

  /** The sizes with which the log was created. */
  get shape(): LogShape {
    return this.#log.shape
  }

  /**
   * The end of the record, or the start of the log for a deleted one. `index` must not exceed the last index. For an
   * applied record whose index page is not in memory, the result may be an earlier position in the same segment.
   */
  endOf(index: LogIndex): LogPosition {
    return this.#log.index.endAtLeast(Math.max(index, this.#log.index.base.index))
  }

  /** The first retained record in the segment of `position` or a later one; `lastIndex + 1` if there is none. */
  firstOfSegment(position: LogPosition): LogIndex {
    return this.#log.index.firstOfSegmentFrom(segmentStart(position, this.#log.shape.segmentBytes))
  }

  /** The first retained record that starts at or after `position`; `lastIndex + 1` if there is none. */
  async firstFrom(position: LogPosition): Promise<LogIndex> {
    const { index, reader, shape } = this.#log
    const first = position % shape.segmentBytes === 0 ? undefined : index.pageAt(position)
    if (first === undefined) return index.firstOfSegmentFrom(position)
    const page = await reader.pageOf(first)
    const holder = page.indexAt(position)
    return logIndex(page.positionOf(holder) === position ? holder : holder + 1)
  }

  /** Whether a whole segment is below `position`, so that `dropBelow` would delete it. */
  canDropBelow(position: LogPosition): boolean {
    return segmentStart(position, this.#log.shape.segmentBytes) > this.#log.index.base.position
  }

  /**
   * Durably deletes the segments entirely below `position`, oldest first, after persisting the new base. Reads in
   * progress continue; later reads of deleted data are refused. Everything below `position` must be committed and
   * durably applied. Rejects with ENOSPC, without effect, if there is no space for the new base, and otherwise with
   * STORAGE_FAILED. One call at a time.
   */
  async dropBelow(position: LogPosition): Promise<void> {
    const { disk, index, files, shape, failStop, durableEnd } = this.#log
    failStop.check()
    if (!this.canDropBelow(position)) return
    assert(position <= durableEnd(), 'the prefix to delete is durable', { position })
    try {
      const base = index.baseAt(segmentStart(position, shape.segmentBytes))
      await writeLogBase(disk, base)
      index.dropBelow(base)
      await files.dropBelow(base.position)
    } catch (error) {
      if (hasCode(error, 'ENOSPC')) throw error
      throw failStop.fail('removing segments', error)
    }
  }

  /** The error for a read below the start of the log. */
  gone(what: string): BrokerError {
    const start = this.#log.index.base.position
    return new BrokerError('CANCELLED', `The log begins at position ${start} now; ${what} is gone.`)
  }
}
