/** The hosts that `--without-host` leaves out. Their members keep their places, and count as failed. Pure. */
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { memberName } from '../../health/status/status-facts.ts'
import { majorityOf, quorumOf } from '../../health/status/verdict/status-quorum.ts'
import { obstacleTo } from '../clients/status-wait.ts'
import { type Deployment, hostsOf } from '../deployment/deployment.ts'
import { type HostSet, neighborsOf, siteOf } from '../deployment/host-set.ts'
import { UsageError } from '../exit-codes.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import type { Flags } from '../../health/advice/next-step.ts'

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

/** The flag that leaves out `hosts` besides `absent`: these hosts if most of each site remain, or else their site. */
export function absenceFlags(
  sets: readonly HostSet[],
  absent: readonly string[],
  hosts: readonly string[],
): Flags | undefined {
  const all = [...new Set([...absent, ...hosts])]
  const short = sets.flatMap((set) =>
    all
      .filter((host) => set.hosts.includes(host) && !keepsMajority(set, host, all))
      .map((host) => siteOf(set, host)),
  )
  if (short.length === 0) return { 'without-host': all.join(',') }
  const [site, other] = new Set(short)
  const hasBothSites = sets.every(
    ({ hosts: present, sites = [] }) =>
      sites.length > 1 && sites.every((one) => one.hosts.every((host) => present.includes(host))),
  )
  if (site === undefined || other !== undefined || !hasBothSites) return undefined
  const rest = all.filter((host) => !sets.some((set) => siteOf(set, host) === site))
  return { ...(rest.length > 0 && { 'without-host': rest.join(',') }), 'without-site': site }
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
