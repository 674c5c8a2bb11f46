/** Rewrites an outgoing message as a dead letter, with the properties that ActiveMQ and Artemis add. */
import { DESCRIPTOR } from '../../base/amqp/descriptors.ts'
import { AmqpReader } from '../../base/amqp/reader.ts'
import { AmqpWriter } from '../../base/amqp/writer.ts'

export const REASON_PROPERTY = 'dlqDeliveryFailureCause'
export const ORIGIN_PROPERTY = '_AMQ_ORIG_ADDRESS'

/** The positions of `ttl` and `absolute-expiry-time` in their sections. */
const EXPIRY_FIELDS = new Map<number, number>([
  [DESCRIPTOR.header, 2],
  [DESCRIPTOR.properties, 8],
])

/** Adds application properties, and removes the expiry, by which Qpid JMS would discard the message unseen. */
export function withoutExpiry(bytes: Uint8Array, added: ReadonlyMap<string, string>): Uint8Array {
  const reader = new AmqpReader(bytes)
  const into = new AmqpWriter(bytes.length + 256)
  let own = new AmqpReader(bytes, 0, 0)
  let start = 0
  for (; reader.hasMore; start = reader.at) {
    const descriptor = reader.descriptor()
    const expiryField = EXPIRY_FIELDS.get(descriptor)
    if (descriptor > DESCRIPTOR.applicationProperties) break
    if (descriptor === DESCRIPTOR.applicationProperties) own = reader.map()
    else if (expiryField === undefined) into.descriptor(descriptor).encoded(reader.encoded())
    else copyFields(reader.list(), into.composite(descriptor), expiryField)
  }
  into.descriptor(DESCRIPTOR.applicationProperties).map()
  while (own.hasMore) {
    const [name = '', value] = [own.text(), own.encoded()]
    if (!added.has(name)) into.string(name).encoded(value)
  }
  for (const [name, value] of added) into.string(name).string(value)
  return into.end().raw(bytes.subarray(start)).view()
}

function copyFields(fields: AmqpReader, into: AmqpWriter, omitted: number): void {
  for (let at = 0; fields.hasMore; at++) {
    const field = fields.encoded()
    into.encoded(at === omitted ? undefined : field)
  }
  into.end()
}
