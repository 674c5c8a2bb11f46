/** What the site must provide for `--classic-name` or `--classic-address`. No line is indented, because none is a command. */
import { isIP } from 'node:net'
import { failoverHost, nameServerOf, REMOTING_DEFAULTS } from '../../config/config.ts'
import { type HostSet, isShared, memberConfigPathOf } from './host-set.ts'
import { DEPLOYMENT_FILE } from './deployment-file.ts'

export function classicFailoverSteps(set: HostSet): string[] {
  const { groups, hosts, listen } = set
  const [{ failover, memberIds }] = groups
  if (failover === undefined) return []
  const host = failoverHost(failover)
  const all = groups.flatMap((group) => (group.failover ? failoverHost(group.failover) : []))
  const config = `${DEPLOYMENT_FILE} (without deploy, in ${memberConfigPathOf(set, '*')})`
  if (failover.name === undefined) {
    const announcer = isIP(host) === 6 ? 'ndptool (libndp-tools)' : 'arping (iputils-arping)'
    return [
      `The members move ${all.join(', ')} between their hosts. Reserve ${isShared(set) ? 'them' : 'it'} in their network, and install ip (iproute2) and ${announcer} on each. Where addresses move only through the API of a cloud, set remoting.failover.hook under settings in ${config}.`,
    ]
  }
  const natNote = ` Behind NAT, set remoting.failover.dnsListen under hostSettings in ${config} to the host's private address.`
  if (isShared(set)) {
    return [
      `The members answer DNS queries for these names, each group on its own UDP and TCP port. A delegation cannot name a port, so have the site's resolvers forward each name to that port of all hosts.${listen === undefined ? '' : natNote}`,
      groups.map((group) => `${group.failover?.name}: port ${group.ports.dns}`).join('\n'),
    ]
  }
  return [
    `The members answer DNS queries for ${host}. Let the site's resolvers reach their UDP and TCP port ${REMOTING_DEFAULTS.dnsPort}, and add these records to the parent zone, or forward that name to the hosts.${listen === undefined ? '' : natNote}`,
    hosts.flatMap((member, at) => delegation(host, member, memberIds?.[at] ?? at + 1)).join('\n'),
  ]
}

/** A name server record needs a full host name. Any other host gets one in the zone, with a glue record. */
function delegation(name: string, host: string, memberId: number): string[] {
  const family = isIP(host)
  if (family === 0 && host.includes('.')) return [`${name}. IN NS ${host.replace(/\.$/, '')}.`]
  const server = nameServerOf(name, memberId)
  const address = family === 0 ? `ADDRESS-OF-${host}` : host
  return [`${name}. IN NS ${server}.`, `${server}. IN ${family === 6 ? 'AAAA' : 'A'} ${address}`]
}
