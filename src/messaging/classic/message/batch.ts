/**
 * The messages in the body of a batch send. Each is: i32 size of the item, i32 and i32 unused, i32 flag, i32 length and
 * body, i16 length and properties. Source: RocketMQ's `MessageDecoder.encodeMessage`. Pure.
 */
import { uint32At } from '../../../base/bytes.ts'
import { MESSAGE_BODY_BYTES_MAX } from '../../../base/limits.ts'
import { IllegalMessage } from './illegal-message.ts'

const BODY_AT = 20
/** As many empty messages as fit RocketMQ's `maxMessageSize`, so a stock client cannot send more. */
export const CLASSIC_BATCH_MESSAGES_MAX = Math.floor(MESSAGE_BODY_BYTES_MAX / (BODY_AT + 2))

export interface BatchItem {
  readonly flag: number
  readonly body: Uint8Array
  readonly properties: Uint8Array
}

/** The number of messages. It allocates nothing. Throws `IllegalMessage`. */
export function countBatch(batch: Uint8Array): number {
  let count = 0
  for (let at = 0; at < batch.length; count++) {
    if (count === CLASSIC_BATCH_MESSAGES_MAX) {
      throw new IllegalMessage(`a batch has at most ${CLASSIC_BATCH_MESSAGES_MAX} messages`)
    }
    at = itemEnd(batch, at, count)
  }
  if (count === 0) throw new IllegalMessage('the batch has no message')
  return count
}

/** Views of `batch`, in runs that end with the item that reaches `runBytes`. Throws `IllegalMessage` before the first. */
export function* splitBatch(batch: Uint8Array, runBytes = batch.length): Generator<BatchItem[]> {
  const count = countBatch(batch)
  let run: BatchItem[] = []
  for (let index = 0, at = 0, runStart = 0; index < count; index++) {
    const bodyEnd = at + BODY_AT + uint32At(batch, at + 16)
    const end = itemEnd(batch, at, index)
    run.push({
      flag: uint32At(batch, at + 12) | 0,
      body: batch.subarray(at + BODY_AT, bodyEnd),
      properties: batch.subarray(bodyEnd + 2, end),
    })
    at = end
    if (at - runStart < runBytes && at < batch.length) continue
    yield run
    run = []
    runStart = at
  }
}

function itemEnd(batch: Uint8Array, at: number, index: number): number {
  if (at + BODY_AT > batch.length) throw truncated(index)
  const bodyEnd = at + BODY_AT + uint32At(batch, at + 16)
  if (bodyEnd + 2 > batch.length) throw truncated(index)
  const end = bodyEnd + 2 + (((batch[bodyEnd] as number) << 8) | (batch[bodyEnd + 1] as number))
  if (end > batch.length) throw truncated(index)
  return end
}

function truncated(index: number): IllegalMessage {
  return new IllegalMessage(`message ${index + 1} of the batch is truncated`)
}
