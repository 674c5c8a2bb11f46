/**
 * Starts elections and handles vote requests. Pre-vote (thesis 9.6) first checks that a majority would vote, so that a
 * partitioned node does not disrupt a working leader. A node in contact with a leader refuses (thesis 4.2.3).
 */
import { assert } from '../base/assert.ts'
import type { NodeId } from '../base/brand.ts'
import { nextTerm, type Core } from './core.ts'
import { isBehindBadLink, refusesCandidate } from './impaired-links.ts'
import { becomeLeader } from './leader.ts'
import { votersOf } from './membership.ts'
import { Ballot } from './quorum.ts'
import type { RoleCause } from './role-causes.ts'
import { extendSlowElection, isElectionPending } from './slow-disks.ts'
import type { PreVote, PreVoteReply, Vote, VoteReply } from './types.ts'

/**
 * A tick on a non-leader. A sole voter campaigns immediately, and a node with a stalled disk not at all. A node with
 * an apply backlog delays its candidacy, because clients would wait for it to catch up. It campaigns as soon as the
 * backlog clears, because it may be the only node with all committed entries.
 */
export function tickElection(core: Core): void {
  core.electionElapsed++
  const alone = core.role === 'follower' && isOnlyVoter(core)
  if (!alone && core.electionElapsed < core.electionTicks) return tickChallenge(core)
  if (core.isDiskStalled(core.options.electionTicksMin)) return
  if (core.mayCampaign && !core.isBehind) startPreVote(core)
  else if (core.leader !== 0) core.becomeFollower(core.term, 0, 'leaderSilent')
}

/** Challenges a leader behind a bad link twice per election timeout. */
function tickChallenge(core: Core): void {
  if (!mayChallenge(core)) core.following.challenge = null
  else if (core.ticks % Math.ceil(core.electionTicks / 2) === 0) {
    core.following.challenge = new Ballot(core.membership.current)
    requestPreVotes(core)
    countChallenge(core, core.id, answer(core, true))
  }
}

function mayChallenge(core: Core): boolean {
  if (!isBehindBadLink(core, core.leader)) return false
  return core.mayCampaign && !core.isBehind && !core.isDiskStalled(core.options.electionTicksMin)
}

function countChallenge(core: Core, voter: NodeId, vote: Pick<VoteReply, 'granted' | 'inDoubt'>): void {
  const { challenge } = core.following
  challenge?.count(voter, vote.granted, vote.inDoubt === true)
  if (challenge?.tally === 'won' && mayChallenge(core)) startVote(core, false, 'leaderLinkImpaired')
}

function isOnlyVoter(core: Core): boolean {
  const voters = votersOf(core.membership.current)
  return voters.length === 1 && voters[0] === core.id
}

/** Whether a leader was heard over a working link within the minimum election timeout. If so, this node refuses votes. */
export function isInContact(core: Core): boolean {
  if (core.role === 'leader') return true
  if (isBehindBadLink(core, core.leader)) return false
  return core.leader !== 0 && core.electionElapsed < core.options.electionTicksMin
}

/**
 * A peer's process has exited. If it was the leader, this node starts a pre-vote soon. Nodes that still hear the
 * leader refuse as usual, so a false report cannot depose it.
 */
export function onGone(core: Core, peer: NodeId): void {
  if (core.role !== 'follower' || core.leader !== peer) return
  core.becomeFollower(core.term, 0, 'leaderGone')
  core.shortenElectionTimeout()
}

/** Replies whether this node would vote for the sender. Changes neither term nor vote (thesis 9.6). */
export function onPreVote(core: Core, from: NodeId, message: PreVote): void {
  const isFree = !isInContact(core) && !isElectionPending(core) && !refusesCandidate(core, from)
  const granted =
    message.term > core.term && isFree && core.log.isUpToDate(message.lastIndex, message.lastTerm)
  // Followers reach their verdicts together. Of two that challenge at once, the higher id yields, or the vote would split.
  if (granted && from < core.id) core.following.challenge = null
  const term = granted ? message.term : core.term
  core.out.send(from, { type: 'preVoteReply', term, ...answer(core, granted) })
}

/**
 * Grants at most one vote per term, and only to a log at least as up to date as this one (thesis 3.6.1). Neither
 * node's membership is checked: the local configuration may be outdated, and the candidate counts by its own
 * (thesis 4.1).
 */
