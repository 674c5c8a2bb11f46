/** The data types of MQTT (5.0, section 1.5) and its properties (section 2.2.2). Readers throw `ProtocolFault` or `BytesError`. Pure. */
import { Reader, Writer } from '../../../base/bytes.ts'
import { MQTT_PROPERTIES_BYTES_MAX } from '../../../base/mqtt/mqtt-limits.ts'
import type { UserProperty } from '../../../broker/api/messages.ts'
import { ProtocolFault } from './packets.ts'

export const PROPERTY = {
  payloadFormat: 0x01,
  messageExpiry: 0x02,
  contentType: 0x03,
  responseTopic: 0x08,
  correlationData: 0x09,
  subscriptionIdentifier: 0x0b,
  sessionExpiry: 0x11,
  assignedClientId: 0x12,
  authenticationMethod: 0x15,
  authenticationData: 0x16,
  requestProblemInformation: 0x17,
  willDelay: 0x18,
  requestResponseInformation: 0x19,
  reasonString: 0x1f,
  receiveMaximum: 0x21,
  topicAliasMaximum: 0x22,
  topicAlias: 0x23,
  userProperty: 0x26,
  maximumPacketSize: 0x27,
} as const

const flag = (from: Reader): number => {
  const value = from.uint8()
  if (value > 1) throw new ProtocolFault('protocolError', 'a property must be 0 or 1')
  return value
}
const uint16 = (from: Reader): number => from.uint16()
const uint32 = (from: Reader): number => from.uint32()

/** The properties that a client may send, except User Property. */
const READERS = {
  payloadFormat: flag,
  messageExpiry: uint32,
  contentType: readText,
  responseTopic: readText,
  correlationData: readBinary,
  subscriptionIdentifier: readLength,
  sessionExpiry: uint32,
  authenticationMethod: readText,
  authenticationData: readBinary,
  requestProblemInformation: flag,
  willDelay: uint32,
  requestResponseInformation: flag,
  reasonString: readText,
  receiveMaximum: uint16,
  topicAliasMaximum: uint16,
  topicAlias: uint16,
  maximumPacketSize: uint32,
} as const

export type PropertyName = keyof typeof READERS

/** The properties that subscribers do not get unchanged, because they concern one connection or change with time. */
const NOT_PASSED_ON: readonly PropertyName[] = ['messageExpiry', 'topicAlias', 'willDelay']
const NAMES = new Map<number, PropertyName>(
  (Object.keys(READERS) as PropertyName[]).map((name) => [PROPERTY[name], name]),
)

export interface Properties {
  readonly values: { readonly [Name in PropertyName]?: ReturnType<(typeof READERS)[Name]> }
  readonly user: readonly UserProperty[]
  /** The properties that subscribers get unchanged, in wire form and in their original order. */
  readonly passedOn: Uint8Array
}

export const NO_PROPERTIES: Properties = { values: {}, user: [], passedOn: new Uint8Array(0) }

/** Reads a length and properties. User Property is allowed in every packet. */
export function readProperties(packet: Reader, allowed: readonly PropertyName[]): Properties {
  const length = readLength(packet)
  if (length === 0) return NO_PROPERTIES
  if (length > MQTT_PROPERTIES_BYTES_MAX)
    throw new ProtocolFault(
      'packetTooLarge',
      `the properties of a packet have at most ${MQTT_PROPERTIES_BYTES_MAX} bytes`,
    )
  const from = new Reader(packet.take(length))
  const values: Partial<Record<PropertyName, unknown>> = {}
  const user: UserProperty[] = []
  const passedOn = new Writer(length)
  while (from.left > 0) {
    const start = from.at
    const id = from.uint8()
    const name = NAMES.get(id)
    if (id === PROPERTY.userProperty) user.push([readText(from), readText(from)])
    else if (name === undefined || !allowed.includes(name))
      throw new ProtocolFault('malformed', `this packet cannot have property ${id}`)
    else if (name in values) throw new ProtocolFault('protocolError', `property ${id} is repeated`)
    else values[name] = READERS[name](from)
    if (name === undefined || !NOT_PASSED_ON.includes(name)) passedOn.raw(from.bytes.subarray(start, from.at))
  }
  return { values: values as Properties['values'], user, passedOn: passedOn.done() }
}

/** A Variable Byte Integer. */
export function readLength(from: Reader): number {
  const start = from.at
  const value = from.varint()
  if (from.at - start > 4)
    throw new ProtocolFault('malformed', 'a variable byte integer has at most four bytes')
  return value
}

export function readText(from: Reader): string {
  const text = from.text16()
  if (text.includes('\0')) throw new ProtocolFault('malformed', 'a string contains U+0000')
  return text
}

export function readBinary(from: Reader): Uint8Array {
  return from.take(from.uint16())
}
