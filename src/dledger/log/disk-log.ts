/**
 * Executes truncations and appends on disk; each is durable when it resolves. It tracks byte positions, not indexes.
 * Rule: one call at a time; the synced mark is never above the durable end.
 */
import { assert } from '../../base/assert.ts'
import { type LogIndex, type LogPosition, logPosition } from '../../base/brand.ts'
import type { LogRecord } from './files/record-codec.ts'
import { expectedPosition, type LogShape, type SegmentFiles } from './files/segment.ts'
import type { SyncedMark } from './files/synced-mark.ts'

/** A truncation of the in-memory log. Pass it to `LogStore.write` exactly once, in order. */
export interface LogCut {
  readonly index: LogIndex
  /** The end of the last retained record. */
  readonly position: LogPosition
}

/** The changes of one Raft `Write`: first the truncation, then the records. */
export interface LogChange {
  readonly cut: LogCut | null
  readonly records: readonly LogRecord[]
}

/**
 * Merges consecutive changes into one truncation and one append, omitting records that a later change truncates.
 * `cutAt` is the position to truncate to first, or `null`.
 */
export function mergeChanges(changes: readonly LogChange[]): {
  readonly cutAt: LogPosition | null
  readonly records: readonly LogRecord[]
} {
  let cutAt: LogPosition | null = null
  const records: LogRecord[] = []
  for (const { cut, records: added } of changes) {
    if (cut !== null) {
      while ((records.at(-1)?.position ?? -1) >= cut.position) records.pop()
      if (cutAt === null || cut.position < cutAt) cutAt = cut.position
    }
    for (const record of added) records.push(record)
  }
  return { cutAt, records }
}

export class DiskLog {
  /** For reads below `end`. */
  readonly files: SegmentFiles
  readonly #mark: SyncedMark
  readonly #shape: LogShape
  #end: LogPosition

  /** `end` is where the durable log ends. */
  constructor(files: SegmentFiles, mark: SyncedMark, end: LogPosition, shape: LogShape) {
    this.files = files
    this.#mark = mark
    this.#shape = shape
    this.#end = end
  }

  /** Everything below is durable. It decreases as soon as a truncation starts. */
  get end(): LogPosition {
    return this.#end
  }

  /** Truncates durably at `position`. The mark is lowered first, so that it never exceeds the log's end. */
  async cut(position: LogPosition): Promise<void> {
    assert(position <= this.#end, 'the truncation point is within the log', { position, end: this.#end })
    this.#end = position
    await this.#mark.set(position)
    await this.files.truncate(position)
  }

  /** Appends records that continue the log. A full segment is durable before the next one is created. */
  async append(records: readonly LogRecord[]): Promise<void> {
    const { segmentBytes, recordBytesMax, writeBytesMax } = this.#shape
    let group: Uint8Array[] = []
    let start: number = this.#end
    let end: number = this.#end
    for (const record of records) {
      const { size, position } = record
      assert(
        position === expectedPosition(end, position, size, segmentBytes),
        'a record is written at the end of the log',
        {
          position,
          end,
        },
      )
      assert(size <= recordBytesMax, 'the record size is within the limit', { size })
      const rolls = position % segmentBytes === 0
      if (rolls || end - start + size > writeBytesMax) {
        await this.#writeGroup(group, start, end)
        group = []
        start = position
      }
      group.push(record.bytes)
      end = position + size
    }
    await this.#writeGroup(group, start, end)
  }

  async close(): Promise<void> {
    try {
      await this.#mark.close()
    } finally {
      await this.files.close()
    }
  }

  async #writeGroup(group: readonly Uint8Array[], start: number, end: number): Promise<void> {
    if (group.length === 0) return
    await this.files.write(group, start)
    this.#end = logPosition(end)
    this.#mark.advance(this.#end)
  }
}
