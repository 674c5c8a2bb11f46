/** `site switch`: checks every broker group, and then switches one after another. */
import { setTimeout as sleep } from 'node:timers/promises'
import { BrokerError } from '../../base/errors.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type {
  MembersCalls,
  SwitchSiteRequest,
  SwitchSiteResponse,
} from '../../rpc/generated/members-types.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { type CommonOptions, endpointsOf } from '../../cli/options/cli-options.ts'
import { say } from '../../cli/output/terminal.ts'

const CALL_MS = 20_000
/** A leader is busy for a moment after an election or another membership change. */
const BUSY_RETRIES = 20
const RETRY_MS = 250

interface Group {
  readonly name: string
  readonly addresses: readonly string[]
}

export async function switchSite(site: string, options: CommonOptions): Promise<void> {
  const groups = await brokerGroups(endpointsOf(options).addresses)
  for (const group of groups) await ask(group, { site, checkOnly: true }, 'Nothing was changed.')
  const switched: (SwitchSiteResponse & { readonly group: string })[] = []
  for (const group of groups) {
    const advice = `${switched.length} of ${groups.length} broker groups are known to be active at ${site}: repeat the command.`
    await ask(group, { site, checkOnly: false }, advice)
    // The former leader has stepped down, so the answer to this call shows that the site has a leader.
    const result = await ask(group, { site, checkOnly: true }, advice)
    switched.push({ group: group.name, ...result })
    if (options.json === true) continue
    say(`Group ${group.name} is active at site ${site}, with the voters ${result.voters.join(', ')}.`)
    for (const id of result.joining) say(`Member ${id} becomes a voter when it has caught up.`)
  }
  if (options.json === true) say(JSON.stringify({ site, groups: switched }))
}

async function brokerGroups(addresses: readonly string[]): Promise<readonly Group[]> {
  using client = openFailoverClient<AdminCalls>(addresses, 'dledger.v1.Admin')
  const status = await client.call('DescribeMember', {}, { timeoutMs: CALL_MS })
  const others = status.brokerGroups.filter(({ name }) => name !== status.group)
  // The given addresses may belong to several groups.
  if (others.length === 0) return [{ name: status.group, addresses }]
  return [{ name: status.group, members: status.members }, ...others].map(({ name, members }) => ({
    name,
    addresses: members.map(({ clientEndpoint }) => clientEndpoint),
  }))
}

async function ask(group: Group, request: SwitchSiteRequest, advice: string): Promise<SwitchSiteResponse> {
  using client = openFailoverClient<MembersCalls>(group.addresses, 'dledger.v1.Members')
  for (let retries = 0; ; retries++) {
    try {
      return await client.call('SwitchSite', request, { timeoutMs: CALL_MS })
    } catch (cause) {
      if (!(cause instanceof BrokerError)) throw cause
      if (cause.code !== 'BUSY' || retries >= BUSY_RETRIES) {
        const message = `group ${group.name}: ${cause.message}. ${advice}`
        throw new BrokerError(cause.code, message, { cause, outcome: cause.outcome })
      }
    }
    await sleep(RETRY_MS)
  }
}
