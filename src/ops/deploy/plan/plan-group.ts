/** Decides whether a group is founded, and which member runs on each of its hosts. */
import { z } from 'zod'
import { withNestedKeys } from '../../../config/config-keys.ts'
import { parseYaml } from '../../../config/yaml-reader.ts'
import { majorityOf } from '../../../health/status/status-quorum.ts'
import { broken } from '../../../base/assert.ts'
import { BrokerError } from '../../../base/errors.ts'
import { IDENTITY_PATH } from '../../../base/identity-path.ts'
import { rootOf } from '../../../dledger/membership/cluster-lineage.ts'
import type { MemberList } from '../../../rpc/generated/members-types.ts'
import { hostOf } from '../../hosts/ssh-template.ts'
import {
  atSite,
  brokerUnitOf,
  dataDirectoryOf,
  type HostSet,
  endpointOf,
  type Group,
  GROUPS_SUFFIX,
  memberConfigPathOf,
  neighborsOf,
  siteOf,
} from '../../deployment/host-set.ts'
import { Memo } from '../../deployment/memo.ts'
import { keepsMajority } from '../absent-hosts.ts'
import { FOUNDED_FILE } from '../founded-record.ts'
import type { HostFacts, MemberIdentity } from '../observe.ts'
import { foundingSite, placements, siteFault, votingSites } from './plan-sites.ts'
import type { Admission, Facts, Retirement, Step } from './steps.ts'

export interface GroupPlan {
  /** With the cluster id and the member ids that it has after the plan. */
  readonly group: Group
  readonly isNew: boolean
  /** The hosts at the standby site. */
  readonly standbyHosts: readonly string[]
  /** Ascending by id, because a group refuses an id below one that it has admitted. */
  readonly admissions: readonly Admission[]
  readonly retirements: readonly Retirement[]
  /** Removes the standbys that the file lacks, and records the members' sites. */
  readonly siteChanges: readonly Step[]
}

const NOT_MOVED =
  ': the deployment\'s record does not show this host as a current member. Correct the hosts in the file, or follow "Changing addresses" in the manual.'

const installedSchema = z.looseObject({
  cluster: z.string(),
  group: z.string(),
  id: z.int(),
  data: z.string(),
  members: z.array(z.object({ id: z.int(), client: z.string(), peer: z.string() })),
})

const INSTALLED = new Memo<z.output<typeof installedSchema> | undefined>()

/** Throws `BrokerError` ILLEGAL_OPERATION if no safe plan exists. */
export function planGroup(set: HostSet, group: Group, facts: Facts): GroupPlan {
  const { name } = group
  const fault = siteFault(set, name, facts)
  if (fault !== undefined) refuse(fault)
  const identities = set.hosts.map((host) => factsOf(facts, host).identities.get(name))
  const present = identities.flatMap((identity) => identity ?? [])
  const list = facts.groups.get(name)?.list
  const [clusterId = group.clusterId, other] = new Set(
    [list, ...present].flatMap((one) => one?.clusterId ?? []),
  )
  if (other !== undefined) refuseTwoClusters(set, name, clusterId, other)
  for (const host of set.hosts) checkMember(set, group, host, factsOf(facts, host))

  if (!hasRun(set, name, facts)) return planFounding(set, { ...group, clusterId }, facts)
  const empty = set.hosts.filter((_, at) => identities[at] === undefined)
  if (list === undefined && empty.length > 0) refuse(leaderlessFault(set, name, empty, facts))
  if (list !== undefined) checkRemainingMember(set, list, present)
  const standbyHosts = list === undefined ? [] : hostsOutside(set, votingSites(set, list)[0])
  const usedIds = present.flatMap(({ memberId, peers = {} }) => [memberId, ...Object.keys(peers).map(Number)])
  const nextId = Math.max(list?.nextId ?? 0, ...usedIds.map((id) => id + 1))
  const newcomers = votersFirst(empty, standbyHosts)
  const memberIds = set.hosts.map((host, at) => identities[at]?.memberId ?? nextId + newcomers.indexOf(host))
  if (new Set(memberIds).size < memberIds.length) refuse(`two hosts of ${name} hold the same member`)
  const planned = { ...group, clusterId, memberIds }
  const admissions = list === undefined ? [] : admissionsOf(set, planned, standbyHosts, list)
  if (list !== undefined && admissions.length > 0) checkRunningMember(set, list, facts)
  return {
    group: planned,
    isNew: false,
    standbyHosts,
    admissions,
    retirements: retirementsOf(set, planned, facts),
    siteChanges:
      list === undefined
        ? []
        : [...dismissalsOf(set, planned, admissions, list), ...placements(set, planned, admissions, list)],
  }
}

