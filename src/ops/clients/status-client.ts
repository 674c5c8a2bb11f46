/** Asks members and name servers over the network for `status`. One connection an address, kept for `--watch`. */
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import { openCliClient } from './connections.ts'
import type { ServiceClient } from '../../rpc/client.ts'
import type { NameServerCalls } from '../../rpc/generated/namesrv-types.ts'
import { type Ask, ASK_MS_MAX } from '../../health/status/status-gather.ts'

/** An `Ask` that must be closed. */
export interface OpenStatusClient extends Ask, Disposable {
  close(): void
}

/** `timeoutMs` limits each call. */
export function openStatusClient(timeoutMs: number = ASK_MS_MAX): OpenStatusClient {
  const admins = new Map<string, ServiceClient<AdminCalls>>()
  const nameServers = new Map<string, ServiceClient<NameServerCalls>>()
  return {
    describeMember(address) {
      const open = (): ServiceClient<AdminCalls> => openCliClient({ service: 'dledger.v1.Admin', address })
      return using(admins, address, open, (client) => client.call('DescribeMember', {}, { timeoutMs }))
    },
    async describeCluster(address) {
      const open = (): ServiceClient<NameServerCalls> =>
        openCliClient({ service: 'dledger.v1.NameServer', address })
      const answer = await using(nameServers, address, open, (client) =>
        client.call('DescribeCluster', {}, { timeoutMs }),
      )
      return answer.groups
    },
    close() {
      for (const client of [...admins.values(), ...nameServers.values()]) client.close()
    },
    [Symbol.dispose]() {
      this.close()
    },
  }
}

/** A connection that failed is not reused: after a partition, TCP's backoff would keep it silent long after the repair. */
async function using<Client extends { close(): void }, Result>(
  clients: Map<string, Client>,
  address: string,
  open: () => Client,
  call: (client: Client) => Promise<Result>,
): Promise<Result> {
  const client = clients.get(address) ?? open()
  clients.set(address, client)
  try {
    return await call(client)
  } catch (error) {
    clients.delete(address)
    client.close()
    throw error
  }
}
