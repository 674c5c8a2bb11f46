/**
 * The messages of the service ring, converted by the code of the two front ends. Each body starts with its key in angle
 * brackets, so it can be found in the log files.
 */
import { assert } from '../../../../src/base/assert.ts'
import { crc32 } from '../../../../src/base/crc32.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { TIME_TO_LIVE_PROPERTY } from '../../../../src/broker/consume/settle/time-to-live.ts'
import type { SendResult } from '../../../../src/broker/leader-port.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
} from '../../../../src/broker/machine/catalog/topics.ts'
import { readStoredHeader } from '../../../../src/broker/machine/queue/stored-message.ts'
import { cutSendRequest } from '../../../../src/messaging/send/cut-message.ts'
import { storeInParts, storeMessages } from '../../../../src/messaging/classic/message/store-message.ts'
import type { SendMessageRequest } from '../../../../src/rpc/generated/apache-service.ts'
import { codecOf } from '../../../../src/rpc/protos.ts'
import {
  batchBody,
  classicSend,
  type Properties,
} from '../../../frontends/classic/message/classic-messages.ts'
import { HOUR_MS } from '../settings.ts'

const KEY_PATTERN = /<(m\d{6})>/g
const SEND_REQUESTS = codecOf<SendMessageRequest>('apache.rocketmq.v2.SendMessageRequest')
const CHECK_AFTER_MS = 1000
/** Longer than any clock step. */
const DELAY_LIMIT_MS = 24 * HOUR_MS

/** Strings that UTF-8 conversion can easily corrupt, and some ordinary ones. */
export const ODD_TEXTS = [
  'plain',
  'größe',
  '订单',
  '😀',
  '\uFEFFmarked',
  '\uFEFF\uFEFFx',
  'high\uD800',
  '\uDC00low',
  '\uFFFD',
]

export type Protocol = 'grpc' | 'classic'

/** A message as its producer describes it. */
export interface NewMessage {
  readonly key: string
  readonly id: string
  readonly messageType: number
  readonly bodyBytes: number
  /** The due time or the priority, depending on the message type. */
  readonly value: number
  /** The message group or the lite topic. */
  readonly lane: string
  /** The value of a user property. */
  readonly text: string
  readonly timeToLiveMs?: number | undefined
  /** The keys under which the index finds a classic message. */
  readonly keys?: readonly string[] | undefined
  /** The name under which MQTT subscribers get it. */
  readonly mqttName?: string
}

/** One send request. Sending it again must be deduplicated. */
export interface NewSend {
  readonly protocol: Protocol
  readonly topic: string
  /** Only a classic send specifies a queue and is deduplicated by its request key. */
  readonly queueId: number
  readonly requestKey: Uint8Array
  readonly messages: readonly NewMessage[]
}

/** The key of the message with this serial number. */
export function messageKey(serial: number): string {
  return `m${String(serial).padStart(6, '0')}`
}

/** A message's tag, and the value of its property `half`. Filters select by it. */
export function halfOf(key: string): 'even' | 'odd' {
  return Number(key.slice(1)) % 2 === 0 ? 'even' : 'odd'
}

/** Converts and stores a send as its front end does on the leader. */
export async function sendTo(broker: Broker, send: NewSend): Promise<readonly SendResult[]> {
  const { topic, queueId, requestKey, messages } = send
  const nowMs = broker.storeTime()
  if (send.protocol === 'grpc') {
    const bytes = SEND_REQUESTS.encode({ messages: messages.map((message) => grpcMessage(topic, message)) })
    return broker.operations.send(cutSendRequest(bytes, 'producer', nowMs, DELAY_LIMIT_MS, CHECK_AFTER_MS))
  }
  const items = messages.map((one) => ({ flag: 0, body: bodyOf(one), properties: classicProperties(one) }))
  const [first] = items
  assert(first !== undefined, 'a send has a message')
  const isBatch = items.length > 1
  const topicType = broker.machine.topic(topic)?.messageType ?? MESSAGE_TYPE_NORMAL
  const times = { nowMs, delayMsMax: DELAY_LIMIT_MS, checkAfterMs: CHECK_AFTER_MS }
  const body = isBatch ? batchBody(items) : first.body
  const request = classicSend(isBatch ? {} : first.properties, {
    ...times,
    requestKey,
    topic,
    topicType,
    queueId,
    isBatch,
    body,
  })
  // The front end stages only large batches. The choice must be the same for each retry.
  if (!isBatch || crc32(requestKey) % 2 === 0)
    return broker.classic.send({ ...storeMessages(request), queueId })
  const result = await broker.classic.sendStaged({ topic, queueId, parts: storeInParts(request, 1) })
  return items.map((_, index) => ({ ...result, offset: (result.offset + index) as typeof result.offset }))
}

