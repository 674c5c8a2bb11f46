/** Encodes a stored message of any protocol for an AMQP consumer. */
import { DESCRIPTOR } from '../../base/amqp/descriptors.ts'
import { AmqpWriter } from '../../base/amqp/writer.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Outgoing } from '../amqp/amqp-store.ts'
import { expiresAtOf } from '../consume/settle/time-to-live.ts'
import { readStoredHeader, type StoredHeader } from '../machine/queue/stored-message.ts'
import { plainBodyOf } from './addressed-message.ts'
import { foreignEnvelopeOf } from './amqp-envelope.ts'
import { amqpPartOf } from './amqp-part.ts'
import { DELIVERY_TIME_ANNOTATION, type Header } from './amqp-sections.ts'
import { type DecompressionBudget, ENCODED_BODY_PROPERTY } from './compression.ts'

const JMS_TYPE_ANNOTATION = 'x-opt-jms-msg-type'
const JMS_BYTES_MESSAGE = 3
/** The longest header section. */
const HEADER_BYTES_MAX = 32

/**
 * `deliveryCount` is the number of earlier attempts. The result is a copy. The caller decompresses a classic message
 * first (`plainMessage`). Throws DATA_DAMAGED if `stored` is not a message.
 */
export function outgoingOf(
  stored: Uint8Array,
  deliveryCount: number,
  budget?: DecompressionBudget,
): Outgoing {
  const header = readStoredHeader(stored)
  if (header === undefined) throw new BrokerError('DATA_DAMAGED', 'the log contains a malformed message')
  const expiresAtMs = expiresAtOf(stored)
  const part = amqpPartOf(stored, header)
  if (part === undefined) return { bytes: bytesMessageOf(stored, header, deliveryCount, budget), expiresAtMs }
  const { head, bodyPrefix, footer } = part
  const bodyStart = header.headerBytes + header.bodyStart
  const into = new AmqpWriter(
    HEADER_BYTES_MAX + head.length + bodyPrefix.length + header.bodyLength + footer.length,
  )
  writeHeader(into, part.header, deliveryCount).raw(head).raw(bodyPrefix)
  into.raw(stored.subarray(bodyStart, bodyStart + header.bodyLength)).raw(footer)
  return { bytes: into.view(), expiresAtMs }
}

/** A body that stays compressed is marked as for other consumers. */
function bytesMessageOf(
  stored: Uint8Array,
  storedHeader: StoredHeader,
  deliveryCount: number,
  budget: DecompressionBudget | undefined,
): Uint8Array {
  const { header, deliveryTimeMs, properties, applicationProperties } = foreignEnvelopeOf(
    stored,
    storedHeader,
  )
  const { body, encoding } = plainBodyOf(stored, storedHeader, budget)
  const into = new AmqpWriter(256 + stored.length - storedHeader.bodyLength + body.length)
  writeHeader(into, header, deliveryCount)
  into.descriptor(DESCRIPTOR.messageAnnotations).map().symbol(JMS_TYPE_ANNOTATION).byte(JMS_BYTES_MESSAGE)
  if (deliveryTimeMs !== undefined) into.symbol(DELIVERY_TIME_ANNOTATION).long(deliveryTimeMs)
  into.end().composite(DESCRIPTOR.properties)
  into.value(properties.messageId ?? { type: 'null', value: null })
  // The nulls are user-id and to; reply-to and correlation-id; content-encoding.
  into.null().null().string(properties.subject).null().null().symbol('application/octet-stream').null()
  into.timestamp(properties.expiresAtMs).timestamp(properties.createdAtMs).string(properties.groupId).end()
  const entries = new Map(applicationProperties)
  if (encoding !== undefined) entries.set(ENCODED_BODY_PROPERTY, { type: 'string', value: encoding })
  into.descriptor(DESCRIPTOR.applicationProperties).map()
  for (const [key, value] of entries) into.string(key).value(value)
  return into.end().descriptor(DESCRIPTOR.data).binary(body).view()
}

/** `first-acquirer` keeps its default, which promises nothing. */
function writeHeader(
  into: AmqpWriter,
  { isDurable, priority, ttlMs }: Header,
  deliveryCount: number,
): AmqpWriter {
  into.composite(DESCRIPTOR.header).boolean(isDurable).ubyte(priority).uint(ttlMs)
  return into.null().uint(deliveryCount).end()
}
