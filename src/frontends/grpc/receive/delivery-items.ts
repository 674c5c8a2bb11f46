/** Builds the stream items of a receive's messages. */
import type { ReceivedMessage } from '../../../broker/api/delivery.ts'
import type { LeaderContext } from '../../../messaging/leader-context.ts'
import { blankHandle, fillHandle } from './issued-handle.ts'
import { ItemWriter } from './item-writer.ts'

export type DeliveryContext = Pick<LeaderContext, 'view' | 'brokerName' | 'deliveryMask' | 'storeHost'>

/** One `ReceiveMessageResponse{message}` per message. The stored bytes are only read during the call. */
export function deliveryItems(context: DeliveryContext, messages: readonly ReceivedMessage[]): Uint8Array[] {
  const handle = blankHandle(context)
  const writer = new ItemWriter(messages, context.storeHost, handle)
  return messages.map((message) => {
    fillHandle(context, handle, message.receipt)
    return writer.write(message, message.deadLetter ? message.topic : null)
  })
}
