/** Routes a producer's call about an earlier send to the broker group that its handle names. */
import { groupOfHandle } from '../../../base/cluster/group-handle.ts'
import type { GroupCallHead } from '../../../routing/groups/api.ts'
import type { GroupRouters } from '../../../messaging/groups/group-paths.ts'
import type { RoutedCall } from '../../../routing/router.ts'
import { endTransactionRequests, recallRequests } from '../codecs.ts'

/** Other calls go to the local group. Throws `BytesError` and `BrokerError`. */
export function routeProducerCall(
  groups: GroupRouters,
  call: RoutedCall<GroupCallHead>,
): Promise<readonly Uint8Array[]> {
  const named = groupOfHandle(handleOf(call))
  // The local leader refuses a handle from a group outside the cluster, like any other invalid handle.
  const group = named !== undefined && groups.has(named) ? named : groups.links.ownGroup
  return groups.routerOf(group).call(call)
}

function handleOf({ head, request }: RoutedCall<GroupCallHead>): string {
  if (head.method === 'endTransaction') return endTransactionRequests.decode(request).transactionId
  return head.method === 'recallMessage' ? recallRequests.decode(request).recallHandle : ''
}
