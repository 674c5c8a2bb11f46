/** The invariants that hold after every step. The checks are cheap and always on; a violation stops the node. */
import { assert } from '../base/assert.ts'
import type { LogIndex, NodeId, Term } from '../base/brand.ts'
import type { Core } from './core.ts'
import { votersOf } from './membership.ts'

/** The values that must not regress between steps. */
export interface Mark {
  readonly term: Term
  readonly votedFor: NodeId | 0
  readonly commitIndex: LogIndex
  readonly applyTo: LogIndex
}

export function markOf(core: Core): Mark {
  const { term, votedFor, commitIndex, applyTo } = core
  return { term, votedFor, commitIndex, applyTo }
}

/** Checks the state after a step for consistency, and against the previous step. Returns the mark of this step. */
export function checkInvariants(core: Core, before: Mark): Mark {
  const mark = markOf(core)
  const { term, votedFor, commitIndex, applyTo } = mark
  const { base, lastIndex, lastTerm } = core.log
  const { durableIndex } = core.durability
  assert(term >= before.term, 'the term never decreases', { term, before: before.term })
  assert(commitIndex >= before.commitIndex, 'the commit index never decreases', { commitIndex })
  assert(applyTo >= before.applyTo, 'the index up to which entries may be applied never decreases', {
    applyTo,
  })
  assert(commitIndex <= lastIndex, 'committed entries are in the log', { commitIndex })
  assert(base.index <= commitIndex, 'compacted entries are committed', { base: base.index })
  assert(durableIndex <= lastIndex, 'durable entries are in the log', { durableIndex })
  assert(lastTerm <= term, 'no entry is of a later term', { lastTerm })
  if (term === before.term && before.votedFor !== 0) {
    assert(votedFor === before.votedFor, 'a vote does not change within its term', { votedFor })
  }
  assert(core.membership.latest.index <= lastIndex, 'the configuration is in the log')
  checkRole(core)
  return mark
}

function checkRole(core: Core): void {
  const asks = core.role === 'preCandidate' || core.role === 'candidate'
  assert((core.ballot !== null) === asks, 'only a candidate counts votes', { role: core.role })
  assert((core.leading !== null) === (core.role === 'leader'), 'a leader tracks replication progress', {
    role: core.role,
  })
  if (core.role === 'follower') {
    assert(core.leader !== core.id, 'a follower is not its own leader')
    assert(core.following.verifiedIndex <= core.log.lastIndex, 'verified entries are in the log')
  }
  if (asks) assert(core.leader === 0, 'a candidate knows no leader', { leader: core.leader })
  if (core.role === 'candidate') assert(core.votedFor === core.id, 'a candidate votes for itself')
  if (core.votes !== null) {
    assert(core.votedFor === core.id, 'a node collects votes only in a term in which it voted for itself')
    assert(core.leader === 0, 'a node collects votes only until a leader is known')
  }
  if (core.leading !== null) checkLeader(core, core.leading)
}

function checkLeader(core: Core, leading: NonNullable<Core['leading']>): void {
  const { base, lastIndex, lastTerm } = core.log
  assert(core.leader === core.id && core.votedFor === core.id, 'a leader voted for itself')
  assert(core.hardStateDurable, 'the term of a leader is durable')
  assert(lastTerm === core.term, 'a leader has an entry of its term')
  for (const voter of votersOf(core.membership.current)) {
    assert(voter === core.id || leading.progress.has(voter), 'every voter gets the log', { voter })
  }
  assert(leading.transfer?.to !== core.id, 'a leader does not transfer leadership to itself')
  assert(!leading.progress.has(core.id), 'a leader does not replicate to itself')
  for (const progress of leading.progress.values()) {
    const { matchIndex, nextIndex, peer } = progress
    assert(matchIndex < nextIndex, 'match is before next', { peer, matchIndex, nextIndex })
    assert(nextIndex > base.index, 'compacted entries are not sent', { peer, nextIndex })
    assert(nextIndex <= lastIndex + 1, 'next is at most one after the log', { peer, nextIndex })
    assert(progress.state === 'replicate' || progress.inflightCount === 0, 'a probe has no window', { peer })
    assert(progress.heardRound <= leading.rounds.current, 'a reply belongs to a round that has begun', {
      peer,
    })
  }
}
