/** `site switch`: checks every broker group, and then switches one after another. */
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { NEVER_ABORTED } from '../../base/signal.ts'
import type { FailoverClient } from '../../client/tools/failover-client.ts'
import { hasProblem } from '../../health/status/member-problems.ts'
import type { AdminCalls, MemberStatus } from '../../rpc/generated/admin-types.ts'
import type {
  MembersCalls,
  SwitchSiteRequest,
  SwitchSiteResponse,
} from '../../rpc/generated/members-types.ts'
import type { CallTypes } from '../../rpc/typed-service.ts'
import { countText } from '../format.ts'
import { failure, intentOf, reject } from '../situation/admit.ts'

const CALL_MS = 20_000
const LEADER_CALL_MS = 3_000
/** A leader is busy for a moment after an election or another membership change. */
const BUSY_RETRIES = 20
const RETRY_MS = 250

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
  const groups = await brokerGroups(addresses, ports)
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
  if (hasProblem(await leaderStatus(addresses, ports), 'rejoin-pending'))
    reject(INTENT, { cluster: { is: 'unjoined', fact } })
}

async function brokerGroups(addresses: readonly string[], ports: SwitchPorts): Promise<readonly Group[]> {
  const status = await leaderStatus(addresses, ports)
  const others = status.brokerGroups.filter(({ name }) => name !== status.group)
  // The given addresses may belong to several groups.
  if (others.length === 0) return [{ name: status.group, addresses }]
  return [{ name: status.group, members: status.members }, ...others].map(({ name, members }) => ({
    name,
    addresses: members.map(({ clientEndpoint }) => clientEndpoint),
  }))
}

/** A member that lags or was just added may know none of the other broker groups, so only a leader's list is complete. */
async function leaderStatus(addresses: readonly string[], ports: SwitchPorts): Promise<MemberStatus> {
  for (let retries = 0; retries <= BUSY_RETRIES; retries++) {
    const first = retries % addresses.length
    const status = await describe([...addresses.slice(first), ...addresses.slice(0, first)], CALL_MS, ports)
    if (status.role === 'leader') return status
    const address = status.members.find(({ id }) => id === status.leaderId)?.clientEndpoint
    try {
      const leader = address === undefined ? undefined : await describe([address], LEADER_CALL_MS, ports)
      if (leader?.role === 'leader') return leader
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
    }
    await ports.clock.sleep(RETRY_MS, NEVER_ABORTED)
  }
  throw failure(
    INTENT,
    new BrokerError('NO_LEADER', 'no member that answers knows a reachable leader. Nothing was changed.'),
  )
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
