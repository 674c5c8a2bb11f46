/** Dispatches the leader side of every client call, whether it arrived here or was forwarded by another member. */
import { HTTP_CLIENT_ID } from '../../../base/access/client-id.ts'
import { ackMessage, ackRefusal } from '../receive/ack-message.ts'
import { awaitMessages } from '../receive/await-messages.ts'
import type { CallHead, LeaderMethod } from './call-head.ts'
import { changeInvisible, changeRefusal } from '../receive/change-invisible.ts'
import {
  clientSeen,
  contact,
  handedOver,
  heartbeat,
  notifyTermination,
  release,
} from '../session/client-calls.ts'
import { endTransaction } from '../send/end-transaction.ts'
import { forwardDead } from '../receive/forward-dead-letter.ts'
import type { LeaderContext, LeaderPart } from '../../../messaging/leader-context.ts'
import { getOffset, queryOffset, updateOffset } from '../receive/offset-calls.ts'
import { pullMessage } from '../receive/pull-message.ts'
import { queryAssignment } from '../query-assignment.ts'
import { queryRoute } from '../query-route.ts'
import { recallMessage } from '../send/recall-message.ts'
import { receiveMessage, statusItems } from '../receive/receive-message.ts'
import { sendEach, sendMessage } from '../send/send-message.ts'
import { statusOf, type ClientStatus } from '../../../messaging/status.ts'
import { statusReply } from '../status-reply.ts'
import { syncLite } from '../receive/sync-lite.ts'
import type { Signal } from '../../../base/signal.ts'
import { isTransientRefusal, isRetryable } from '../../../routing/retry.ts'
import { leaderCallViolation, violationReply } from '../request-checks.ts'

const PARTS: Readonly<Record<LeaderMethod, LeaderPart>> = {
  sendMessage,
  sendEach,
  receiveMessage,
  awaitMessages,
  ackMessage,
  changeInvisible,
  queryRoute,
  queryAssignment,
  heartbeat,
  notifyTermination,
  pullMessage,
  updateOffset,
  getOffset,
  queryOffset,
  forwardDead,
  syncLite,
  recallMessage,
  endTransaction,
  contact,
  release,
  clientSeen,
  handedOver,
}

/**
 * Runs the leader side of a call and returns the encoded response messages. An invalid request also yields a response.
 * Throws `BrokerError` for retryable errors (this member is not the leader, or the outcome is unknown) and for
 * transient refusals, because only the routing member knows whether an earlier attempt may have taken effect.
 */
export async function runLeaderCall(
  context: LeaderContext,
  head: CallHead,
  request: Uint8Array,
  signal: Signal,
): Promise<readonly Uint8Array[]> {
  const { operations, clock } = context
  const violation = leaderCallViolation(head.method, request)
  if (violation !== undefined) return [violationReply(violation)]
  const isProcess = head.clientId !== '' && !head.clientId.endsWith(HTTP_CLIENT_ID)
  // A termination notice must not refresh the client's liveness.
  if (isProcess && head.method !== 'notifyTermination') operations.clientSeen(head.clientId)
  try {
    return await PARTS[head.method](context, head, request, signal)
  } catch (error) {
    if (isRetryable(error) || isTransientRefusal(error)) throw error
    return refusalReply(head.method, request, statusOf(error), clock.wall())
  }
}

/** The response messages of a failed call, in the form that its method requires. */
export function refusalReply(
  method: LeaderMethod,
  request: Uint8Array,
  status: ClientStatus,
  nowMs: number,
): readonly Uint8Array[] {
  if (method === 'receiveMessage') return statusItems(status, nowMs)
  if (method === 'ackMessage') return [ackRefusal(request, status)]
  if (method === 'changeInvisible') return [changeRefusal(request, status)]
  return [statusReply(status)]
}
