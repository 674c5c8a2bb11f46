/**
 * The call `sendEach`, which takes single sends to different topics to the leader together. Its request is their
 * concatenation. Unlike a batch, each is stored or refused on its own, and the reply has one response for each. An empty
 * response stands for a transient refusal, which only a call of its own can report.
 */
import { WireReader } from '../../../base/encoding/wire.ts'
import { BrokerError } from '../../../base/errors.ts'
import { isRetryable, isTransientRefusal } from '../../../routing/retry.ts'
import type { LeaderPart } from '../leader-context.ts'
import { statusOf } from '../status.ts'
import { statusReply } from '../status-reply.ts'
import { sendMessage } from './send-message.ts'
import { isUndone } from './send-together.ts'

const SEND_ALONE = new Uint8Array(0)

/** If one send must be retried, the whole call is, and deduplication answers for those that were stored. */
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
    mayBeStored ||= !isUndone(error)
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
