/** The leader parts of all calls, and the one way to run them: here, or for another node that forwards. */
import { ackMessage, ackRefusal } from './receive/ack-message.ts'
import { awaitMessages } from './receive/await-messages.ts'
import type { CallHead, LeaderMethod } from '../routing/call-head.ts'
import { changeInvisible, changeRefusal } from './receive/change-invisible.ts'
import {
  clientSeen,
  contact,
  handedOver,
  heartbeat,
  notifyTermination,
  release,
} from './session/client-calls.ts'
import { endTransaction } from './send/end-transaction.ts'
import { forwardDead } from './receive/forward-dead-letter.ts'
import type { LeaderContext, LeaderPart } from './leader-context.ts'
import { getOffset, queryOffset, updateOffset } from './receive/offset-calls.ts'
import { pullMessage } from './receive/pull-message.ts'
import { queryAssignment } from './query-assignment.ts'
import { queryRoute } from './query-route.ts'
import { recallMessage } from './send/recall-message.ts'
import { receiveMessage, statusItems } from './receive/receive-message.ts'
import { sendMessage } from './send/send-message.ts'
import { statusOf, type ClientStatus } from './status.ts'
import { statusReply } from './status-reply.ts'
import { syncLite } from './receive/sync-lite.ts'
import type { Signal } from '../base/signal.ts'
import { isMomentary, isPassing } from '../routing/retry.ts'
import { leaderCallViolation, violationReply } from './request-checks.ts'

const PARTS: Readonly<Record<LeaderMethod, LeaderPart>> = {
  sendMessage,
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
 * Runs a call's leader part on this node and returns the bytes of each response message. What the call
 * itself did wrong is such a response too. Throws `BrokerError` for what another try may mend (this node does
 * not lead, or no longer, or the outcome is unknown) and for what the leader does not take at this moment: who
 * brought the call knows whether an earlier try may have worked.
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
  // A client that says goodbye is not seen once more.
  if (head.clientId !== '' && head.method !== 'notifyTermination') operations.clientSeen(head.clientId)
  try {
    return await PARTS[head.method](context, head, request, signal)
  } catch (error) {
    if (isPassing(error) || isMomentary(error)) throw error
    return refusalReply(head.method, request, statusOf(error), clock.wall())
  }
}

/** The response messages that say nothing but why a call did not go well. */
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
