/** Derives from a group's status what the Raft page draws: roles, links, and the anomalies among them. Pure. */
import type { MemberAddress, MemberStatus } from '../../../../rpc/generated/admin-types.ts'
import type { BrokerGroupStatus, ObservedMember } from '../../../../rpc/generated/monitor-types.ts'

/**
 * `staleLeader` claims to lead, but a later term exists. `silent` did not answer the member that serves the console, so it
 * is either stopped or cut off from that member.
 */
export type Role =
  | 'leader'
  | 'staleLeader'
  | 'follower'
  | 'learner'
  | 'standby'
  | 'candidate'
  | 'preCandidate'
  | 'refused'
  | 'silent'

/** A member's place in the newest known configuration. `leaving` votes only in the old half of a joint configuration. */
export type Membership = 'voter' | 'learner' | 'standby' | 'joining' | 'leaving'

export type LinkState = 'up' | 'down' | 'unknown'

export interface Node {
  readonly id: number
  readonly endpoint: string
  readonly role: Role
  readonly membership: Membership
  /** Whether the group's status names this member as the leader. A silent leader is known from its followers' reports. */
  readonly isGroupLeader: boolean
  readonly status: MemberStatus | undefined
  readonly error: string
  /** The last entry that the leader knows to be on this member's disk. A new leader's initial 0 counts as unknown. */
  readonly matchIndex: number | undefined
  /** Committed entries that the member has not applied. Unknown while an unreachable member may be the leader. */
  readonly lag: number | undefined
}

/** Both directions between two members. `forward` is the connection that `a` opens to `b`, as `a` reports it. */
export interface Pair {
  /** Rule: a < b. */
  readonly a: number
  readonly b: number
  readonly forward: LinkState
  readonly backward: LinkState
}

export type Anomaly =
  /** Sets of members with no working link between them, each of which has a member that answered. */
  | { readonly type: 'partition'; readonly sides: readonly (readonly number[])[] }
  /** Members that did not answer and to which nobody is connected. */
  | { readonly type: 'lost'; readonly ids: readonly number[] }
  | { readonly type: 'oneWay'; readonly from: number; readonly to: number }
  | { readonly type: 'cut'; readonly from: number; readonly to: number }
  | { readonly type: 'disagreement'; readonly views: readonly LeaderView[] }
  | { readonly type: 'joint'; readonly leaving: readonly number[] }

/** The members that name the same leader in the same term. `leaderId` is 0 for those that know none. */
export interface LeaderView {
  readonly leaderId: number
  readonly term: number
  readonly ids: readonly number[]
}

export interface Topology {
  /** Sorted by id. */
  readonly nodes: readonly Node[]
  readonly pairs: readonly Pair[]
  readonly anomalies: readonly Anomaly[]
}

export function topologyOf(group: BrokerGroupStatus): Topology {
  const states = group.members
    .flatMap(({ status }) => status ?? [])
    .sort((x, y) => y.term - x.term || y.commitIndex - x.commitIndex)
  const newest = states.find(({ role }) => role !== 'refused')
  const nodes = group.members.map((member) => nodeOf(member, group, newest)).sort((x, y) => x.id - y.id)
  const stateOf = (from: number, to: number): LinkState => {
    const state = group.links.find((link) => link.from === from && link.to === to)?.state
    return state === 'up' || state === 'down' ? state : 'unknown'
  }
  const pairs = nodes.flatMap(({ id: a }, at) =>
    nodes.slice(at + 1).map(({ id: b }) => ({ a, b, forward: stateOf(a, b), backward: stateOf(b, a) })),
  )
  const leaving = nodes.filter(({ membership }) => membership === 'leaving').map(({ id }) => id)
  const anomalies: Anomaly[] = [...linkAnomalies(nodes, pairs), ...disagreement(nodes)]
  if (leaving.length > 0) anomalies.push({ type: 'joint', leaving })
  return { nodes, pairs, anomalies }
}

/** The voters that the leader is connected to, and can therefore hand over to. */
export function transferTargets({ nodes, pairs }: Topology): Node[] {
  const leader = nodes.find(({ isGroupLeader }) => isGroupLeader)
  if (leader === undefined) return []
  return nodes.filter(({ id, membership, role }) => {
    const pair = pairs.find(({ a, b }) => a === Math.min(id, leader.id) && b === Math.max(id, leader.id))
    return membership === 'voter' && role !== 'refused' && pair !== undefined && isWorking(pair)
  })
}

