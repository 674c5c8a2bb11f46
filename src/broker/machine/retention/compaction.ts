/**
 * Marks a rise of the floor as a compaction: every message below it is moved, and none expires. The mark is replicated,
 * so that a leader that finds the rise unfinished does not complete it as retention would.
 *
 * Command 102 compact: u64 position. Compaction row: u8 version, u64 position.
 */
import type { LogPosition } from '../../../base/brand.ts'
import { Reader, type Writer } from '../../../base/bytes.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_COMPACTION } from '../rows/tables.ts'

/** Raises the rising floor for a compaction. A `floor` command completes the rise. */
export interface Compact {
  readonly type: 'compact'
  readonly position: LogPosition
}

/** The target of the latest compaction, as a row that exists from the first one on. */
export class CompactionRow extends Row {
  /** Rule: at most the rising floor. */
  position = 0 as LogPosition

  set(rows: RowTracker, position: LogPosition): void {
    this.position = position
    rows.touch(this)
  }

  /** Loads the row. Throws `BytesError`. */
  restore(rows: RowTracker, key: Uint8Array, value: Uint8Array): void {
    new Reader(key, 2).end()
    const reader = new Reader(value, 1)
    this.position = reader.uint64() as LogPosition
    reader.end()
    rows.restore(this, key, value)
  }

  override sizeHint(): number {
    return 11
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_COMPACTION)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint64(this.position)
  }
}
