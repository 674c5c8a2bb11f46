/** Finds the members that a command should contact, and which of them to contact first. */
import { withoutRemoved } from '../../health/status/cluster/removed-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { describeError, lacksConnection } from '../../client/errors/error-description.ts'
import { openCliClient } from './connections.ts'
import type { AdminCalls, MemberStatus } from '../../rpc/generated/admin-types.ts'
import type { BrokerGroup, NameServerCalls } from '../../rpc/generated/namesrv-types.ts'
import { REGISTER_EVERY_MS } from '../../namesrv/client.ts'
import { UsageError } from '../exit-codes.ts'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import { RealClock } from '../../store/real-clock.ts'

const NAME_SERVER_MS_MAX = 5_000
/** All probes of a command end within this time. */
export const PROBES_MS_MAX = 2_000
/** The next address is probed after this long without an answer, as in RFC 8305. */
const PROBE_DELAY_MS = 250

/** `ServingStatus.SERVING` of grpc.health.v1. */
const SERVING = 1

type HealthCalls = { Check: { request: { service: string }; response: { status: number } } }

/** `serving`: the member knows a leader. */
export type ProbeResult = 'serving' | 'leaderless' | 'silent'
/** Never rejects, and resolves soon after `signal` aborts. */
export type Probe = (address: string, signal: AbortSignal) => Promise<ProbeResult>

/**
 * Orders the addresses so that a command does not wait for a member that drops packets: the first one that serves,
 * then those that answered without a leader, then the others. No address is removed. Takes `budgetMs` at most.
 */
export async function responsiveFirst(
  addresses: readonly string[],
  budgetMs: number,
  probe: Probe = probeMember,
  clock: Pick<Clock, 'timer'> = new RealClock(),
): Promise<readonly string[]> {
  if (addresses.length < 2) return addresses
  const results = new Map<string, ProbeResult>()
  const done = new AbortController()
  const cancelDeadline = clock.timer(budgetMs, () => done.abort())
  const record = async (address: string): Promise<void> => {
    const result = await probe(address, done.signal)
    results.set(address, result)
    if (result === 'serving') done.abort()
  }
  const probes: Promise<void>[] = []
  for (const address of addresses) {
    if (done.signal.aborted) break
    const probed = record(address)
    probes.push(probed)
    await settledOrAfter(probed, Math.min(PROBE_DELAY_MS, budgetMs / (2 * addresses.length)), clock)
  }
  await Promise.all(probes)
  cancelDeadline()
  const rank = (address: string): number =>
    ['serving', 'leaderless', undefined, 'silent'].indexOf(results.get(address))
  return addresses.toSorted((a, b) => rank(a) - rank(b))
}

function settledOrAfter(work: Promise<void>, ms: number, clock: Pick<Clock, 'timer'>): Promise<void> {
  let cancel: (() => void) | undefined
  const elapsed = new Promise<void>((resolve) => {
    cancel = clock.timer(ms, resolve)
  })
  return Promise.race([work, elapsed]).finally(() => cancel?.())
}

/** Asks a member whether it knows a leader. Health needs no permission, so a probe is never audited as a refusal. */
export async function probeMember(address: string, signal: AbortSignal): Promise<ProbeResult> {
  await using client = openCliClient<HealthCalls>({ service: 'grpc.health.v1.Health', address })
  try {
    const request = { service: 'dledger.v1.Admin' }
    const { status } = await client.call('Check', request, { timeoutMs: PROBES_MS_MAX, signal })
    return status === SERVING ? 'serving' : 'leaderless'
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return 'silent'
  }
}

/** The client addresses of the named group, from the first of these members that knows it. Throws `BrokerError`. */
export async function membersThrough(
  addresses: readonly string[],
  groupName: string,
): Promise<readonly string[]> {
  let failure: unknown
  for (const address of addresses) {
    await using client = openCliClient<AdminCalls>({ service: 'dledger.v1.Admin', address })
    try {
      return recordedMembers(
        await client.call('DescribeMember', {}, { timeoutMs: PROBES_MS_MAX }),
        address,
        groupName,
      )
    } catch (error) {
      if (!(failure instanceof UsageError)) failure = error
    }
  }
  throw failure
}

/** The client addresses of a group, as the member at `address` knows them. Throws `UsageError`. */
export function recordedMembers(status: MemberStatus, address: string, groupName: string): readonly string[] {
  if (status.group === groupName) {
    return [address, ...status.members.filter(({ id }) => id !== status.id).map((one) => one.clientEndpoint)]
  }
  const group = status.brokerGroups.find(({ name }) => name === groupName)
  if (group !== undefined) return group.members.map(({ clientEndpoint }) => clientEndpoint)
  const names = status.brokerGroups.map(({ name }) => name).join(', ')
  throw new UsageError(
    names === ''
      ? `${address} belongs to broker group ${status.group}, which has joined no cluster: to find "${groupName}", give --namesrv`
      : `the cluster has no broker group "${groupName}", only ${names}`,
  )
}