/** Whether no leader is known, but the members that did not answer could have one beyond a partition. */
export function mayHaveHiddenLeader({ leaderId, members }: BrokerGroupStatus): boolean {
  return leaderId === 0 && members.some(({ status }) => status === undefined)
}

function nodeOf(member: ObservedMember, group: BrokerGroupStatus, newest: MemberStatus | undefined): Node {
  const { id, endpoint, error } = member
  const status = member.status ?? undefined
  const membership = membershipOf(newest?.members.find((one) => one.id === id))
  const isGroupLeader = group.leaderId !== 0 && id === group.leaderId
  const leader = group.members.find((one) => one.id === group.leaderId)?.status
  return {
    id,
    endpoint,
    role: roleOf(status, membership, newest?.term ?? 0),
    membership,
    isGroupLeader,
    status,
    error,
    matchIndex: isGroupLeader
      ? status?.durableIndex
      : leader?.peers.find((peer) => peer.id === id)?.matchIndex || undefined,
    lag: mayHaveHiddenLeader(group) ? undefined : member.lag,
  }
}

function membershipOf(address: MemberAddress | undefined): Membership {
  if (address?.standby === true) return 'standby'
  if (address?.role === 'learner') return address.joining ? 'joining' : 'learner'
  return address?.role === 'leaving' ? 'leaving' : 'voter'
}

function roleOf(status: MemberStatus | undefined, membership: Membership, newestTerm: number): Role {
  if (status === undefined) return 'silent'
  const { role, term } = status
  if (role === 'leader') return term < newestTerm ? 'staleLeader' : 'leader'
  if (role === 'candidate' || role === 'preCandidate' || role === 'refused') return role
  if (membership === 'standby') return membership
  return membership === 'learner' || membership === 'joining' ? 'learner' : 'follower'
}

/** Reports each broken link once: as part of a partition, of a lost member, or by itself. */
function linkAnomalies(nodes: readonly Node[], pairs: readonly Pair[]): Anomaly[] {
  const components = componentsOf(nodes, pairs)
  const sides = components.filter((ids) =>
    nodes.some(({ id, role }) => ids.includes(id) && role !== 'silent'),
  )
  const lost = components.filter((ids) => !sides.includes(ids)).flat()
  const anomalies: Anomaly[] = []
  if (sides.length > 1) anomalies.push({ type: 'partition', sides })
  if (lost.length > 0 && sides.length > 0) anomalies.push({ type: 'lost', ids: lost })
  for (const { a, b, forward, backward } of pairs) {
    if (forward !== 'down' && backward !== 'down') continue
    if (!components.some((ids) => ids.includes(a) && ids.includes(b))) continue
    const type = forward === 'up' || backward === 'up' ? 'oneWay' : 'cut'
    anomalies.push(forward === 'down' ? { type, from: a, to: b } : { type, from: b, to: a })
  }
  return anomalies
}

/** The sets of members that are connected, directly or through others, in at least one direction. */
function componentsOf(nodes: readonly Node[], pairs: readonly Pair[]): number[][] {
  let components = nodes.map(({ id }) => [id])
  for (const { a, b, forward, backward } of pairs) {
    if (forward !== 'up' && backward !== 'up') continue
    const joined = components.filter((ids) => ids.includes(a) || ids.includes(b))
    components = [...components.filter((ids) => !joined.includes(ids)), joined.flat().sort((x, y) => x - y)]
  }
  return components.sort((x, y) => Math.min(...x) - Math.min(...y))
}

function disagreement(nodes: readonly Node[]): Anomaly[] {
  const views = new Map<string, LeaderView>()
  for (const { id, status, role } of nodes) {
    if (status === undefined || role === 'refused') continue
    const { leaderId } = status
    const term = leaderId === 0 ? 0 : status.term
    const key = `${leaderId}/${term}`
    views.set(key, { leaderId, term, ids: [...(views.get(key)?.ids ?? []), id] })
  }
  if (views.size < 2) return []
  return [{ type: 'disagreement', views: [...views.values()].sort((x, y) => y.term - x.term) }]
}

function isWorking({ forward, backward }: Pair): boolean {
  return forward !== 'down' && backward !== 'down' && (forward === 'up' || backward === 'up')
}
