/** Forwards a follower's receives and pulls, and builds their responses from the references in the leader's replies. */
import { BrokerError } from '../../../base/errors.ts'
import type { Signal } from '../../../base/signal.ts'
import type { CallHead } from '../legacy/call-head.ts'
import type { Calls } from '../../../routing/calls/calls.ts'
import { REFERENCES_CALL } from '../legacy/client-call.ts'
import type { Cluster } from '../../../routing/cluster.ts'
import { type FollowerDeliveries, storedAt } from '../../../messaging/path/follower-deliveries.ts'
import { isRetryable } from '../../../routing/retry.ts'
import { OK_REPLY } from '../status-reply.ts'
import { type DeliveryContext, deliveryItems } from './delivery-items.ts'
import { issueHandle } from './issued-handle.ts'
import { pulledItem } from './pull-message.ts'
import { type ReferencedReply, referencedReplyOf } from './referenced-reply.ts'

export interface DeliveringOptions {
  readonly cluster: Cluster
  readonly calls: Pick<Calls, 'forward'>
  readonly deliveries: FollowerDeliveries
  readonly context: DeliveryContext
  /** Releases claims in the background. */
  readonly release: (head: CallHead, handles: readonly string[]) => void
}

/** Wraps the member's own broker group. Its callers see only whole responses. */
export function deliveringCluster(options: DeliveringOptions): Cluster {
  const { cluster, deliveries } = options
  return {
    leaderPlace: () => cluster.leaderPlace(),
    leaderChange: (signal) => cluster.leaderChange(signal),
    callLeader: (head, request, signal) =>
      (head.method === 'receiveMessage' || head.method === 'pullMessage') && deliveries.wantsReferences
        ? deliver(options, head, request, signal)
        : cluster.callLeader(head, request, signal),
  }
}

async function deliver(
  { calls, deliveries, context, release }: DeliveringOptions,
  head: CallHead,
  request: Uint8Array,
  signal: Signal,
): Promise<readonly Uint8Array[]> {
  const items = await calls.forward(REFERENCES_CALL, { head, request }, { signal })
  const reply = referencedReplyOf(items)
  if (reply === undefined) return items
  try {
    return await deliveries.resolve(reply.references, reply.group, signal, (stored) => [
      OK_REPLY,
      ...messageItems(context, reply, stored),
      ...items.slice(2),
    ])
  } catch (error) {
    // A receive that the router repeats must still find its claims.
    const isFinal = signal.aborted || !isRetryable(error)
    if (isFinal && reply.claims.length > 0) {
      const handles = reply.claims.map(({ receipt }) => issueHandle(context, receipt))
      release(head, handles)
    }
    throw error
  }
}

function messageItems(
  { view, brokerName, deliveryMask }: DeliveryContext,
  { references, topic, deadLetter, storeHost, isJoined, claims, places }: ReferencedReply,
  stored: readonly Uint8Array[],
): readonly Uint8Array[] {
  if (claims.length === 0) {
    return places.map(({ queueId, offset }, at) =>
      pulledItem({ stored: storedAt(stored, at), queueId, offset, topic, deadLetter }, storeHost),
    )
  }
  if (isJoined !== view.brokerGroups.groups.size > 0)
    throw new BrokerError('CANCELLED', 'this member has not applied the last change of its cluster')
  const messages = claims.map(({ queueId, attempt, receipt }, at) => ({
    position: references.ranges[at]?.position,
    stored: storedAt(stored, at),
    queueId,
    offset: receipt.offset,
    attempt,
    receipt,
    topic,
    deadLetter,
  }))
  return deliveryItems({ view, brokerName, deliveryMask, storeHost }, messages)
}
