/**
 * The queues of candidates for the writers of ledgers, their leases and their tokens
 * (docs/decisions/log.md#ledger-writers).
 *
 * The deadlines are in the queue's row and not in the table of leases, so that one step ends a lease and elects the
 * next writer. An election stays closed after a writer is deposed, because that writer may not learn of it before its
 * lease ends.
 */
import { fitsShare } from '../../../base/access/fair-share.ts'
import { assert } from '../../../base/assert.ts'
import { BytesError, Reader } from '../../../base/bytes.ts'
import { decoded } from '../../../base/encoding/layout.ts'
import { LEDGER_ALL_CANDIDATES_MAX, LEDGER_LEASE_MS_MAX } from '../../../base/limits.ts'
import type { RowTracker } from '../rows/rows.ts'
import { type Candidate, type Election, ELECTION, type Tokens, TOKENS, WriterRow } from './writer-rows.ts'

const TOKENS_PER_MS = 1_000
/** Leaves room to count below 2^53, even if the clocks are centuries ahead. */
const CLOCK_TOKEN_MAX = 2 ** 53 - 2 ** 48

/** The times of the entry that is being applied. */
interface EntryTimes {
  readonly now: number
  readonly timeWithLeader: number
  readonly setBackMs: number
}

export type WritersView = Pick<Writers, 'of' | 'tokenOf' | 'dueAt' | 'changes' | 'clusterId'>

export class Writers {
  readonly #rows: RowTracker
  readonly #times: EntryTimes
  readonly #onChange: (name: string) => void
  readonly #tokens = new WriterRow<Tokens>('', TOKENS, { highest: 0, opensAt: 0, clusterId: '' })
  readonly #elections = new Map<string, WriterRow<Election>>()
  #dueAt = Number.POSITIVE_INFINITY
  #changes = 0

  /** `onChange` is called with the name of a ledger whose writer has changed. */
  constructor(rows: RowTracker, times: EntryTimes, onChange: (name: string) => void) {
    this.#rows = rows
    this.#times = times
    this.#onChange = onChange
  }

  /** No lease ends and no election opens before this `timeWithLeader`. The bound may differ between members. */
  get dueAt(): number {
    return this.#dueAt
  }

  /** Counts the changes of writers since this member loaded its state. */
  get changes(): number {
    return this.#changes
  }

  /** The cluster that the last recorded fork founded. */
  get clusterId(): string {
    return this.#tokens.fields.clusterId
  }

  of(name: string): Readonly<Election> | undefined {
    return this.#elections.get(name)?.fields
  }

  /** The token of a ledger's writer; 0 without a writer. */
  tokenOf(name: string): number {
    return this.of(name)?.token ?? 0
  }

