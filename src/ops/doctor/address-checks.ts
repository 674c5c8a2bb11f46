/** The checks of a member's own addresses: name resolution, and whether it can listen on its ports. */
import { isIP } from 'node:net'
import { type BrokerConfig, splitEndpoint } from '../../config/config.ts'
import { listenersOf } from '../../config/listeners.ts'
import { isLoopback } from '../../rpc/bind-address.ts'
import { about, type Finding } from './finding.ts'
import type { Probed, Probes } from './probes.ts'

/** The address of each host of a configuration. An IP address maps to itself. */
export type Addresses = ReadonlyMap<string, Probed<string>>

/** Splits an address that was validated before. */
export function partsOf(endpoint: string): { readonly host: string; readonly port: number } {
  return splitEndpoint(endpoint) ?? { host: endpoint, port: 0 }
}

/** Resolves the hosts of the endpoints, all at once. */
export async function resolveAll(endpoints: readonly string[], probes: Probes): Promise<Addresses> {
  const hosts = [...new Set(endpoints.map((endpoint) => partsOf(endpoint).host))]
  const resolve = async (host: string): Promise<[string, Probed<string>]> => [
    host,
    isIP(host) === 0 ? await probes.resolve(host) : { ok: true, value: host },
  ]
  return new Map(await Promise.all(hosts.map(resolve)))
}

/** The finding for a host name, without regard to its role. */
export function checkResolution(host: string, address: Probed<string>): Finding {
  const finding = about('name', host)
  if (address.ok) return finding.ok(`resolves to ${address.value}`)
  return finding.failure(
    `does not resolve: ${address.reason}`,
    'correct the name, add it to DNS or /etc/hosts, or use an IP address',
  )
}

/** A finding for each host name, and for each loopback address that other machines would have to reach. */
export function checkNames(config: BrokerConfig, addresses: Addresses): Finding[] {
  const hostsOf = (isOwn: boolean): string[] =>
    config.members.filter(({ id }) => (id === config.id) === isOwn).map(({ peer }) => partsOf(peer).host)
  const [own, others] = [hostsOf(true), hostsOf(false)]
  const isSpread = spansMachines(config, addresses)
  return [...addresses].flatMap(([host, address]) => {
    const finding = about('name', host)
    if (address.ok && isLoopback(address.value) && isSpread) {
      if (own.includes(host) && !isLoopback(host)) {
        return finding.ok(
          `resolves to ${address.value} here, as Debian and Ubuntu map a machine's own name in /etc/hosts; the member therefore listens on all interfaces, and the other hosts must resolve the name to its real address`,
        )
      }
      if (own.includes(host) || others.includes(host)) {
        return finding.failure(
          `a member has the loopback address ${address.value}, but the group spans several machines`,
          'give the member an address that all hosts can reach, in "members" or in /etc/hosts',
        )
      }
    }
    return isIP(host) === 0 ? checkResolution(host, address) : []
  })
}

/** `isRunning`: this member answered on its client port, so its ports are expected to be in use. */
export async function checkPorts(
  config: BrokerConfig,
  addresses: Addresses,
  isRunning: boolean,
  probes: Probes,
): Promise<Finding[]> {
  const isSpread = spansMachines(config, addresses)
  const findings: Finding[] = []
  for (const { role, endpoint, key, keyPort } of listenersOf(config)) {
    const { host, port } = partsOf(endpoint)
    const address = addresses.get(host)
    // `checkNames` reports a name that does not resolve.
    if (address?.ok !== true) continue
    const finding = about('port', `${endpoint} (${role})`)
    if (isSpread && role !== 'metrics' && isLoopback(host)) {
      const report = role === 'peer' ? finding.failure : finding.warning
      findings.push(
        report(
          'other hosts cannot connect to a loopback address',
          `set "${key}" to 0.0.0.0:${keyPort ?? port}`,
        ),
      )
      continue
    }
    const isWidened = isSpread && isLoopback(address.value) && !isLoopback(host)
    const bound = await probes.bind(isWidened ? '0.0.0.0' : address.value, port)
    if (bound.ok) {
      findings.push(
        isRunning
          ? finding.warning(
              'the running member does not listen here',
              'restart the member to apply the configuration',
            )
          : finding.ok('free'),
      )
    } else if (bound.code === 'EADDRINUSE' && isRunning) {
      findings.push(finding.ok('in use, and this member is running'))
    } else if (bound.code === 'EADDRINUSE') {
      const owner = await probes.listener(port)
      const name = (owner.ok ? owner.value : undefined) ?? 'another process'
      findings.push(
        (role === 'VIP' ? finding.warning : finding.failure)(
          `in use by ${name}, which does not answer as this member`,
          'stop that process or choose another port; if the member is still starting, run doctor again',
        ),
      )
    } else if (bound.code === 'EADDRNOTAVAIL') {
      findings.push(
        finding.failure(
          `${address.value} is not an address of this host`,
          `check that this is the file of this host; behind NAT, set "${key}" to 0.0.0.0:${keyPort ?? port}`,
        ),
      )
    } else {
      findings.push(
        finding.failure(`cannot listen: ${bound.reason}`, 'choose another address, with a port above 1023'),
      )
    }
  }
  return findings
}

/** Whether any member is on another machine. A name that does not resolve counts as remote. */
function spansMachines({ members, id }: BrokerConfig, addresses: Addresses): boolean {
  return members.some((member) => {
    const address = addresses.get(partsOf(member.peer).host)
    return member.id !== id && !(address?.ok === true && isLoopback(address.value))
  })
}
