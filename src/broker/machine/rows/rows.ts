/**
 * Tracks the machine's rows: which have changed, what each contributes to the digest, and which writes the next drain
 * returns. Rows are encoded only here, and never while an entry is being applied.
 *
 * Guarantees: there is at most one write per key between two `take` calls; a row that is created and deleted in between
 * is never written; the digest depends only on the state, not on when `settle` or `take` were called.
 */
import type { LogPosition, QueueOffset } from '../../../base/brand.ts'
import { Writer } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import { DEFERRED_DELETES_MAX, UNSETTLED_ROWS_MAX } from '../../../base/limits.ts'
import type { KvWrite } from '../../../base/ports.ts'
import { DigestSum, laneA, laneB } from './digest.ts'

/** Rows are encoded into shared buffers of this size, because allocating one per row costs more than encoding it. */
const BUFFER_BYTES = 64 * 1024
/** The approximate length of a key. */
const KEY_BYTES = 24

/** An object that is stored as one row of a table. */
export abstract class Row {
  /** The row's current contribution to the digest; 0 until it is first settled. */
  laneA = 0
  laneB = 0
  /** The row exists in the table, possibly with a pending deletion. */
  saved = false
  /** The row is in the list of changed rows. */
  changed = false
  /** The row is permanently deleted. */
  gone = false
  /** The index of the row's pending write; -1 without one. */
  pendingAt = -1

  /** The approximate size of key and value in bytes. */
  abstract sizeHint(): number
  abstract writeKey(into: Writer): void
  abstract writeValue(into: Writer): void

  /** Called when the row's contribution to the digest changes. */
  lanesMoved(_deltaA: number, _deltaB: number): void {}

  /** Called when `take` has returned the row's current content for writing. */
  handedOut(): void {}
}

/** Called inside `apply` for each pointer that enters a queue. It must not throw or read the machine. */
export type AppendListener = (
  queue: number,
  offset: QueueOffset,
  pointer: { readonly position: LogPosition; readonly size: number; readonly tagHash: number },
) => void

interface Pending {
  readonly row: Row | undefined
  write: KvWrite | undefined
}

/** Owns the list of changed rows and the digest. */
export class RowTracker {
  readonly digest = new DigestSum()
  /** Told of each pointer that is added to a page row. */
  onAppend: AppendListener | undefined
  #changed: Row[] = []
  #pending: Pending[] = []
  #mayRepeatKeys = false
  #isDrainDue = false
  readonly #deferred = new Set<Iterator<Uint8Array, undefined>>()
  #writer = new Writer(BUFFER_BYTES)

  /** Whether `take` should be called immediately. */
  get isDrainDue(): boolean {
    return this.#isDrainDue
  }

  /** Whether `take` has deletions to return even if no row changes. */
  get hasDeferredDeletes(): boolean {
    return this.#deferred.size > 0
  }

  /** Asks for an early drain when many rows have changed and more will follow, to avoid one very large write. */
  requestDrain(): void {
    this.#isDrainDue = true
  }

  /** Declares that, until the next `take`, new rows may reuse the keys of removed rows. */
  expectKeysAgain(): void {
    this.#mayRepeatKeys = true
  }

  /** Marks a row as new or changed. */
  touch(row: Row): void {
    if (row.changed) return
    row.changed = true
    this.#changed.push(row)
  }

  /** Deletes a row. The object must not be used again. */
  remove(row: Row): void {
    row.gone = true
    this.touch(row)
  }

  /**
   * Deletes rows, most of which no longer have an object. `sum` is their total contribution to the digest. `unwritten`
   * must include those that have not been written yet.
   */
  removeMany(sum: DigestSum, unwritten: Iterable<Row>, keys: readonly Uint8Array[]): void {
    this.digest.move(-sum.a, -sum.b)
    for (const row of unwritten) {
      const pending = this.#pending[row.pendingAt]
      if (pending !== undefined) pending.write = undefined
      forget(row)
    }
    for (const key of keys) this.#pending.push({ row: undefined, write: { key, value: null } })
  }

  /**
   * Deletes rows that no longer count toward the digest, at most `DEFERRED_DELETES_MAX` per `take`. Their keys are
   * never reused. Readers of the tables must recognise such rows, and pass them here again after a restart.
   */
  deleteLater(keys: Iterator<Uint8Array, undefined>): void {
    this.#deferred.add(keys)
  }

