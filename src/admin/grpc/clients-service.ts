/** `dledger.v1.Clients`: the gRPC binding of client administration. */
import type { ClientsCalls } from '../../rpc/generated/clients-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { ClientAdmin } from '../client-admin.ts'

/** The methods for the client port. */
export function clientsMethods(clients: ClientAdmin): readonly Method[] {
  return typedService<ClientsCalls>('dledger.v1.Clients', {
    List: async (_context, request) => clients.list(request),
    Stack: async (_context, { clientId }) => clients.stack(clientId),
    Verify: async (_context, request) => clients.verify(request),
    Reconnect: async (_context, { clientId }) => {
      await clients.reconnect(clientId)
      return {}
    },
  })
}
