/** `site switch`: checks every broker group, and then switches one after another. */
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { NEVER_ABORTED } from '../../base/signal.ts'
import type { FailoverClient } from '../../client/tools/failover-client.ts'
import { hasProblem } from '../../health/status/member/member-problems.ts'
import type { AdminCalls, MemberStatus } from '../../rpc/generated/admin-types.ts'
import type {
  MembersCalls,
  SwitchSiteRequest,
  SwitchSiteResponse,
} from '../../rpc/generated/members-types.ts'
import type { CallTypes } from '../../rpc/typed-service.ts'
import { countText } from '../format.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import { heardLeaderOf } from '../probe.ts'
import { failure, intentOf, reject } from '../situation/admit.ts'

const CALL_MS = 20_000
const LEADER_CALL_MS = 3_000
/** A leader is busy for a moment after an election or another membership change. */
const BUSY_RETRIES = 20
const RETRY_MS = 250
/** With `RETRY_MS`, the time by which a target of a switch may be behind. */
const CATCH_UP_POLLS = 8

const INTENT = intentOf('switch', { directory: 'conf' })

export interface SwitchPorts {
  /** Opens a client for one service at the first of `addresses` that answers. */
  open<Calls extends CallTypes>(
    addresses: readonly string[],
    service: string,
  ): Pick<FailoverClient<Calls>, 'call'> & Disposable
  readonly clock: Pick<Clock, 'sleep'>
}

export interface SwitchedGroup extends SwitchSiteResponse {
  readonly group: string
}

interface Group {
  readonly name: string
  readonly addresses: readonly string[]
}

/** Yields each group as soon as it has a leader at `site`. `addresses` are those of any members. */
export async function* switchSite(
  site: string,
  addresses: readonly string[],
  ports: SwitchPorts,
): AsyncGenerator<SwitchedGroup> {
  const groups = await brokerGroups(site, addresses, ports)
  for (const group of groups) await ask(group, { site, checkOnly: true }, 'Nothing was changed.', ports)
  if (groups.length > 1) for (const group of groups) await checkRejoined(group, ports)
  for (const [switchedCount, group] of groups.entries()) {
    const advice = `${switchedCount} of ${countText(groups.length, 'broker group')} ${switchedCount === 1 || groups.length === 1 ? 'is' : 'are'} known to be active at ${site}.`
    await ask(group, { site, checkOnly: false }, advice, ports)
    // The former leader has stepped down, so the answer to this call shows that the site has a leader.
    yield { group: group.name, ...(await ask(group, { site, checkOnly: true }, advice, ports)) }
  }
}

/** A group that awaits its rejoin would refuse sends at the new site too, and the other groups may still await their failover. */
async function checkRejoined({ name, addresses }: Group, ports: SwitchPorts): Promise<void> {
  const fact = `group ${name} refuses sends until it has rejoined its cluster. A repeat of an unfinished failover or restore rejoins it too`
  if (hasProblem(await currentStatus(addresses, ports), 'rejoin-pending'))
    reject(INTENT, { cluster: { is: 'unjoined', fact } })
}

async function brokerGroups(
  site: string,
  addresses: readonly string[],
  ports: SwitchPorts,
): Promise<readonly Group[]> {
  const status = await currentStatus(addresses, ports)
  const others = status.brokerGroups.filter(({ name }) => name !== status.group)
  const isLeaderReached = status.role === 'leader'
  // The given addresses may belong to several groups.
  if (others.length === 0 && isLeaderReached) return [{ name: status.group, addresses }]
  // A standby forwards the calls to its leader, and every address at an unreachable site would cost a timeout.
  const near = status.members.flatMap((one) =>
    one.site === site && !isLeaderReached ? hostOf(one.clientEndpoint) : [],
  )
  const rankOf = (address: string): number => (near.includes(hostOf(address)) ? 0 : 1)
  return [{ name: status.group, members: status.members }, ...others].map(({ name, members }) => ({
    name,
    addresses: members.map(({ clientEndpoint }) => clientEndpoint).toSorted((a, b) => rankOf(a) - rankOf(b)),
  }))
}

/**
 * The status of a leader, or else of a member that has caught up with an unreachable one. A member that lags or was just added
 * may know none of the other broker groups.
 */
async function currentStatus(addresses: readonly string[], ports: SwitchPorts): Promise<MemberStatus> {
  for (let retries = 0; retries <= BUSY_RETRIES; retries++) {
    const first = retries % addresses.length
    const status = await describe([...addresses.slice(first), ...addresses.slice(0, first)], CALL_MS, ports)
    if (status.role === 'leader') return status
    const address = heardLeaderOf(status)
    try {
      const leader = address === undefined ? undefined : await describe([address], LEADER_CALL_MS, ports)
      if (leader?.role === 'leader') return leader
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      const follower = await caughtUpStatus(status, ports)
      if (follower !== undefined) return follower
    }
    await ports.clock.sleep(RETRY_MS, NEVER_ABORTED)
  }
  throw failure(
    INTENT,
    new BrokerError('NO_LEADER', 'no member that answers knows a reachable leader. Nothing was changed.'),
  )
}

/** The status of a follower once it has applied its leader's present log; `undefined` if it lags or fails. */
async function caughtUpStatus(
  { id, members }: MemberStatus,
  ports: SwitchPorts,
): Promise<MemberStatus | undefined> {
  const addresses = members.flatMap((one) => (one.id === id ? one.clientEndpoint : []))
  if (addresses.length === 0) return undefined
  using client = ports.open<MembersCalls>(addresses, 'dledger.v1.Members')
  try {
    const { leaderId, lastIndex } = await client.call('List', {}, { timeoutMs: LEADER_CALL_MS })
    if (leaderId === 0) return undefined
    for (let polls = 0; polls < CATCH_UP_POLLS; polls++) {
      await ports.clock.sleep(RETRY_MS, NEVER_ABORTED)
      const status = await describe(addresses, LEADER_CALL_MS, ports)
      if (status.appliedIndex >= lastIndex) return status
    }
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
  }
  return undefined
}

async function describe(
  addresses: readonly string[],
  timeoutMs: number,
  ports: SwitchPorts,
): Promise<MemberStatus> {
  using client = ports.open<AdminCalls>(addresses, 'dledger.v1.Admin')
  return await client.call('DescribeMember', {}, { timeoutMs })
}

async function ask(
  group: Group,
  request: SwitchSiteRequest,
  advice: string,
  ports: SwitchPorts,
): Promise<SwitchSiteResponse> {
  using client = ports.open<MembersCalls>(group.addresses, 'dledger.v1.Members')
  for (let retries = 0; ; retries++) {
    try {
      return await client.call('SwitchSite', request, { timeoutMs: CALL_MS })
    } catch (cause) {
      if (!(cause instanceof BrokerError)) throw cause
      if (cause.code !== 'BUSY' || retries >= BUSY_RETRIES) {
        const message = `group ${group.name}: ${cause.message}. ${advice}`
        throw failure(INTENT, new BrokerError(cause.code, message, { cause, outcome: cause.outcome }))
      }
    }
    await ports.clock.sleep(RETRY_MS, NEVER_ABORTED)
  }
}
