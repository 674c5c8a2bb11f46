/**
 * The leader role: appends, commits entries that are durable on a majority, and steps down if it loses its quorum or
 * its disk is much slower than the others. `replication.ts` decides what to send and when.
 */
import { assert } from '../base/assert.ts'
import { type LogIndex, logIndex, type NodeId, type Term } from '../base/brand.ts'
import type { Core, Leading } from './core.ts'
import { votersOf } from './membership.ts'
import { NOOP } from './noop.ts'
import { Progress } from './progress.ts'
import { quorumReached } from './quorum.ts'
import { Rounds } from './rounds.ts'
import { probableMatchIndex } from './replication.ts'
import { isLeaderDiskTooSlow } from './slow-disks.ts'
import type { AppendReply, Configuration, Payload } from './types.ts'

/** A leader that stepped down because of corruption does not campaign for this many maximum election timeouts. */
const CAMPAIGN_BLOCK_TIMEOUTS = 4

/** Takes office and appends a no-op, whose commit also commits the entries of earlier terms (thesis 6.4). */
export function becomeLeader(core: Core): void {
  assert(core.role === 'candidate' && core.votedFor === core.id, 'a leader was a candidate')
  assert(core.hardStateDurable, 'the term of a leader is durable')
  core.role = 'leader'
  core.leader = core.id
  core.ballot = null
  core.votes = null
  core.leading = freshLeading(core)
  followMembership(core, core.leading)
  core.noteRole('elected')
  appendNext(core, NOOP, false)
}

/** Appends payloads in order. A non-leader, or a leader during a transfer, refuses them all without effect. */
export function onPropose(core: Core, payloads: readonly Payload[]): void {
  if (core.leading === null || core.leading.transfer !== null) {
    core.out.refuse(payloads)
    return
  }
  for (const payload of payloads) appendNext(core, payload, true)
}

/** A tick on the leader. Ticks advance independently of the disk. `checkLeadership` follows. */
export function tickLeader(core: Core, leading: Leading): void {
  const { options } = core
  leading.rounds.tick()
  leading.heartbeatElapsed++
  if (leading.heartbeatElapsed >= options.heartbeatTicks) {
    leading.heartbeatElapsed = 0
    leading.heartbeatDue = true
  }
  if (leading.rounds.ticks % options.electionTicksMin === 0) {
    leading.caughtUpIndex = leading.recentIndex
    leading.recentIndex = core.log.lastIndex
  }
}

/** Steps down without a quorum, or with a disk that is much slower than the others. */
export function checkLeadership(core: Core, leading: Leading): void {
  if (!isQuorumActive(core, leading, core.membership.current)) {
    core.becomeFollower(core.term, 0, 'majoritySilent')
  } else if (isLeaderDiskTooSlow(core, leading)) {
    core.becomeFollower(core.term, 0, 'diskStalled')
  }
}

/**
 * Steps down if uncommitted entries are unreadable, because nothing after them could commit. This node has the longest
 * log, so it delays its candidacy to let another leader overwrite them. The delay is finite: it may be the only
 * electable node, and a peer with a copy may return.
 */
export function onDamaged(core: Core, term: Term, last: LogIndex): void {
  if (core.leading === null || term !== core.term || last <= core.commitIndex) return
  core.campaignBlockedUntil = core.ticks + CAMPAIGN_BLOCK_TIMEOUTS * core.options.electionTicksMax
  core.becomeFollower(core.term, 0, 'entriesUnreadable')
}

/** Ignores a reply of another term, or one that cannot belong to an append of this term. */
export function onAppendReply(core: Core, from: NodeId, message: AppendReply): void {
  const { leading, log } = core
  const progress = leading?.progress.get(from)
  if (leading === null || progress === undefined || message.term !== core.term) return
  if (message.round > leading.rounds.current || message.index > log.lastIndex) return
  progress.heard(message.round, leading.rounds.ticks)
  if (message.result === 'matched') {
    progress.matched(message.index, message.round)
    progress.ackLatency.acknowledged(message.index, leading.rounds.ticks)
  } else if (message.index === 0) return
  else if (progress.showsLoss(message.index, message.round)) beginAnew(core, leading, from, message)
  else progress.rejected(message.index, probableMatchIndex(log, message))
}

