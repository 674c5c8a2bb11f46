/** Finds the broker groups and members that mqadmin's `-n`, `-c` and `-b` select. */
import type { GroupFacts } from '../../admin/status/status-facts.ts'
import { gather } from '../../admin/status/status-gather.ts'
import { BrokerError } from '../../base/errors.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import { AdminClient } from '../clients/admin-client.ts'
import { EXIT, UsageError } from '../exit-codes.ts'
import { endpointsOf, type LocateOptions } from '../options/cli-options.ts'
import { note } from '../output/terminal.ts'
import { openStatusClient } from '../status/status-client.ts'

export interface SelectionOptions extends LocateOptions {
  /** The name of a broker group, or an address of a member. */
  readonly brokerAddr?: string
}

/** The selected groups by name, each with its selected members. Throws `BrokerError`. */
export async function findBrokers(options: SelectionOptions): Promise<readonly GroupFacts[]> {
  const ask = openStatusClient()
  try {
    const groups = await gather(endpointsOf(options).addresses, ask)
    const [first] = groups
    if (first?.group === '') {
      const causes = first.members.map(({ endpoint, error }) => `${endpoint}: ${error}`).join('; ')
      throw new BrokerError('CLOSED', `no broker was found (${causes})`)
    }
    return selectBrokers(selectBrokers(groups, options.brokerGroup), options.brokerAddr)
  } finally {
    ask.close()
  }
}

/** A group's name selects all its members; a gRPC or Remoting address selects one. Throws `UsageError`. */
export function selectBrokers(groups: readonly GroupFacts[], wanted: string | undefined): GroupFacts[] {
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
  groups: readonly GroupFacts[],
  read: (client: AdminClient) => Promise<Value>,
): Promise<{ readonly facts: GroupFacts; readonly value: Value }[]> {
  const answers = await Promise.all(
    groups.map(async (facts) => {
      const members = facts.members.toSorted((one, other) => Number(!one.status) - Number(!other.status))
      const client = new AdminClient(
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
      } finally {
        client.close()
      }
    }),
  )
  return answers.flat()
}