export function refuseTwoClusters(set: HostSet, group: string, one: string, other: string): never {
  refuse(
    `the hosts of ${group} hold data of two clusters, ${one} and ${other}. Finish the restore or recovery, or stop each outdated member and run "${setAsideCommand(set, group)}" on its host.`,
  )
}

/** New members know no leader, so every run finds the group through a member that the file keeps. */
function checkRemainingMember(set: HostSet, list: MemberList, present: readonly MemberIdentity[]): void {
  if (list.members.some(({ id }) => present.some(({ memberId }) => memberId === id))) return
  const unlisted = list.members
    .map(({ clientEndpoint }) => hostOf(clientEndpoint))
    .filter((host) => !set.hosts.includes(host))
  const site = set.sites?.find(({ hosts }) => unlisted.some((host) => hosts.includes(host)))
  if (site !== undefined)
    refuse(
      `${list.group} has its members at ${site.name}, which is left out by --without-site, or because it lacks the data of a group without a leader. Include that site, mount its disks, or use "dledger restore".`,
    )
  refuse(
    `no host in the file has a current member of ${list.group}. ${unlisted.length === 0 ? 'Mount the disks.' : `Deploy first without that edit, and replace ${unlisted.join(', ')} afterwards.`}`,
  )
}

/** Once new members answer, another group's records no longer lead to the leader. */
function checkRunningMember(set: HostSet, { group, members }: MemberList, facts: Facts): void {
  const current = set.hosts.filter((host) =>
    members.some(({ id }) => id === factsOf(facts, host).identities.get(group)?.memberId),
  )
  if (!current.some((host) => factsOf(facts, host).active.has(brokerUnitOf(set, group))))
    refuse(
      `${group} can admit members only while a host in the file runs a current one: start its members on ${current.join(', ')}`,
    )
}

/** Only a leader can give ids to the members on `empty`. Stopped members that are a majority of their site can elect one. */
function leaderlessFault(set: HostSet, name: string, empty: readonly string[], facts: Facts): string {
  const stopped = set.hosts.find(
    (host) =>
      !empty.includes(host) &&
      !factsOf(facts, host).active.has(brokerUnitOf(set, name)) &&
      keepsMajority(set, host, empty),
  )
  if (stopped === undefined && set.hosts.length - empty.length < majorityOf(set.hosts.length))
    return `${name} has run before, but has no data on ${empty.join(', ')}. Mount the disks, or use "dledger restore" or "dledger-cli member recover". A group is founded only once, which ${FOUNDED_FILE} records.`
  const fault = `${name} needs a leader to replace its member on ${empty.join(', ')}`
  if (stopped === undefined)
    return `${fault}, but its other members elect none. "dledger-cli status" shows why. If most of its voters are lost, use "dledger restore".`
  const neighbors = neighborsOf(set, stopped)
  const otherSite = set.hosts.flatMap((host) =>
    neighbors.includes(host) ? [] : (siteOf(set, host) ?? []),
  )[0]
  const skipped = empty.filter((host) => neighbors.includes(host))
  const known = installedConfig(factsOf(facts, stopped).files.get(memberConfigPathOf(set, name)))?.members
  const added = skipped.filter((host) => known?.every(({ client }) => hostOf(client) !== host))
  if (added.length > 0)
    return `${fault}: start its other members. Deploy first without that edit, and add ${added.join(', ')} afterwards.`
  const clusterId = factsOf(facts, stopped).identities.get(name)?.clusterId ?? ''
  // `checkReplacedData` refuses to leave out a site.
  if (otherSite !== undefined && facts.replacedClusterIds.includes(rootOf(clusterId)))
    return `${fault}: start its other members, or use "dledger restore" to replace their data.`
  const flags = [
    ...(skipped.length > 0 ? [`--without-host ${skipped.join(',')}`] : []),
    ...(otherSite === undefined ? [] : [`--without-site ${otherSite}`]),
  ]
  return `${fault}: start its other members. To let deploy start them, add ${flags.join(' ')}.`
}

