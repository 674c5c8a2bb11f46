/**
 * The points at which this group's log has forked. Only the founders of a successor cluster find them in their data
 * directories, so the log carries them to the members that join later. Nothing in `apply` depends on them.
 *
 * Fork row, the only one of its table: u8 version, `FORKS`.
 */
import { millis, type Millis } from '../../../../base/brand.ts'
import type { Writer } from '../../../../base/bytes.ts'
import {
  converted,
  decoded,
  type Layout,
  list,
  NUMBER,
  optional,
  struct,
} from '../../../../base/encoding/layout.ts'
import { Row, type RowTracker } from '../../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_FORKS } from '../../rows/tables.ts'

export interface Fork {
  /** The last entry before the fork. */
  readonly index: number
  /** The log time of that entry. */
  readonly time: Millis
  readonly timeWithLeader: number
  /** The earliest log time at which another branch may have left this log. Rule: at most `time`, unless log time was set back. */
  readonly branchTime: Millis
  /** Until when another site may have served such a branch, on the `timeWithLeader` clock; `undefined` while it still may, and 0 without such a site. */
  readonly otherSiteUntil: number | undefined
}

/** Replaces the recorded forks. */
export interface SetForks {
  readonly type: 'setForks'
  /** Oldest first. */
  readonly forks: readonly Fork[]
}

const TIME: Layout<Millis> = converted(NUMBER, (time: Millis): number => time, millis)

export const FORKS: Layout<readonly Fork[]> = list(
  struct<Fork>({
    index: NUMBER,
    time: TIME,
    timeWithLeader: NUMBER,
    branchTime: TIME,
    otherSiteUntil: optional(NUMBER),
  }),
)

export class ForkTable extends Row {
  forks: readonly Fork[] = []
  readonly #rows: RowTracker

  constructor(rows: RowTracker) {
    super()
    this.#rows = rows
  }

  set({ forks }: SetForks): void {
    this.forks = forks
    this.#rows.touch(this)
  }

  /** Loads the row. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    this.forks = decoded(FORKS, value, 1)
    this.#rows.restore(this, key, value)
  }

  override sizeHint(): number {
    return 8 + 41 * this.forks.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_FORKS)
  }

  override writeValue(into: Writer): void {
    FORKS.write(into.uint8(ROW_VERSION), this.forks)
  }
}
