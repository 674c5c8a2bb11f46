/**
 * Membership changes on the leader, by joint consensus (thesis 4.3). The first entry combines the old and new voters.
 * Once it commits, the leader at that time appends a second entry without the old voters. Learners do not vote, so a
 * single entry adds or removes them.
 */
import { assert } from '../base/assert.ts'
import { logIndex, type NodeId } from '../base/brand.ts'
import type { Core, Leading } from './core.ts'
import { appendNext, followMembership, isCaughtUp, isQuorumActive } from './leader.ts'
import { configurationRecordBytes, isJoint, withoutOutgoing } from './membership.ts'
import { bestTarget } from './transfer.ts'
import type { Configuration, Target } from './types.ts'

/** Starts a change, or reports why it is refused. */
export function onChangeMembers(core: Core, target: Target): void {
  const { leading } = core
  if (leading === null) return core.out.changeEnded({ type: 'refused', reason: 'this node does not lead' })
  const reason = refusal(core, leading, target)
  if (reason !== null) return core.out.changeEnded({ type: 'refused', reason })
  const { current } = core.membership
  leading.change = target
  if (isSame(current, target)) return
  const votersStay = sameMembers(current.voters, target.voters)
  const votersOutgoing = votersStay ? [] : current.voters
  const { voters, learners, details } = target
  const configuration = { voters, votersOutgoing, learners }
  appendConfiguration(core, leading, details === undefined ? configuration : { ...configuration, details })
}

/** Appends the final configuration once the joint one is committed. */
export function leaveJoint(core: Core, leading: Leading): void {
  const { latest, current } = core.membership
  if (!isJoint(current) || latest.index > core.commitIndex) return
  appendConfiguration(core, leading, withoutOutgoing(current))
}

/**
 * Appends the old configuration after an uncommitted joint one whose new voters are silent, instead of stepping down.
 * Only the leader that appended the joint configuration may do so, because no other node knows that the final one
 * does not exist. src/raft/abandoned-change.md has the safety argument.
 */
export function abandonChange(core: Core, leading: Leading): void {
  const { latest, current, previous } = core.membership
  if (leading.change?.mayAbandon !== true || !isJoint(current)) return
  assert(latest.index > core.commitIndex, 'a leader leaves a joint configuration in the step that commits it')
  assert(core.log.termAt(latest.index) === core.term, 'a leader abandons only its own change')
  assert(previous !== null, 'the configuration before an uncommitted one is not compacted')
  if (isQuorumActive(core, leading, current) || !isQuorumActive(core, leading, previous)) return
  appendConfiguration(core, leading, previous)
  leading.abandonIndex = core.log.lastIndex
}

/**
 * Stops replicating to removed members once the latest configuration is committed and sent. A removed leader steps
 * down (thesis 4.2.2) and asks the most up-to-date voter to campaign immediately.
 */
export function endChange(core: Core, leading: Leading): void {
  const { latest, current } = core.membership
  if (latest.index > core.commitIndex || isJoint(current)) return
  if (leading.mayHaveRemovedTargets) followMembership(core, leading)
  if (leading.abandonIndex > 0) {
    core.out.changeEnded({ type: 'abandoned' })
    leading.abandonIndex = logIndex(0)
    leading.change = null
  } else if (leading.change !== null) {
    assert(isSame(current, leading.change), 'a change results in the requested configuration')
    core.out.changeEnded({ type: 'changed', configuration: current })
    leading.change = null
  }
  if (core.isVoter) return
  const next = bestTarget(core, leading)
  if (next !== 0) core.out.send(next, { type: 'timeoutNow', term: core.term })
  const cause = current.learners.includes(core.id) ? 'demoted' : 'removed'
  core.becomeFollower(core.term, 0, cause)
}

function appendConfiguration(core: Core, leading: Leading, configuration: Configuration): void {
  appendNext(core, { size: configurationRecordBytes(configuration), configuration }, false)
  followMembership(core, leading)
}

function refusal(core: Core, leading: Leading, target: Target): string | null {
  const { latest, current } = core.membership
  const { voters, learners } = target
  if (voters.length === 0) return 'a group needs a voter'
  const ids = [...voters, ...learners]
  if (new Set(ids).size < ids.length) return 'a member is named twice'
  if (ids.includes(0 as NodeId)) return 'no member has the id 0'
  if (isJoint(current) || latest.index > core.commitIndex) return 'another change is under way'
  if (leading.transfer !== null) return 'leadership is being handed over'
  // Otherwise an earlier leader's uncommitted change could still reach a majority (Ongaro 2015; thesis 4.1).
  if (core.log.termAt(core.commitIndex) !== core.term) return 'the leader has not committed in its term yet'
  const behind = voters.find((id) => !current.voters.includes(id) && !isCaughtUp(core, leading, id))
  if (behind !== undefined) return `member ${behind} is no learner that has caught up`
  return null
}

function isSame(configuration: Configuration, { voters, learners, details }: Target): boolean {
  if (!sameMembers(configuration.voters, voters)) return false
  return sameMembers(configuration.learners, learners) && sameDetails(configuration.details, details)
}

function sameDetails(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  if (one === undefined || other === undefined) return one === other
  return one.byteLength === other.byteLength && one.every((byte, at) => byte === other[at])
}

function sameMembers(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id))
}
