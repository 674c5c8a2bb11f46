/** The methods of `dledger.v1.Clients`: connected clients and commands to them. */
import { onCluster, onEvery, onGroup, onTopic } from '../../auth/permission.ts'
import type { Principal } from '../../auth/principal.ts'
import type { AdminService } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import type { ClientList, ClientsCalls, ListClientsRequest } from '../../rpc/generated/clients-types.ts'
import { isRocketMqClient } from '../../admin/client-list.ts'
import { clientStack, listClients, reconnectClient, verifyMessage } from '../../cluster/fan-out/clients.ts'
import { readsTopic } from './visibility.ts'

const CLIENTS = { filter: null, limits: {}, target: 'group', console: 'exposed' } as const
/** A client id is chosen by its client and belongs to no user, so commands to a client need a permission on the cluster. */
const COMMAND = {
  ...CLIENTS,
  requires: () => [onCluster('Update')],
  audit: ({ clientId }: { readonly clientId: string }) => `Client:${clientId}`,
}

export function clientsService({ admin }: Core): AdminService<ClientsCalls> {
  return {
    name: 'dledger.v1.Clients',
    methods: {
      List: {
        ...CLIENTS,
        requires: ({ group }) => [group === '' ? onCluster('List', 'Get') : onGroup(group, 'Get')],
        audit: null,
        filter: visibleClients,
        merge: listClients,
        run: (request) => admin.clients.list(request),
      },
      Stack: { ...COMMAND, merge: clientStack, run: ({ clientId }) => admin.clients.stack(clientId) },
      Verify: {
        ...COMMAND,
        requires: ({ topic }) => [onCluster('Update'), readsTopic(topic)],
        merge: verifyMessage,
        run: (request) => admin.clients.verify(request),
      },
      Reconnect: {
        ...COMMAND,
        merge: reconnectClient,
        run: ({ clientId }) => admin.clients.reconnect(clientId),
      },
    },
  }
}

/** Hides the destinations that the caller may not list, as `dledger.v1.Amqp` does. The group of a JMS queue contains its name. */
export function visibleClients(
  list: ClientList,
  caller: Pick<Principal, 'may'>,
  request: ListClientsRequest,
): ClientList {
  const seesTopic = ({ topic }: { readonly topic: string }): boolean =>
    caller.may(topic === '' ? onEvery('Topic', 'List', 'Get') : onTopic(topic, 'List', 'Get'))
  const shown = (group: string): string =>
    group !== '' && caller.may(onGroup(group, 'List', 'Get')) ? group : ''
  if (request.topic !== '' && !seesTopic(request))
    return { ...list, clients: list.clients.filter(isRocketMqClient), omitted: [] }
  return {
    ...list,
    clients: list.clients.map((one) =>
      isRocketMqClient(one)
        ? one
        : { ...one, group: shown(one.group), subscriptions: one.subscriptions.filter(seesTopic) },
    ),
    omitted: list.omitted.map(({ group, count }) => ({ group: shown(group), count })),
  }
}
