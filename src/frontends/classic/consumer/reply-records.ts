/** The records in the answer to a pull or pop. */
import { DecompressionBudget } from '../../../broker/api/messages.ts'
import type { PlacedMessage } from '../../../messaging/classic/pull.ts'
import { encodeRecord } from '../message/record.ts'

export interface ReplyRecord extends PlacedMessage {
  /** Replaces the topic of the answer. */
  readonly shownTopic?: string | undefined
  readonly reconsumeTimes?: number
  readonly popReceipt?: string
}

interface ReplyRecords {
  readonly topic: string
  readonly storeAddress: Uint8Array
  readonly messages: readonly ReplyRecord[]
}

/** Encodes the records that fit, at least one. Decompression can make a record larger than its stored message. */
export function encodeRecords(
  cluster: string,
  answer: ReplyRecords,
  bytesMax: number,
  bodyBytesMax?: number,
): Uint8Array[] {
  const { storeAddress } = answer
  const decompression = new DecompressionBudget(bodyBytesMax)
  const body: Uint8Array[] = []
  let bytes = 0
  for (const one of answer.messages) {
    const {
      stored,
      shownTopic: topic = answer.topic,
      queueId,
      offset: queueOffset,
      token: commitLogOffset,
    } = one
    const { arrivedAtMs, reconsumeTimes, popReceipt } = one
    const record = encodeRecord(
      {
        stored,
        storeAddress,
        cluster,
        topic,
        queueId,
        queueOffset,
        commitLogOffset,
        arrivedAtMs,
        reconsumeTimes,
        popReceipt,
      },
      decompression,
    )
    bytes += record.byteLength
    if (bytes > bytesMax && body.length > 0) break
    body.push(record)
    if (decompression.isSpent) break
  }
  return body
}