export function onVote(core: Core, from: NodeId, message: Vote): void {
  const free = core.votedFor === from || (core.votedFor === 0 && core.leader === 0)
  const granted =
    message.term === core.term && free && core.log.isUpToDate(message.lastIndex, message.lastTerm)
  if (granted && core.votedFor === 0) {
    // A pre-candidate has not voted in this term, so it may vote. It then waits for the sender's election.
    core.becomeFollower(core.term, 0, 'votedForOther')
    core.voteFor(from)
  }
  if (granted) core.electionElapsed = 0
  const reply = { type: 'voteReply', term: core.term, ...answer(core, granted) } as const
  core.out.sendWhenDurable(from, reply, core.hardStateDurable)
}

/** A pre-vote reply counts only while this node is a pre-candidate or a challenger for the same term. */
export function onPreVoteReply(core: Core, from: NodeId, message: PreVoteReply): void {
  if (message.granted && message.term !== nextTerm(core.term)) return
  if (core.role === 'preCandidate') countVote(core, from, message)
  else countChallenge(core, from, message)
}

/** A vote counts only in its own term, but even after the election timeout. */
export function onVoteReply(core: Core, from: NodeId, message: VoteReply): void {
  if (core.votes === null || message.term !== core.term) return
  if (core.role === 'candidate') return countVote(core, from, message)
  core.votes.count(from, message.granted, message.inDoubt === true)
  if (core.votes.tally !== 'won' || !core.mayCampaign || !core.hardStateDurable) return
  core.role = 'candidate'
  becomeLeader(core)
}

/** Term and vote are durable: releases the held messages and counts a candidate's own vote. */
export function onHardStateDurable(core: Core): void {
  assert(core.hardStateDurable, 'term and vote are durable')
  core.out.releaseHeld()
  extendSlowElection(core)
  if (core.role === 'candidate') countVote(core, core.id, answer(core, true))
}

/** Asks the voters whether this node could win. Changes neither term nor vote. */
function startPreVote(core: Core): void {
  core.becomeFollower(core.term, 0, 'leaderSilent')
  core.role = 'preCandidate'
  core.resetElection()
  core.ballot = new Ballot(core.membership.current)
  core.noteRole('leaderSilent')
  requestPreVotes(core)
  countVote(core, core.id, answer(core, true))
}

function requestPreVotes(core: Core): void {
  const { lastIndex, lastTerm } = core.log
  for (const peer of otherVoters(core)) {
    core.out.send(peer, { type: 'preVote', term: nextTerm(core.term), lastIndex, lastTerm })
  }
}

/** Starts an election without a pre-vote, at the leader's request (thesis 3.10). */
export function startTransferVote(core: Core): void {
  assert(core.role === 'follower' && core.leader !== 0, 'a follower accepts requests only from its leader')
  startVote(core, true, 'transfer')
}

/** Votes for itself in a new term. The requests, and its own vote, wait until that is durable (thesis 3.8). */
function startVote(core: Core, transfer: boolean, cause: RoleCause): void {
  core.enterTerm(nextTerm(core.term), core.id)
  core.role = 'candidate'
  core.resetElection()
  core.ballot = new Ballot(core.membership.current)
  core.votes = core.ballot
  core.noteRole(cause)
  const { lastIndex, lastTerm } = core.log
  for (const peer of otherVoters(core)) {
    const message = { type: 'vote', term: core.term, lastIndex, lastTerm, transfer } as const
    core.out.sendWhenDurable(peer, message, false)
  }
}

function otherVoters(core: Core): readonly NodeId[] {
  return votersOf(core.membership.current).filter((voter) => voter !== core.id)
}

/** A vote, flagged if this node is in doubt. */
function answer(core: Core, granted: boolean): Pick<VoteReply, 'granted' | 'inDoubt'> {
  return granted && core.doubtTerm !== null ? { granted, inDoubt: true } : { granted }
}

function countVote(core: Core, voter: NodeId, vote: Pick<VoteReply, 'granted' | 'inDoubt'>): void {
  const { ballot } = core
  assert(ballot !== null, 'a candidate has a ballot')
  ballot.count(voter, vote.granted, vote.inDoubt === true)
  if (ballot.tally === 'open') return
  if (ballot.tally === 'lost') core.becomeFollower(core.term, 0, 'electionLost')
  else if (core.role === 'preCandidate') startVote(core, false, 'preVoteWon')
  else if (core.hardStateDurable) becomeLeader(core)
}