  /** Whether one more candidate fits the ledger's share. The election of a deleted ledger counts as one. */
  hasRoom(name: string): boolean {
    let total = 0
    for (const { fields } of this.#elections.values()) total += Math.max(1, fields.candidates.length)
    const demand = { capacity: LEDGER_ALL_CANDIDATES_MAX, total, growth: 1 }
    return total < demand.capacity && fitsShare(demand, this.of(name)?.candidates.length ?? 0)
  }

  /** Adds a candidate to the end of the queue, or extends its lease. Rule: a lease is never shortened. */
  join(name: string, candidate: Candidate): void {
    const row =
      this.#elections.get(name) ??
      new WriterRow(name, ELECTION, { token: 0, electedAtMs: 0, opensAt: 0, candidates: [] })
    this.#elections.set(name, row)
    const known = row.fields.candidates.find(({ id }) => id === candidate.id)
    if (known === undefined) row.fields.candidates = [...row.fields.candidates, candidate]
    else known.expiresAt = Math.max(known.expiresAt, candidate.expiresAt)
    this.#rows.touch(row)
    this.#settle(row)
  }

  leave(name: string, candidateId: string): void {
    const row = this.#elections.get(name)
    if (row !== undefined) this.#remove(row, ({ id }) => id === candidateId)
  }

  /** Ends the leases that are due. It runs before the commands of each entry, so no command sees an expired lease. */
  expire(): void {
    const { timeWithLeader } = this.#times
    if (timeWithLeader < this.#dueAt) return
    this.#dueAt = Number.POSITIVE_INFINITY
    // The order decides who gets which token, and the order of the map depends on when the member started.
    const rows = [...this.#elections.values()].sort((one, other) => (one.name < other.name ? -1 : 1))
    for (const row of rows) this.#remove(row, ({ expiresAt }) => expiresAt <= timeWithLeader)
    assert(this.#dueAt > timeWithLeader, 'nothing is due after the expiry of leases')
  }

  /** Dismisses the candidates of a deleted ledger. Its name stays closed for the rest of the writer's lease. */
  ledgerDeleted(name: string): void {
    this.#changes++
    const row = this.#elections.get(name)
    if (row === undefined) return
    const [first] = row.fields.candidates
    if (first !== undefined && row.fields.token !== 0) row.fields.opensAt = first.expiresAt
    this.#remove(row, () => true)
  }

  /** Dismisses the writer that has this token. The election stays closed for the rest of the writer's lease. */
  depose(name: string, token: number): void {
    const row = this.#elections.get(name)
    const writer = row?.fields.candidates[0]
    if (row === undefined || writer === undefined || token === 0 || row.fields.token !== token) return
    row.fields.opensAt = writer.expiresAt
    this.#remove(row, (candidate) => candidate === writer)
    assert(row.fields.token === 0, 'no candidate wins within the lease of a deposed writer')
  }

  /** Dismisses all candidates, and closes all elections for the longest lease. */
  forked(clusterId: string, wallMs: number): void {
    this.#tokens.fields = {
      highest: this.#nextToken(wallMs),
      opensAt: this.#times.timeWithLeader + LEDGER_LEASE_MS_MAX,
      clusterId,
    }
    this.#rows.touch(this.#tokens)
    for (const row of this.#elections.values()) this.#remove(row, () => true)
  }

  /** Loads a row. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    const reader = new Reader(key, 2)
    const name = reader.text16()
    reader.end()
    if (name === '') {
      this.#tokens.fields = decoded(TOKENS, value, 1)
      return this.#rows.restore(this.#tokens, key, value)
    }
    const row = new WriterRow(name, ELECTION, decoded(ELECTION, value, 1))
    if (row.fields.token !== 0 && row.fields.candidates.length === 0) {
      throw new BytesError('the token of a ledger has no holder')
    }
    this.#elections.set(name, row)
    this.#rows.restore(row, key, value)
    this.#dueAt = 0
  }

  faults(hasLedger: (name: string) => boolean): string[] {
    const faults: string[] = []
    for (const { name, fields } of this.#elections.values()) {
      if (fields.token > this.#tokens.fields.highest) faults.push('no token exceeds the highest')
      if (fields.candidates.length > 0 && !hasLedger(name)) faults.push('each candidate has a ledger')
    }
    return faults
  }

  #remove(row: WriterRow<Election>, leaves: (candidate: Candidate) => boolean): void {
    const { fields } = row
    const staying = fields.candidates.filter((candidate) => !leaves(candidate))
    if (staying.length < fields.candidates.length) {
      if (staying[0] !== fields.candidates[0]) this.#setToken(row, 0)
      fields.candidates = staying
      this.#rows.touch(row)
    }
    this.#settle(row)
  }

  /** Elects the first candidate if it may win, deletes an idle election, and notes the next deadline. */
  #settle(row: WriterRow<Election>): void {
    const { token, candidates } = row.fields
    for (const { expiresAt } of candidates) this.#dueAt = Math.min(this.#dueAt, expiresAt)
    if (token !== 0) return
    const opensAt = Math.max(row.fields.opensAt, this.#tokens.fields.opensAt)
    if (opensAt > this.#times.timeWithLeader) {
      this.#dueAt = Math.min(this.#dueAt, opensAt)
    } else if (candidates.length > 0) {
      this.#tokens.fields.highest = this.#nextToken(this.#times.now)
      this.#rows.touch(this.#tokens)
      this.#setToken(row, this.#tokens.fields.highest)
    } else {
      this.#elections.delete(row.name)
      this.#rows.expectKeysAgain()
      this.#rows.remove(row)
    }
  }

  #setToken(row: WriterRow<Election>, token: number): void {
    row.fields.token = token
    row.fields.electedAtMs = token === 0 ? 0 : this.#times.now
    this.#rows.touch(row)
    this.#changes++
    this.#onChange(row.name)
  }

  /** Tokens follow the time, without its steps back, so they also exceed the tokens that a fork of the log forgot. */
  #nextToken(timeMs: number): number {
    const byClock = Math.min((timeMs + this.#times.setBackMs) * TOKENS_PER_MS, CLOCK_TOKEN_MAX)
    return Math.max(this.#tokens.fields.highest + 1, byClock)
  }
}
