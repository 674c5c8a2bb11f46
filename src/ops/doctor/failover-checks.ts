/** The checks of what keeps broker id 0 reachable for classic clients: a name, a floating address or a load balancer. */
import { isIPv6 } from 'node:net'
import { lacksClassicFailover } from '../../health/status/member/classic-failover.ts'
import {
  type BrokerConfig,
  type FailoverConfig,
  failoverHost,
  isWildcard,
  joinEndpoint,
} from '../../config/config.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import { isLoopback } from '../../rpc/bind-address.ts'
import { type Addresses, partsOf } from './address-checks.ts'
import { about, type Finding } from './finding.ts'
import type { Probes, UnitProperties } from './probes.ts'

const MANUAL = 'docs/operating/classic-failover.md'

/** For `doctor -c`. `running` are the members that answer, this one included. */
export async function checkHostFailover(
  config: BrokerConfig,
  addresses: Addresses,
  running: readonly MemberStatus[],
  probes: Probes,
): Promise<Finding[]> {
  const { failover, listen = '' } = config.remoting ?? {}
  const own =
    failover === undefined
      ? []
      : failover.name === undefined
        ? await checkFloatingAddress(failover, listen, probes)
        : await checkName(config, failover, addresses, running, probes)
  return [...own, ...(await checkGroupFailover(running, probes))]
}

/** For the running members of one broker group. */
export async function checkGroupFailover(
  members: readonly MemberStatus[],
  probes: Probes,
): Promise<Finding[]> {
  const reporting = members.filter(({ remotingStableAddress }) => remotingStableAddress !== undefined)
  const [first] = reporting
  if (first === undefined) return []
  const { group, remotingStableAddress: address = '' } = first
  if (reporting.some(({ remotingStableAddress }) => remotingStableAddress !== address)) {
    const each = reporting.map(
      ({ id, remotingStableAddress }) => `member ${id} has ${remotingStableAddress || 'none'}`,
    )
    return [
      about('failover', group).failure(
        `the members disagree on the address of broker id 0: ${each.join(', ')}`,
        'give all members the same "remoting.failover" or "remoting.stableAddress", and the same Remoting port',
      ),
    ]
  }
  if (address === '') {
    const message = 'classic clients are connected, and wait up to 30 s if the leader dies'
    const advice = `set "remoting.failover" (${MANUAL})`
    return lacksClassicFailover(members) ? [about('failover', group).warning(message, advice)] : []
  }
  const { host, port } = partsOf(address)
  const reached = await probes.connect(host, port)
  const finding = about('failover', address)
  return [
    reached.ok
      ? finding.ok('broker id 0 accepts connections')
      : finding.failure(
          `classic clients on this host cannot reach broker id 0: ${reached.reason}`,
          `check its DNS records, its network or its load balancer (${MANUAL})`,
        ),
  ]
}

async function checkName(
  { id: ownId, members }: BrokerConfig,
  { name = '', dnsListen = '' }: FailoverConfig,
  addresses: Addresses,
  running: readonly MemberStatus[],
  probes: Probes,
): Promise<Finding[]> {
  const { host, port } = partsOf(dnsListen)
  // Where this host maps its own name to loopback, the member binds an address that `doctor` does not know.
  const addressOf = (one: string): string | undefined => {
    const found = addresses.get(one)
    return found?.ok === true && (isLoopback(one) || !isLoopback(found.value)) ? found.value : undefined
  }
  const isRunning = (id: number): boolean => running.some((one) => one.id === id)
  const bindAddress = isRunning(ownId) ? undefined : addressOf(host)
  const servers = members.flatMap(({ id, client }) => {
    const address = addressOf(id === ownId && !isWildcard(dnsListen) ? host : partsOf(client).host)
    return address !== undefined && isRunning(id) ? [{ id, server: joinEndpoint(address, port) }] : []
  })
  return Promise.all([
    ...(bindAddress === undefined ? [] : [checkDnsPort(bindAddress, port, probes)]),
    ...servers.map(async ({ id, server }) => {
      const answer = await probes.dns(name, server)
      const finding = about('failover', server)
      return answer.ok
        ? finding.ok(`member ${id} answers ${name} with ${answer.value.address}`)
        : finding.failure(
            `member ${id} does not answer ${name}: ${answer.reason}`,
            `check its "remoting.failover", that it reaches its group, and that firewalls allow UDP and TCP port ${port}`,
          )
    }),
    checkResolver(name, running.length > 0, probes),
  ])
}