function planFounding(set: HostSet, group: Group, facts: Facts): GroupPlan {
  const { name } = group
  const site = foundingSite(set, name, facts)
  const founders = atSite(set, site).hosts
  // `startableHosts` leaves out a site too, while a group has no leader.
  if (founders.length === 0 && facts.founded.size > 0) checkLeaderForAddition(facts)
  if (founders.length === 0) refuse(`${name} must be founded at ${site}, which --without-site leaves out`)
  const standbyHosts = hostsOutside(set, site)
  const memberIds = set.hosts.map((host) => votersFirst(set.hosts, standbyHosts).indexOf(host) + 1)
  for (const [at, host] of set.hosts.entries()) {
    const identity = factsOf(facts, host).identities.get(name)
    if (identity && (identity.memberId !== memberIds[at] || identity.members.length !== founders.length))
      refuse(`the founding of ${name} began with another list of hosts: put that list back`)
  }
  const planned = site === undefined ? group : { ...group, memberIds }
  const admissions = standbyHosts.map((host) => admissionOn(set, planned, host, standbyHosts))
  const siteChanges = placements(set, planned, admissions, undefined)
  return { group: planned, isNew: true, standbyHosts, admissions, retirements: [], siteChanges }
}

/** Throws ILLEGAL_OPERATION if a group has no leader, and `hosts` run only members that wait to be admitted. */
export function checkLeaderForJoiners(set: HostSet, hosts: readonly string[], facts: Facts): void {
  for (const { name } of set.groups) {
    const isJoining = (host: string): boolean => {
      const { active, files } = factsOf(facts, host)
      const config = installedConfig(files.get(memberConfigPathOf(set, name)))
      return active.has(brokerUnitOf(set, name)) && config?.['join'] !== undefined
    }
    const { list, members = [] } = facts.groups.get(name) ?? {}
    const holders = hosts.filter((host) => factsOf(facts, host).identities.has(name) || isJoining(host))
    if (list !== undefined || holders.length === 0 || !holders.every(isJoining)) continue
    const fault = `${name} needs a leader to admit its members on ${holders.join(', ')}`
    const empty = hosts.filter((host) => !holders.includes(host))
    if (empty.length === 0) refuse(`${fault}: start its other members`)
    // Members that have a log can take over in a failover.
    if (members.every(({ status }) => (status?.lastIndex ?? 0) === 0))
      refuse(`${fault}, and has no data on ${empty.join(', ')}. Mount the disks, or use "dledger restore".`)
  }
}

/** Throws ILLEGAL_OPERATION unless some group has a leader. */
export function checkLeaderForAddition({ groups }: Facts): void {
  if (![...groups.values()].some(({ list }) => list))
    refuse(
      'a group can only be added while the cluster has a leader, which confirms that the group is new. Deploy first without that edit, or repeat the command if the members only answered slowly.',
    )
}

function hostsOutside(set: HostSet, site: string | undefined): string[] {
  return set.hosts.filter((host) => siteOf(set, host) !== site)
}

function votersFirst(hosts: readonly string[], standbyHosts: readonly string[]): string[] {
  return hosts.toSorted((a, b) => Number(standbyHosts.includes(a)) - Number(standbyHosts.includes(b)))
}

export function refuse(reason: string): never {
  throw new BrokerError('ILLEGAL_OPERATION', `nothing was changed: ${reason}`)
}

export function factsOf({ hosts }: Pick<Facts, 'hosts'>, host: string): HostFacts {
  return hosts.get(host) ?? broken('every host was observed', { host })
}

/** A member's configuration as it is written; `undefined` if it is missing or malformed. */
export function installedConfig(text: string = ''): z.output<typeof installedSchema> | undefined {
  return INSTALLED.get(text, () => {
    try {
      return installedSchema.parse(withNestedKeys(parseYaml(text, { textKeys: ['cluster', 'group'] })))
    } catch {
      return undefined
    }
  })
}

