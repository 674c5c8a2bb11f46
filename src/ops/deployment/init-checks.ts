/** The checks of `init` that compare a new host set with its request and with the cluster that it joins. */
import { failoverHost, splitEndpoint } from '../../config/config.ts'
import { UsageError } from '../exit-codes.ts'
import type { ExistingCluster } from './existing-cluster.ts'
import { endpointOf, type HostSet, isShared } from './host-set.ts'
import type { InitRequest } from './init-request.ts'

/** Throws `UsageError` if a new group would take something from an existing one. */
export function checkApart(set: HostSet, existing: ExistingCluster, request: InitRequest): void {
  const { hosts, groups } = set
  const addresses = hosts.flatMap((host) =>
    groups.flatMap(({ ports }) => [endpointOf(host, ports.client), endpointOf(host, ports.peer)]),
  )
  // Groups that share hosts divide all their memory and disk space.
  const needsWholeHosts = isShared(set) || existing.groups.length > 1
  for (const other of existing.groups) {
    if (groups.some(({ name }) => name === other.name)) {
      throw new UsageError(
        `${request.join} is the output for group ${other.name}: give the new group another name with --group`,
      )
    }
    const taken = other.addresses.find((address) =>
      needsWholeHosts ? hosts.includes(splitEndpoint(address)?.host ?? '') : addresses.includes(address),
    )
    if (taken !== undefined) throw new UsageError(`${taken} belongs to group ${other.name}: give other hosts`)
    const isHostShared = other.addresses.some((address) => hosts.includes(splitEndpoint(address)?.host ?? ''))
    for (const [protocol, flag] of [
      ['mqtt', 'mqtt'],
      ['mqttPlaintext', 'mqtt-plaintext'],
      ['amqp', 'amqp'],
      ['amqpPlaintext', 'amqp-plaintext'],
    ] as const) {
      const port = other.streamPorts.find((one) => groups.some(({ ports }) => ports[protocol] === one))
      if (isHostShared && port !== undefined)
        throw new UsageError(`port ${port} belongs to group ${other.name}: give another --${flag}-port`)
    }
    if (groups.some(({ failover }) => failover && failoverHost(failover) === other.failoverHost)) {
      throw new UsageError(
        `${other.failoverHost} belongs to group ${other.name}: each group needs its own ${classicFlagOf(request)}`,
      )
    }
  }
}

/** Throws `UsageError` unless each group can fail over with its own name or address. */
export function checkClassicHosts({ hosts, groups, listen = '::' }: HostSet, request: InitRequest): void {
  const given = request.classicName ?? request.classicAddress
  if (given === undefined) return
  const flag = classicFlagOf(request)
  if (hosts.length === 1)
    throw new UsageError(`${flag} needs 3 or 5 hosts: one host has nothing to fail over to`)
  const classicHosts = new Set(groups.flatMap(({ failover }) => (failover ? failoverHost(failover) : [])))
  if (given.length !== groups.length || classicHosts.size !== groups.length)
    throw new UsageError(`each group needs its own ${flag}: give ${groups.length}, separated by commas`)
  const host = hosts.find((one) => classicHosts.has(one))
  if (host !== undefined)
    throw new UsageError(`${flag} is ${host}, one of --hosts: give one that nothing else uses`)
  if (request.classicAddress !== undefined && listen !== '::' && listen !== '0.0.0.0')
    throw new UsageError(`${flag} needs a listener on all interfaces: omit --listen ${listen}`)
}

function classicFlagOf({ classicAddress }: InitRequest): string {
  return classicAddress === undefined ? '--classic-name' : '--classic-address'
}
