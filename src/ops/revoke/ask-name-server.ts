/** Asks a name server which list of revoked keys it has loaded. */
import type { ClientSecurity } from '../../rpc/client-security.ts'
import type { NameServerCalls } from '../../rpc/generated/namesrv-types.ts'
import type { RevocationReport } from '../../rpc/tls/revocation-list.ts'
import { openFailoverClient } from '../clients/connections.ts'

const CALL = { timeoutMs: 3_000 }

/** A name server knows no users, so the call is not signed. */
export async function askNameServer(
  address: string,
  { tls }: ClientSecurity,
): Promise<Partial<RevocationReport>> {
  const client = openFailoverClient<NameServerCalls>([address], 'dledger.v1.NameServer', { tls })
  try {
    return await client.call('DescribeCluster', {}, CALL)
  } finally {
    client.close()
  }
}