/**
 * Resets the progress of a peer that lost entries which it had acknowledged in this term, so that they are resent.
 * Entries committed with its acknowledgement stay committed, because this leader has them.
 */
function beginAnew(core: Core, leading: Leading, id: NodeId, refusal: AppendReply): void {
  const { inflightCountMax, inflightBytesMax } = core.options
  const matchHint = probableMatchIndex(core.log, refusal)
  const progress = new Progress(id, logIndex(matchHint + 1), inflightCountMax, inflightBytesMax)
  progress.heard(refusal.round, leading.rounds.ticks)
  leading.progress.set(id, progress)
  core.out.peerLost({ peer: id, after: matchHint })
}

/**
 * Commits the entries that are durable on a majority; the leader counts like any other voter (thesis 10.2.1). Only an
 * entry of this term commits by counting replicas, and earlier entries commit with it (thesis 3.6.2, figure 8).
 */
export function advanceCommit(core: Core, leading: Leading): void {
  if (core.commitIndex === core.log.lastIndex) return
  const { durableIndex } = core.durability
  const index = quorumReached(core.membership.current, (voter) =>
    voter === core.id ? durableIndex : (leading.progress.get(voter)?.matchIndex ?? 0),
  )
  // A node that took an abandoned joint configuration for committed could win an election and complete the change.
  if (index < leading.abandonIndex) return
  if (index > core.commitIndex && core.log.termAt(logIndex(index)) === core.term) {
    core.commitTo(logIndex(index))
  }
}

/**
 * Updates the replication targets from the configuration. A removed member remains a target until its removal commits,
 * so that it learns of the removal if it is reachable.
 */
export function followMembership(core: Core, leading: Leading): void {
  const { latest, current, previous } = core.membership
  const targets = new Set([...votersOf(current), ...current.learners])
  leading.mayHaveRemovedTargets = latest.index > core.commitIndex
  if (previous !== null && leading.mayHaveRemovedTargets) {
    for (const id of [...votersOf(previous), ...previous.learners]) targets.add(id)
  }
  targets.delete(core.id)
  for (const id of leading.progress.keys()) if (!targets.has(id)) leading.progress.delete(id)
  const { inflightCountMax, inflightBytesMax } = core.options
  const nextIndex = logIndex(core.log.lastIndex + 1)
  for (const id of targets) {
    if (leading.progress.has(id)) continue
    leading.progress.set(id, new Progress(id, nextIndex, inflightCountMax, inflightBytesMax))
  }
}

/**
 * Whether a peer is responsive and has the log as of an election timeout ago. A new voter must lag by no more than
 * that (thesis 4.2.1).
 */
export function isCaughtUp(core: Core, leading: Leading, id: NodeId): boolean {
  const progress = leading.progress.get(id)
  if (progress === undefined || progress.state !== 'replicate') return false
  return leading.rounds.isRecent(progress.heardRound) && progress.matchIndex >= leading.caughtUpIndex
}

/** Check-quorum: a peer counts if it has replied to a round that is younger than an election timeout. */
export function isQuorumActive(core: Core, leading: Leading, configuration: Configuration): boolean {
  const heard = quorumReached(configuration, (voter) =>
    voter === core.id ? leading.rounds.current : (leading.progress.get(voter)?.heardRound ?? 0),
  )
  return leading.rounds.isRecent(heard)
}

/** Appends the next entry. `proposed`: its payload came in as a proposal. */
export function appendNext(core: Core, payload: Payload, proposed: boolean): void {
  assert(core.leading !== null, 'only a leader creates entries')
  core.append(logIndex(core.log.lastIndex + 1), core.term, payload, proposed)
  if (payload.isLazy !== true) core.leading.eagerIndex = core.log.lastIndex
}

function freshLeading(core: Core): Leading {
  const { lastIndex } = core.log
  return {
    progress: new Map(),
    mayHaveRemovedTargets: false,
    change: null,
    abandonIndex: logIndex(0),
    transfer: null,
    preferAtTick: core.ticks + core.options.electionTicksMax,
    rounds: new Rounds(core.options.electionTicksMin),
    reads: { waiting: [], confirming: null },
    heartbeatElapsed: 0,
    heartbeatDue: false,
    eagerIndex: lastIndex,
    caughtUpIndex: lastIndex,
    recentIndex: lastIndex,
  }
}
