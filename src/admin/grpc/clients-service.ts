/** The methods of `dledger.v1.Clients`: connected clients and commands to them. */
import { onCluster, onGroup } from '../../auth/permission.ts'
import type { AdminService } from '../../core/admin-method.ts'
import type { Core } from '../../core/core.ts'
import type { ClientsCalls } from '../../rpc/generated/clients-types.ts'
import { clientStack, listClients, reconnectClient, verifyMessage } from '../cluster/clients.ts'
import { readsTopic } from './visibility.ts'

const CLIENTS = { filter: null, limits: {}, target: 'group', console: 'exposed' } as const
/** A client id is chosen by its client and belongs to no user, so commands to a client need the cluster. */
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
