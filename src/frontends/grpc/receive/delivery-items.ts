/** Builds the stream items of a receive's messages. */
import type { ReceivedMessage } from '../../../broker/api/delivery.ts'
import type { LeaderContext } from '../leader-context.ts'
import { deliverMessage } from './deliver-message.ts'
import { issueHandle } from './issued-handle.ts'

export type DeliveryContext = Pick<LeaderContext, 'view' | 'brokerName' | 'deliveryMask' | 'storeHost'>

/** One `ReceiveMessageResponse{message}` per message. The stored bytes are only read during the call. */
export function deliveryItems(context: DeliveryContext, messages: readonly ReceivedMessage[]): Uint8Array[] {
  return messages.map((message) =>
    deliverMessage({
      stored: message.stored,
      queueId: message.queueId,
      offset: message.offset,
      attempt: message.attempt,
      receiptHandle: issueHandle(context, message.receipt),
      storeHost: context.storeHost,
      deadLetterTopic: message.deadLetter ? message.topic : null,
    }),
  )
}
