/** A member survives a diverged history and a rollback, so the rings without rollbacks must fail on them themselves. */
import { assert } from '../../../src/base/assert.ts'
import type { RoleChange } from '../../../src/raft/index.ts'

type Facts = Readonly<Record<string, unknown>>

const ROLLBACK_PHRASES = ['rollback detected', 'peer lost entries that it had acknowledged as durable']

export function checkSingleHistory(change: RoleChange | Facts | null): void {
  if (change === null) return
  const { cause, reason } = change
  // A divergence that the server finds outside the Raft core has a reason, but no cause.
  const hasDiverged = cause === 'diverged' || (typeof reason === 'string' && reason.startsWith('DATA LOSS'))
  assert(!hasDiverged, 'a leader has every committed entry')
  assert(cause !== 'twoLeaders', 'a term has one leader')
}

/** Checks one line of a member's log. A member logs the fields of each role change. */
export function checkLoggedHistory(facts: Facts, phrase: string): void {
  checkSingleHistory(facts)
  assert(!ROLLBACK_PHRASES.includes(phrase), 'an intact member is not taken for a rolled-back one', facts)
}
