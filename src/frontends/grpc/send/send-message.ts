/** SendMessage at the leader: splits the request, stores it atomically, and responds with the client's message ids. */
import { BrokerError } from '../../../base/errors.ts'
import { withGroup } from '../../../base/cluster/group-handle.ts'
import type { SendResult } from '../../../broker/api/delivery.ts'
import { encodeRecallHandle } from '../../../broker/api/messages.ts'
import { type CutRequest, cutSendRequest } from './cut-message.ts'
import type { LeaderContext, LeaderPart } from '../leader-context.ts'
import { OK } from '../status.ts'
import { statusBytes } from '../status-reply.ts'
import { WireWriter } from '../../../base/encoding/wire-writer.ts'

const OK_BYTES = statusBytes(OK)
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
