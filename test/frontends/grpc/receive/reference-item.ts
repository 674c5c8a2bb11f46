/** The item encoder of release 0.3.0, which defines the bytes that clients expect. */
import { hash } from 'node:crypto'
import { utf8Text } from '../../../../src/base/bytes.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import {
  AMQP_PART_FIELD,
  CLASSIC_PART_FIELD,
  classicCompressionOf,
  ENCODED_BODY_PROPERTY,
  MQTT_PART_FIELD,
  readStoredHeader,
  RESERVED_PROPERTY_FIELD,
  type StoredHeader,
} from '../../../../src/broker/api/messages.ts'
import { DigestType, Encoding } from '../../../../src/rpc/generated/apache-enums.ts'
import { WIRE_BYTES, WireReader } from '../../../../src/base/encoding/wire.ts'
import { varintBytes, WireWriter, writeMillis } from '../../../../src/base/encoding/wire-writer.ts'
import type { Delivery } from '../../../../src/frontends/grpc/receive/deliver-message.ts'

// Fields of SystemProperties.
const KEYS = 2
const MESSAGE_ID = 3
const BODY_DIGEST = 4
const BODY_ENCODING = 5
const MESSAGE_TYPE = 6
const BORN_TIMESTAMP = 7
const STORE_TIMESTAMP = 9
const STORE_HOST = 10
const RECEIPT_HANDLE = 12
const QUEUE_ID = 13
const QUEUE_OFFSET = 14
const INVISIBLE_DURATION = 15
const DELIVERY_ATTEMPT = 16
const DEAD_LETTER_QUEUE = 20

/** The fields that the broker sets, overriding the sender's values. */
const OWN_FIELDS: ReadonlySet<number> = new Set([
  BODY_DIGEST,
  BODY_ENCODING,
  MESSAGE_TYPE,
  STORE_TIMESTAMP,
  STORE_HOST,
  RECEIPT_HANDLE,
  QUEUE_ID,
  QUEUE_OFFSET,
  INVISIBLE_DURATION,
  DELIVERY_ATTEMPT,
  DEAD_LETTER_QUEUE,
])
const OWN_FIELD_MASK = [...OWN_FIELDS].reduce((mask, field) => mask | (1 << field), 0)

// Reused for every message, which is safe because writing is synchronous and the result is copied out.
const system = new WireWriter(1024)
const nested = new WireWriter(64)

/** Encodes `ReceiveMessageResponse{message}`. Throws DATA_DAMAGED if the stored bytes are not a valid message. */
export function referenceItem(delivery: Delivery): Uint8Array {
  const header = readStoredHeader(delivery.stored)
  if (header === undefined) throw new BrokerError('DATA_DAMAGED', 'the log contains a malformed message')
  const { stored } = delivery
  const raw = new Uint8Array(stored.buffer, stored.byteOffset + header.headerBytes, header.rawLength)
  const messageId = writeSystemProperties(raw, header, delivery)
  const topic =
    delivery.deadLetterTopic === null ? null : deadLetter(raw, messageId, delivery.deadLetterTopic)
  const partField = header.isMqtt === true ? MQTT_PART_FIELD : header.isAmqp === true ? AMQP_PART_FIELD : null
  return join(raw, topic, header.isClassic === true ? classicAddition(stored) : null, partField)
}

const SPACE = 0x20
const NOTHING = new Uint8Array(0)

/** The user property that marks a classic body that is still compressed, as a field of `Message`. */
function classicAddition(stored: Uint8Array): Uint8Array {
  const compression = classicCompressionOf(stored)
  if (compression === undefined) return NOTHING
  const entry = nested.clear().text(1, ENCODED_BODY_PROPERTY).text(2, compression).view()
  return new WireWriter(64).bytes(2, entry).view()
}

