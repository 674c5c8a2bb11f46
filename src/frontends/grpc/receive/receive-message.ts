/** ReceiveMessage at the leader: validates the request, claims messages and builds the response items. */
import { wouldCreateGroup } from '../../../broker/api/catalog.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../../broker/api/delivery.ts'
import { INVISIBLE_MS_MAX, INVISIBLE_MS_MIN, RECEIVE_MESSAGES_MAX, RENEW_MS } from '../../../base/limits.ts'
import { BufferLoan } from '../../../base/memory/buffer-loan.ts'
import { checkGroup, checkTopic } from '../../../base/text/request-rules.ts'
import { splitClientId } from '../../../base/access/client-id.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import type { ReceiveMessageRequest } from '../../../rpc/generated/apache-service.ts'
import { receiveRequests } from '../codecs.ts'
import { deliveryItems } from './delivery-items.ts'
import { durationMs } from '../../../rpc/durations.ts'
import { filterOf } from './filter-expression.ts'
import { requireGroup } from '../access/confinement.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { hasCompressedBody, withPlainBodies } from '../../../messaging/consume/plain-bodies.ts'
import { referenceItems } from './referenced-reply.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { OK, type ClientStatus } from '../../../messaging/status.ts'
import { deliveryTimestampItem, statusReply } from '../status-reply.ts'

/** The status of a receive that found nothing within its polling time. */
export const NO_NEW_MESSAGE: ClientStatus = { code: Code.MESSAGE_NOT_FOUND, message: 'no new message' }

const OK_ITEM = statusReply(OK)
const EMPTY_ITEM = Buffer.from(statusReply(NO_NEW_MESSAGE))

/** A validated receive request. */
export type ReceiveParameters = Pick<
  ReceiveRequest,
  'group' | 'topic' | 'filter' | 'messagesMax' | 'invisibleMs' | 'autoRenew'
>

/** Releases any messages that were claimed after the caller stopped waiting. */
export const receiveMessage: LeaderPart = async (...call) => {
  const loan = new BufferLoan()
  try {
    return await receiveItems(loan, ...call)
  } finally {
    loan.end()
  }
}

async function receiveItems(
  loan: BufferLoan,
  ...[context, head, request, signal]: Parameters<LeaderPart>
): Promise<readonly Uint8Array[]> {
  const { operations, clock } = context
  const parameters = receiveParametersOf(receiveRequests.decode(request))
  if (wouldCreateGroup(context.view, head, parameters.group)) await requireGroup(context, parameters.group)
  const memory = context.budget?.replyMemory(signal, parameters.group)
  let messages: readonly ReceivedMessage[]
  try {
    messages = await operations.receive({
      requestKey: head.requestKey,
      clientId: head.clientId,
      user: splitClientId(head.clientId).user,
      pollUntilMono: clock.mono() + head.remainingMs,
      signal,
      memory,
      loan,
      ...parameters,
    })
  } finally {
    // The transport charges the reply to the budget in the same turn of the event loop.
    memory?.release()
  }
  const referenced = referenceItems(context, head, { group: parameters.group, claims: messages })
  if (referenced !== undefined && !signal.aborted) return [...referenced, ...end(clock.wall())]
  if (hasCompressedBody(messages)) {
    const fitting = await withPlainBodies(messages)
    const surplus = messages.slice(fitting.length).map(({ receipt }) => receipt)
    if (surplus.length > 0) await operations.release(surplus)
    messages = fitting
  }
  if (signal.aborted && messages.length > 0) {
    await operations.release(messages.map(({ receipt }) => receipt))
    return emptyItems(clock.wall())
  }
  if (messages.length === 0) return emptyItems(clock.wall())
  return [OK_ITEM, ...deliveryItems(context, messages), ...end(clock.wall())]
}

/** Throws `Refusal` for an invalid request. */
export function receiveParametersOf(request: ReceiveMessageRequest): ReceiveParameters {
  const topic = checkTopic(request.messageQueue?.topic?.name)
  const group = checkGroup(request.group?.name)
  return {
    group,
    topic,
    filter: filterOf(request.filterExpression),
    messagesMax: Math.min(Math.max(request.batchSize, 1), RECEIVE_MESSAGES_MAX),
    invisibleMs: request.autoRenew ? RENEW_MS : invisibleMsOf(request),
    autoRenew: request.autoRenew,
  }
}

/** The error message for an invisible time above the maximum. */
export function tooLarge(invisibleMs: number): string {
  return `the invisibleTime is too large: ${invisibleMs} ms, at most ${INVISIBLE_MS_MAX}`
}

function invisibleMsOf(request: ReceiveMessageRequest): number {
  const ms = durationMs(request.invisibleDuration) ?? 0
  // Clients match on this wording.
  if (ms < INVISIBLE_MS_MIN) {
    const text = `the invisibleTime is too small: ${ms} ms, at least ${INVISIBLE_MS_MIN}`
    refuse(Code.ILLEGAL_INVISIBLE_TIME, text)
  }
  if (ms > INVISIBLE_MS_MAX) refuse(Code.ILLEGAL_INVISIBLE_TIME, tooLarge(ms))
  return ms
}

/** The items of a response without messages. */
export function emptyItems(nowMs: number): readonly Uint8Array[] {
  return statusItems(NO_NEW_MESSAGE, nowMs)
}

/** Whether the items are those of `emptyItems`. */
export function isEmpty(items: readonly Uint8Array[]): boolean {
  return items[0] !== undefined && EMPTY_ITEM.equals(items[0])
}

/** The items of a response that has only a status. */
export function statusItems(status: ClientStatus, nowMs: number): readonly Uint8Array[] {
  return [statusReply(status), ...end(nowMs)]
}

function end(nowMs: number): readonly Uint8Array[] {
  return [deliveryTimestampItem(nowMs)]
}
