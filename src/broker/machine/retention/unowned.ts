/**
 * The *unowned* messages of a queue arrived while it had no reader, or were held by its last one. They stay until a reader really consumes them, so the
 * row also records what each reader has read without a jump. A start position, a reset and a seek are jumps.
 *
 * The row records only the ranges that each reader has passed, because a bit for each message would add work to every
 * acknowledgement. The cost is that some consumed messages stay longer than necessary.
 *
 * `apply` cannot evaluate filters. The leader therefore finds the consumed messages (`broker/retention/keeping/unowned-search.ts`), and
 * `releaseKept` removes them from either end of the range. The queue's marks move independently of the range.
 *
 * Unowned row, keyed by u32 queue number: u8 version, then `FIELDS`, with the readings in the order of their readers.
 *
 * A reader proves nothing if its filter changes, if its filter is too long to record, or if it is deleted before the
 * next round. The messages then stay.
 */
import type { QueueOffset } from '../../../base/brand.ts'
import { BytesError, type Writer } from '../../../base/bytes.ts'
import { FLAG, U32, decoded, list32, optional, struct, U64 } from '../../../base/encoding/layout.ts'
import { clipped, type Interval, rangesOutside } from '../../../base/gaps.ts'
import { OFFSET } from '../codec/fields.ts'
import type { OffsetRange, QueueNumber } from '../primitives.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, TABLE_UNOWNED, startKey } from '../rows/tables.ts'

/** A group's id, or the negated id of a forward's target. */
export type ReaderId = number

/** The offsets that one reader has passed in sequence, with its subscription's present filter. */
export interface Reading {
  readonly start: QueueOffset
  /** `undefined` for a cursor or a forward, whose position is the end. Pulls count only up to the stored offset. */
  readonly end: QueueOffset | undefined
  readonly isAfterReset: boolean
}

/** Each period without a reader can add a range. The messages between two ranges were released. */
export const UNOWNED_RANGES_MAX = 16

/** `start` and `end` enclose all ranges. */
export interface UnownedView extends OffsetRange {
  readonly ranges: readonly Interval[]
  readonly readings: ReadonlyMap<ReaderId, Reading>
}

const FIELDS = struct({
  ranges: list32(struct({ start: U64, end: U64 })),
  readings: list32(
    struct({ isForward: FLAG, id: U32, start: OFFSET, end: optional(OFFSET), isAfterReset: FLAG }),
  ),
})

/** Rule: minOffset <= start < end <= nextOffset. */
export class Unowned extends Row implements UnownedView {
  readonly queue: QueueNumber
  /** Rule: there is at least one, they ascend, and no two touch. */
  ranges: readonly Interval[]
  readonly readings = new Map<ReaderId, Reading>()

  constructor(queue: QueueNumber, ranges: readonly Interval[]) {
    super()
    this.queue = queue
    this.ranges = ranges
  }

  get start(): QueueOffset {
    return (this.ranges[0]?.start ?? 0) as QueueOffset
  }

  get end(): QueueOffset {
    return (this.ranges.at(-1)?.end ?? 0) as QueueOffset
  }

  /** A reader's cursor begins at `start`, or jumps there. */
  receiveFrom(rows: RowTracker, reader: ReaderId, start: QueueOffset, isAfterReset = false): void {
    if (start >= this.end) return this.forget(rows, reader)
    this.readings.set(reader, { start, end: undefined, isAfterReset })
    rows.touch(this)
  }

  /** Joins the range to the group's earlier pulls if they touch, and otherwise replaces them. */
  addPulled(rows: RowTracker, reader: ReaderId, pulled: OffsetRange): void {
    const known = this.readings.get(reader)
    let { start, end } = pulled
    if (known?.end !== undefined && start <= known.end && known.start <= end) {
      start = Math.min(start, known.start) as QueueOffset
      end = Math.max(end, known.end) as QueueOffset
    }
    this.readings.set(reader, { start, end, isAfterReset: false })
    rows.touch(this)
  }

  /** A group moves its stored offset. A move past its pulls is a seek, which consumes none of the uncommitted ones. */
  commit(rows: RowTracker, reader: ReaderId, from: QueueOffset | undefined, to: QueueOffset): void {
    const known = this.readings.get(reader)
    // A cursor follows a classic offset, whether or not the client has pulled what it commits.
    if (known?.end === undefined) return this.forget(rows, reader)
    const end = Math.max(known.start, from ?? 0) as QueueOffset
    if (to <= known.end || end >= known.end) return
    this.readings.set(reader, { ...known, end })
    rows.touch(this)
  }

  forget(rows: RowTracker, reader: ReaderId): void {
    if (this.readings.delete(reader)) rows.touch(this)
  }

  override sizeHint(): number {
    return 15 + 16 * this.ranges.length + 23 * this.readings.size
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_UNOWNED).uint32(this.queue)
  }

  override writeValue(into: Writer): void {
    const readings = [...this.readings]
      .sort(([one], [other]) => one - other)
      .map(([reader, reading]) => ({ isForward: reader < 0, id: Math.abs(reader), ...reading }))
    FIELDS.write(into.uint8(ROW_VERSION), { ranges: this.ranges, readings })
  }
}

/** The offsets between a queue's unowned ranges, from `start` on. */
export function releasedAmong(
  { unowned }: { readonly unowned?: UnownedView | undefined },
  start = 0,
): Interval[] {
  return unowned === undefined
    ? []
    : rangesOutside(unowned.ranges, Math.max(start, unowned.start), unowned.end)
}

interface UnownedHolder {
  unowned: Unowned | undefined
}

/** Removes the offsets outside `[start, end)` from a queue's unowned range. */
export function narrowUnowned(rows: RowTracker, queue: UnownedHolder, start: number, end: number): void {
  const { unowned } = queue
  if (unowned === undefined || (start <= unowned.start && end >= unowned.end)) return
  unowned.ranges = clipped(unowned.ranges, start, end)
  if (unowned.ranges.length > 0) return rows.touch(unowned)
  queue.unowned = undefined
  // The queue may get another range before the deletion is written.
  rows.expectKeysAgain()
  rows.remove(unowned)
}

/** Loads a row. Throws `BytesError`. */
export function restoreUnowned(
  rows: RowTracker,
  queues: ReadonlyMap<QueueNumber, UnownedHolder>,
  { key, value }: { readonly key: Uint8Array; readonly value: Uint8Array },
): void {
  const [number, fields] = [decoded(U32, key, 2), decoded(FIELDS, value, 1)]
  const queue = queues.get(number)
  if (queue === undefined) throw new BytesError('unowned messages refer to a missing queue')
  queue.unowned = new Unowned(number, fields.ranges)
  for (const { isForward, id, ...reading } of fields.readings)
    queue.unowned.readings.set(isForward ? -id : id, reading)
  rows.restore(queue.unowned, key, value)
}