  /** Encodes every changed row and updates the digest. */
  settle(): void {
    const rows = this.#changed
    if (rows.length === 0) return
    this.#changed = []
    for (const row of rows) {
      row.changed = false
      if (row.gone) this.#settleGone(row)
      else this.#settleValue(row)
    }
  }

  /** Settles early if enough rows have changed that a later `settle` would stall the member. */
  settleIfMany(): void {
    if (this.#changed.length >= UNSETTLED_ROWS_MAX) this.settle()
  }

  /** Registers a row that was loaded from a table. */
  restore(row: Row, key: Uint8Array, value: Uint8Array): void {
    const crc = crc32(value, crc32(key))
    row.saved = true
    this.#moveLanes(row, laneA(crc), laneB(crc, key.byteLength + value.byteLength))
  }

  /** Adds loaded rows that have no object to the digest. */
  restoreSum(sum: DigestSum): void {
    this.digest.move(sum.a, sum.b)
  }

  /** Settles, and returns all writes since the last call. */
  take(): KvWrite[] {
    this.settle()
    const writes: KvWrite[] = []
    for (const { row, write } of this.#pending) {
      if (row !== undefined) {
        row.pendingAt = -1
        row.saved = !row.gone
        row.handedOut()
      }
      if (write !== undefined) writes.push(write)
    }
    this.#pending = []
    this.#isDrainDue = false
    this.#takeDeferred(writes)
    if (!this.#mayRepeatKeys) return writes
    this.#mayRepeatKeys = false
    return lastOfEachKey(writes)
  }

  #takeDeferred(writes: KvWrite[]): void {
    const end = writes.length + DEFERRED_DELETES_MAX
    for (const keys of this.#deferred) {
      for (let key = keys.next().value; key !== undefined; key = keys.next().value) {
        if (writes.push({ key, value: null }) === end) return
      }
      this.#deferred.delete(keys)
    }
  }

  #settleValue(row: Row): void {
    const writer = this.#room(row.sizeHint())
    const start = writer.length
    row.writeKey(writer)
    const keyBytes = writer.length - start
    row.writeValue(writer)
    const bytes = writer.since(start)
    const crc = crc32(bytes)
    this.#moveLanes(row, laneA(crc), laneB(crc, bytes.byteLength))
    this.#put(row, { key: bytes.subarray(0, keyBytes), value: bytes.subarray(keyBytes) })
  }

  #settleGone(row: Row): void {
    this.#moveLanes(row, 0, 0)
    if (row.saved) {
      const writer = this.#room(KEY_BYTES)
      const start = writer.length
      row.writeKey(writer)
      this.#put(row, { key: writer.since(start), value: null })
      row.saved = false
    } else if (row.pendingAt >= 0) {
      const pending = this.#pending[row.pendingAt]
      if (pending !== undefined && pending.write?.value !== null) pending.write = undefined
    }
  }

  /** A writer with room for about `bytes` more bytes. */
  #room(bytes: number): Writer {
    const isFull = this.#writer.length + bytes > BUFFER_BYTES
    if (isFull) this.#writer = new Writer(Math.max(BUFFER_BYTES, bytes))
    return this.#writer
  }

  #put(row: Row, write: KvWrite): void {
    const pending = this.#pending[row.pendingAt]
    if (pending === undefined) {
      row.pendingAt = this.#pending.length
      this.#pending.push({ row, write })
    } else {
      pending.write = write
    }
  }

  #moveLanes(row: Row, a: number, b: number): void {
    const deltaA = a - row.laneA
    const deltaB = b - row.laneB
    row.laneA = a
    row.laneB = b
    this.digest.move(deltaA, deltaB)
    row.lanesMoved(deltaA, deltaB)
  }
}

/** Resets a row that `removeMany` deletes by its key, so that settling it has no effect. */
function forget(row: Row): void {
  row.gone = true
  row.saved = false
  row.laneA = 0
  row.laneB = 0
}

/** Keeps only the last write to each key. */
function lastOfEachKey(writes: readonly KvWrite[]): KvWrite[] {
  const byKey = new Map<string, KvWrite>()
  for (const write of writes) byKey.set(String.fromCharCode(...write.key), write)
  return [...byKey.values()]
}
