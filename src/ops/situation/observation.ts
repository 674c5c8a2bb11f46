/** What a command has observed of a deployment, and the views of one group that follow from it. Pure. */
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import type { Flags } from '../../health/advice/next-step.ts'
import type { Evidence } from '../../health/advice/situation.ts'
import { quorumOf as reportedQuorumOf } from '../../health/status/verdict/status-quorum.ts'
import { configOf } from '../deploy/installed-members.ts'
import { formerMembersOf, hasRun } from '../deploy/plan/plan-group.ts'
import type { Desired, Facts, GroupState, Move, UnreachedLeader } from '../deploy/plan/steps.ts'
import { allHostsOf, type HostSet } from '../deployment/host-set.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import { type GroupView } from './classify-group.ts'
import { logEndOf, memberOf, type Place, placesOf } from './places.ts'
import type { GroupEvidence } from '../sites/site-members.ts'

export interface Observation {
  readonly desired: Desired
  readonly facts: Facts
  /** The hosts that have yet to get their new addresses. */
  readonly moves: readonly Move[]
  /** The flags that leave hosts out. */
  readonly absences: Flags
  /** The hosts in the file that the hosts have recorded. */
  readonly recordedHosts?: readonly string[] | undefined
  /** The hosts that the file has dropped from a group without a leader, and that do not answer. */
  readonly silentHosts?: readonly string[] | undefined
  /** The restore that the record lists as unfinished, although no host has its data yet. */
  readonly begunRestore?: { readonly groups: readonly string[]; readonly flags: Flags } | undefined
  /** The site of the failover that the record lists as unfinished. */
  readonly failoverSite?: string | undefined
}

type Seen = Omit<Observation, 'desired' | 'moves'> & { readonly desired: Pick<Desired, 'deployment'> }

/** What the site commands need to know of a group. */
export function groupEvidence(seen: Seen, set: HostSet, name: string): GroupEvidence {
  return { view: viewOf(seen, set, name), member: memberOf(set, name) }
}

export function viewOf(
  { desired, facts, absences, failoverSite, silentHosts = [] }: Seen,
  set: HostSet,
  name: string,
): GroupView {
  const state = facts.groups.get(name)
  const hasLog = state?.members.some(({ status }) => status?.members.some(({ role }) => role === 'voter'))
  const others = desired.deployment.sets.flatMap(({ groups }) => groups).filter((one) => one.name !== name)
  const places = placesOf(set, name, facts)
  const followed = state?.unreachedLeader
  const unreachedLeader = followed && !isGivenUp(followed, places, failoverSite) ? followed : undefined
  return {
    name,
    places,
    leaderClusterId: (state?.list ?? unreachedLeader)?.clusterId,
    unreachedLeader,
    strays: state?.members.flatMap(({ endpoint, answeredAt = endpoint, status }): Place | [] => {
      const host = hostOf(answeredAt)
      if (status === undefined || allHostsOf(set).includes(host)) return []
      return {
        host,
        site: undefined,
        state: 'running',
        clusterId: status.clusterId,
        logEnd: logEndOf(status),
      }
    }),
    lacksSites: hasLog && !state?.members.some(({ status }) => status?.members.some(({ site }) => site)),
    voters:
      state && hasLog
        ? reportedQuorumOf(state.members).voters.map(({ id, endpoint, answeredAt = endpoint }) =>
            presentHost(set, name, facts, id, answeredAt),
          )
        : undefined,
    outsiders: [
      ...new Set([
        ...formerMembersOf(set, name, facts).map(([, host]) => host),
        ...(facts.formerVoters?.[name] ?? []),
        ...silentHosts,
      ]),
    ],
    replacedClusterIds: facts.replacedClusterIds,
    recordedClusterId: facts.recordedGroups?.[name]?.clusterId,
    switchSite: state?.switchSite,
    failoverSite,
    isOnlyFault: others.length > 0 && others.every((one) => hasLeader(facts.groups.get(one.name))),
    absences,
  }
}

function hasLeader(state: GroupState | undefined): boolean {
  return (state?.list ?? state?.unreachedLeader) !== undefined
}

/** Whether the operator has begun a failover away from `leader`, which may be out of the clients' reach too. */
function isGivenUp(
  leader: UnreachedLeader,
  places: readonly Place[],
  failoverSite: string | undefined,
): boolean {
  return places.some(
    ({ host, site, clusterId = '', successorId = clusterId }) =>
      supersedes(successorId, leader.clusterId) || (host === leader.host && site !== (failoverSite ?? site)),
  )
}

export function addedGroupsOf({ deployment }: Desired, facts: Facts): string[] {
  return deployment.sets.flatMap((set) =>
    set.groups.flatMap(({ name }) => (hasRun(set, name, facts) ? [] : name)),
  )
}

/** The hosts that the file has in place of the group's own, and the groups that it adds. */
export function editOf(
  { desired, facts, moves, recordedHosts }: Observation,
  set: HostSet,
  name: string,
): Omit<Evidence, 'fact'> {
  const current = (host: string): string => moves.find(({ former }) => former === host)?.host ?? host
  const listed = facts.groups.get(name)?.list?.members.map(({ clientEndpoint }) => hostOf(clientEndpoint))
  const configured = set.hosts
    .flatMap((host) => configOf(set, name, facts.hosts.get(host)) ?? [])
    .map(({ members }) => members.map(({ id, client }) => presentHost(set, name, facts, id, client)))
  const others = desired.deployment.sets
    .filter((one) => one.groups.every((group) => group.name !== name))
    .flatMap(allHostsOf)
  const lists = [
    ...(listed ? [listed] : []),
    ...(facts.formerVoters?.[name] ? [facts.formerVoters[name]] : []),
    ...configured,
    ...(configured.length === 0 && recordedHosts
      ? [recordedHosts.filter((host) => !others.includes(host))]
      : []),
  ]
  const own =
    lists
      .map((hosts) => hosts.map(current))
      .find((hosts) => hosts.some((host) => !allHostsOf(set).includes(host))) ?? []
  const droppedHosts = [...new Set(own.filter((host) => !allHostsOf(set).includes(host)))]
  const addedHosts = allHostsOf(set)
    .filter((host) => !own.includes(host))
    .slice(0, droppedHosts.length)
  return { addedHosts, droppedHosts, addedGroups: addedGroupsOf(desired, facts) }
}

/** A machine that has lost its disk and got a new address is still configured for its member, which the others know elsewhere. */
function presentHost(set: HostSet, name: string, { hosts }: Facts, id: number, endpoint: string): string {
  const isConfigured = (host: string): boolean =>
    hosts.get(host)?.identities.has(name) === false && configOf(set, name, hosts.get(host))?.id === id
  const known = hostOf(endpoint)
  return allHostsOf(set).includes(known) ? known : (set.hosts.find(isConfigured) ?? known)
}
