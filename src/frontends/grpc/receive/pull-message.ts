/**
 * PullMessage at the leader: reads one queue from an offset without claiming messages. The response is a status, the
 * messages, and the next offset.
 */
import { wouldCreateGroup } from '../../../broker/api/catalog.ts'
import type { PulledMessage, PullRequest } from '../../../broker/api/delivery.ts'
import { RECEIVE_MESSAGES_MAX } from '../../../base/limits.ts'
import { checkGroup } from '../../../base/text/request-rules.ts'
import { splitClientId } from '../../../base/access/client-id.ts'
import type { PullMessageRequest } from '../../../rpc/generated/apache-service.ts'
import { pullRequests, pullResponses } from '../codecs.ts'
import { deliverMessage } from './deliver-message.ts'
import { filterOf } from './filter-expression.ts'
import { requireGroup } from '../access/confinement.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { checkOffset, checkQueue } from './offset-calls.ts'
import { NO_NEW_MESSAGE } from './receive-message.ts'
import { hasCompressedBody, withPlainBodies } from '../../../messaging/consume/plain-bodies.ts'
import { referenceItems } from './referenced-reply.ts'
import { OK } from '../../../messaging/status.ts'
import { statusReply } from '../status-reply.ts'

const OK_ITEM = statusReply(OK)

/** A validated pull request. */
export type PullParameters = Omit<PullRequest, 'pollUntilMono' | 'signal' | 'memory'>

/** Waits for the first message until the deadline. */
export const pullMessage: LeaderPart = async (context, head, request, signal) => {
  const { offsets, clock, storeHost, budget } = context
  const parameters = pullParametersOf(pullRequests.decode(request))
  if (wouldCreateGroup(context.view, head, parameters.group)) await requireGroup(context, parameters.group)
  const pollUntilMono = clock.mono() + head.remainingMs
  const memory = budget?.replyMemory(signal, parameters.group)
  const { user } = splitClientId(head.clientId)
  const pulling = offsets.pull({
    ...parameters,
    user,
    clientId: head.clientId,
    pollUntilMono,
    signal,
    memory,
  })
  const pulled = await pulling.finally(() => memory?.release())
  const referenced = referenceItems(context, head, { group: parameters.group, places: pulled.messages })
  if (referenced !== undefined)
    return [...referenced, pullResponses.encode({ nextOffset: pulled.nextOffset })]
  const messages = hasCompressedBody(pulled.messages)
    ? await withPlainBodies(pulled.messages)
    : pulled.messages
  const nextOffset = pulled.messages[messages.length]?.offset ?? pulled.nextOffset
  const next = pullResponses.encode({ nextOffset })
  if (messages.length === 0) return [statusReply(NO_NEW_MESSAGE), next]
  return [OK_ITEM, ...messages.map((message) => pulledItem(message, storeHost)), next]
}

/** Throws `Refusal` for an invalid request. */
export function pullParametersOf(request: PullMessageRequest): PullParameters {
  return {
    group: checkGroup(request.group?.name),
    ...checkQueue(request.messageQueue),
    offset: checkOffset(request.offset),
    filter: filterOf(request.filterExpression),
    messagesMax: Math.min(Math.max(request.batchSize, 1), RECEIVE_MESSAGES_MAX),
  }
}

/** One `PullMessageResponse{message}`. */
export function pulledItem(message: PulledMessage, storeHost: string): Uint8Array {
  return deliverMessage({
    stored: message.stored,
    queueId: message.queueId,
    offset: message.offset,
    attempt: 1,
    receiptHandle: null,
    storeHost,
    deadLetterTopic: message.deadLetter ? message.topic : null,
  })
}
