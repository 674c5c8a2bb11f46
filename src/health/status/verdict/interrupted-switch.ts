/**
 * Recognizes a site switch that has left its group without a leader, and selects the remedy. No remedy is a failover to
 * the former site, because the target may have finished the switch unseen (docs/decisions/sites.md). Pure.
 */
import type { LoggedMembers } from '../../../dledger/membership/known-members.ts'
import { majorityOf } from '../../../raft/quorum.ts'
import type { MemberAddress, MemberStatus, SiteSwitchState } from '../../../rpc/generated/admin-types.ts'
import type { FindingOf } from '../../findings/finding.ts'
import type { MemberFacts } from '../status-facts.ts'

type Interrupted = FindingOf<'switch-interrupted'>

const NO_SWITCH: SiteSwitchState = { stage: 'none', index: 0, formerIds: [], targetIds: [] }

/** `members` are those of a group without a leader. `undefined` if no switch is the cause. */
export function interruptedSwitch(
  members: readonly MemberFacts[],
  others: readonly MemberFacts[] = [],
): Interrupted | undefined {
  const states = members.flatMap(({ status }) =>
    status === undefined || status.role === 'refused' ? [] : status,
  )
  const [witness] = states.filter(isSwitching).toSorted((a, b) => switchOf(b).index - switchOf(a).index)
  if (witness === undefined) return undefined
  const pending = switchOf(witness)
  const { index, formerIds, targetIds } = pending
  if (states.some((state) => !isSwitching(state) && state.commitIndex >= index)) return undefined
  // With the final configuration, the target needs no vote from the former site.
  if (states.some((state) => targetIds.includes(state.id) && switchOf(state).stage === 'final'))
    return undefined
  const former = witness.members.filter(({ id }) => formerIds.includes(id))
  const toSite = siteOf(targetIds, witness.members) ?? ''
  const remedy = remedyOf(pending, states)
  // After a failover the group refuses sends until it has reached the leaders of all joined groups.
  const isLeftBehind = ({ status }: MemberFacts): boolean =>
    status !== undefined &&
    witness.brokerGroups.some(({ name }) => name === status.group) &&
    status.members.some(({ role, site }) => role === 'voter' && site !== toSite)
  return {
    code: 'switch-interrupted',
    group: witness.group,
    fromSite: siteOf(formerIds, witness.members) ?? '',
    toSite,
    fromEndpoints: former.map(({ clientEndpoint }) => clientEndpoint),
    remedy: remedy === 'fail-over-to-target' && others.some(isLeftBehind) ? 'restore-link' : remedy,
  }
}

function remedyOf(
  { index, formerIds }: SiteSwitchState,
  states: readonly MemberStatus[],
): Interrupted['remedy'] {
  const former = states.filter(({ id }) => formerIds.includes(id))
  const needed = majorityOf(formerIds.length)
  // A leader may still abandon the switch, and a majority without its entries elects one.
  const mayResume = former.filter((state) => !isSwitching(state)).length >= needed
  if (mayResume || states.some(({ leaderId }) => leaderId !== 0)) return 'wait'
  // If every majority has a member whose log ends at the switch or before it, the site has acknowledged nothing since.
  const stalled = former.filter((state) => isSwitching(state) || state.lastIndex < index)
  return formerIds.length - stalled.length < needed ? 'fail-over-to-target' : 'ask-former-site'
}

/** What a member reports about the switch in its own log. */
export function siteSwitchState(
  { latest, committed }: LoggedMembers,
  members: readonly Pick<MemberAddress, 'id' | 'site'>[],
): SiteSwitchState {
  const { voters, votersOutgoing } = latest.configuration
  const isJoint = votersOutgoing.length > 0
  const before = committed.votersOutgoing.length > 0 ? committed.votersOutgoing : committed.voters
  const formerIds = isJoint ? votersOutgoing : before
  if (!isSwitch(formerIds, voters, members)) return NO_SWITCH
  return { stage: isJoint ? 'joint' : 'final', index: latest.index, formerIds, targetIds: voters }
}

function switchOf({ siteSwitch = NO_SWITCH }: MemberStatus): SiteSwitchState {
  return siteSwitch
}

function isSwitching(state: MemberStatus): boolean {
  return switchOf(state).stage !== 'none'
}

function isSwitch(
  formerIds: readonly number[],
  targetIds: readonly number[],
  members: readonly Pick<MemberAddress, 'id' | 'site'>[],
): boolean {
  const toSite = siteOf(targetIds, members)
  const former = members.filter(({ id }) => formerIds.includes(id))
  return toSite !== undefined && former.length > 0 && former.every(({ site }) => site && site !== toSite)
}

/** The site of all these members; `undefined` unless they share one. */
function siteOf(
  ids: readonly number[],
  members: readonly Pick<MemberAddress, 'id' | 'site'>[],
): string | undefined {
  const sites = new Set(ids.map((id) => members.find((member) => member.id === id)?.site))
  return sites.size === 1 ? [...sites][0] : undefined
}
