/**
 * The grace period of the levels below `OVERDUE_LEVEL`, during which the entries of ledgers do not expire. It begins with the entry
 * that reveals an outage, which is log time without a leader (`pausedMs`), and lasts until the time that `setGrace` records.
 *
 * Grace row: u8 version, u64 reviewed paused ms, u64 ends at.
 */
import { Reader, type Writer } from '../../../base/bytes.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_GRACE } from '../rows/tables.ts'

/** The leader's latest decision. */
export interface Grace {
  /** The value of `pausedMs` that the decision covers. */
  readonly reviewedPausedMs: number
  /** When expiry resumes, on the `timeWithLeader` clock, so a further outage does not consume the grace period. */
  readonly endsAt: number
}

/** Replaces the decision. */
export interface SetGrace extends Grace {
  readonly type: 'setGrace'
}

/** The decision as a row, which exists from the first `setGrace` on. */
export class GraceRow extends Row implements Grace {
  reviewedPausedMs = 0
  endsAt = 0

  /** Applies `setGrace`. */
  set(rows: RowTracker, { reviewedPausedMs, endsAt }: Grace): void {
    this.reviewedPausedMs = reviewedPausedMs
    this.endsAt = endsAt
    rows.touch(this)
  }

  /** Loads the row. Throws `BytesError`. */
  restore(rows: RowTracker, key: Uint8Array, value: Uint8Array): void {
    new Reader(key, 2).end()
    const reader = new Reader(value, 1)
    const [reviewedPausedMs, endsAt] = [reader.uint64(), reader.uint64()]
    reader.end()
    this.reviewedPausedMs = reviewedPausedMs
    this.endsAt = endsAt
    rows.restore(this, key, value)
  }

  override sizeHint(): number {
    return 19
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_GRACE)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint64(this.reviewedPausedMs).uint64(this.endsAt)
  }
}
