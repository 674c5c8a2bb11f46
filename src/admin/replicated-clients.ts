/** Lists the clients whose connections are replicated rows of the home group. They can be too many for one response. */
import { HOME_LIST_MAX } from '../base/limits.ts'
import { ITEM_UNITS, type Scheduler } from '../base/scheduler.ts'
import type { ClientList, ConnectedClient, ListClientsRequest } from '../rpc/generated/clients-types.ts'
import { isListed } from './client-list.ts'
import { type Place, selectPage } from './list-page.ts'

/** The limits on one protocol's part of a response, and on one client in it. */
const PAGE_BYTES_MAX = 1024 * 1024
const SUBSCRIPTIONS_SHOWN_MAX = 100
const EXPRESSION_LENGTH_MAX = 256

/** Every member of the home group knows these clients, wherever in the cluster they are connected. */
export interface ReplicatedClients {
  readonly type: 'replicated'
  readonly protocol: string
  /** Yields the clients lazily. The caller filters them, so an implementation may ignore the request. */
  list(request: ListClientsRequest): Iterable<ConnectedClient>
  has(clientId: string): boolean
}

export type ClientPage = Pick<ClientList, 'clients' | 'omitted'>

/** The first matching clients by id, and the number of the others in each consumer group. */
export async function clientPage(
  source: ReplicatedClients,
  request: ListClientsRequest,
  scheduler: Scheduler,
): Promise<ClientPage> {
  if (request.liteTopic !== '' || (request.protocol ?? source.protocol) !== source.protocol)
    return { clients: [], omitted: [] }
  const counts = new Map<string, number>()
  const placeOf = (client: ConnectedClient): Place | undefined => {
    scheduler.charge(client.subscriptions.length * ITEM_UNITS)
    if (!isListed(client, request)) return undefined
    counts.set(client.group, (counts.get(client.group) ?? 0) + 1)
    return { weight: 0, key: `${client.clientId}\0${client.address}\0${client.group}` }
  }
  const { rows } = await selectPage(
    source.list(request),
    placeOf,
    { limit: HOME_LIST_MAX, cursor: '' },
    scheduler,
  )
  const clients: ConnectedClient[] = []
  let bytes = 0
  for (const row of rows) {
    const subscriptions = row.subscriptions
      .slice(0, SUBSCRIPTIONS_SHOWN_MAX)
      .map((one) => ({ ...one, expression: one.expression.slice(0, EXPRESSION_LENGTH_MAX) }))
    const client = { ...row, subscriptions }
    bytes += Buffer.byteLength(JSON.stringify(client))
    if (bytes > PAGE_BYTES_MAX) break
    clients.push(client)
    counts.set(client.group, (counts.get(client.group) ?? 0) - 1)
  }
  const omitted = Array.from(counts, ([group, count]) => ({ group, count }))
  return { clients, omitted: omitted.filter(({ count }) => count > 0) }
}

type RowFacts = Pick<ConnectedClient, 'clientId' | 'address' | 'group' | 'subscriptions' | 'connectedMs'>

/** `member` is `GROUP/ID`. The rows do not record a client's library, its last activity or where it publishes. */
export function replicatedClient(
  protocol: string,
  member: string,
  ownGroup: string,
  facts: RowFacts,
): ConnectedClient {
  const slash = member.lastIndexOf('/')
  const brokerGroup = member.slice(0, slash)
  return {
    clientId: facts.clientId,
    kind: facts.subscriptions.length === 0 ? 'producer' : 'consumer',
    language: '',
    version: '',
    address: facts.address,
    hostname: '',
    memberId: Number(member.slice(slash + 1)),
    group: facts.group,
    subscriptions: facts.subscriptions,
    topics: [],
    connectedMs: Math.max(0, facts.connectedMs),
    silentMs: 0,
    liteTopics: [],
    liteTopicCount: 0,
    protocol,
    ...(brokerGroup !== ownGroup && { brokerGroup }),
  }
}
