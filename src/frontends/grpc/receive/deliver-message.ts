/** Builds the stream item of a single message. */
import { assert } from '../../../base/assert.ts'
import { utf8 } from '../../../base/bytes.ts'
import { WireReader } from '../../../base/encoding/wire.ts'
import { type ItemSource, ItemWriter, MESSAGE } from './item-writer.ts'

/** One message for one consumer. */
export interface Delivery extends ItemSource {
  /** `null` for a message that is read without a claim. */
  readonly receiptHandle: string | null
  readonly storeHost: string
  /** The dead letter topic that it was read from; `null` for an ordinary topic. */
  readonly deadLetterTopic: string | null
}

/** Encodes `ReceiveMessageResponse{message}`. Throws DATA_DAMAGED if the stored bytes are not a valid message. */
export function deliverMessage(delivery: Delivery): Uint8Array {
  const { receiptHandle, storeHost, deadLetterTopic } = delivery
  const handle = receiptHandle === null ? null : utf8(receiptHandle)
  return new ItemWriter([delivery], storeHost, handle).write(delivery, deadLetterTopic)
}

/** The bytes of the `Message` alone, for a telemetry command. Throws as `deliverMessage`. */
export function deliveredMessage(delivery: Delivery): Uint8Array {
  const item = deliverMessage(delivery)
  const reader = new WireReader(item)
  assert(reader.next() && reader.field === MESSAGE, 'a delivery item contains a message')
  return item.subarray(reader.valueStart, reader.valueEnd)
}
