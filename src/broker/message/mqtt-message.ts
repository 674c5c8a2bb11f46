/**
 * Converts between MQTT messages and the stored form. RocketMQ consumers see the properties of rocketmq-mqtt. What only
 * MQTT has is one more field of the `Message`, which counts only if the stored header has the MQTT flag.
 *
 * Pure.
 */
import { utf8 } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import { FNV_START, fnv, hash64, mix } from '../../base/encoding/hash64.ts'
import { BYTES, decoded, encoded, FLAG, NUMBER, optional, struct, TEXT } from '../../base/encoding/layout.ts'
import { WireReader } from '../../base/encoding/wire.ts'
import { WireWriter, writeMillis } from '../../base/encoding/wire-writer.ts'
import { MESSAGE_PROPERTIES_COUNT_MAX } from '../../base/limits.ts'
import { TIME_TO_LIVE_PROPERTY } from '../consume/settle/time-to-live.ts'
import { tagHash } from '../filter/tag-filter.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_NORMAL, MESSAGE_TYPE_PRIORITY } from '../machine/catalog/topics.ts'
import { NAME_PROPERTY } from '../machine/mqtt/addressed-name.ts'
import { QOS } from '../machine/mqtt/mqtt-codec.ts'
import type { Qos, StoredPublication } from '../machine/mqtt/operations.ts'
import {
  readStoredHeader,
  STORED_HEADER_BYTES,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../machine/queue/stored-message.ts'
import type { TopicView } from '../machine/view.ts'
import { addressedMessageOf, QOS_PROPERTY } from './addressed-message.ts'
import type { DecompressionBudget } from './compression.ts'
import { isCopiedProperty, MESSAGE, SYSTEM } from './message-fields.ts'

export const MQTT_PART_FIELD = 1002
const TAG = utf8('MQTT_COMMON')
const TAG_HASH = tagHash(TAG)
const HEADER_SPACE = new Uint8Array(TYPED_HEADER_BYTES)

export type UserProperty = readonly [name: string, value: string]

/** What is passed on to subscribers besides the payload. */
export interface MqttPart {
  readonly name: string
  readonly qos: Qos
  readonly isRetained: boolean
  readonly expiryMs: number | undefined
  /** Of the publisher. */
  readonly clientId: string
  /** The properties of MQTT 5.0 that are passed on unchanged, in wire form without their total length. */
  readonly properties: Uint8Array
}

export interface MqttMessage extends MqttPart {
  readonly payload: Uint8Array
}

/** A PUBLISH or a will, as the member that holds the connection has checked it. */
export interface Publication extends MqttMessage {
  /** Those in `properties`, decoded. */
  readonly userProperties: readonly UserProperty[]
  readonly host: string
}

export const PART_FIELDS = {
  name: TEXT,
  qos: QOS,
  isRetained: FLAG,
  expiryMs: optional(NUMBER),
  clientId: TEXT,
  properties: BYTES,
}
const PART = struct<MqttPart>(PART_FIELDS)

/** What the leader adds to a publication. */
export interface Storing {
  readonly topic: TopicView
  readonly messageId: string
  readonly nowMs: number
  /** The store time of a will is not that of its publication, so it gets no time to live for RocketMQ consumers. */
  readonly isWill: boolean
}

// Reused for each message: writing is synchronous and the result is copied out.
const out = new WireWriter(4096)
const system = new WireWriter(256)
const nested = new WireWriter(256)

/** The name chooses the queue, and is the message group in a FIFO topic. In a PRIORITY topic the priority is the lowest. */
export function storePublication(
  publication: Publication,
  { topic, messageId, nowMs, isWill }: Storing,
): StoredPublication {
  const { name, isRetained, expiryMs, payload } = publication
  const isFifo = topic.messageType === MESSAGE_TYPE_FIFO
  const headerBytes = isFifo ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES
  const timeToLiveMs = isWill || expiryMs === undefined ? undefined : Math.max(1, expiryMs)
  const id = utf8(messageId)
  out.clear().copy(HEADER_SPACE, 0, headerBytes)
  out.message(MESSAGE.topic, nested.clear().text(2, topic.name))
  for (const [key, value] of propertiesOf(publication, timeToLiveMs))
    out.message(MESSAGE.userProperty, nested.clear().text(1, key).text(2, value))
  system.clear().bytes(SYSTEM.tag, TAG).bytes(SYSTEM.messageId, id)
  system
    .message(SYSTEM.bornTimestamp, writeMillis(nested.clear(), nowMs))
    .text(SYSTEM.bornHost, publication.host)
  if (isFifo) system.text(SYSTEM.messageGroup, name)
  const systemStart = out.message(MESSAGE.system, system).length - system.length - headerBytes
  out.bytes(MQTT_PART_FIELD, encoded(PART, publication))
  const stored = out.bytes(MESSAGE.body, payload).done()
  const nameBytes = utf8(name)
  const rawLength = stored.length - headerBytes
  writeStoredHeader(stored, {
    messageType: isFifo ? MESSAGE_TYPE_FIFO : MESSAGE_TYPE_NORMAL,
    identityA: crc32(id),
    identityB: publication.qos === 2 ? fingerprintOf(publication) : mix(fnv(id, 0, id.length, FNV_START)),
    bodyCrc: crc32(payload),
    tagHash: TAG_HASH,
    rawLength,
    systemStart,
    systemLength: system.length,
    bodyStart: rawLength - payload.length,
    bodyLength: payload.length,
    storedAtMs: nowMs,
    hasTimeToLive: timeToLiveMs !== undefined,
    isMqtt: true,
    hash: isFifo ? hash64(nameBytes) : undefined,
  })
  // The lower half of `hash64`, as for other FIFO messages.
  const queueHash =
    topic.messageType === MESSAGE_TYPE_PRIORITY ? 0 : mix(fnv(nameBytes, 0, nameBytes.length, FNV_START))
  return { name, isRetained, expiryMs, topicId: topic.id, queueHash, stored }
}

/**
 * A hash of what a client must keep when it repeats a publish. That excludes the topic alias, and the value of the expiry
 * interval, which a bridge counts down.
 */
export function fingerprintOf({
  clientId,
  name,
  isRetained,
  expiryMs,
  properties,
  payload,
}: MqttMessage): number {
  const head = [clientId, name, isRetained, expiryMs !== undefined, properties.length].join('\0')
  // With CRC-32, all payloads of one length that end in their own CRC-32 would have one fingerprint.
  return mix(fnv(payload, 0, payload.length, crc32(properties, crc32(utf8(head)))))
}

/**
 * A stored message as subscribers get it, with views of `stored`; `undefined` if it is not one for MQTT. The caller
 * decompresses a classic message first (`plainMessage`).
 */
export function mqttMessageOf(
  stored: Uint8Array,
  budget?: DecompressionBudget,
): (MqttMessage & { readonly storedAtMs: number }) | undefined {
  const header = readStoredHeader(stored)
  if (header === undefined) return undefined
  const { headerBytes, bodyStart, bodyLength, storedAtMs } = header
  if (header.isMqtt !== true) {
    const message = addressedMessageOf(stored, header, budget)
    // A producer cannot pose as a device, whose No Local would then hide the message from it.
    return message && { ...message, isRetained: false, clientId: '', storedAtMs }
  }
  const payload = stored.subarray(headerBytes + bodyStart, headerBytes + bodyStart + bodyLength)
  const reader = new WireReader(stored, headerBytes, headerBytes + header.rawLength)
  while (reader.next()) {
    if (reader.field !== MQTT_PART_FIELD) continue
    const part = stored.subarray(reader.valueStart, reader.valueEnd)
    const { name, qos, isRetained, expiryMs, clientId, properties } = decoded(PART, part)
    return { name, qos, isRetained, expiryMs, clientId, properties, payload, storedAtMs }
  }
  return undefined
}

/** Of the publisher's own properties, the first of each name that RocketMQ allows. */
function propertiesOf(
  { name, qos, clientId, userProperties }: Publication,
  timeToLiveMs: number | undefined,
): Map<string, string> {
  const properties = new Map([
    [NAME_PROPERTY, name],
    [QOS_PROPERTY, String(qos)],
    ['clientId', clientId],
  ])
  if (timeToLiveMs !== undefined) properties.set(TIME_TO_LIVE_PROPERTY, String(timeToLiveMs))
  for (const [key, value] of userProperties) {
    if (
      properties.size < MESSAGE_PROPERTIES_COUNT_MAX &&
      !properties.has(key) &&
      isCopiedProperty(key, value)
    )
      properties.set(key, value)
  }
  return properties
}
