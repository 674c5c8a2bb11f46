/**
 * Leadership transfer (thesis 3.10): the leader refuses proposals, brings the target up to date and asks it to campaign
 * immediately. If its term has not ended within an election timeout, it accepts proposals again.
 *
 * A leader also starts a transfer to a voter that it prefers: one that is fit to lead, and has a higher priority unless
 * the leader itself is unfit. Preference never prevents a voter from campaigning, because the less preferred one of two
 * survivors may be the only one with all committed entries.
 *
 * The cost is that a restart of the preferred voter moves the leadership twice, and that one in a crash loop takes it
 * each time it has caught up.
 */
import type { NodeId } from '../base/brand.ts'
import type { Core, Leading } from './core.ts'
import { startTransferVote } from './election.ts'
import { hasUnprovenLink, isBehindBadLink } from './impaired-links.ts'
import { isCaughtUp } from './leader.ts'
import { isJoint } from './membership.ts'
import { isFastEnoughToLead } from './slow-disks.ts'
import type { TimeoutNow } from './types.ts'

/** Election timeouts to wait after a failed transfer to a preferred voter, because each attempt pauses proposals. */
const PREFER_PAUSE = 16

/** Starts a transfer, or reports why it is refused. */
export function onTransfer(core: Core, to: NodeId | 0): void {
  const { leading } = core
  if (leading === null) return core.out.transferEnded({ type: 'refused', reason: 'this node does not lead' })
  const target = to === 0 ? bestTarget(core, leading) : to
  const reason = refusal(core, leading, target)
  if (reason !== null) return core.out.transferEnded({ type: 'refused', reason })
  if (target !== 0) leading.transfer = { to: target, isOwn: false, sinceTick: core.ticks, isSent: false }
}

/**
 * The responsive voter with the highest match index (the first on a tie); 0 if no voter responds. Voters that are fit and
 * have caught up come first.
 */
export function bestTarget(core: Core, leading: Leading): NodeId | 0 {
  const { voters } = core.membership.current
  const fit = voters.filter((voter) => !isUnfit(core, voter) && isCaughtUp(core, leading, voter))
  let best: NodeId | 0 = 0
  let bestIndex = -1
  for (const voter of fit.length > 0 ? fit : voters) {
    const progress = leading.progress.get(voter)
    if (progress === undefined || progress.matchIndex <= bestIndex) continue
    if (!leading.rounds.isRecent(progress.heardRound)) continue
    best = voter
    bestIndex = progress.matchIndex
  }
  return best
}

/** A tick on the leader: aborts an overdue transfer, or may start one to a preferred voter. */
export function tickTransfer(core: Core, leading: Leading): void {
  const { transfer } = leading
  if (transfer === null) return handToPreferred(core, leading)
  if (core.ticks - transfer.sinceTick < core.options.electionTicksMin) return
  leading.transfer = null
  if (transfer.isOwn) leading.preferAtTick = core.ticks + PREFER_PAUSE * core.options.electionTicksMax
  else core.out.transferEnded({ type: 'givenUp', to: transfer.to })
}

/** Whether another voter can rank higher than this leader. */
export function seeksSuccessor(core: Core): boolean {
  return core.options.priorities !== undefined || isUnfit(core, core.id)
}

/** Looks for a caught-up preferred voter once per election timeout, unless a membership change is in progress. */
function handToPreferred(core: Core, leading: Leading): void {
  const { priorities, electionTicksMax } = core.options
  if (!seeksSuccessor(core) || core.ticks < leading.preferAtTick) return
  const rank = (voter: NodeId): number => (isUnfit(core, voter) ? -Infinity : (priorities?.get(voter) ?? 0))
  leading.preferAtTick = core.ticks + electionTicksMax
  const { latest, current } = core.membership
  if (isJoint(current) || latest.index > core.commitIndex) return
  let preferred: NodeId = core.id
  for (const voter of current.voters) {
    const isHigher = rank(voter) > rank(preferred)
    if (isHigher && isCaughtUp(core, leading, voter) && isFastEnoughToLead(core, leading, voter))
      preferred = voter
  }
  if (preferred === core.id) return
  leading.transfer = { to: preferred, isOwn: true, sinceTick: core.ticks, isSent: false }
}

/** Sends TimeoutNow at the end of a step, once the target has the whole log. */
export function advanceTransfer(core: Core, leading: Leading): void {
  const { transfer } = leading
  if (transfer === null || transfer.isSent) return
  if (leading.progress.get(transfer.to)?.matchIndex !== core.log.lastIndex) return
  transfer.isSent = true
  core.out.send(transfer.to, { type: 'timeoutNow', term: core.term })
}

/** Campaigns immediately at the current leader's request. */
export function onTimeoutNow(core: Core, from: NodeId, message: TimeoutNow): void {
  const isWanted = message.term === core.term && core.role === 'follower' && core.leader === from
  const isReady = !core.isStopping && !core.isBehind && !core.isDiskStalled(core.options.electionTicksMin)
  if (!isWanted || !core.isVoter || !isReady) return
  if (!isUnfit(core, core.id)) startTransferVote(core)
}

function isUnfit(core: Core, voter: NodeId): boolean {
  return core.unfit?.has(voter) === true || hasUnprovenLink(core, voter)
}

function refusal(core: Core, leading: Leading, target: NodeId | 0): string | null {
  if (leading.transfer !== null) return 'leadership is already being handed over'
  if (target === 0) return 'no other voter answers'
  if (target === core.id) return 'this node leads already'
  if (!core.membership.current.voters.includes(target)) return `member ${target} is no voter`
  if (isBehindBadLink(core, target)) return `the link to member ${target} is impaired`
  return null
}
