/** A member survives a diverged history, so the rings without rollbacks must fail on one themselves. */
import { assert } from '../../src/base/assert.ts'
import type { RoleChange } from '../../src/raft/index.ts'

export function checkSingleHistory(change: RoleChange | null): void {
  assert(change?.cause !== 'diverged', 'a leader has every committed entry')
  assert(change?.cause !== 'twoLeaders', 'a term has one leader')
}
