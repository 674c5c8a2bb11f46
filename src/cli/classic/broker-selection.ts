/** Finds the broker groups and members that mqadmin's `-n`, `-c` and `-b` select. */
import type { GroupFacts } from '../../health/status/status-facts.ts'
import { type Ask, gather } from '../../health/status/status-gather.ts'
import { BrokerError } from '../../base/errors.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import type { AdminClient } from '../../ops/clients/admin-client.ts'
import { EXIT, UsageError } from '../../ops/exit-codes.ts'
import { endpointsOf, type LocateOptions } from '../options/cli-options.ts'
import { note } from '../output/terminal.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import { openAdmin } from '../clients/admin-calls.ts'

export interface SelectionOptions extends LocateOptions {
  /** The name of a broker group, or an address of a member. */
  readonly brokerAddr?: string
  readonly clusterName?: string
}

export interface FoundGroup extends GroupFacts {
  /** The setting `cluster`; empty if no name server listed the group. */
  readonly clusterName: string
}

/** The selected groups by name, each with its selected members. Throws `BrokerError`. */
export async function findBrokers(options: SelectionOptions): Promise<readonly FoundGroup[]> {
  using ask = openStatusClient()
  const groups = await gatherNamed(endpointsOf(options).addresses, ask)
  const [first] = groups
  if (first?.group === '') {
    const causes = first.members.map(({ endpoint, error }) => `${endpoint}: ${error}`).join('; ')
    throw new BrokerError('CLOSED', `no broker was found (${causes})`)
  }
  const cluster = selectCluster(groups, options.clusterName)
  return selectBrokers(selectBrokers(cluster, options.brokerGroup), options.brokerAddr)
}

async function gatherNamed(entries: readonly string[], ask: Ask): Promise<FoundGroup[]> {
  const names = new Map<string, string>()
  const groups = await gather(entries, {
    ...ask,
    async describeCluster(address) {
      const listed = await ask.describeCluster(address)
      for (const { group, cluster } of listed) names.set(group, cluster)
      return listed
    },
  })
  return groups.map((facts) => ({ ...facts, clusterName: names.get(facts.group) ?? '' }))
}

/** The groups of the named cluster, or all if none is named. Throws `UsageError`. */
export function selectCluster(
  groups: readonly FoundGroup[],
  wanted: string | undefined,
): readonly FoundGroup[] {
  if (wanted === undefined) return groups
  const known = new Set(groups.map(({ clusterName }) => clusterName).filter((name) => name !== ''))
  if (known.has(wanted)) return groups.filter(({ clusterName }) => clusterName === wanted)
  if (known.size === 0) throw new UsageError('-c needs the cluster names from a name server: give --namesrv')
  throw new UsageError(`the name servers list no cluster "${wanted}", only ${[...known].join(', ')}`)
}

/** A group's name selects all its members; a gRPC or Remoting address selects one. Throws `UsageError`. */
export function selectBrokers(groups: readonly FoundGroup[], wanted: string | undefined): FoundGroup[] {
  const sorted = groups.toSorted((one, other) => (one.group < other.group ? -1 : 1))
  if (wanted === undefined) return sorted
  const address = wanted.replace(/^localhost:/, '127.0.0.1:')
  const selected = sorted.flatMap((facts) => {
    const members = facts.members.filter(
      ({ endpoint, status }) =>
        facts.group === wanted ||
        [endpoint, remotingAddressOf(status)].some(
          (one) => one !== '' && (one === wanted || one === address),
        ),
    )
    return members.length === 0 ? [] : [{ ...facts, members }]
  })
  if (selected.length > 0) return selected
  const known = sorted.map(
    ({ group, members }) =>
      `${group} (${members.map(({ endpoint, status }) => remotingAddressOf(status) || endpoint).join(', ')})`,
  )
  throw new UsageError(`"${wanted}" is not one of the brokers that were found: ${known.join('; ')}`)
}

/** Where the member serves classic clients; empty if it does not, or did not answer. */
export function remotingAddressOf(status: MemberStatus | undefined): string {
  return status?.remotingEndpoint ?? ''
}

/** Reads from each group alone, joined or not. A group that fails is reported and makes the command exit with 1. */
export async function readEach<Value>(
  groups: readonly FoundGroup[],
  read: (client: AdminClient) => Promise<Value>,
): Promise<{ readonly facts: FoundGroup; readonly value: Value }[]> {
  const answers = await Promise.all(
    groups.map(async (facts) => {
      const members = facts.members.toSorted((one, other) => Number(!one.status) - Number(!other.status))
      using client = openAdmin(
        members.map(({ endpoint }) => endpoint),
        { brokerGroups: [facts.group] },
      )
      try {
        return [{ facts, value: await read(client) }]
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        if (error.code === 'TOPIC_NOT_FOUND') return []
        note(`error: the result lacks broker group ${facts.group} (${error.message})`)
        process.exitCode = EXIT.failed
        return []
      }
    }),
  )
  return answers.flat()
}
