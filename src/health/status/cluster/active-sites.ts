/** Finds the broker groups of a cluster that are active at different sites, as after an interrupted switch. Pure. */
import { majorityOf } from '../../../raft/quorum.ts'
import type { Finding } from '../../findings/finding.ts'
import { newestState } from './cluster-findings.ts'
import type { GroupVerdict } from '../status-facts.ts'

/**
 * The finding for a group that is not active at the site where all groups should be. That is the same site for every group:
 * one to which all can switch now, if there is one, and otherwise or among those the one with the most active groups.
 */
export function activeSiteFindings(group: GroupVerdict, all: readonly GroupVerdict[]): Finding[] {
  const site = activeSiteOf(group)
  if (site === undefined) return []
  const names = newestState(group)?.brokerGroups.map(({ name }) => name) ?? []
  const joined = all.filter((one) => names.includes(one.group) && activeSiteOf(one) !== undefined)
  const activeAt = (name: string): GroupVerdict[] => joined.filter((one) => activeSiteOf(one) === name)
  const isReady = (name: string): boolean => joined.every((one) => canBeActiveAt(name, one))
  const [toSite] = [...new Set(joined.flatMap((one) => activeSiteOf(one) ?? []))]
    .filter((name) => joined.every((one) => membersAt(name, one).length > 0))
    .sort()
    .sort((a, b) => Number(isReady(b)) - Number(isReady(a)) || activeAt(b).length - activeAt(a).length)
  if (toSite === undefined || toSite === site) return []
  const otherGroups = activeAt(toSite).map((one) => one.group)
  return [{ code: 'active-sites-differ', site, toSite, otherGroups, isReady: isReady(toSite) }]
}

/** `undefined` without a leader, or if the voters are not all at one named site. */
function activeSiteOf(group: GroupVerdict): string | undefined {
  const voters = newestState(group)?.members.filter(({ role }) => role !== 'learner') ?? []
  const sites = new Set(voters.map(({ site }) => site))
  return group.leaderId !== 0 && sites.size === 1 ? [...sites][0] : undefined
}

function canBeActiveAt(site: string, group: GroupVerdict): boolean {
  const ids = membersAt(site, group)
  const following = group.members.filter(
    ({ id, status }) => ids.includes(id) && status?.leaderId === group.leaderId,
  )
  return activeSiteOf(group) === site || following.length >= majorityOf(ids.length)
}

function membersAt(site: string, group: GroupVerdict): number[] {
  return (newestState(group)?.members ?? []).filter((member) => member.site === site).map(({ id }) => id)
}
