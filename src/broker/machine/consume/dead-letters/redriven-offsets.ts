/**
 * The dead letters of a queue that were redriven ahead of older ones. A queue loses messages only at its start, so they keep
 * their offsets until the minimum offset reaches them.
 *
 * Redriven row: u8 version, u32 count, a u64 offset each, ascending.
 */
import { BytesError, Reader, type Writer } from '../../../../base/bytes.ts'
import type { QueueNumber } from '../../commands.ts'
import { Row, type RowTracker } from '../../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_REDRIVEN } from '../../rows/tables.ts'

const NONE: ReadonlySet<number> = new Set()

class RedrivenRow extends Row {
  readonly queue: QueueNumber
  /** Rule: not empty. Between commands, each is above the queue's minimum offset and below its end. */
  readonly offsets = new Set<number>()

  constructor(queue: QueueNumber) {
    super()
    this.queue = queue
  }

  override sizeHint(): number {
    return 11 + 8 * this.offsets.size
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_REDRIVEN).uint32(this.queue)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint32(this.offsets.size)
    for (const offset of [...this.offsets].sort((one, other) => one - other)) into.uint64(offset)
  }
}

export class RedrivenOffsets {
  readonly #rows: RowTracker
  readonly #byQueue = new Map<QueueNumber, RedrivenRow>()

  constructor(rows: RowTracker) {
    this.#rows = rows
  }

  of(queue: QueueNumber): ReadonlySet<number> {
    return this.#byQueue.get(queue)?.offsets ?? NONE
  }

  queues(): Iterable<QueueNumber> {
    return this.#byQueue.keys()
  }

  add(queue: QueueNumber, offset: number): void {
    const row = this.#byQueue.get(queue) ?? new RedrivenRow(queue)
    this.#byQueue.set(queue, row)
    row.offsets.add(offset)
    this.#rows.touch(row)
  }

  /** Forgets the offsets before `end`, from `start` on. */
  dropBelow(queue: QueueNumber, end: number, start = 0): void {
    const row = this.#byQueue.get(queue)
    if (row === undefined) return
    for (const offset of row.offsets) if (offset >= start && offset < end) row.offsets.delete(offset)
    if (row.offsets.size > 0) return this.#rows.touch(row)
    this.#byQueue.delete(queue)
    this.#rows.expectKeysAgain()
    this.#rows.remove(row)
  }

  /** Loads a row. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    const keyReader = new Reader(key, 2)
    const row = new RedrivenRow(keyReader.uint32())
    const reader = new Reader(value, 1)
    for (let left = reader.uint32(); left > 0; left--) row.offsets.add(reader.uint64())
    keyReader.end()
    reader.end()
    if (row.offsets.size === 0) throw new BytesError('a list of redriven offsets is empty')
    this.#byQueue.set(row.queue, row)
    this.#rows.restore(row, key, value)
  }
}