async function checkDnsPort(host: string, port: number, probes: Probes): Promise<Finding> {
  const finding = about('port', `${joinEndpoint(host, port)} (DNS)`)
  const bound = await probes.bind(host, port)
  if (bound.ok) return finding.ok('free')
  if (bound.code === 'EACCES') {
    return finding.warning(
      'this user may not bind it',
      'give the member CAP_NET_BIND_SERVICE, as the unit of init --classic-name does',
    )
  }
  return finding.failure(
    `cannot listen: ${bound.reason}`,
    'set "remoting.failover.dnsListen" to an address of this host on which no other DNS server listens',
  )
}

async function checkResolver(name: string, isAnyRunning: boolean, probes: Probes): Promise<Finding> {
  const finding = about('failover', name)
  const answer = await probes.dns(name)
  if (!answer.ok) {
    return (isAnyRunning ? finding.failure : finding.warning)(
      `this host's resolver does not resolve it: ${answer.reason}`,
      `${isAnyRunning ? '' : 'start the members, and '}delegate or forward the name to the members (${MANUAL})`,
    )
  }
  const { address, ttlSeconds } = answer.value
  if (ttlSeconds === 0) return finding.ok(`this host's resolver answers ${address}, and does not cache it`)
  return finding.warning(
    `this host's resolver answers ${address} for another ${ttlSeconds} s, even if that member dies`,
    "remove any address record of the name from the site's DNS, and the resolver's minimum TTL",
  )
}

async function checkFloatingAddress(
  failover: FailoverConfig,
  listen: string,
  probes: Probes,
): Promise<Finding[]> {
  const host = failoverHost(failover)
  const { hook } = failover
  const finding = about('failover', host)
  const programs = hook === undefined ? ['ip', isIPv6(host) ? 'ndptool' : 'arping'] : [hook]
  const findings = await Promise.all(
    programs.map(async (program) => {
      const found = await probes.executable(program)
      const packages = 'install iproute2, and iputils-arping or for IPv6 libndp-tools'
      return found.ok
        ? finding.ok(`${found.value} is executable`)
        : finding.failure(found.reason, hook === undefined ? packages : 'correct "remoting.failover.hook"')
    }),
  )
  if (!isWildcard(listen)) {
    const wildcard = joinEndpoint(isIPv6(host) ? '::' : '0.0.0.0', partsOf(listen).port)
    findings.push(
      finding.failure(`the member listens only on ${listen}`, `set "remoting.listen" to ${wildcard}`),
    )
  }
  if (hook !== undefined) return findings
  const device = await probes.networkInterface(host, failover.interface)
  return [
    ...findings,
    ...(await checkUnit(host, partsOf(listen).port, probes)),
    device.ok
      ? finding.ok(`its network interface is ${device.value}`)
      : finding.failure(
          device.reason,
          'choose a free address in the network of the members, or correct "remoting.failover.interface"',
        ),
  ]
}

/** A member notices a missing grant only when it gets the address, which is during a failover. */
async function checkUnit(host: string, port: number, probes: Probes): Promise<Finding[]> {
  const finding = about('failover', host)
  const unit = await probes.unit(port)
  if (!unit.ok)
    return [
      finding.warning(`cannot read the member's unit: ${unit.reason}`, `compare the unit with ${MANUAL}`),
    ]
  if (unit.value === undefined) return []
  const { Id: name = 'the unit' } = unit.value
  const missing = missingGrants(unit.value, host)
  return [
    missing.length === 0
      ? finding.ok(`${name} may add and announce the address`)
      : finding.failure(
          `${name} may not add and announce the address`,
          `add ${missing.join(', ')} to its [Service] section and restart it, or run dledger deploy`,
        ),
  ]
}

/** The lines that the unit lacks. systemd prints a deny list after `~`, and old versions print no address families. */
function missingGrants(unit: UnitProperties, host: string): string[] {
  const capabilities = ['CAP_NET_ADMIN', 'CAP_NET_RAW']
  const needs = {
    CapabilityBoundingSet: capabilities,
    AmbientCapabilities: ['', 'root', '0'].includes(unit['User'] ?? '') ? [] : capabilities,
    RestrictAddressFamilies: unit['RestrictAddressFamilies']?.includes('AF_')
      ? ['AF_NETLINK', isIPv6(host) ? 'AF_INET6' : 'AF_PACKET']
      : [],
  }
  return Object.entries(needs).flatMap(([key, needed]) => {
    const listed = (unit[key] ?? '').toUpperCase()
    const missing = needed.filter((one) => listed.includes(one) === listed.startsWith('~'))
    return missing.length === 0 ? [] : [`"${key}=${missing.join(' ')}"`]
  })
}
