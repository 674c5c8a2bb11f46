/** SendMessage, EndTransaction and RecallMessage. */
import { WireWriter } from '../../../base/encoding/wire-writer.ts'
import { END_TRANSACTION } from '../../../messaging/send/end-transaction.ts'
import { type MessageRecall, RECALL } from '../../../messaging/send/recall.ts'
import type { MessageSend, Stored } from '../../../messaging/send/send-request.ts'
import { OK } from '../../../messaging/status.ts'
import { TransactionResolution } from '../../../rpc/generated/apache-enums.ts'
import { endTransactionRequests, recallRequests, recallResponses } from '../codecs.ts'
import { statusBytes } from '../status-reply.ts'
import { type CallCodec, nameOf, statusCall } from './call-codec.ts'

const OK_BYTES = statusBytes(OK)

// Reused for every response, which is safe because writing is synchronous and the result is copied out.
const response = new WireWriter(1024)

/** A `SendMessageRequest` is the payload of a send as it is. This encodes its response, with one entry for each message. */
export function sendResponse(stored: readonly Stored[], { payload }: MessageSend): Uint8Array {
  response.clear().bytes(1, OK_BYTES)
  for (const { idStart, idEnd, offset, transactionId, recallHandle } of stored) {
    const entry = response.open(2)
    response.bytes(1, OK_BYTES).bytes(2, payload, idStart, idEnd)
    if (transactionId !== undefined) response.text(3, transactionId)
    if (offset !== 0) response.number(4, offset)
    if (recallHandle !== undefined) response.text(5, recallHandle)
    response.close(entry)
  }
  return response.done()
}

export const END_TRANSACTION_CODEC = statusCall(END_TRANSACTION, (bytes) => {
  const { topic, transactionId, messageId, resolution } = endTransactionRequests.decode(bytes)
  const ids = { topic: nameOf(topic), transactionId, messageId }
  if (resolution === TransactionResolution.COMMIT) return { ...ids, resolution: 'commit' } as const
  return {
    ...ids,
    resolution: resolution === TransactionResolution.ROLLBACK ? 'rollback' : 'unknown',
  } as const
})

export const RECALL_CODEC: CallCodec<MessageRecall, string> = {
  operation: RECALL,
  decode(bytes) {
    const { topic, recallHandle } = recallRequests.decode(bytes)
    return {
      request: { topic: nameOf(topic), recallHandle },
      encode: (messageId) => recallResponses.encode({ status: OK, messageId }),
    }
  },
}
