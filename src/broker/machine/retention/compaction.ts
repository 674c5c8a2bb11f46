/**
 * Marks a rise of the floor as a compaction: every message below it is moved, and none expires. The mark is replicated,
 * so that a leader that finds the rise unfinished does not complete it as retention would.
 *
 * Compaction row: u8 version, u64 position, then to its end for each segment with copies: u64 position, u64 bytes.
 *
 * The row also has the size of the copies in each segment. `retention.bytes` leaves them out, or they would push the
 * messages that were not moved out of the log early.
 */
import type { LogPosition } from '../../../base/brand.ts'
import { Reader, type Writer } from '../../../base/bytes.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_COMPACTION } from '../rows/tables.ts'

/** Raises the rising floor for a compaction. A `floor` or `passFloor` command completes the rise. */
export interface Compact {
  readonly type: 'compact'
  readonly position: LogPosition
}

/** Raises the floor and drops no message. The leader has moved everything that is needed from below the position. */
export interface PassFloor {
  readonly type: 'passFloor'
  readonly position: LogPosition
}

/** What compactions appended to one segment, and the position of the first copy there. */
interface Copies {
  readonly position: number
  bytes: number
}

/** The target of the latest compaction and the copies in the log, as a row that exists from the first one on. */
export class CompactionRow extends Row {
  /** Rule: at most the rising floor. */
  position = 0 as LogPosition
  /** Rule: ascending. */
  #copies: Copies[] = []

  set(rows: RowTracker, position: LogPosition): void {
    this.position = position
    this.#copies = this.#copies.filter((copies) => copies.position >= position)
    rows.touch(this)
  }

  /** Records copies at the end of the log. */
  addCopies(rows: RowTracker, position: number, bytes: number, segmentBytes: number): void {
    const last = this.#copies.at(-1)
    const segmentStart = position - (position % segmentBytes)
    if (last !== undefined && last.position >= segmentStart) last.bytes += bytes
    else this.#copies.push({ position, bytes })
    rows.touch(this)
  }

  copiedBytesFrom(position: number): number {
    return this.#copies.reduce((sum, copies) => (copies.position >= position ? sum + copies.bytes : sum), 0)
  }

  /** Loads the row. Throws `BytesError`. */
  restore(rows: RowTracker, key: Uint8Array, value: Uint8Array): void {
    new Reader(key, 2).end()
    const reader = new Reader(value, 1)
    this.position = reader.uint64() as LogPosition
    while (reader.left > 0) this.#copies.push({ position: reader.uint64(), bytes: reader.uint64() })
    rows.restore(this, key, value)
  }

  override sizeHint(): number {
    return 11 + 16 * this.#copies.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_COMPACTION)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint64(this.position)
    for (const { position, bytes } of this.#copies) into.uint64(position).uint64(bytes)
  }
}
