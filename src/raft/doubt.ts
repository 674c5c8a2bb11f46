/**
 * The rules for a node in doubt, whose damaged log tail was truncated or whose disk was rolled back. It may have lost
 * entries that it acknowledged in terms up to `doubtTerm`, and does not know which
 * (docs/decisions/corruption.md#votes-in-doubt).
 *
 * - Its votes are flagged, including those for itself. A candidate needs a majority of unflagged votes, or the votes of
 *   all voters (quorum.ts). For each committed entry, either set includes a voter that still has the entry.
 * - It does not follow the leader of an affected term, because that leader still counts the lost acknowledgements, and
 *   Raft cannot retract them. It advances to the next term instead, which forces a new election.
 * - The doubt ends once an entry of a later term is locally durable, and was verified by the leader or written by this
 *   node as leader. That term's leader had all earlier committed entries, so this node now has them too.
 */
import type { LogIndex, Term } from '../base/brand.ts'
import { type Core, nextTerm } from './core.ts'
import type { AppendIn } from './types.ts'

/** Enters doubt while running, and leaves the affected terms, in which this node may have voted or led. */
export function onDoubt(core: Core, term: Term): void {
  if (core.doubtTerm === null || term > core.doubtTerm) core.doubtTerm = term
  if (core.term <= term) core.becomeFollower(nextTerm(term), 0, 'inDoubt')
}

/** Leaves a term whose leader may rely on lost acknowledgements. This makes `message` stale. */
export function leaveLostTerm(core: Core, message: Pick<AppendIn, 'term'>): void {
  if (core.doubtTerm === null || message.term !== core.term || core.term > core.doubtTerm) return
  core.becomeFollower(nextTerm(core.term), 0, 'inDoubt')
}

/** Ends the doubt if possible. Runs at the end of each step. */
export function settleDoubt(core: Core): void {
  if (core.doubtTerm === null) return
  const proven = provenIndex(core)
  // Either the compacted entries predate the damage, or the snapshot that replaces them is not durable yet.
  if (proven < core.log.base.index) return
  if (core.log.termAt(proven) > core.doubtTerm) core.doubtTerm = null
}

/** The last index that is locally durable and matches the current leader's log. */
function provenIndex(core: Core): LogIndex {
  const durable = core.durability.durableIndex
  if (core.role === 'leader') return durable
  const verified = core.following.verifiedIndex
  return durable < verified ? durable : verified
}
