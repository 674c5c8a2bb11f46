/** Leadership transfer in any broker group of the cluster. */
import { BrokerError } from '../../base/errors.ts'
import type { MembersCalls, TransferRequest, TransferResponse } from '../../rpc/generated/members-types.ts'
import { selectGroups } from './fan-out.ts'
import type { GroupClients } from './group-client.ts'

/**
 * Transfers the leadership of the named group, or else of this member's. Member ids are per group, so several groups are a
 * BAD_REQUEST.
 */
export async function transferLeadership(
  cluster: GroupClients,
  { to, brokerGroups }: TransferRequest,
): Promise<TransferResponse> {
  const [group = cluster.ownGroup, ...others] =
    brokerGroups.length === 0 ? [] : selectGroups(cluster, brokerGroups)
  if (others.length > 0) {
    throw new BrokerError('BAD_REQUEST', 'leadership is transferred in one broker group at a time')
  }
  return cluster.on(group).service<MembersCalls>('dledger.v1.Members')('Transfer', { to })
}
