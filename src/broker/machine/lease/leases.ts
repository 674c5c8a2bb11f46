/**
 * Named deadlines on the `MachineState.timeWithLeader` clock, so a leader change does not restart them and an outage does not
 * consume them. A name is opaque here and refers to no other row; the feature that uses it defines what expiry means.
 *
 * Lease row, under its name: u8 version, u64 expires at.
 */
import { assert } from '../../../base/assert.ts'
import { Reader, type Writer } from '../../../base/bytes.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_LEASE } from '../rows/tables.ts'

/** The lease of a broker group's route grace period, and the prefix of those of topics (`route-grace.ts`). */
export const ROUTE_GRACE_LEASE = 'route-grace'

/** Extends the named leases to at least `ttlMs` from now. A `ttlMs` of 0 instead deletes the named leases that have expired. */
export interface SetLeases {
  readonly type: 'setLeases'
  readonly ttlMs: number
  readonly names: readonly string[]
}

export type LeaseView = ReadonlyMap<string, { readonly expiresAt: number }>

export class LeaseTable {
  readonly byName = new Map<string, LeaseRow>()
  readonly #rows: RowTracker

  constructor(rows: RowTracker) {
    this.#rows = rows
  }

  /** Applies `setLeases`. Rule: it never shortens a lease. */
  set({ ttlMs, names }: Omit<SetLeases, 'type'>, timeWithLeader: number): void {
    for (const name of names) {
      if (ttlMs === 0) this.#dropIfExpired(name, timeWithLeader)
      else this.#extend(name, timeWithLeader + ttlMs)
    }
  }

  /** Lets the leases whose names start with `prefix` expire at `expiresAt` at the latest. */
  shorten(prefix: string, expiresAt: number): void {
    for (const row of this.byName.values()) {
      if (!row.name.startsWith(prefix) || row.expiresAt <= expiresAt) continue
      row.expiresAt = expiresAt
      this.#rows.touch(row)
    }
  }

  /** Loads a row. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    const [keyReader, reader] = [new Reader(key, 2), new Reader(value, 1)]
    const row = new LeaseRow(keyReader.text16(), reader.uint64())
    keyReader.end()
    reader.end()
    this.byName.set(row.name, row)
    this.#rows.restore(row, key, value)
  }

  #extend(name: string, expiresAt: number): void {
    const row = this.byName.get(name) ?? new LeaseRow(name, expiresAt)
    assert(!row.gone, 'a deleted lease row is not reused')
    row.expiresAt = Math.max(row.expiresAt, expiresAt)
    this.byName.set(name, row)
    this.#rows.touch(row)
  }

  #dropIfExpired(name: string, timeWithLeader: number): void {
    const row = this.byName.get(name)
    if (row === undefined || row.expiresAt >= timeWithLeader) return
    this.byName.delete(name)
    this.#rows.expectKeysAgain()
    this.#rows.remove(row)
  }
}

class LeaseRow extends Row {
  readonly name: string
  expiresAt: number

  constructor(name: string, expiresAt: number) {
    super()
    this.name = name
    this.expiresAt = expiresAt
  }

  override sizeHint(): number {
    return 13 + this.name.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_LEASE).text16(this.name)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint64(this.expiresAt)
  }
}
