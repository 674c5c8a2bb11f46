/** The hosts that `--without-host` leaves out. Their members keep their places, and count as failed. Pure. */
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { memberName } from '../../health/status/status-facts.ts'
import { majorityOf, quorumOf } from '../../health/status/status-quorum.ts'
import { obstacleTo } from '../clients/status-wait.ts'
import { type Deployment, hostsOf, siteNamesOf } from '../deployment/deployment.ts'
import { type HostSet, neighborsOf } from '../deployment/host-set.ts'
import { UsageError } from '../exit-codes.ts'
import { hostOf } from '../hosts/ssh-template.ts'

/** Throws `UsageError` unless most hosts of each site remain, so that any two commands meet on one host's record. */
export function checkAbsentHosts(deployment: Deployment, absent: readonly string[]): void {
  for (const host of absent) {
    const set = deployment.sets.find(({ hosts }) => hosts.includes(host))
    if (set === undefined)
      throw new UsageError(
        `--without-host names ${host}, but the hosts are ${hostsOf(deployment).join(', ')}`,
      )
    if (!keepsMajority(set, host, absent))
      throw new UsageError(`--without-host must leave a majority of ${neighborsOf(set, host).join(', ')}`)
  }
}

/** The flags or edits that get past hosts that do not answer. */
export function absenceHint(
  deployment: Deployment,
  absent: readonly string[],
  unreachable: readonly string[],
): string {
  const all = [...absent, ...unreachable]
  const canSpare = deployment.sets.every((set) =>
    all.every((host) => !set.hosts.includes(host) || keepsMajority(set, host, all)),
  )
  if (canSpare)
    return `To continue while a host is off, add --without-host ${all.join(',')}. If it is lost, replace its name in the file.`
  const hasAllSites = deployment.sets.every(({ hosts, sites = [] }) =>
    sites.every((site) => site.hosts.every((host) => hosts.includes(host))),
  )
  const hasWorkingSite = deployment.sets.every((set) =>
    set.hosts.some((host) => keepsMajority(set, host, all)),
  )
  return siteNamesOf(deployment).length > 1 && hasAllSites && hasWorkingSite
    ? 'If a site is unreachable, add --without-site with its name.'
    : 'Start these hosts, or replace the names of lost ones in the file.'
}

/** Why `group` is not as healthy as it can be without its members on `absent`. */
export function obstacleWithout(absent: readonly string[], group: GroupVerdict): string | undefined {
  const { voters, replicating } = quorumOf(group.members)
  const isAbsent = ({ endpoint }: { readonly endpoint: string }): boolean => isOnHosts(absent, endpoint)
  if (!voters.some((member) => isAbsent(member) && !replicating.includes(member)))
    return obstacleTo('healthy', [group])
  const lagging = voters.find(
    (member) => !isAbsent(member) && (member.status === undefined || !replicating.includes(member)),
  )
  return (
    obstacleTo('degraded', [group]) ??
    (lagging && `${memberName(lagging)} of ${group.group} does not replicate`)
  )
}

export function isOnHosts(hosts: readonly string[], endpoint: string): boolean {
  return hosts.length > 0 && hosts.includes(hostOf(endpoint))
}

/** Whether most hosts at the site of `host` are not among `absent`. */
export function keepsMajority(set: HostSet, host: string, absent: readonly string[]): boolean {
  const neighbors = neighborsOf(set, host)
  return neighbors.filter((one) => !absent.includes(one)).length >= majorityOf(neighbors.length)
}
