/** Verifies rows read from the table store against the in-memory state of a state machine. */
import type { LogIndex } from './brand.ts'

/** The digest of all rows after one entry. */
export interface IndexedDigest {
  readonly index: LogIndex
  readonly digest: string
}

/** `obsolete`: the machine has no such row. `mismatch`: it has one, and the value is different or missing. */
export type RowVerdict = 'intact' | 'obsolete' | 'mismatch'

/** The number of rows with `start <= key < end`. */
export interface RangeCount {
  readonly start: Uint8Array
  readonly end: Uint8Array
  readonly count: number
}

/** Computes the digest of a stream of rows in constant memory. */
export interface RowDigester {
  add(key: Uint8Array, value: Uint8Array): void
  /** Whether the rows added are exactly those of that state. */
  matches(expected: IndexedDigest): boolean
}

/** Every answer describes the machine as it is now, so it holds for the table store once all changes are drained. */
export interface RowAudit {
  /** All rows of the machine have `start <= key < end`. */
  readonly keys: { readonly start: Uint8Array; readonly end: Uint8Array }
  /** Checks a row of a table that is read at run time. `value` is `undefined` when the store has no such row. */
  check(key: Uint8Array, value: Uint8Array | undefined): RowVerdict
  /**
   * Ascending, disjoint ranges that hold all rows from `start` to the end of its table. The first range may begin before
   * `start`. The counts are those at the time of the call.
   */
  census(start: Uint8Array): Iterator<RangeCount, undefined>
  digester(): RowDigester
}
