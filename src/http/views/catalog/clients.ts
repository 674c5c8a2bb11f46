/** The connected producers and consumers of both protocols. */
import { z } from 'zod'
import type { ConnectedClient } from '../../../rpc/generated/clients-types.ts'
import type { View } from '../../api.ts'
import { choice, gapsOf, NAME, PAGING, pageOf, type SortKey } from './paging.ts'

const CLIENTS = z.object({
  ...PAGING,
  sort: choice(['id', 'kind', 'group', 'library', 'address', 'member', 'seen']),
  group: NAME.default(''),
  topic: NAME.default(''),
  role: choice(['all', 'producer', 'consumer']),
  protocol: choice(['all', 'grpc', 'remoting']),
})

const KEYS: Record<z.output<typeof CLIENTS>['sort'], SortKey<ConnectedClient>> = {
  id: (client) => client.clientId,
  kind: (client) => client.kind,
  group: (client) => client.group,
  library: (client) => `${client.language} ${client.version}`,
  address: (client) => client.address,
  member: (client) => `${client.brokerGroup ?? ''} ${client.memberId}`,
  seen: (client) => client.silentMs,
}

/** One page of clients. `unreachable` has the members of this broker group whose clients are missing. */
export const clientsView = {
  name: 'clients' as const,
  request: CLIENTS,
  async run(rpc, request, signal) {
    const { group, topic, role, protocol } = request
    const found = await rpc.call('dledger.v1.Clients/List', { group, topic }, signal)
    const search = request.search.toLowerCase()
    const listed = found.clients.filter(
      (client) =>
        (role === 'all' || (client.kind === 'producer') === (role === 'producer')) &&
        (protocol === 'all' || (client.protocol ?? 'grpc') === protocol) &&
        textsOf(client).some((text) => text.toLowerCase().includes(search)),
    )
    return {
      ...pageOf(listed, request, KEYS[request.sort], KEYS.id),
      unreachable: found.unreachable,
      gaps: gapsOf([found.coverage], found.warnings),
    }
  },
} satisfies View<z.output<typeof CLIENTS>>

function textsOf(client: ConnectedClient): readonly string[] {
  const { clientId, group, address, hostname, language, version, topics, subscriptions } = client
  return [
    clientId,
    group,
    address,
    hostname,
    `${language} ${version}`,
    ...topics,
    ...subscriptions.map((one) => one.topic),
  ]
}
