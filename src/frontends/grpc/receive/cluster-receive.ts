/** ReceiveMessage in a cluster: translates the request into the watches and claims of the fan-in. */
import type { Admission } from '../../../routing/admission.ts'
import type { Deadline } from '../../../routing/deadline.ts'
import type { GroupCallHead } from '../../../routing/groups/api.ts'
import type { ClusterConsumers } from '../../../messaging/groups/cluster-consumers.ts'
import { type Claim, readableGroups } from '../../../messaging/groups/fan-in.ts'
import type { RoutedCall } from '../../../routing/router.ts'
import { receiveRequests } from '../codecs.ts'
import { readinessOf } from './await-messages.ts'
import { isEmpty } from './receive-message.ts'

type Call = RoutedCall<GroupCallHead>
type Items = readonly Uint8Array[]

export interface ReceiveCall extends Call {
  /** In a cluster, `brokerGroup` is the one whose reply was lost. The client may hold messages of the others. */
  readonly onReplyLost?: (reply: Items | undefined, brokerGroup?: string) => void
}

/**
 * Returns the response items; `undefined` if no message arrived by `untilMono`. The call is admitted once, and
 * `admission` counts the calls that it makes.
 */
export async function clusterReceive(
  consumers: ClusterConsumers,
  call: ReceiveCall,
  untilMono: number,
  admission: Admission,
): Promise<Items | undefined> {
  const { messageQueue, group: consumerGroup, autoRenew } = receiveRequests.decode(call.request)
  const topic = messageQueue?.topic?.name ?? ''
  consumers.reads(call.head.clientId, topic)
  const route = await consumers.routeOf(call, topic)
  const named = messageQueue?.broker?.name ?? ''
  const claimAt = (group: string): Call => ({
    ...call,
    onReplyLost: (reply) => call.onReplyLost?.(reply, group),
  })
  // Only push consumers request renewal, and they poll the assignments of all groups concurrently.
  if (autoRenew && readableGroups(route).includes(named))
    return consumers.groups.routerOf(named).call(claimAt(named))

  const at = (leg: Call, group: string, waitMs: number, deadline: Deadline): Promise<Items> =>
    consumers.groups
      .routerOf(group)
      .call({ ...leg, deadline, admission, reserveMs: deadline.remainingMs() - waitMs })
  const watch: Call = {
    ...call,
    head: { ...call.head, method: 'awaitMessages' },
    onReplyLost: () => undefined,
  }
  call.admission.enter(call.request.byteLength)
  try {
    return await consumers.fanIn.receive({
      consumerGroup: consumerGroup?.name ?? '',
      topic,
      route,
      untilMono,
      deadline: call.deadline,
      watch: async (...leg) => readinessOf(await at(watch, ...leg)),
      claim: async (group, ...leg) => claimOf(await at(claimAt(group), group, ...leg)),
    })
  } finally {
    call.admission.leave(call.request.byteLength)
  }
}

/** A response has a status, its messages and a timestamp. */
function claimOf(reply: Items): Claim<Items> {
  if (reply.length > 2) return { type: 'messages', reply }
  return isEmpty(reply) ? { type: 'empty' } : { type: 'refused', reply }
}
