/** What the site must provide for `--classic-name` or `--classic-address`. No line is indented, because none is a command. */
import { isIP } from 'node:net'
import { failoverHost, nameServerOf, REMOTING_DEFAULTS } from '../../config/config.ts'
import { type Deployment, MEMBER_CONFIG_PATH } from './deployment.ts'

export function classicFailoverSteps({ failover, hosts, listen }: Deployment): string[] {
  if (failover === undefined) return []
  const host = failoverHost(failover)
  if (failover.name === undefined) {
    const announcer = isIP(host) === 6 ? 'ndptool (libndp-tools)' : 'arping (iputils-arping)'
    return [
      `The members move ${host} between their hosts. Reserve it in their network, and install ip (iproute2) and ${announcer} on each. Where addresses move only through the API of a cloud, set remoting.failover.hook in ${MEMBER_CONFIG_PATH}.`,
    ]
  }
  const natNote = ` Behind NAT, set remoting.failover.dnsListen in ${MEMBER_CONFIG_PATH} to the host's private address.`
  return [
    `The members answer DNS queries for ${host}. Let the site's resolvers reach their UDP and TCP port ${REMOTING_DEFAULTS.dnsPort}, and add these records to the parent zone, or forward that name to the hosts.${listen === undefined ? '' : natNote}`,
    hosts.flatMap((member, at) => delegation(host, member, at + 1)).join('\n'),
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
