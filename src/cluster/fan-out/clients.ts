/** Connected clients across broker groups. A client can be connected to any group, whichever holds its topics. */
import type {
  ClientList,
  ClientRequest,
  ClientStack,
  ConnectedClient,
  ListClientsRequest,
  VerifyMessageRequest,
  VerifyMessageResponse,
} from '../../rpc/generated/clients-types.ts'
import { distinctWorkers, isListed, isRocketMqClient, subscriptionWarnings } from '../../admin/client-list.ts'
import {
  answersOf,
  coverageOf,
  gather,
  joinResults,
  readGroups,
  type Results,
  selectGroups,
} from './fan-out.ts'
import type { GroupClient, GroupClients } from './group-client.ts'
import { onlyHolder } from './topics.ts'

export async function listClients(cluster: GroupClients, request: ListClientsRequest): Promise<ClientList> {
  const answers = await readGroups(cluster, request, (on) =>
    on.clients('List', { ...request, brokerGroups: [] }),
  )
  const { parts } = answers
  const clients: ConnectedClient[] = distinctWorkers(
    parts.flatMap(({ group, value }) =>
      value.clients.map((one) => ({ ...one, brokerGroup: one.brokerGroup ?? group })),
    ),
  )
  clients.sort((one, other) => (one.clientId < other.clientId ? -1 : 1))
  // A filtered list lacks the members of a consumer group that subscribe to something else.
  const isFiltered = [
    request.topic,
    request.liteTopic,
    request.protocol,
    request.clientId,
    request.contains,
    request.role,
  ].some(Boolean)
  const filteredOut = isFiltered ? parts.flatMap(({ value }) => value.warnings) : []
  const silent = parts
    .filter(({ group }) => group !== cluster.ownGroup)
    .flatMap(({ group, value }) =>
      value.unreachable.map(
        (id) => `member ${id} of broker group ${group} did not answer: its clients are missing`,
      ),
    )
  return {
    // A group of version 0.2 ignores some filters.
    clients: clients.filter((one) => !isRocketMqClient(one) || isListed(one, request)),
    omitted: parts.flatMap(({ value }) => value.omitted),
    refusals: parts.flatMap(({ value }) => value.refusals),
    warnings: [...new Set([...filteredOut, ...subscriptionWarnings(clients)])],
    unreachable: parts.find(({ group }) => group === cluster.ownGroup)?.value.unreachable ?? [],
    coverage: coverageOf(answers, silent),
  }
}

export function clientStack(
  cluster: GroupClients,
  { clientId, brokerGroups }: ClientRequest,
): Promise<ClientStack> {
  return askClient(cluster, brokerGroups, (on) => on.clients('Stack', { clientId }))
}

export function reconnectClient(
  cluster: GroupClients,
  { clientId, brokerGroups }: ClientRequest,
): Promise<object> {
  return askClient(cluster, brokerGroups, (on) => on.clients('Reconnect', { clientId }))
}

/** Reads the message in the group that holds it, and hands it to the group that has the client. */
export async function verifyMessage(
  cluster: GroupClients,
  request: VerifyMessageRequest,
): Promise<VerifyMessageResponse> {
  const local = { ...request, brokerGroups: [] }
  const holder = await onlyHolder(cluster, request.topic, request)
  const { stored } = await cluster.on(holder).clients('Verify', { ...local, readOnly: true })
  return askClient(cluster, [], (on) => on.clients('Verify', { ...local, stored }))
}

/** Tries one group after the other, so that a client with streams to several groups gets the command once. */
async function askClient<Value>(
  cluster: GroupClients,
  named: readonly string[],
  ask: (client: GroupClient) => Promise<Value>,
): Promise<Value> {
  let results: Results<Value> = { parts: [], absent: [], failed: [] }
  for (const group of selectGroups(cluster, named)) {
    results = joinResults(results, await gather([group], () => ask(cluster.on(group)), ['CLIENT_NOT_FOUND']))
    if (results.parts.length > 0) break
  }
  return answersOf(results).parts[0].value
}
