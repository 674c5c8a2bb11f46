/** The header and properties that AMQP consumers and selectors see of a message of another protocol. */
import type { Value } from '../../base/amqp/types.ts'
import { expiresAtOf } from '../consume/settle/time-to-live.ts'
import { MessageProperties } from '../filter/sql/message-properties.ts'
import { MESSAGE_TYPE_PRIORITY } from '../machine/catalog/topics.ts'
import { userPropertiesOf } from '../machine/mqtt/addressed-name.ts'
import type { StoredHeader } from '../machine/queue/stored-message.ts'
import { type Envelope, JMS_PRIORITY_MAX } from './amqp-sections.ts'
import { TIMESTAMP_MS_MAX } from './message-fields.ts'

const system = new MessageProperties([
  'UNIQ_KEY',
  'TAGS',
  'KEYS',
  '__SHARDINGKEY',
  'BORN_TIMESTAMP',
  'TIMER_DELIVER_MS',
])

/** The tag is the subject, the message group is the group id, and the keys are the property `KEYS`. */
export function foreignEnvelopeOf(
  stored: Uint8Array,
  header: StoredHeader,
): Envelope & { readonly deliveryTimeMs: number | undefined } {
  const [id, tag, keys, group, bornMs, dueMs] = (system.read(stored) ?? []).map((text) => text ?? undefined)
  const applicationProperties = new Map<string, Value>()
  for (const [key, value] of userPropertiesOf(stored))
    if (key !== '') applicationProperties.set(key, { type: 'string', value })
  if (keys !== undefined) applicationProperties.set('KEYS', { type: 'string', value: keys })
  const hasPriority = header.messageType === MESSAGE_TYPE_PRIORITY
  return {
    header: {
      isDurable: true,
      priority: hasPriority ? Math.min(header.value, JMS_PRIORITY_MAX) : undefined,
      ttlMs: undefined,
    },
    deliveryTimeMs: timeOf(dueMs),
    properties: {
      messageId: id === undefined ? id : { type: 'string', value: id.startsWith('ID:') ? id : `ID:${id}` },
      subject: tag,
      expiresAtMs: expiresAtOf(stored) || undefined,
      createdAtMs: timeOf(bornMs) ?? header.storedAtMs,
      groupId: group,
    },
    applicationProperties,
  }
}

function timeOf(text: string | undefined): number | undefined {
  const ms = Number(text)
  return ms > 0 && ms <= TIMESTAMP_MS_MAX ? ms : undefined
}
