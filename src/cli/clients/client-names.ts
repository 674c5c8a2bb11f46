/** The ids of connected clients by what the log records of them: a hash, or the id of an AMQP connection. */
import { BrokerError } from '../../base/errors.ts'
import { clientHash } from '../../broker/api/delivery.ts'
import { openFailoverClient } from '../../ops/clients/connections.ts'
import type { ClientsCalls } from '../../rpc/generated/clients-types.ts'
import { type CommonOptions, endpointsOf } from '../options/cli-options.ts'

const CALL_MS = 5_000

/** By 16 hexadecimal digits. Empty when nobody can be asked: the names only help to read. */
export async function clientNames(options: CommonOptions): Promise<ReadonlyMap<string, string>> {
  using client = openFailoverClient<ClientsCalls>(endpointsOf(options).addresses, 'dledger.v1.Clients')
  try {
    const { clients } = await client.call('List', { role: 'grouped' }, { timeoutMs: CALL_MS })
    const names = new Map(namesByHash(clients.map(({ clientId }) => clientId)))
    for (const { connectionId, clientId } of clients)
      if (connectionId !== undefined) names.set(connectionId.toString(16).padStart(16, '0'), clientId)
    return names
  } catch (error) {
    if (error instanceof BrokerError) return new Map()
    throw error
  }
}

/** The same for ids that are known. */
export function namesByHash(clientIds: readonly string[]): ReadonlyMap<string, string> {
  return new Map(clientIds.map((id) => [Buffer.from(clientHash(id)).toString('hex'), id]))
}