/**
 * The client addresses of a broker group, from the first name server that knows it. If `anyGroup` will do and none is
 * named, those of all groups of a cluster. Throws `BrokerError`.
 */
export async function discoverMembers(
  nameServers: readonly string[],
  groupName: string | undefined,
  anyGroup = false,
): Promise<readonly string[]> {
  const done = new AbortController()
  const ask = async (address: string): Promise<readonly string[]> => {
    await using client = openCliClient<NameServerCalls>({ service: 'dledger.v1.NameServer', address })
    const options = { timeoutMs: NAME_SERVER_MS_MAX, signal: done.signal }
    const { groups } = await client.call('DescribeCluster', {}, options)
    return (
      (anyGroup && groupName === undefined ? clusterMembers(groups) : undefined) ??
      membersOf(groups, groupName)
    )
  }
  try {
    return await Promise.any(nameServers.map(ask))
  } catch (error) {
    const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : []
    const usage = errors.find((one) => one instanceof UsageError)
    if (usage !== undefined) throw usage
    const causes = errors.map((one, at) => `${nameServers[at]}: ${causeText(one)}`).join('; ')
    throw new BrokerError('CLOSED', `no name server supplied the members (${causes})`, { cause: error })
  } finally {
    done.abort()
  }
}

function causeText(error: unknown): string {
  if (!(error instanceof BrokerError)) return String(error)
  if (error.code === 'NOT_IMPLEMENTED') return 'not a dledger name server; name a member with --endpoints'
  const description = describeError(error, NAME_SERVER_MS_MAX)
  // RocketMQ's name server closes a gRPC connection, which leaves no cause to describe.
  if (!lacksConnection(error)) return description
  return `check that it is a dledger name server, not one of Apache RocketMQ: ${description}`
}

/** The client addresses of the named or the only group, with the leader first. Throws `BrokerError`. */
export function membersOf(groups: readonly BrokerGroup[], groupName: string | undefined): readonly string[] {
  const names = [...new Set(groups.map(({ group }) => group))]
  if (groupName === undefined && names.length > 1) {
    throw new UsageError(
      `the name server lists the broker groups ${names.join(', ')}: choose one with --broker-group`,
    )
  }
  // A restored group is listed beside its former cluster until that expires.
  const [chosen] = groups
    .filter(({ group }) => groupName === undefined || group === groupName)
    .filter(
      (one) =>
        !groups.some(({ group, clusterId }) => group === one.group && supersedes(clusterId, one.clusterId)),
    )
    .toSorted((a, b) => silentMsOf(a) - silentMsOf(b))
  if (chosen === undefined || chosen.members.length === 0) {
    const others = names.length === 0 ? '' : `, only ${names.join(', ')}`
    throw new BrokerError(
      'CLOSED',
      `no broker group ${groupName === undefined ? '' : `"${groupName}" `}is registered${others}`,
    )
  }
  return chosen.members
    .toSorted((a, b) => Number(b.id === chosen.leaderId) - Number(a.id === chosen.leaderId))
    .map(({ clientEndpoint }) => clientEndpoint)
}

/**
 * The client addresses of all groups if they form one cluster, otherwise `undefined`. The first member of every group
 * comes before any second one, so that a group that is down delays a command by one probe.
 */
export function clusterMembers(groups: readonly BrokerGroup[]): readonly string[] | undefined {
  const freshest = withoutRemoved(groups).toSorted((a, b) => silentMsOf(a) - silentMsOf(b))
  const digest = freshest[0]?.directoryDigest
  // A joined group that has stopped registering may have missed a change of the directory, such as its own removal.
  const current = freshest.filter(
    (group, at) =>
      freshest.findIndex((one) => one.group === group.group) === at &&
      (group.directoryDigest === undefined ||
        group.directoryDigest === digest ||
        silentMsOf(group) <= REGISTER_EVERY_MS),
  )
  if (digest === undefined || current.some(({ directoryDigest }) => directoryDigest !== digest))
    return undefined
  return current
    .flatMap((group) => membersOf([group], undefined).map((address, rank) => ({ address, rank })))
    .sort((a, b) => a.rank - b.rank)
    .map(({ address }) => address)
}

function silentMsOf({ liveness }: BrokerGroup): number {
  return Math.min(
    Number.MAX_SAFE_INTEGER,
    ...liveness.map(({ silentMs }) => silentMs ?? Number.MAX_SAFE_INTEGER),
  )
}
