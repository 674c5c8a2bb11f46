/**
 * Derives the leader, the broken peer links and the failure margin of a group from what its members report about each
 * other. Whether the CLI reaches a member does not decide any of them. Pure.
 */
import type { MemberAddress, MemberStatus, PeerStatus } from '../../../rpc/generated/admin-types.ts'
import { type ImpairedLink, impairedLinksOf } from './impaired-links.ts'
import { type BrokenLink, LAG_ENTRIES_MAX, type MemberFacts } from '../status-facts.ts'

/** A follower that is connected but has not responded to the leader for this long does not replicate. */
export const SILENT_MS_MAX = 5_000
/** A leader that has committed none of its waiting entries for this long does not count as one. */
const COMMIT_STALL_MS_MAX = 5_000
/** The uptime by which a member has opened its data, and it and its peers have dialed each other, even on a busy host. */
const RECONNECT_MS_MAX = 10_000

export interface Quorum {
  /** 0 without a leader that a majority follows. */
  readonly leaderId: number
  readonly term: number
  /** Why the group cannot commit; `undefined` when it can. */
  readonly missing: MissingLeader | undefined
  /** The newest configuration that a member reports. */
  readonly listed: readonly MemberAddress[]
  /** Learners and standbys included. */
  readonly members: readonly MemberFacts[]
  readonly standbys: readonly MemberFacts[]
  readonly voters: readonly MemberFacts[]
  /** The leader and the members that replicate from it, learners included. */
  readonly replicating: readonly MemberFacts[]
  /** The replicating voters that have caught up, have their disk reserve and are not in doubt. */
  readonly dependable: readonly MemberFacts[]
  readonly brokenLinks: readonly BrokenLink[]
  readonly impairedLinks: readonly ImpairedLink[]
  /** How many more voters can fail, whichever they are, while the rest can elect a leader and commit. */
  readonly margin: number
}

/** The last leader that a member reports, or 0, and how many voters follow it. */
export interface MissingLeader {
  readonly leaderId: number
  readonly following: number
  /** Present if a majority follows that leader, but it has committed nothing for this long. */
  readonly commitStallMs?: number
}

/** A leader that some member reports. */
interface Claim {
  readonly leaderId: number
  readonly term: number
}

export function quorumOf(members: readonly MemberFacts[]): Quorum {
  const states = members
    .flatMap(({ status }) => (status === undefined || status.role === 'refused' ? [] : [status]))
    .sort((a, b) => b.term - a.term || b.commitIndex - a.commitIndex)
  const listed = states[0]?.members ?? []
  const standbys = members.filter((member) => listed.some(({ id, standby }) => id === member.id && standby))
  const learners = listed.filter(({ role }) => role === 'learner').map(({ id }) => id)
  const voters = members.filter(({ id }) => !learners.includes(id))
  const needed = majorityOf(voters.length)
  const brokenLinks = brokenLinksOf(members, states)
  const claims = states.filter(({ leaderId }) => leaderId !== 0)
  const claim = claims.find((one) => hasMajority(one, voters, members))
  const impairedLinks = impairedLinksOf(members)
  const stall = claim && commitStallOf(statusOf(claim.leaderId, members), voters)
  if (claim === undefined || stall !== undefined) {
    const missing = { ...whyNoLeader(claim ?? claims[0], voters, members), ...stall }
    return {
      leaderId: 0,
      term: states[0]?.term ?? 0,
      missing,
      listed,
      members,
      standbys,
      voters,
      replicating: [],
      dependable: [],
      brokenLinks,
      impairedLinks,
      margin: 0,
    }
  }
  const replicating = followersOf(claim, members)
  const leader = statusOf(claim.leaderId, members)
  const dependable = voters.filter(
    (voter) =>
      replicating.includes(voter) &&
      voter.status?.logCondition?.inDoubt !== true &&
      !isDiskFull(voter.status) &&
      replicationLagOf(voter.id, leader) <= LAG_ENTRIES_MAX,
  )
  const margin = Math.max(0, marginOf(dependable, needed, [...brokenLinks, ...impairedLinks]))
  return {
    leaderId: claim.leaderId,
    term: claim.term,
    missing: undefined,
    listed,
    members,
    standbys,
    voters,
    replicating,
    dependable,
    brokenLinks,
    impairedLinks,
    margin,
  }
}

export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1
}

/** Whether one of `voters` has working links, in both directions, to enough of the others to win an election. */
export function canElect(
  voters: readonly MemberFacts[],
  needed: number,
  broken: readonly BrokenLink[],
): boolean {
  const isLinked = (a: number, b: number): boolean =>
    !broken.some(({ from, to }) => (from === a && to === b) || (from === b && to === a))
  return voters.some((candidate) => voters.filter(({ id }) => isLinked(candidate.id, id)).length >= needed)
}

/** Whether the member that reported `state` has a peer connection to member `id`. */
export function isConnected(state: MemberStatus | undefined, id: number): boolean {
  return peerOf(state, id)?.connected === true
}

