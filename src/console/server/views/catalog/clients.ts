/** The connected producers and consumers of all protocols. */
import { z } from 'zod'
import { omittedCount } from '../../../../admin/client-list.ts'
import { displayName } from '../../../../base/text/display-names.ts'
import type { ConnectedClient } from '../../../../rpc/generated/clients-types.ts'
import type { View } from '../../api.ts'
import { choice, gapsOf, NAME, PAGING, pageOf, type SortKey } from './paging.ts'

const CLIENTS = z.object({
  ...PAGING,
  sort: choice(['id', 'kind', 'group', 'library', 'address', 'member', 'seen']),
  group: NAME.default(''),
  topic: NAME.default(''),
  role: choice(['all', 'producer', 'consumer']),
  protocol: choice(['all', 'grpc', 'remoting', 'http', 'mqtt', 'amqp']),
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
    const filters = { group, topic, ...(role !== 'all' && { role }), ...(protocol !== 'all' && { protocol }) }
    const first = await rpc.call('dledger.v1.Clients/List', filters, signal)
    // Only the broker can search the clients that it has omitted, and only by id and address.
    const found =
      first.omitted.length > 0 && request.search !== ''
        ? await rpc.call('dledger.v1.Clients/List', { ...filters, contains: request.search }, signal)
        : first
    const clients = new Map(
      [...first.clients, ...found.clients].map((one) => [
        [one.clientId, one.kind, one.group, one.protocol === 'remoting' ? one.brokerGroup : one.address].join(
          '\0',
        ),
        one,
      ]),
    )
    const search = request.search.toLowerCase()
    const listed = (found === first ? first.clients : [...clients.values()]).filter((client) =>
      textsOf(client).some((text) => text.toLowerCase().includes(search)),
    )
    return {
      ...pageOf(listed, request, KEYS[request.sort], KEYS.id),
      omitted: omittedCount(found),
      unreachable: found.unreachable,
      gaps: gapsOf([found.coverage], found.warnings),
    }
  },
} satisfies View<z.output<typeof CLIENTS>>

function textsOf(client: ConnectedClient): readonly string[] {
  const { clientId, group, address, hostname, language, version, topics, subscriptions } = client
  return [
    clientId,
    address,
    hostname,
    `${language} ${version}`,
    ...[group, ...topics, ...subscriptions.map((one) => one.topic)].map(displayName),
  ]
}