/** Any one of these signs forbids a founding. */
function hasRun(set: HostSet, group: string, facts: Facts): boolean {
  const unit = brokerUnitOf(set, group)
  const ranOn = ({ identities, enabled, active }: HostFacts): boolean => {
    const identity = identities.get(group)
    const isUsed =
      identity !== undefined &&
      (identity.startCount > 1 || identity.foundedAt !== undefined || identity.members.length === 0)
    return isUsed || enabled.has(unit) || active.has(unit)
  }
  return (
    facts.founded.has(group) ||
    facts.groups.has(group) ||
    set.hosts.some((host) => ranOn(factsOf(facts, host)))
  )
}

/** Refuses a host whose member is not the one that the file describes. */
export function checkMember(set: HostSet, { name, ports }: Group, host: string, facts: HostFacts): void {
  const [data, unit] = [dataDirectoryOf(set, name), brokerUnitOf(set, name)]
  const identity = facts.identities.get(name)
  if (facts.masked.has(unit))
    refuse(`${unit} is masked on ${host}: unmask it, or take ${name} out of the file`)
  const beside = set.dataDirectory + GROUPS_SUFFIX
  if (facts.lacksGroupsDisk && data.startsWith(beside))
    refuse(
      `${data} on ${host} would not be on the data disk, ${set.dataDirectory}. Mount a disk at ${beside} on each host, or create that directory to use the disk that it is on.`,
    )
  if (facts.damaged.has(name))
    throw new BrokerError(
      'DATA_DAMAGED',
      `${host}: ${IDENTITY_PATH} of ${name} is damaged. To replace the member, stop ${unit} there and run "${setAsideCommand(set, name)}".`,
    )
  if (identity !== undefined && identity.group !== name)
    refuse(`${data} on ${host} belongs to group ${identity.group}, not to ${name}`)
  if (identity?.fenced !== undefined) refuse(refusedForGood(set, name, host))
  const config = installedConfig(facts.files.get(memberConfigPathOf(set, name)))
  if (config === undefined) return
  const own = config.members.find(({ id }) => id === config.id)
  const fixed = [
    ['cluster', config.cluster, set.cluster],
    ['group', config.group, name],
    ['data directory', config.data, data],
    ['client address', own?.client, endpointOf(host, ports.client)],
    ['peer address', own?.peer, endpointOf(host, ports.peer)],
    ['security', config['tls'] ? 'TLS' : 'open', set.security === 'open' ? 'open' : 'TLS'],
  ]
  const notMoved =
    identity === undefined
      ? `: it has no data in ${data}. Mount the disk, or correct the hosts in the file.`
      : NOT_MOVED
  for (const [what, is, wanted] of fixed) {
    if (is !== wanted)
      refuse(
        `the ${what} in ${memberConfigPathOf(set, name)} on ${host} is ${is}, and deploy cannot change it to ${wanted}${what === 'client address' && hostOf(is ?? '') !== host ? notMoved : ''}`,
      )
  }
}

export function refusedForGood(set: HostSet, group: string, host: string): string {
  return `${group} has refused the member on ${host} for good. To replace it, stop ${brokerUnitOf(set, group)} there and run "${setAsideCommand(set, group)}".`
}

function setAsideCommand(set: HostSet, group: string): string {
  return `dledger-cli data set-aside --data ${dataDirectoryOf(set, group)}`
}

function admissionOn(
  set: HostSet,
  { name, ports, memberIds }: Group,
  host: string,
  standbyHosts: readonly string[],
): Admission {
  return {
    type: 'admit',
    set,
    group: name,
    host,
    id: memberIds?.[set.hosts.indexOf(host)] ?? broken('each host has a member id'),
    oldId: 0,
    peerEndpoint: endpointOf(host, ports.peer),
    clientEndpoint: endpointOf(host, ports.client),
    standbySite: standbyHosts.includes(host) ? siteOf(set, host) : undefined,
  }
}

