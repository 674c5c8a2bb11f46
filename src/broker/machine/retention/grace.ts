/**
 * The grace period after an outage, during which nothing is deleted by age. An outage is log time without a leader
 * (`pausedMs`): downtime, the age of a restored backup, or a forward step of all clocks.
 *
 * Expiry is suspended from the entry that reveals an outage, so no command can run ahead of the protection. The leader
 * then decides from its configuration how long the grace period lasts, and records that with `setGrace`.
 *
 * Grace row: u8 version, u64 reviewed paused ms, u64 ends at.
 */
import { Reader, type Writer } from '../../../base/bytes.ts'
import { OUTAGE_MS_MIN } from '../../../base/limits.ts'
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

/** The outage that no decision covers yet; 0 while it is shorter than `OUTAGE_MS_MIN`. */
export function unreviewedOutageMs(grace: Grace, pausedMs: number): number {
  const outageMs = pausedMs - grace.reviewedPausedMs
  return outageMs >= OUTAGE_MS_MIN ? outageMs : 0
}

/** Whether deletion by age is suspended at `timeWithLeader`, after `pausedMs` without a leader. */
export function isExpirySuspended(grace: Grace, timeWithLeader: number, pausedMs: number): boolean {
  return unreviewedOutageMs(grace, pausedMs) > 0 || timeWithLeader < grace.endsAt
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
