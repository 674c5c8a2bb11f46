/** SendMessage at the leader: splits the request, stores it atomically, and responds with the client's message ids. */
import { BrokerError } from '../../../base/errors.ts'
import { withGroup } from '../../../base/cluster/group-handle.ts'
import type { SendResult } from '../../../broker/api/delivery.ts'
import { encodeRecallHandle } from '../../../broker/api/messages.ts'
import { type CutRequest, cutSendRequest } from '../../../messaging/send/cut-message.ts'
import type { LeaderContext, LeaderPart } from '../../../messaging/leader-context.ts'
import { OK, statusOf } from '../../../messaging/status.ts'
import { statusBytes, statusReply } from '../status-reply.ts'
import { WireWriter } from '../../../base/encoding/wire-writer.ts'
import { WireReader } from '../../../base/encoding/wire.ts'
import { isRetryable, isTransientRefusal } from '../../../routing/retry.ts'
import { SEND_FORMAT } from './send-format.ts'

const OK_BYTES = statusBytes(OK)
const SEND_ALONE = new Uint8Array(0)
const NO_RESULT: Partial<SendResult> = {}

// Reused for every response, which is safe because writing is synchronous and the result is copied out.
const reply = new WireWriter(1024)

/** Throws `Refusal` for the first violated rule, in which case nothing is stored. */
export const sendMessage: LeaderPart = async (context, head, request) => {
  const cut = cutSendRequest(
    request,
    head.clientId,
    context.now(),
    context.delayMsMax,
    context.checkAfterMs,
    context.view.level,
  )
  try {
    return [sendReply(context, request, cut, await context.operations.send(cut))]
  } catch (error) {
    const isMissing = error instanceof BrokerError && error.code === 'TOPIC_NOT_FOUND'
    if (!isMissing || context.view.brokerGroups.own === undefined) throw error
    // Another group may have the topic. The client's member refreshes its route and decides.
    const message = `broker group ${context.brokerName} does not have topic "${cut.topic}"`
    throw new BrokerError('WRONG_BROKER_GROUP', message, { outcome: error.outcome, cause: error })
  }
}

/**
 * Stores or refuses each message of the request on its own, and returns one response for each. An empty response stands for a
 * transient refusal, which only a call of its own can report. If one send must be retried, the whole call is, and deduplication
 * answers for those that were stored.
 */
export const sendEach: LeaderPart = async (context, head, request, signal) => {
  const results = await Promise.allSettled(
    requestsIn(request).map((one) => sendMessage(context, head, one, signal)),
  )
  let retried: BrokerError | undefined
  let mayBeStored = false
  const responses = results.map((result) => {
    if (result.status === 'fulfilled') {
      mayBeStored = true
      return result.value[0] ?? SEND_ALONE
    }
    const error: unknown = result.reason
    mayBeStored ||= !SEND_FORMAT.isUndone(error)
    if (isRetryable(error)) retried = error
    else if (!isTransientRefusal(error)) return statusReply(statusOf(error))
    return SEND_ALONE
  })
  if (retried === undefined) return responses
  throw new BrokerError(retried.code, retried.message, {
    outcome: mayBeStored ? 'unknown' : 'none',
    cause: retried,
  })
}

function requestsIn(joined: Uint8Array): Uint8Array[] {
  const { buffer, byteOffset } = joined
  const reader = new WireReader(joined)
  const requests: Uint8Array[] = []
  for (let start = 0; reader.next(); start = reader.valueEnd)
    requests.push(new Uint8Array(buffer, byteOffset + start, reader.valueEnd - start))
  return requests
}

/** `SendMessageResponse`: one entry for each message. */
function sendReply(
  { view, brokerName }: LeaderContext,
  request: Uint8Array,
  { topic, count, idRanges }: CutRequest,
  results: readonly SendResult[],
): Uint8Array {
  reply.clear().bytes(1, OK_BYTES)
  for (let i = 0; i < count; i++) {
    const idStart = idRanges[2 * i] as number
    const idEnd = idRanges[2 * i + 1] as number
    const { offset = 0, transactionId, timer } = results[i] ?? NO_RESULT
    const entry = reply.open(2)
    reply.bytes(1, OK_BYTES).bytes(2, request, idStart, idEnd)
    if (transactionId !== undefined) reply.text(3, qualified(view, transactionId))
    if (offset !== 0) reply.number(4, offset)
    const topicId = timer && view.topic(topic)?.id
    if (timer !== undefined && topicId !== undefined) {
      const messageId = request.subarray(idStart, idEnd)
      reply.text(5, qualified(view, encodeRecallHandle(brokerName, { topicId, timer, messageId })))
    }
    reply.close(entry)
  }
  return reply.done()
}

function qualified({ brokerGroups: { own } }: LeaderContext['view'], handle: string): string {
  return own === undefined ? handle : withGroup(handle, own.name)
}
