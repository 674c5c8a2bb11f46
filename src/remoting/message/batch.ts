/**
 * The messages in the body of a batch send. Each is: i32 size of the item, i32 and i32 unused, i32 flag, i32 length and
 * body, i16 length and properties. Source: RocketMQ's `MessageDecoder.encodeMessage`. Pure.
 */
import { uint32At } from '../../base/bytes.ts'
import { BATCH_MESSAGES_MAX } from '../../base/limits.ts'
import { IllegalMessage } from './illegal-message.ts'

const BODY_AT = 20

export interface BatchItem {
  readonly flag: number
  readonly body: Uint8Array
  readonly properties: Uint8Array
}

/** Views of `batch`. Throws `IllegalMessage`. */
export function splitBatch(batch: Uint8Array): BatchItem[] {
  const items: BatchItem[] = []
  for (let at = 0; at < batch.length; ) {
    if (items.length === BATCH_MESSAGES_MAX) {
      throw new IllegalMessage(`a batch has at most ${BATCH_MESSAGES_MAX} messages`)
    }
    if (at + BODY_AT > batch.length) throw truncated(items.length)
    const bodyEnd = at + BODY_AT + uint32At(batch, at + 16)
    if (bodyEnd + 2 > batch.length) throw truncated(items.length)
    const end = bodyEnd + 2 + (((batch[bodyEnd] as number) << 8) | (batch[bodyEnd + 1] as number))
    if (end > batch.length) throw truncated(items.length)
    items.push({
      flag: uint32At(batch, at + 12) | 0,
      body: batch.subarray(at + BODY_AT, bodyEnd),
      properties: batch.subarray(bodyEnd + 2, end),
    })
    at = end
  }
  if (items.length === 0) throw new IllegalMessage('the batch has no message')
  return items
}

function truncated(index: number): IllegalMessage {
  return new IllegalMessage(`message ${index + 1} of the batch is truncated`)
}