/** Whether a recent start of either end may explain a broken link. Rule: this selects advice, and never a verdict. */
export function mayBeReconnecting({ from, to }: BrokenLink, states: readonly MemberStatus[]): boolean {
  return states.some(({ id, uptimeMs }) => (id === from || id === to) && uptimeMs < RECONNECT_MS_MAX)
}

/** Committed entries that member `id` does not have, according to the leader; 0 when that is unknown. */
export function replicationLagOf(id: number, leader: MemberStatus | undefined): number {
  const matchIndex = peerOf(leader, id)?.matchIndex
  return leader === undefined || matchIndex === undefined ? 0 : Math.max(0, leader.commitIndex - matchIndex)
}

/** A member without its disk reserve does not count toward the majority that sends need. */
export function isDiskFull(state: MemberStatus | undefined): boolean {
  return state !== undefined && state.diskFreeBytes < (state.diskReserveBytes ?? 0)
}

/** How many of `voters` can fail in the worst case while the rest can elect a leader; -1 if they cannot elect one even now. */
function marginOf(voters: readonly MemberFacts[], needed: number, broken: readonly BrokenLink[]): number {
  if (!canElect(voters, needed, broken)) return -1
  const isVoter = (id: number): boolean => voters.some((voter) => voter.id === id)
  if (!broken.some(({ from, to }) => isVoter(from) && isVoter(to))) return voters.length - needed
  const without = (failed: MemberFacts): MemberFacts[] => voters.filter((voter) => voter !== failed)
  return 1 + Math.min(...voters.map((failed) => marginOf(without(failed), needed, broken)))
}

/** Full disks also stop commits, but they have a verdict and a remedy of their own. */
function commitStallOf(
  leader: MemberStatus | undefined,
  voters: readonly MemberFacts[],
): { commitStallMs: number } | undefined {
  const { commitStallMs = 0, sendRefusal } = leader ?? {}
  const roomy = voters.filter(({ status }) => status !== undefined && !isDiskFull(status))
  const lacksRoom =
    voters.some(({ status }) => isDiskFull(status)) && roomy.length < majorityOf(voters.length)
  return commitStallMs >= COMMIT_STALL_MS_MAX && sendRefusal === undefined && !lacksRoom
    ? { commitStallMs }
    : undefined
}

function hasMajority(claim: Claim, voters: readonly MemberFacts[], members: readonly MemberFacts[]): boolean {
  const following = followersOf(claim, members)
  // A leader without a majority steps down, so the followers of an unreachable leader vouch for the voters not seen here.
  const isVouchedFor = following.length > 0 && statusOf(claim.leaderId, members) === undefined
  const counted = voters.filter(
    (one) => following.includes(one) || (isVouchedFor && one.status === undefined),
  )
  return counted.length >= majorityOf(voters.length)
}

/** The claimed leader and the members known to follow it. Empty if nothing shows that it still leads. */
function followersOf({ leaderId, term }: Claim, members: readonly MemberFacts[]): MemberFacts[] {
  const leader = statusOf(leaderId, members)
  if (leader !== undefined && (leader.role !== 'leader' || leader.term !== term)) return []
  const agrees = (state: MemberStatus): boolean =>
    state.role !== 'refused' &&
    state.leaderId === leaderId &&
    state.term === term &&
    peerOf(state, leaderId)?.connected !== false
  const responds = (id: number): boolean =>
    isConnected(leader, id) && (peerOf(leader, id)?.silentMs ?? 0) <= SILENT_MS_MAX
  const followers = members.filter(({ id, status }) => {
    if (id === leaderId) return false
    if (status === undefined) return responds(id)
    return agrees(status) && (leader === undefined || responds(id))
  })
  if (leader === undefined && followers.length === 0) return []
  return members.filter((member) => member.id === leaderId || followers.includes(member))
}

function whyNoLeader(
  claim: Claim | undefined,
  voters: readonly MemberFacts[],
  members: readonly MemberFacts[],
): MissingLeader {
  if (claim === undefined) return { leaderId: 0, following: 0 }
  const following = followersOf(claim, members).filter((member) => voters.includes(member)).length
  return { leaderId: claim.leaderId, following }
}

function brokenLinksOf(members: readonly MemberFacts[], states: readonly MemberStatus[]): BrokenLink[] {
  return states
    .flatMap((state) =>
      members
        .filter(({ id }) => peerOf(state, id)?.connected === false)
        .map(({ id }) => ({ from: state.id, to: id })),
    )
    .sort((a, b) => a.from - b.from || a.to - b.to)
}

function statusOf(id: number, members: readonly MemberFacts[]): MemberStatus | undefined {
  return members.find((member) => member.id === id)?.status
}

function peerOf(state: MemberStatus | undefined, id: number): PeerStatus | undefined {
  return state?.peers.find((peer) => peer.id === id)
}
