/** Routes each producer call in a cluster to the broker group that it concerns. */
import { groupOfHandle } from '../../base/cluster/group-handle.ts'
import type { GroupCallHead } from '../../routing/groups/api.ts'
import type { GroupRouters } from '../../routing/groups/group-routers.ts'
import { routeSend } from '../../routing/groups/send-routing.ts'
import type { RoutedCall } from '../../routing/router.ts'
import { endTransactionRequests, recallRequests } from '../codecs.ts'
import { sendTargetOf } from './send-target.ts'

/** Calls other than a producer's go to the local group. Throws `Refusal`, `BytesError` and `BrokerError`. */
export function routeProducerCall(
  groups: GroupRouters,
  call: RoutedCall<GroupCallHead>,
): Promise<readonly Uint8Array[]> {
  if (call.head.method === 'sendMessage') return routeSend(groups, sendTargetOf(call.request), call)
  const named = groupOfHandle(handleOf(call))
  // The local leader refuses a handle from a group outside the cluster, like any other invalid handle.
  const group = named !== undefined && groups.has(named) ? named : groups.links.ownGroup
  return groups.routerOf(group).call(call)
}

function handleOf({ head, request }: RoutedCall<GroupCallHead>): string {
  if (head.method === 'endTransaction') return endTransactionRequests.decode(request).transactionId
  return head.method === 'recallMessage' ? recallRequests.decode(request).recallHandle : ''
}
