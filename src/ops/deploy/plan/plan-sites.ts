/** The part of a plan that concerns sites. Rule: the voters decide which site is active, and no plan changes that. */
import { storedSuccessor } from '../../../base/text/legacy-text.ts'
import { supersedes } from '../../../dledger/membership/cluster-lineage.ts'
import type { MemberList } from '../../../rpc/generated/members-types.ts'
import { hostOf } from '../../hosts/ssh-template.ts'
import { atSite, brokerUnitOf, type HostSet, type Group, siteOf } from '../../deployment/host-set.ts'
import { keepsMajority } from '../absent-hosts.ts'
import type { Admission, Facts, Step } from './steps.ts'

/** The sites that have voters, by their names in the file. */
export function votingSites(set: HostSet, { members }: MemberList): string[] {
  const names = members
    .filter(({ role }) => role === 'voter')
    .map(({ clientEndpoint, site }) => siteOf(set, hostOf(clientEndpoint)) ?? site)
  return siteNames(set).filter((name) => names.includes(name))
}

/** Where a new group is founded: where its founding has begun, else at the active site, else at the first one. */
export function foundingSite(set: HostSet, group: string, facts: Facts): string | undefined {
  const founder = set.hosts.find((host) => facts.hosts.get(host)?.identities.has(group))
  if (founder !== undefined) return siteOf(set, founder)
  const [active] = [...facts.groups.values()].flatMap(({ list }) => (list ? votingSites(set, list) : []))
  return active ?? siteNames(set)[0]
}

/** Why the sites in the file do not fit the group, with the remedy. */
export function siteFault(set: HostSet, group: string, facts: Facts): string | undefined {
  const list = facts.groups.get(group)?.list
  const idOn = (host: string): string => facts.hosts.get(host)?.identities.get(group)?.clusterId ?? ''
  // An interrupted failover leaves a fence that names a cluster without members. Only a leader proves that data to be a copy.
  const successorOn = (host: string): string =>
    storedSuccessor(facts.hosts.get(host)?.identities.get(group)?.fenced ?? '') ?? ''
  const ids = [
    ...(list === undefined ? set.hosts.map(successorOn) : [list.clusterId]),
    ...set.hosts.map(idOn),
  ]
  const outdated = set.hosts.find((host) => ids.some((id) => supersedes(id, idOn(host))))
  if (outdated !== undefined && siteNames(set).length > 1)
    return `${outdated} has the data of ${group} from before a failover, and may hold messages that no other host has. Finish "dledger-cli site failover" and run "site return", or add --without-site ${siteOf(set, outdated)}.`
  if (list === undefined) return undefined
  const voting = votingSites(set, list)
  if (voting.length > 1)
    return `${group} has voters at both ${voting.join(' and ')}. List the hosts of its voters under one site, or run "dledger-cli site switch".`
  const voters = list.members.filter(({ role }) => role === 'voter')
  const isListed = ({ clientEndpoint }: { clientEndpoint: string }): boolean =>
    set.hosts.includes(hostOf(clientEndpoint))
  const lacksVoters =
    set.sites === undefined
      ? !voters.some(isListed) && list.members.some((member) => member.standby && isListed(member))
      : voting.length === 0
  if (!lacksVoters) return undefined
  return `the file lacks the active site of ${group}, on ${voters.map(({ clientEndpoint }) => hostOf(clientEndpoint)).join(', ')}. To remove that site, first run "dledger-cli site switch".`
}

/** Gives the members the sites of their hosts. */
export function placements(
  set: HostSet,
  { name, memberIds = [] }: Group,
  admissions: readonly Admission[],
  list: MemberList | undefined,
): Step[] {
  return set.hosts.flatMap((host, at): Step[] => {
    const [id, site] = [memberIds[at], siteOf(set, host)]
    const isPlaced =
      list?.members.some((member) => member.id === id && member.site === site) === true ||
      admissions.some((one) => one.id === id && one.standbySite !== undefined)
    return id === undefined || site === undefined || isPlaced
      ? []
      : [{ type: 'place', host, group: name, id, site }]
  })
}

/**
 * Narrows a set to its only site with all data, while a group that has run has no leader. The other site's empty hosts
 * need ids, which only a leader can give. The voters may be among the stopped members of that other site, which are
 * `leftStopped`, so a site that runs already is not chosen.
 */
export function startableHosts(set: HostSet, facts: Facts): { set: HostSet; leftStopped: string[] } {
  const leaderless = set.groups.filter(({ name }) => facts.founded.has(name) && !facts.groups.get(name)?.list)
  const hasData = (host: string): boolean =>
    leaderless.every(({ name }) => facts.hosts.get(host)?.identities.has(name))
  if (set.hosts.every(hasData)) return { set, leftStopped: [] }
  const sites = siteNames(set).map((name) => atSite(set, name))
  const whole = sites.find(({ hosts }) => hosts.length > 0 && hosts.every(hasData)) ?? set
  const empty = set.hosts.filter((host) => !hasData(host))
  const isStopped = (host: string): boolean =>
    leaderless.some(({ name }) => facts.hosts.get(host)?.active.has(brokerUnitOf(set, name)) === false)
  const startable = set.hosts.filter(
    (host) => hasData(host) && isStopped(host) && keepsMajority(set, host, empty),
  )
  const chosen = startable.length > 0 && !whole.hosts.some(isStopped) ? set : whole
  return { set: chosen, leftStopped: startable.filter((host) => !chosen.hosts.includes(host)) }
}

function siteNames({ sites = [] }: HostSet): string[] {
  return sites.map(({ name }) => name)
}