/** Whether a classic batch can hold messages of this type. */
export function fitsClassicBatch(messageType: number): boolean {
  return messageType !== MESSAGE_TYPE_DELAY && messageType !== MESSAGE_TYPE_TRANSACTION
}

/** The key of a delivered message. Fails the run if the message is not intact. */
export function keyOf(stored: Uint8Array): string {
  const header = readStoredHeader(stored)
  assert(header !== undefined, 'a delivered message has a valid header')
  const start = header.headerBytes + header.bodyStart
  const body = stored.subarray(start, start + header.bodyLength)
  const [key] = keysIn(body.subarray(0, 16))
  assert(key !== undefined && crc32(body) === header.bodyCrc, 'a delivered body is the one that was sent', {
    key,
  })
  return key
}

/** The keys of all messages in some bytes. */
export function keysIn(bytes: Uint8Array): string[] {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1')
  return Array.from(text.matchAll(KEY_PATTERN), ([, key = '']) => key)
}

function bodyOf({ key, bodyBytes }: NewMessage): Buffer {
  return Buffer.from(`<${key}>`.padEnd(bodyBytes, '.'))
}

function userProperties({ key, text, timeToLiveMs, mqttName }: NewMessage): Properties {
  const timeToLive = timeToLiveMs !== undefined && { [TIME_TO_LIVE_PROPERTY]: String(timeToLiveMs) }
  return {
    half: halfOf(key),
    text: wellFormed(text),
    ...timeToLive,
    ...(mqttName && { originMqttTopic: mqttName }),
  }
}

/** The text after a round trip through UTF-8, which replaces lone surrogates. */
export function wellFormed(text: string): string {
  return Buffer.from(text).toString()
}

function grpcMessage(topic: string, message: NewMessage): object {
  const { key, id, messageType, value, lane } = message
  const typed: Readonly<Record<number, object>> = {
    [MESSAGE_TYPE_FIFO]: { messageGroup: wellFormed(lane) },
    [MESSAGE_TYPE_LITE]: { liteTopic: lane },
    [MESSAGE_TYPE_PRIORITY]: { priority: value },
    [MESSAGE_TYPE_DELAY]: {
      deliveryTimestamp: { seconds: Math.floor(value / 1000), nanos: (value % 1000) * 1e6 },
    },
  }
  return {
    topic: { name: topic },
    userProperties: userProperties(message),
    systemProperties: { messageId: id, messageType, tag: halfOf(key), ...typed[messageType] },
    body: bodyOf(message),
  }
}

function classicProperties(message: NewMessage): Properties {
  const { key, id, messageType, value, lane } = message
  const typed: Readonly<Record<number, Properties>> = {
    [MESSAGE_TYPE_FIFO]: { __SHARDINGKEY: lane },
    [MESSAGE_TYPE_PRIORITY]: { _SYS_MSG_PRIORITY_: String(value) },
    [MESSAGE_TYPE_DELAY]: { TIMER_DELIVER_MS: String(value) },
    [MESSAGE_TYPE_TRANSACTION]: { TRAN_MSG: 'true' },
  }
  const keys = message.keys && { KEYS: message.keys.join(' ') }
  return { UNIQ_KEY: id, TAGS: halfOf(key), ...keys, ...userProperties(message), ...typed[messageType] }
}
