/** The header fields and properties of a stored message under their JMS names, with the values that Qpid JMS reports. */
import type { Value as AmqpValue } from '../../base/amqp/types.ts'
import { utf8Text } from '../../base/bytes.ts'
import type { Value } from '../filter/jms/values.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'
import { foreignEnvelopeOf } from './amqp-envelope.ts'
import { amqpPartOf } from './amqp-part.ts'
import { DEFAULT_PRIORITY, type Envelope, JMS_PRIORITY_MAX, storedEnvelopeOf } from './amqp-sections.ts'

/** Stands for a value of a type that JMS does not have. */
const INCOMPARABLE = Symbol('incomparable')
/** The prefixes with which the AMQP JMS mapping writes an id of another type as a string. */
const TYPED_ID = /^ID:AMQP_(?:UUID|ULONG|BINARY|STRING|NO_PREFIX):/

const HEADER_FIELDS = new Map<string, (envelope: Envelope) => Value | undefined>([
  ['JMSDeliveryMode', ({ header }) => (header.isDurable ? 'PERSISTENT' : 'NON_PERSISTENT')],
  ['JMSPriority', ({ header }) => BigInt(Math.min(header.priority ?? DEFAULT_PRIORITY, JMS_PRIORITY_MAX))],
  ['JMSMessageID', ({ properties }) => idOf(properties.messageId, 'ID:AMQP_NO_PREFIX:')],
  ['JMSCorrelationID', ({ properties }) => idOf(properties.correlationId, '')],
  ['JMSType', ({ properties }) => properties.subject],
  ['JMSTimestamp', ({ properties }) => BigInt(properties.createdAtMs ?? 0)],
  ['JMSExpiration', ({ properties }) => BigInt(properties.expiresAtMs ?? 0)],
  ['JMSXGroupID', ({ properties }) => properties.groupId],
  ['JMSXGroupSeq', ({ properties: { groupSequence } }) => (groupSequence ? BigInt(groupSequence | 0) : null)],
  ['JMSXUserID', ({ properties: { userId } }) => userId && utf8Text(userId)],
])

/** The properties of a message of another protocol are strings. Bytes that are not a message have no fields. */
export function selectorFieldsOf(stored: Uint8Array): Map<string, Value> {
  const fields = new Map<string, Value>()
  const header = readStoredHeader(stored)
  if (header === undefined) return fields
  const part = amqpPartOf(stored, header)
  const envelope =
    part === undefined ? foreignEnvelopeOf(stored, header) : storedEnvelopeOf(part.header, part.head)
  for (const [name, property] of envelope.applicationProperties)
    if (!HEADER_FIELDS.has(name)) fields.set(name, selectorValueOf(property))
  for (const [name, field] of HEADER_FIELDS) {
    const value = field(envelope) ?? null
    if (value !== null) fields.set(name, value)
  }
  return fields
}

function selectorValueOf({ type, value }: AmqpValue): Value {
  if (type === 'float') return { float: value }
  if (type === 'char' || value instanceof Uint8Array) return INCOMPARABLE
  return typeof value === 'number' && type !== 'double' ? BigInt(value) : value
}

/** `prefix` is for a string that does not start with `ID:`. */
function idOf(id: AmqpValue | undefined, prefix: string): string | undefined {
  if (id?.type === 'ulong') return `ID:AMQP_ULONG:${id.value}`
  if (id?.type === 'binary') return `ID:AMQP_BINARY:${Buffer.from(id.value).toString('hex').toUpperCase()}`
  if (id?.type === 'uuid') {
    const digits = Buffer.from(id.value).toString('hex')
    return `ID:AMQP_UUID:${digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')}`
  }
  if (id?.type !== 'string') return undefined
  if (!id.value.startsWith('ID:')) return prefix + id.value
  return TYPED_ID.test(id.value) ? `ID:AMQP_STRING:${id.value}` : id.value
}
