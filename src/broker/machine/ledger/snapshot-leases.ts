/**
 * Keeps replaced snapshots while they are read and uploads while they grow, and deletes them afterwards.
 *
 * Followers serve the reads, so the leases are replicated. They are bounded, so that a stuck reader cannot block trims
 * forever.
 */
import { assert, broken } from '../../../base/assert.ts'
import { LEDGER_SNAPSHOT_HOLD_MS } from '../../../base/limits.ts'
import { type HoldSnapshot, ledgerRefused, type LedgerReply } from './commands.ts'
import type { Ledger } from './ledger.ts'
import type { Snapshot } from './snapshot.ts'
import type { LedgerState } from './state.ts'

export function holdSnapshot(state: LedgerState, { name, index }: HoldSnapshot): LedgerReply {
  const ledger = state.named(name)
  if (ledger === undefined) return ledgerRefused('LEDGER_NOT_FOUND', `ledger "${name}" does not exist`)
  expireSnapshots(state, ledger)
  const snapshot = index === 0 ? ledger.snapshot : ledger.snapshots.find((one) => one.index === index)
  if (snapshot === undefined) {
    if (index === 0) return { part: 'ledger', type: 'done' }
    return ledgerRefused(
      'SNAPSHOT_NOT_FOUND',
      `ledger "${name}" has no snapshot at index ${index}: load the newest one`,
    )
  }
  const until = state.timeWithLeader + LEDGER_SNAPSHOT_HOLD_MS
  snapshot.heldUntil = snapshot === ledger.snapshot ? until : Math.min(until, snapshot.heldUntilMax)
  state.rows.touch(snapshot)
  return { part: 'ledger', type: 'held', chunksId: snapshot.chunks.id }
}

/** The uploads and replaced snapshots whose leases have ended. */
export function expiredSnapshots({ snapshots, uploads }: Ledger, timeWithLeader: number): Snapshot[] {
  return [...snapshots.slice(0, -1), ...uploads].filter(({ heldUntil }) => heldUntil <= timeWithLeader)
}

export function expireSnapshots(state: LedgerState, ledger: Ledger): void {
  removeSnapshots(state, ledger, expiredSnapshots(ledger, state.timeWithLeader))
}

/** Deletes snapshots or uploads with their chunks. The limits on their size and number bound the work. */
export function removeSnapshots(state: LedgerState, ledger: Ledger, removed: readonly Snapshot[]): void {
  for (const snapshot of removed) {
    assert(snapshot.ownerId === ledger.id, 'a ledger deletes only its own snapshots')
    const chunks = chunksOf(state, snapshot)
    for (let isGone = false; !isGone;) isGone = chunks.remove()
    state.delete(chunks)
    state.rows.remove(snapshot)
    ledger.snapshots = ledger.snapshots.filter((one) => one !== snapshot)
    ledger.uploads = ledger.uploads.filter((one) => one !== snapshot)
  }
}

export function chunksOf(state: LedgerState, snapshot: Snapshot): Ledger {
  return state.byId.get(snapshot.chunks.id) ?? broken('a snapshot has its chunks')
}
