/** Decodes a stored message for display. The log stores every message in the encoding of `apache.rocketmq.v2.Message`. */
import { BrokerError } from '../base/errors.ts'
import { isDeadLetterTopic } from '../broker/api/catalog.ts'
import {
  classicCompressionOf,
  ENCODED_BODY_PROPERTY,
  readStoredHeader,
  REASON_PROPERTY,
} from '../broker/api/messages.ts'
import type { Draft } from '../rpc/draft.ts'
import { durationMs } from '../rpc/durations.ts'
import type { Message } from '../rpc/generated/apache-definition.ts'
import type { StoredMessage } from '../rpc/generated/query-types.ts'
import { codecOf } from '../rpc/protos.ts'

const messages = codecOf<Message>('apache.rocketmq.v2.Message')

/** What is shown of a message. */
export interface Shown {
  readonly topic: string
  readonly queueId: number
  readonly offset: number
  readonly reason?: string
  readonly stored: Uint8Array
}

/** Throws DATA_DAMAGED when the bytes are not a stored message. */
export function storedMessage(found: Shown, withBody: boolean): Draft<StoredMessage> {
  const { topic, queueId, offset, stored } = found
  const header = readStoredHeader(stored)
  if (header === undefined) throw new BrokerError('DATA_DAMAGED', 'the log contains a malformed message')
  const { headerBytes, rawLength, messageType, storedAtMs } = header
  const message = messages.decode(stored.subarray(headerBytes, headerBytes + rawLength))
  const system = message.systemProperties
  const { tag, messageGroup, liteTopic, priority } = system ?? {}
  const compression = classicCompressionOf(stored)
  return {
    topic,
    queueId,
    queueOffset: offset,
    messageId: system?.messageId ?? '',
    ...(tag !== undefined && { tag }),
    keys: system?.keys ?? [],
    messageType,
    ...(messageGroup !== undefined && { messageGroup }),
    ...(liteTopic !== undefined && { liteTopic }),
    ...(priority !== undefined && { priority }),
    ...(system?.deliveryTimestamp !== undefined && {
      deliveryMs: Math.max(0, durationMs(system.deliveryTimestamp) ?? 0),
    }),
    bornMs: Math.max(0, durationMs(system?.bornTimestamp) ?? 0),
    bornHost: system?.bornHost ?? '',
    storedMs: storedAtMs,
    properties: {
      ...message.userProperties,
      ...(compression && { [ENCODED_BODY_PROPERTY]: compression }),
      ...(found.reason && { [REASON_PROPERTY]: found.reason }),
    },
    bodyBytes: message.body.byteLength,
    body: withBody ? message.body : Buffer.alloc(0),
    bodyEncoding: system?.bodyEncoding ?? 0,
    ...(isDeadLetterTopic(topic) && { originalTopic: message.topic?.name }),
  }
}