/** Fills `system`; returns the message id's bytes. */
function writeSystemProperties(raw: Uint8Array, header: StoredHeader, delivery: Delivery): Uint8Array {
  const reader = new WireReader(raw, header.systemStart, header.systemStart + header.systemLength)
  let encoding: number = Encoding.ENCODING_UNSPECIFIED
  let born = false
  let messageId = raw.subarray(0, 0)
  system.clear()
  while (reader.next()) {
    if (reader.field === BODY_ENCODING) encoding = reader.low
    else if (reader.field === BORN_TIMESTAMP) born = true
    else if (reader.field === MESSAGE_ID) messageId = raw.subarray(reader.valueStart, reader.valueEnd)
    if (reader.field < 32 && (OWN_FIELD_MASK & (1 << reader.field)) !== 0) continue
    if (reader.field === KEYS && header.isClassic === true) writeClassicKey(raw, reader)
    else system.copy(raw, reader.fieldStart, reader.valueEnd)
  }
  const body = raw.subarray(header.bodyStart, header.bodyStart + header.bodyLength)
  nested
    .clear()
    .number(1, DigestType.MD5)
    .text(2, hash('md5', body, 'hex').toUpperCase())
  system.bytes(BODY_DIGEST, nested.view())
  system.number(BODY_ENCODING, encoding === Encoding.ENCODING_UNSPECIFIED ? Encoding.IDENTITY : encoding)
  system.number(MESSAGE_TYPE, header.messageType)
  const storedAt = writeMillis(nested.clear(), header.storedAtMs).view()
  // One official client requires `born_timestamp`.
  if (!born) system.bytes(BORN_TIMESTAMP, storedAt)
  system.bytes(STORE_TIMESTAMP, storedAt)
  system.text(STORE_HOST, delivery.storeHost)
  if (delivery.receiptHandle !== null) system.text(RECEIPT_HANDLE, delivery.receiptHandle)
  system.number(QUEUE_ID, delivery.queueId)
  system.number(QUEUE_OFFSET, delivery.offset)
  system.number(DELIVERY_ATTEMPT, delivery.attempt)
  return messageId
}

/** A classic key is stored with its surplus separators, such as the space that Go 2.1.1 puts after the last key. */
function writeClassicKey(raw: Uint8Array, { valueStart: start, valueEnd: end }: WireReader): void {
  while (start < end && raw[start] === SPACE) start++
  while (start < end && raw[end - 1] === SPACE) end--
  if (start < end) system.bytes(KEYS, raw, start, end)
}

/** Adds the original topic and message id to `system`, and returns the dead letter topic as a `Resource`. */
function deadLetter(raw: Uint8Array, messageId: Uint8Array, topic: string): Uint8Array {
  nested.clear().text(1, topicOf(raw)).bytes(2, messageId)
  system.bytes(DEAD_LETTER_QUEUE, nested.view())
  return nested.clear().text(2, topic).done()
}

function topicOf(raw: Uint8Array): string {
  const outer = new WireReader(raw)
  while (outer.next()) {
    if (outer.field !== 1) continue
    const inner = new WireReader(raw, outer.valueStart, outer.valueEnd)
    let name = ''
    while (inner.next()) {
      if (inner.field === 2) name = utf8Text(raw.subarray(inner.valueStart, inner.valueEnd))
    }
    return name
  }
  return ''
}

/**
 * Encodes the item's `message` (field 2) from the raw fields, with field 3 taken from `system`. If given, `topic`
 * replaces field 1 and `classic` replaces the classic part. `partField`, an MQTT or AMQP part, is left out.
 */
function join(
  raw: Uint8Array,
  topic: Uint8Array | null,
  classic: Uint8Array | null,
  partField: number | null,
): Uint8Array {
  const kept: number[] = []
  let keptBytes = classic?.byteLength ?? 0
  const reader = new WireReader(raw)
  while (reader.next()) {
    if (reader.field === 3 || (reader.field === 1 && topic !== null)) continue
    if (classic !== null && (reader.field === CLASSIC_PART_FIELD || reader.field === RESERVED_PROPERTY_FIELD))
      continue
    if (reader.field === partField) continue
    keptBytes += reader.valueEnd - reader.fieldStart
    // Merges adjacent ranges.
    if (kept[kept.length - 1] === reader.fieldStart) kept[kept.length - 1] = reader.valueEnd
    else kept.push(reader.fieldStart, reader.valueEnd)
  }
  const properties = system.view()
  const length =
    keptBytes + fieldBytes(properties.byteLength) + (topic === null ? 0 : fieldBytes(topic.byteLength))
  const item = Buffer.allocUnsafe(fieldBytes(length))
  let at = writeTag(item, 0, 2, length)
  if (topic !== null) at = write(item, writeTag(item, at, 1, topic.byteLength), topic)
  at = write(item, writeTag(item, at, 3, properties.byteLength), properties)
  for (let i = 0; i < kept.length; i += 2) at = write(item, at, raw.subarray(kept[i], kept[i + 1]))
  if (classic !== null) write(item, at, classic)
  return item
}

/** The encoded size of a length-delimited field whose number is below 16. */
function fieldBytes(length: number): number {
  return 1 + varintBytes(length) + length
}

function writeTag(into: Uint8Array, start: number, field: number, length: number): number {
  let at = start
  into[at++] = (field << 3) | WIRE_BYTES
  let rest = length
  for (; rest >= 0x80; rest >>>= 7) into[at++] = (rest & 0x7f) | 0x80
  into[at++] = rest
  return at
}

function write(into: Uint8Array, at: number, bytes: Uint8Array): number {
  into.set(bytes, at)
  return at + bytes.byteLength
}
