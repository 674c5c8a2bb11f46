/** Converts the message of an AMQP transfer to the stored form, in which the consumers of every protocol can read it. */
import type { Value } from '../../base/amqp/types.ts'
import { utf8 } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import { hash64 } from '../../base/encoding/hash64.ts'
import { encoded } from '../../base/encoding/layout.ts'
import { sha256Hex } from '../../base/encoding/sha256.ts'
import { WIRE_BYTES } from '../../base/encoding/wire.ts'
import { WireWriter, writeMillis } from '../../base/encoding/wire-writer.ts'
import { BrokerError } from '../../base/errors.ts'
import {
  MESSAGE_ID_BYTES_MAX,
  MESSAGE_PROPERTIES_BYTES_MAX,
  MESSAGE_PROPERTIES_COUNT_MAX,
  NAME_BYTES_MAX,
} from '../../base/limits.ts'
import { smallBytes } from '../../base/memory/small-bytes.ts'
import { TIME_TO_LIVE_PROPERTY } from '../consume/settle/time-to-live.ts'
import { tagHash } from '../filter/tag-filter.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
} from '../machine/catalog/topics.ts'
import { DISPATCH_PROPERTY, NAME_PROPERTY } from '../machine/mqtt/addressed-name.ts'
import {
  STORED_HEADER_BYTES,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../machine/queue/stored-message.ts'
import type { TopicView } from '../machine/view.ts'
import { AMQP_PART, AMQP_PART_FIELD } from './amqp-part.ts'
import { scheduledMsOf, withoutDelays } from './amqp-schedule.ts'
import { DEFAULT_PRIORITY, type Envelope, readSections, type Sections } from './amqp-sections.ts'
import { isCopiedProperty, MESSAGE, SYSTEM, TIMESTAMP_MS_MAX } from './message-fields.ts'
import { MessageIdentity } from './message-identity.ts'

/** What the leader adds to a transfer. */
export interface TransferContext {
  /** `undefined` for a temporary. */
  readonly topic: Pick<TopicView, 'name' | 'messageType' | 'keepUnconsumed'> | undefined
  /** The address of the transfer. */
  readonly address: string
  /** Of the sending connection. */
  readonly containerId: string
  /** The id of the sending connection, which identity A includes by XOR. */
  readonly connection: number
  /** The unique id of a message that has no JMS message id. */
  readonly fallbackId: string
  /** The store time. */
  readonly nowMs: number
  /** Of the sender. */
  readonly host: string
  readonly delayMsMax: number
}

export interface ConvertedTransfer {
  readonly stored: Uint8Array
  /** DELAY if it is not due yet, else FIFO if it has a group id, else PRIORITY in such a topic, else NORMAL. */
  readonly messageType: number
  /** 0 to 255. */
  readonly priority: number
  readonly replyTo: string | undefined
  /** The lower half of the hash of the group id, which chooses the queue as for other FIFO messages. */
  readonly groupHash: number | undefined
  /** Only such a message can be a resend. */
  readonly hasJmsId: boolean
}

/** With the user's properties, a longer group id could exceed the properties of a classic record. */
const COPIED_GROUP_BYTES_MAX = 8 * 1024
const UNSERVED_PROPERTIES = [
  { name: '_AMQ_LVQ_NAME', feature: 'a last-value queue' },
  { name: '_AMQ_DUPL_ID', feature: 'duplicate detection by a property' },
] as const
const JMS_MESSAGE_ID = new RegExp(`^ID:[ -~]{1,${MESSAGE_ID_BYTES_MAX - 3}}$`)
const TAG = new RegExp(`^(?!\\s*$)[^|\\p{Cc}]{1,${NAME_BYTES_MAX}}$`, 'u')

// Reused for each message: writing is synchronous and the result is copied out.
const out = new WireWriter(4096)
const system = new WireWriter(256)
const nested = new WireWriter(256)

/** Throws LIMIT_REACHED for a message that is too large, and WRONG_MESSAGE_TYPE or BAD_REQUEST for any other fault. */
export function storeTransfer(bytes: Uint8Array, context: TransferContext): ConvertedTransfer {
  const { topic, containerId, connection, nowMs } = context
  if (bytes.length === 0) throw new BrokerError('BAD_REQUEST', 'the message has no sections')
  const sections = readSections(bytes)
  const { header, bodyPrefix, body, footer, properties } = sections
  const { groupId = '', subject = '', messageId, createdAtMs = 0 } = properties
  const dueMs = dueMsOf(sections, context)
  const head = dueMs === undefined ? sections.head : withoutDelays(sections.head)
  refuseUnserved(sections)
  const messageType = typeOf(dueMs !== undefined, groupId !== '', topic)
  const priority = header.priority ?? DEFAULT_PRIORITY
  const timeToLiveMs = timeToLiveMsOf(sections, nowMs, dueMs ?? nowMs)
  const userProperties = userPropertiesOf(sections, timeToLiveMs)
  // Other AMQP clients may repeat their ids, so only a JMS message id identifies a resend.
  const isJmsId = messageId?.type === 'string' && JMS_MESSAGE_ID.test(messageId.value)
  const id = utf8(isJmsId ? messageId.value : context.fallbackId)
  const tag = TAG.test(subject) ? utf8(subject) : undefined

  system.clear()
  if (tag !== undefined) system.bytes(SYSTEM.tag, tag)
  const bornMs = createdAtMs > 0 ? Math.min(createdAtMs, TIMESTAMP_MS_MAX) : nowMs
  system.bytes(SYSTEM.messageId, id).message(SYSTEM.bornTimestamp, writeMillis(nested.clear(), bornMs))
  system.text(SYSTEM.bornHost, context.host)
  if (dueMs !== undefined) system.message(SYSTEM.deliveryTimestamp, writeMillis(nested.clear(), dueMs))
  if (groupId !== '') system.text(SYSTEM.messageGroup, messageGroupOf(groupId))
  if (messageType === MESSAGE_TYPE_PRIORITY) system.number(SYSTEM.priority, priority)

  out.clear().message(MESSAGE.topic, nested.clear().text(2, topic?.name ?? ''))
  for (const [key, value] of userProperties)
    out.message(MESSAGE.userProperty, nested.clear().text(1, key).text(2, value))
  const systemStart = out.message(MESSAGE.system, system).length - system.length
  const part = encoded(AMQP_PART, { containerId, header, head, bodyPrefix, footer })
  out.bytes(AMQP_PART_FIELD, part)
  const bodyStart = out.varint((MESSAGE.body << 3) | WIRE_BYTES).varint(body.length).length

  const isNormal = messageType === MESSAGE_TYPE_NORMAL
  const headerBytes = isNormal ? STORED_HEADER_BYTES : TYPED_HEADER_BYTES
  const stored = smallBytes(headerBytes + bodyStart + body.length)
  stored.set(out.view(), headerBytes)
  stored.set(body, headerBytes + bodyStart)
  const identity = new MessageIdentity(containerId, context.address)
  const hash = groupId === '' ? undefined : hash64(utf8(groupId))
  const sectionsHash = isJmsId ? crc32(part) : 0
  writeStoredHeader(stored, {
    messageType,
    identityA: (identity.first(id) ^ connection) >>> 0,
    identityB: (identity.second(id) ^ sectionsHash) >>> 0,
    bodyCrc: crc32(body),
    tagHash: tag === undefined ? 0 : tagHash(tag),
    rawLength: bodyStart + body.length,
    systemStart,
    systemLength: system.length,
    bodyStart,
    bodyLength: body.length,
    storedAtMs: nowMs,
    hasTimeToLive: timeToLiveMs !== undefined,
    isAmqp: true,
    isAddressed:
      topic !== undefined && (userProperties.has(NAME_PROPERTY) || userProperties.has(DISPATCH_PROPERTY)),
    value: messageType === MESSAGE_TYPE_PRIORITY ? priority : dueMs,
    hash: messageType === MESSAGE_TYPE_FIFO ? hash : undefined,
  })
  return {
    stored,
    messageType,
    priority,
    replyTo: properties.replyTo,
    groupHash: hash === undefined ? hash : Number(hash & 0xffff_ffffn),
    hasJmsId: isJmsId,
  }
}

/** Only keeping queues refuse these properties, because programs may have sent them to other destinations at level 14. */
function refuseUnserved({ applicationProperties }: Envelope): void {
  for (const { name, feature } of UNSERVED_PROPERTIES)
    if (applicationProperties.has(name))
      throw new BrokerError('BAD_REQUEST', `${name}: ${feature} is not supported`)
}

/** The message group that other protocols see. The bytes 1 and 2 separate the properties of a classic record. */
function messageGroupOf(groupId: string): string {
  const bytes = utf8(groupId)
  const fits = bytes.length <= COPIED_GROUP_BYTES_MAX && !bytes.includes(1) && !bytes.includes(2)
  return fits ? groupId : sha256Hex(bytes)
}

function dueMsOf(sections: Sections, { nowMs, delayMsMax }: TransferContext): number | undefined {
  const deliveryTimeMs = Math.max(
    sections.deliveryTimeMs ?? 0,
    scheduledMsOf(sections.schedule, nowMs),
    scheduledMsOf(sections.applicationProperties, nowMs),
  )
  if (deliveryTimeMs <= nowMs) return undefined
  if (deliveryTimeMs <= nowMs + delayMsMax) return deliveryTimeMs
  throw new BrokerError('BAD_REQUEST', `a message can be delayed by at most ${delayMsMax / 3600_000} hours`)
}

function typeOf(isDelayed: boolean, hasGroup: boolean, topic: TransferContext['topic']): number {
  if (topic?.messageType === MESSAGE_TYPE_LITE)
    throw new BrokerError('WRONG_MESSAGE_TYPE', `AMQP clients cannot send to the LITE topic ${topic.name}`)
  if (isDelayed && topic === undefined)
    throw new BrokerError('WRONG_MESSAGE_TYPE', 'a message to a temporary destination cannot be delayed')
  if (isDelayed) return MESSAGE_TYPE_DELAY
  if (hasGroup) return MESSAGE_TYPE_FIFO
  return topic?.messageType === MESSAGE_TYPE_PRIORITY ? MESSAGE_TYPE_PRIORITY : MESSAGE_TYPE_NORMAL
}

/** AMQP counts from the send, and `TIME_TO_LIVE_PROPERTY` from the due time. A time of 0 means that none is set. */
function timeToLiveMsOf({ header, properties }: Envelope, nowMs: number, dueMs: number): number | undefined {
  const [{ ttlMs = 0 }, { expiresAtMs = 0 }] = [header, properties]
  if (expiresAtMs <= 0 && ttlMs === 0) return undefined
  return Math.max(1, (expiresAtMs > 0 ? Math.min(expiresAtMs, TIMESTAMP_MS_MAX) : nowMs + ttlMs) - dueMs)
}

/** The application properties that RocketMQ allows, as strings. */
function userPropertiesOf(
  { applicationProperties, head }: Sections,
  timeToLiveMs: number | undefined,
): Map<string, string> {
  const properties = new Map<string, string>()
  if (timeToLiveMs !== undefined) properties.set(TIME_TO_LIVE_PROPERTY, String(timeToLiveMs))
  for (const [key, value] of applicationProperties) {
    const text = textOf(value)
    if (properties.size < MESSAGE_PROPERTIES_COUNT_MAX && isCopiedProperty(key, text))
      properties.set(key, text)
  }
  if (head.length > MESSAGE_PROPERTIES_BYTES_MAX) dropLargest(properties)
  return properties
}

/** Removes the largest properties until the rest fit the limit of the other protocols. */
function dropLargest(properties: Map<string, string>): void {
  const sizes = [...properties].map(([key, text]) => ({ key, bytes: utf8(key + text).length }))
  let total = 0
  for (const { key, bytes } of sizes.sort((one, other) => one.bytes - other.bytes)) {
    total += bytes
    if (total > MESSAGE_PROPERTIES_BYTES_MAX) properties.delete(key)
  }
}

/** Empty for a value that has no usual text. */
function textOf({ type, value }: Value): string {
  if (typeof value === 'object' || type === 'char') return ''
  if (type !== 'float') return String(value)
  // The shortest digits that identify the float, rather than those of its exact value.
  let digits = 1
  while (digits < 9 && Math.fround(Number(value.toPrecision(digits))) !== value) digits++
  return String(Number(value.toPrecision(digits)))
}
