/** Lets `-n` stand for the whole cluster when all the groups that the name servers list have joined it. */
import { BrokerError } from '../../base/errors.ts'
import type { BrokerGroup, NameServerCalls } from '../../rpc/generated/namesrv-types.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { membersOf, PROBES_MS_MAX, responsiveFirst } from '../clients/member-discovery.ts'
import { UsageError } from '../exit-codes.ts'
import { type LocateOptions, locateMembers, nameServersOf } from '../options/cli-options.ts'
import { callCluster } from './cluster-client.ts'

const NAME_SERVER_MS_MAX = 5_000

/** As `locateMembers`, which asks for a choice among several groups, except that any group of one cluster will do. */
export async function locateInCluster(options: LocateOptions): Promise<readonly string[]> {
  try {
    return await locateMembers(options)
  } catch (error) {
    const nameServers = nameServersOf(options)
    if (!(error instanceof UsageError) || nameServers === undefined) throw error
    const addresses = await clusterMembers(nameServers)
    if (addresses === undefined) throw error
    return addresses
  }
}

/** `undefined` if the groups are separate, or if that cannot be established. */
async function clusterMembers(nameServers: readonly string[]): Promise<readonly string[] | undefined> {
  try {
    const groups = await registeredGroups(nameServers)
    const names = [...new Set(groups.map(({ group }) => group))]
    const addresses = await responsiveFirst(
      names.flatMap((name) => membersOf(groups, name)),
      PROBES_MS_MAX,
    )
    const listed = (await callCluster({ addresses }, 'List', {})).groups.map(({ group }) => group?.name)
    return names.every((name) => listed.includes(name)) ? addresses : undefined
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return undefined
  }
}

async function registeredGroups(nameServers: readonly string[]): Promise<readonly BrokerGroup[]> {
  const client = openFailoverClient<NameServerCalls>(nameServers, 'dledger.v1.NameServer')
  try {
    return (await client.call('DescribeCluster', {}, { timeoutMs: NAME_SERVER_MS_MAX })).groups
  } finally {
    client.close()
  }
}
