/**
 * The follower role: validates and appends the leader's entries, and acknowledges them once durable (thesis 3.5). The
 * acknowledgements of one step are combined into one message.
 */
import { logIndex, term, type LogIndex, type NodeId } from '../base/brand.ts'
import { type Core, nextTerm } from './core.ts'
import { appendContradicts, diverge } from './divergence.ts'
import { leaveLostTerm } from './doubt.ts'
import { isWhole } from './membership.ts'
import type { AppendIn, Entry } from './types.ts'

/** Whether the message describes a valid log. Invalid input from a peer is rejected, never asserted. */
export function isWellFormed(message: AppendIn): boolean {
  let index: number = message.prevIndex
  let last: number = message.prevTerm
  for (const entry of message.entries) {
    if (entry.index !== ++index || entry.term < last || entry.term === 0) return false
    const { configuration } = entry.payload
    if (configuration !== undefined && !isWhole(configuration)) return false
    last = entry.term
  }
  const isStart = message.prevIndex === 0
  return last <= message.term && isStart === (message.prevTerm === 0)
}

/** Handles an append of the current or an older term. The caller has already advanced to any later term. */
export function onAppend(core: Core, from: NodeId, message: AppendIn): void {
  leaveLostTerm(core, message)
  if (message.term < core.term) {
    refuseAppend(core, from, message)
    return
  }
  if (!follow(core, from)) return
  const { following, log } = core
  if (appendContradicts(core, core.commitIndex, message)) return diverge(core, from)
  const { verifiedIndex } = following
  if (verifiedIndex > core.commitIndex && appendContradicts(core, verifiedIndex, message))
    return leaveBrokenTerm(core)
  if (message.round > following.round) following.round = message.round
  if (!log.matches(message.prevIndex, message.prevTerm)) {
    refuseAppend(core, from, message)
    return
  }
  takeEntries(core, message.entries)
  verifyCommitted(core, message.commitIndex)
  const verified = logIndex(message.prevIndex + message.entries.length)
  if (verified > following.verifiedIndex) following.verifiedIndex = verified
  // Commit only the prefix that this message verified: later entries may be another leader's (thesis 3.5).
  const commit = message.commitIndex < verified ? message.commitIndex : verified
  if (commit > core.commitIndex) core.commitTo(commit)
  const nothingToWaitFor = message.entries.length === 0 || verified <= core.durability.durableIndex
  if (nothingToWaitFor) following.ackDue = true
}

/** Schedules an acknowledgement if more verified entries have become durable. */
export function onFollowerPersisted(core: Core): void {
  const { following } = core
  if (core.role === 'follower' && ackIndex(core) > following.ackedIndex) following.ackDue = true
}

/** Replies to the leader at the end of a step, if a reply is due and the term is durable. */
export function answerLeader(core: Core): void {
  const { following, leader } = core
  if (core.role !== 'follower' || leader === 0) return
  if (!following.ackDue || !core.hardStateDurable) return
  following.ackDue = false
  following.ackedIndex = ackIndex(core)
  core.out.send(leader, {
    type: 'appendReply',
    term: core.term,
    round: following.round,
    result: 'matched',
    index: following.ackedIndex,
    hintIndex: logIndex(0),
    hintTerm: term(0),
  })
}

/** The last index that is locally durable and matches the leader's log. */
function ackIndex(core: Core): Core['commitIndex'] {
  const durable = core.durability.durableIndex
  const verified = core.following.verifiedIndex
  return durable < verified ? durable : verified
}

/** Records contact with the leader of this term. Returns false, and leaves the term, if it has another leader. */
export function follow(core: Core, from: NodeId): boolean {
  if (core.leader !== 0 && core.leader !== from) {
    leaveBrokenTerm(core)
    return false
  }
  if (core.role !== 'follower' || core.leader === 0) core.becomeFollower(core.term, from, 'leaderHeard')
  core.electionElapsed = 0
  return true
}

/** A node that forgot its vote or its entries has given this term two logs. An election selects one of them. */
export function leaveBrokenTerm(core: Core): void {
  core.becomeFollower(nextTerm(core.term), 0, 'twoLeaders')
}

/**
 * Counts the entries that both nodes know to be committed as verified. A leader of a diverged history may lack later
 * ones, and an acknowledgement of those would count for its own entries.
 */
export function verifyCommitted({ commitIndex, following }: Core, leaderCommit: LogIndex): void {
  const shared = commitIndex < leaderCommit ? commitIndex : leaderCommit
  if (shared > following.verifiedIndex) following.verifiedIndex = shared
}

/**
 * Appends the new entries. Only a conflict (a different term at the same index) truncates the log, because a short or
 * delayed message proves nothing about later entries (thesis 3.5).
 */
function takeEntries(core: Core, entries: readonly Entry[]): void {
  let known = 0
  for (const entry of entries) {
    if (!core.log.matches(entry.index, entry.term)) break
    known++
  }
  const firstNew = entries[known]
  if (firstNew === undefined) return
  if (firstNew.index <= core.log.lastIndex) core.truncateFrom(firstNew.index)
  for (let at = known; at < entries.length; at++) {
    const entry = entries[at]
    if (entry !== undefined) core.append(entry.index, entry.term, entry.payload, false)
  }
}

/**
 * Rejects an append with a hint: the last index at which this log can match one that has `prevTerm` at `prevIndex`.
 * Entries of higher terms cannot match, so each rejection skips at least one term (thesis 3.5, end).
 *
 * The reply to a stale term echoes no round. If its sender is leader again, it could mistake the old round for one of
 * its current term and serve a read too early.
 */
function refuseAppend(core: Core, to: NodeId, message: AppendIn): void {
  const { log } = core
  const probableMatch = log.lastAtMost(message.prevIndex, message.prevTerm)
  const hintIndex = probableMatch < core.commitIndex ? core.commitIndex : probableMatch
  core.out.sendWhenDurable(
    to,
    {
      type: 'appendReply',
      term: core.term,
      round: message.term === core.term ? message.round : 0,
      result: 'rejected',
      index: message.prevIndex,
      hintIndex,
      hintTerm: log.termAt(hintIndex),
    },
    core.hardStateDurable,
  )
}
