/** Asks a name server which list of revoked keys it has loaded. */
import { openClient } from '../../rpc/client.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import type { NameServerCalls } from '../../rpc/generated/namesrv-types.ts'
import type { RevocationReport } from '../../rpc/tls/revocation-list.ts'

const CALL = { timeoutMs: 3_000 }

/** A name server knows no users, so the call is not signed. */
export async function askNameServer(
  address: string,
  { tls }: ClientSecurity,
): Promise<Partial<RevocationReport>> {
  const client = openClient<NameServerCalls>({ service: 'dledger.v1.NameServer', address, tls })
  try {
    return await client.call('DescribeCluster', {}, CALL)
  } finally {
    client.close()
  }
}
