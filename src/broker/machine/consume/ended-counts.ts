/**
 * The replicated counts of the messages that have ended for a consumer group, by reason.
 *
 * Row, keyed by u32 group id: u8 version, then a u64 for each of `END_REASONS`.
 */
import { Reader, type Writer } from '../../../base/bytes.ts'
import type { GroupId } from '../primitives.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_ENDED_COUNTS } from '../rows/tables.ts'

/**
 * `filtered`: the group's own subscription did not match. `expired`: the time to live ended. `skipped`: an operator or
 * a client asked for it. `lost`: retention deleted the message. Rule: the order is part of the row.
 */
const END_REASONS = ['acknowledged', 'filtered', 'deadLettered', 'expired', 'skipped', 'lost'] as const
export type EndReason = (typeof END_REASONS)[number]

/** The reasons for which a delivery can be settled. Rule: the index is stored in claim rows and commands. */
export const SETTLE_REASONS = ['acknowledged', 'expired', 'filtered', 'skipped'] as const
export type SettleReason = (typeof SETTLE_REASONS)[number]

export class EndedCounts extends Row {
  readonly groupId: GroupId
  readonly counts: Record<EndReason, number> = {
    acknowledged: 0,
    filtered: 0,
    deadLettered: 0,
    expired: 0,
    skipped: 0,
    lost: 0,
  }

  constructor(groupId: GroupId) {
    super()
    this.groupId = groupId
  }

  override sizeHint(): number {
    return 7 + 8 * END_REASONS.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_ENDED_COUNTS).uint32(this.groupId)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION)
    for (const reason of END_REASONS) into.uint64(this.counts[reason])
  }

  /** Loads the row. Throws `BytesError`. */
  restore(rows: RowTracker, key: Uint8Array, valueBytes: Uint8Array): void {
    const value = new Reader(valueBytes, 1)
    for (const reason of END_REASONS) this.counts[reason] = value.uint64()
    value.end()
    rows.restore(this, key, valueBytes)
  }
}
