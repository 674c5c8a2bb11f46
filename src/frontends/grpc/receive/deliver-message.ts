/** Builds the stream item of a single message, and finds the parts of an item. */
import { assert } from '../../../base/assert.ts'
import { bufferOf, utf8 } from '../../../base/bytes.ts'
import { WIRE_BYTES, WireReader } from '../../../base/encoding/wire.ts'
import { type ItemSource, ItemWriter, MESSAGE, RECEIPT_HANDLE, SYSTEM_PROPERTIES } from './item-writer.ts'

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
  assert(enter(reader, MESSAGE), 'a delivery item contains a message')
  return item.subarray(reader.valueStart, reader.valueEnd)
}

/** The receipt handle in an item that delivers a message; `undefined` for other items. */
export function receiptHandleOf(item: Uint8Array): string | undefined {
  const reader = new WireReader(item)
  if (!enter(reader, MESSAGE) || !enter(reader, SYSTEM_PROPERTIES) || !enter(reader, RECEIPT_HANDLE))
    return undefined
  return (item instanceof Buffer ? item : bufferOf(item)).toString(
    undefined,
    reader.valueStart,
    reader.valueEnd,
  )
}

/** Narrows the reader to the content of a field, which an item has at most once. */
function enter(reader: WireReader, field: number): boolean {
  while (reader.next()) {
    if (reader.field !== field || reader.wireType !== WIRE_BYTES) continue
    reader.reset(reader.valueStart, reader.valueEnd)
    return true
  }
  return false
}
