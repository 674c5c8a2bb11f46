/** The request and the result of a classic send, and their layouts. Pure. */
import { utf8 } from '../../base/bytes.ts'
import { BYTES, FLAG, list, NUMBER, optional, struct, TEXT } from '../../base/encoding/layout.ts'
import { BYTES_THAT_FOLLOW, type Usage, type WithPayload } from '../leader-operation.ts'
import { LONG_TEXT, MESSAGE_TOKEN, SIGNED } from './layouts.ts'
import { NAMED_QUEUE_FIELDS, type NamedQueue } from './logical-queues.ts'
import { BatchProperties } from './message/batch-properties.ts'
import { countBatch } from './message/batch.ts'
import { IllegalMessage } from './message/illegal-message.ts'
import type { WantedTopic } from './topic-creation.ts'

/** The payload is the body of one message, or a batch (`message/batch.ts`). */
export interface ProducerSend extends NamedQueue, WantedTopic, WithPayload {
  readonly producerGroup: string
  readonly sysFlag: number
  readonly flag: number
  readonly bornMs: number
  /** The producer's end of its connection. */
  readonly peer: { readonly host: string; readonly port: number }
  /** In wire form. */
  readonly properties: string
  readonly reconsumeTimes: number
  /** Negative if the producer states none. */
  readonly maxReconsumeTimes: number
  readonly isBatch: boolean
}

export interface SentMessages {
  readonly storeAddress: Uint8Array
  /** The place of the first message. The queue id is logical if that of the request was. */
  readonly queueId: number
  readonly offset: number
  /** `UNIQ_KEY` of the message, or of the batch. */
  readonly messageId: string | undefined
  /** One for each message. Empty for a staged batch. */
  readonly tokens: readonly bigint[]
  /** A staged batch has `count` messages at consecutive offsets of `queue`. */
  readonly staged: { readonly queue: number; readonly count: number } | undefined
  /** For a delayed message. */
  readonly recall: { readonly dueMs: number; readonly handle: string } | undefined
}

export const PRODUCER_SEND = struct<ProducerSend>({
  ...NAMED_QUEUE_FIELDS,
  newQueueCount: optional(SIGNED),
  producerGroup: TEXT,
  sysFlag: SIGNED,
  flag: SIGNED,
  bornMs: SIGNED,
  peer: struct({ host: TEXT, port: NUMBER }),
  properties: LONG_TEXT,
  reconsumeTimes: NUMBER,
  maxReconsumeTimes: SIGNED,
  isBatch: FLAG,
  payload: BYTES_THAT_FOLLOW,
})

export const SENT_MESSAGES = struct<SentMessages>({
  storeAddress: BYTES,
  queueId: SIGNED,
  offset: SIGNED,
  messageId: optional(LONG_TEXT),
  tokens: list(MESSAGE_TOKEN),
  staged: optional(struct({ queue: NUMBER, count: NUMBER })),
  recall: optional(struct({ dueMs: NUMBER, handle: TEXT })),
})

export function classicUsage(
  send: Pick<ProducerSend, 'topic' | 'properties' | 'isBatch' | 'payload'>,
): Usage {
  const { topic, properties, isBatch, payload } = send
  const bytes = payload.length + Buffer.byteLength(properties)
  if (!isBatch) return { topic, messages: 1, bytes }
  try {
    const { inheritedBytes } = new BatchProperties(utf8(properties), payload)
    return { topic, messages: countBatch(payload), bytes: bytes + inheritedBytes }
  } catch (error) {
    // A malformed batch counts as one message. The leader refuses it with a code that clients do not retry.
    if (error instanceof IllegalMessage) return { topic, messages: 1, bytes }
    throw error
  }
}