/** The members that no host in the file holds. Those at a site that is left out are not judged. */
function strangersOf(
  set: HostSet,
  { memberIds = [] }: Group,
  { members }: MemberList,
): MemberList['members'] {
  const absent = set.sites?.find(({ name }) => atSite(set, name).hosts.length === 0)
  return members.filter(
    ({ id, site, clientEndpoint }) =>
      !memberIds.includes(id) &&
      (absent === undefined || (siteOf(set, hostOf(clientEndpoint)) ?? site) !== absent.name),
  )
}

/** A host is disabled first, because only the member list shows the need for that. */
function dismissalsOf(
  set: HostSet,
  group: Group,
  admissions: readonly Admission[],
  list: MemberList,
): Step[] {
  return strangersOf(set, group, list)
    .filter(({ standby }) => standby)
    .flatMap(({ id, clientEndpoint }): Step[] => {
      const member = { group: group.name, id, host: hostOf(clientEndpoint) }
      const steps: Step[] = []
      if (!set.hosts.includes(member.host))
        steps.push({ type: 'retire', ...member, set, clusterId: group.clusterId })
      if (!admissions.some(({ oldId }) => oldId === id)) steps.push({ type: 'dismiss', ...member })
      return steps
    })
}

function admissionsOf(
  set: HostSet,
  group: Group,
  standbyHosts: readonly string[],
  list: MemberList,
): Admission[] {
  const { name } = group
  const { members, nextId } = list
  const strangers = strangersOf(set, group, list)
  const leaving = new Set(
    strangers.filter(
      ({ id, role, standby }) =>
        (role !== 'learner' || standby) && !members.some(({ replaces }) => replaces === id),
    ),
  )
  const admissions = set.hosts.flatMap((host): Admission[] => {
    const admission = admissionOn(set, group, host, standbyHosts)
    const { id, standbySite } = admission
    const listed = members.find((member) => member.id === id)
    if (listed === undefined && id < nextId)
      refuse(
        `member ${id} on ${host} was removed from ${name}. To use the host again, stop that member and run "${setAsideCommand(set, name)}" there.`,
      )
    // A member that was absent at a failover is a standby at the active site.
    const needsVote = listed?.standby === true && standbySite === undefined
    if (listed !== undefined)
      return listed.joining || listed.replaces !== 0 || needsVote
        ? [{ ...admission, oldId: listed.replaces }]
        : []
    const candidates = [...leaving].filter(({ standby, site }) =>
      standby ? site === siteOf(set, host) : standbySite === undefined,
    )
    const old =
      candidates.find(({ peerEndpoint }) => peerEndpoint === admission.peerEndpoint) ??
      candidates.find(({ clientEndpoint }) => !set.hosts.includes(hostOf(clientEndpoint)))
    if (old !== undefined) leaving.delete(old)
    return [{ ...admission, oldId: old?.id ?? 0 }]
  })
  const [surplus] = [...strangers.filter(({ joining }) => joining), ...leaving].filter(
    ({ standby }) => !standby,
  )
  if (surplus !== undefined)
    refuse(
      `no host in the file has member ${surplus.id} of ${name} (${surplus.clientEndpoint}). List its host, or run "dledger-cli member remove ${surplus.id} --broker-group ${name}".`,
    )
  return admissions.sort((a, b) => a.id - b.id)
}

/** The remaining hosts list a replaced host until they are updated, so its retirement survives an interruption. */
function retirementsOf(set: HostSet, { name, clusterId, memberIds = [] }: Group, facts: Facts): Retirement[] {
  const list = facts.groups.get(name)?.list
  const listed = set.hosts.flatMap(
    (host) => installedConfig(factsOf(facts, host).files.get(memberConfigPathOf(set, name)))?.members ?? [],
  )
  const isLearner = (id: number): boolean =>
    list?.members.some((one) => one.id === id && one.role === 'learner') === true
  const former = [...new Map(listed.map(({ id, client }) => [id, hostOf(client)]))].filter(
    ([id, host]) => !facts.hosts.has(host) && !memberIds.includes(id) && !isLearner(id),
  )
  if (list === undefined && former.length > 0)
    refuse(
      `${name} needs a leader to change its hosts: start its members, also on ${former.map(([, host]) => host).join(', ')}`,
    )
  return former.map(([id, host]) => ({ type: 'retire', host, set, group: name, id, clusterId }))
}
