/** The calls of a producer on a member of a cluster: each goes to the broker group that it concerns. */
import { groupOfHandle } from '../../base/group-handle.ts'
import type { GroupCallHead } from '../../routing/groups/api.ts'
import type { GroupRouters } from '../../routing/groups/group-routers.ts'
import { routeSend } from '../../routing/groups/send-routing.ts'
import type { RoutedCall } from '../../routing/router.ts'
import { endTransactionRequests, recallRequests } from '../codecs.ts'
import { sendTargetOf } from './send-target.ts'

/** The response messages. Any other call goes to the own group. Throws `Refusal`, `BytesError` and `BrokerError`. */
export function routeProducerCall(
  groups: GroupRouters,
  call: RoutedCall<GroupCallHead>,
): Promise<readonly Uint8Array[]> {
  if (call.head.method === 'sendMessage') return routeSend(groups, sendTargetOf(call.request), call)
  const named = groupOfHandle(handleOf(call))
  // The own leader refuses the handle of a group that is not in the cluster, as it does any invalid one.
  const group = named !== undefined && groups.has(named) ? named : groups.links.ownGroup
  return groups.routerOf(group).call(call)
}

function handleOf({ head, request }: RoutedCall<GroupCallHead>): string {
  if (head.method === 'endTransaction') return endTransactionRequests.decode(request).transactionId
  return head.method === 'recallMessage' ? recallRequests.decode(request).recallHandle : ''
}
