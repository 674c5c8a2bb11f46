/** Converts a RocketMQ producer's message to what MQTT subscribers get. */
import { utf8, Writer } from '../../base/bytes.ts'
import { WireReader } from '../../base/encoding/wire.ts'
import { MQTT_PROPERTIES_BYTES_MAX } from '../../base/mqtt/mqtt-limits.ts'
import { DISALLOWED_CHARACTER } from '../../base/mqtt/names.ts'
import { expiresAtOf, TIME_TO_LIVE_PROPERTY } from '../consume/settle/time-to-live.ts'
import {
  addressedName,
  DISPATCH_PROPERTY,
  NAME_PROPERTY,
  userPropertiesOf,
} from '../machine/mqtt/addressed-name.ts'
import type { Qos } from '../machine/mqtt/operations.ts'
import type { StoredHeader } from '../machine/queue/stored-message.ts'
import { type DecompressionBudget, ENCODED_BODY_PROPERTY, gunzipBody } from './compression.ts'
import { classicCompressionOf } from './plain-message.ts'

export const QOS_PROPERTY = 'qosLevel'

/** `SystemProperties.body_encoding` and `Encoding.GZIP`. */
const BODY_ENCODING_FIELD = 5
const ENCODING_GZIP = 2
/** The identifier of the User Property in MQTT 5.0. */
const USER_PROPERTY = 0x26
/** These become parts of the PUBLISH itself. */
const NOT_PASSED_ON = [NAME_PROPERTY, DISPATCH_PROPERTY, QOS_PROPERTY, TIME_TO_LIVE_PROPERTY]

interface AddressedMessage {
  readonly name: string
  readonly qos: Qos
  readonly expiryMs: number | undefined
  readonly properties: Uint8Array
  readonly payload: Uint8Array
}

/** `undefined` if the message names no valid name. A body that stays compressed is marked as for other consumers. */
export function addressedMessageOf(
  stored: Uint8Array,
  header: StoredHeader,
  budget?: DecompressionBudget,
): AddressedMessage | undefined {
  const name = addressedName(stored)
  if (name === undefined) return undefined
  const properties = userPropertiesOf(stored)
  const level = properties.get(QOS_PROPERTY)
  const qos = level === '0' ? 0 : level === '2' ? 2 : 1
  // The interval is counted from the store time, so it includes a delay.
  const expiresAt = expiresAtOf(stored)
  const expiryMs = expiresAt === 0 ? undefined : expiresAt - header.storedAtMs
  for (const key of NOT_PASSED_ON) properties.delete(key)
  const { body, encoding } = plainBodyOf(stored, header, budget)
  const marks: [string, string][] = encoding === undefined ? [] : [[ENCODED_BODY_PROPERTY, encoding]]
  return {
    name,
    qos,
    expiryMs,
    properties: encodeProperties([...marks, ...properties]),
    payload: body,
  }
}

/** The body of a gRPC message is decompressed. `encoding` names the algorithm of a body that is still compressed. */
export function plainBodyOf(
  stored: Uint8Array,
  header: StoredHeader,
  budget?: DecompressionBudget,
): { readonly body: Uint8Array; readonly encoding: string | undefined } {
  const bodyStart = header.headerBytes + header.bodyStart
  const body = stored.subarray(bodyStart, bodyStart + header.bodyLength)
  const payload = isGzip(stored, header) ? gunzipBody(body, budget) : body
  return { body: payload ?? body, encoding: payload === undefined ? 'gzip' : classicCompressionOf(stored) }
}

function isGzip(stored: Uint8Array, { headerBytes, systemStart, systemLength }: StoredHeader): boolean {
  const reader = new WireReader(stored, headerBytes + systemStart, headerBytes + systemStart + systemLength)
  let encoding = 0
  while (reader.next()) if (reader.field === BODY_ENCODING_FIELD) encoding = reader.low
  return encoding === ENCODING_GZIP
}

/** Leaves out those that MQTT does not allow or that do not fit. */
function encodeProperties(properties: readonly (readonly [string, string])[]): Uint8Array {
  const into = new Writer()
  let bytes = 0
  for (const [key, value] of properties) {
    const [keyBytes, valueBytes] = [utf8(key), utf8(value)]
    const size = 5 + keyBytes.length + valueBytes.length
    if (bytes + size > MQTT_PROPERTIES_BYTES_MAX || DISALLOWED_CHARACTER.test(key + value)) continue
    bytes += size
    into.uint8(USER_PROPERTY).uint16(keyBytes.length).raw(keyBytes).uint16(valueBytes.length).raw(valueBytes)
  }
  return into.done()
}
