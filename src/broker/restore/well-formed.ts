/** Checks a stored message that no front end of this group has built. Readers parse the log without checks of their own. */
import { crc32 } from '../../base/crc32.ts'
import { timestampMs, WIRE_BYTES, WireError, WireReader } from '../../base/encoding/wire.ts'
import { BrokerError } from '../../base/errors.ts'
import { expiresAtOf } from '../consume/settle/time-to-live.ts'
import { MESSAGE_TYPE_NORMAL, MESSAGE_TYPE_PRIORITY } from '../machine/catalog/topics.ts'
import type { StoredHeader } from '../machine/queue/stored-message.ts'
import { selectorFieldsOf } from '../message/amqp-fields.ts'
import { outgoingOf } from '../message/amqp-outgoing.ts'
import { amqpPartOf } from '../message/amqp-part.ts'
import { CLASSIC_PART_FIELD, classicPartOf, RESERVED_PROPERTY_FIELD } from '../message/classic-part.ts'
import { MESSAGE, SYSTEM } from '../message/message-fields.ts'
import { mqttMessageOf } from '../message/mqtt-message.ts'

/** Throws BAD_REQUEST. The limits of a send do not apply, because they differ between the protocols. */
export function requireWellFormed(stored: Uint8Array, header: StoredHeader): void {
  try {
    checkFields(stored.subarray(header.headerBytes), header)
    checkParts(stored, header)
  } catch (cause) {
    // The decoders are pure, and each has its own error class.
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw new BrokerError('BAD_REQUEST', `a message to restore is malformed: ${reason}`, { cause })
  }
}

function checkFields(raw: Uint8Array, header: StoredHeader): void {
  const { messageType, isClassic, systemStart, systemLength, bodyStart, bodyLength, bodyCrc } = header
  check(messageType >= MESSAGE_TYPE_NORMAL && messageType <= MESSAGE_TYPE_PRIORITY, 'type')
  const nested: number[] = [MESSAGE.topic, MESSAGE.userProperty, MESSAGE.system]
  if (isClassic === true) nested.push(CLASSIC_PART_FIELD, RESERVED_PROPERTY_FIELD)
  let [hasSystem, hasBody] = [false, bodyLength === 0]
  const [outer, inner] = [new WireReader(raw), new WireReader(raw)]
  while (outer.next()) {
    const { field, wireType, valueStart, valueEnd } = outer
    if (field !== MESSAGE.body && !nested.includes(field)) continue
    check(wireType === WIRE_BYTES, 'wire type of a field')
    if (field === MESSAGE.body) {
      hasBody = valueStart === bodyStart && valueEnd === bodyStart + bodyLength
      continue
    }
    if (field === MESSAGE.system)
      hasSystem = valueStart === systemStart && valueEnd === systemStart + systemLength
    if (field === CLASSIC_PART_FIELD) check(hasSystem, 'position of the classic part')
    inner.reset(valueStart, valueEnd)
    while (inner.next()) {
      const isTime = inner.field === SYSTEM.bornTimestamp || inner.field === SYSTEM.deliveryTimestamp
      if (field === MESSAGE.system && isTime)
        check(Number.isSafeInteger(timestampMs(raw, inner.valueStart, inner.valueEnd)), 'timestamp')
    }
  }
  check(hasSystem, 'range of the system properties')
  check(hasBody, 'range of the body')
  check(crc32(raw.subarray(bodyStart, bodyStart + bodyLength)) === bodyCrc, 'checksum of the body')
}

function checkParts(stored: Uint8Array, header: StoredHeader): void {
  const expiresAtMs = expiresAtOf(stored)
  check(Number.isSafeInteger(expiresAtMs) && expiresAtMs >= 0, 'time to live')
  if (header.isClassic === true)
    check([8, 20].includes(classicPartOf(stored, header)?.bornAddress.length ?? 0), 'classic part')
  if (header.isMqtt === true) check(mqttMessageOf(stored) !== undefined, 'MQTT part')
  if (header.isAmqp !== true) return
  check(amqpPartOf(stored, header) !== undefined, 'AMQP part')
  outgoingOf(stored, 0)
  selectorFieldsOf(stored)
}

function check(isValid: boolean, subject: string): void {
  if (!isValid) throw new WireError(`the ${subject} is invalid`)
}
