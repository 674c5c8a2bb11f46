/** Encodes the packets of the server for one client. Pure. */
import { utf8, Writer } from '../../../base/bytes.ts'
import { varintBytes } from '../../../base/encoding/wire-writer.ts'
import { MESSAGE_BODY_BYTES_MAX } from '../../../base/limits.ts'
import {
  MQTT_RECEIVE_MAX,
  MQTT_NAME_BYTES_MAX,
  MQTT_PROPERTIES_BYTES_MAX,
} from '../../../base/mqtt/mqtt-limits.ts'
import type { Qos } from '../../../broker/api/mqtt.ts'
import { type AckPacket, type ConnectPacket, type Fault, PACKET, REASON, type Reason } from './packets.ts'
import { PROPERTY } from './properties.ts'

/** The largest packet: a payload, a topic name and properties at their limits, plus the fixed fields. */
export const PACKET_BYTES_MAX = MESSAGE_BODY_BYTES_MAX + MQTT_NAME_BYTES_MAX + MQTT_PROPERTIES_BYTES_MAX + 16
export const PINGRESP = Uint8Array.of(PACKET.pingresp << 4, 0)
const SUBACK_FAILURE = 0x80
/** The return codes of CONNACK in MQTT 3.1.1. Every other reason is 3, server unavailable. */
const RETURN_CODES: Partial<Record<Reason, number>> = {
  unsupportedVersion: 1,
  invalidClientId: 2,
  badCredentials: 4,
  notAuthorized: 5,
}
/** MQTT 3.1.1 answers an invalid CONNECT by closing (section 3.1.4). */
const INVALID_CONNECT: readonly Reason[] = ['malformed', 'protocolError', 'invalidName', 'packetTooLarge']
/** MQTT.js reconnects after a close, but never after a refusal, and return code 3 would not name the cause anyway. */
const OUTAGES: readonly Reason[] = ['unavailable', 'shuttingDown']
/** Each packet of MQTT 5.0 allows only some reason codes (section 2.4), and clients treat the others as malformed. */
const IN_CONNACK: Partial<Record<Reason, Reason>> = {
  shuttingDown: 'unavailable',
  takenOver: 'unspecified',
  administrativeAction: 'unspecified',
}
const IN_DISCONNECT: Partial<Record<Reason, Reason>> = {
  unavailable: 'busy',
  badCredentials: 'notAuthorized',
}
const IN_ACK: Partial<Record<Reason, Reason>> = {
  unavailable: 'unspecified',
  busy: 'quotaExceeded',
  packetTooLarge: 'quotaExceeded',
  badCredentials: 'notAuthorized',
}

/** What a client's CONNECT says about the packets that it can take. */
export type Dialect = Pick<ConnectPacket, 'version' | 'packetBytesMax' | 'wantsProblemText'>

export interface Accepted {
  readonly isResumed: boolean
  readonly aliasesMax: number
  readonly assignedClientId: string | undefined
  /** The granted session expiry, if it differs from what the client requested. */
  readonly sessionExpirySeconds: number | undefined
}

export interface OutgoingPublish {
  /** The topic name in UTF-8. */
  readonly name: Uint8Array
  readonly qos: Qos
  readonly isRetained: boolean
  readonly isDuplicate: boolean
  readonly packetId: number
  readonly identifier: number
  readonly expirySeconds: number | undefined
  readonly properties: Uint8Array
  readonly payloadBytes: number
}

export function encodeConnack({ version }: Dialect, accepted: Accepted): Uint8Array {
  const body = new Writer(64).uint8(accepted.isResumed ? 1 : 0).uint8(REASON.success)
  if (version === 4) return framed(PACKET.connack << 4, body)
  const properties = new Writer(64)
  properties.uint8(PROPERTY.receiveMaximum).uint16(MQTT_RECEIVE_MAX)
  properties.uint8(PROPERTY.maximumPacketSize).uint32(PACKET_BYTES_MAX)
  properties.uint8(PROPERTY.topicAliasMaximum).uint16(accepted.aliasesMax)
  if (accepted.assignedClientId !== undefined)
    properties.uint8(PROPERTY.assignedClientId).text16(accepted.assignedClientId)
  if (accepted.sessionExpirySeconds !== undefined)
    properties.uint8(PROPERTY.sessionExpiry).uint32(accepted.sessionExpirySeconds)
  return framed(PACKET.connack << 4, body.varint(properties.length).raw(properties.done()))
}

/** Encodes a CONNACK that refuses the client. Returns `undefined` where an MQTT 3.1.1 client gets a close without a CONNACK. */
export function encodeConnectRefusal(dialect: Dialect, { reason, text }: Fault): Uint8Array | undefined {
  const first = PACKET.connack << 4
  if (dialect.version === 5)
    return withText(dialect, first, [0, REASON[IN_CONNACK[reason] ?? reason]], text, [])
  if (INVALID_CONNECT.includes(reason) || OUTAGES.includes(reason)) return undefined
  return Uint8Array.of(first, 2, 0, RETURN_CODES[reason] ?? 3)
}

/** Returns `undefined` for MQTT 3.1.1, in which a server sends no DISCONNECT. */
export function encodeDisconnect(dialect: Dialect, { reason, text }: Fault): Uint8Array | undefined {
  if (dialect.version === 4) return undefined
  return withText(dialect, PACKET.disconnect << 4, [REASON[IN_DISCONNECT[reason] ?? reason]], text, [])
}

/** `fault` is ignored for MQTT 3.1.1, whose acknowledgements have no reason code. */
export function encodeAck(
  dialect: Dialect,
  type: AckPacket['type'],
  packetId: number,
  fault?: Fault,
): Uint8Array {
  const first = (PACKET[type] << 4) | (type === 'pubrel' ? 2 : 0)
  if (fault === undefined || dialect.version === 4) return Uint8Array.of(first, 2, packetId >> 8, packetId)
  const text = dialect.wantsProblemText ? fault.text : undefined
  return withText(dialect, first, [packetId >> 8, packetId, ackCodeOf(fault)], text, [])
}

/** Each outcome is the granted QoS, 0 for an unsubscription, or a fault. */
export function encodeFilterAck(
  dialect: Dialect,
  type: 'suback' | 'unsuback',
  packetId: number,
  outcomes: readonly (Qos | Fault)[],
): Uint8Array {
  const first = PACKET[type] << 4
  if (dialect.version === 4) {
    const codes =
      type === 'suback' ? outcomes.map((one) => (typeof one === 'number' ? one : SUBACK_FAILURE)) : []
    return framed(first, new Writer(64).uint16(packetId).raw(Uint8Array.from(codes)))
  }
  const text = dialect.wantsProblemText ? outcomes.find((one) => typeof one !== 'number')?.text : undefined
  const codes = outcomes.map((one) => (typeof one === 'number' ? one : ackCodeOf(one)))
  return withText(dialect, first, [packetId >> 8, packetId], text, codes)
}

/** Encodes a PUBLISH up to its payload, which the caller writes separately. */
export function encodePublishHead({ version }: Dialect, publish: OutgoingPublish): Uint8Array {
  const { name, qos, identifier, expirySeconds, properties } = publish
  const propertyBytes =
    properties.length +
    (expirySeconds === undefined ? 0 : 5) +
    (identifier === 0 ? 0 : 1 + varintBytes(identifier))
  const fieldBytes =
    2 + name.length + (qos === 0 ? 0 : 2) + (version === 4 ? 0 : varintBytes(propertyBytes) + propertyBytes)
  const head = new Writer(5 + fieldBytes)
  head.uint8(
    (PACKET.publish << 4) | (publish.isDuplicate ? 8 : 0) | (qos << 1) | (publish.isRetained ? 1 : 0),
  )
  head
    .varint(fieldBytes + publish.payloadBytes)
    .uint16(name.length)
    .raw(name)
  if (qos > 0) head.uint16(publish.packetId)
  if (version === 4) return head.done()
  head.varint(propertyBytes)
  if (expirySeconds !== undefined) head.uint8(PROPERTY.messageExpiry).uint32(expirySeconds)
  if (identifier !== 0) head.uint8(PROPERTY.subscriptionIdentifier).varint(identifier)
  return head.raw(properties).done()
}

function ackCodeOf({ reason }: Fault): number {
  return REASON[IN_ACK[reason] ?? reason]
}

/** The Reason String is left out if the packet would be too large for the client. */
function withText(
  dialect: Dialect,
  first: number,
  before: readonly number[],
  text: string | undefined,
  after: readonly number[],
): Uint8Array {
  const body = new Writer(64).raw(Uint8Array.from(before))
  if (text === undefined) body.varint(0)
  else
    body
      .varint(3 + utf8(text).length)
      .uint8(PROPERTY.reasonString)
      .text16(text)
  const packet = framed(first, body.raw(Uint8Array.from(after)))
  return packet.length > dialect.packetBytesMax && text !== undefined
    ? withText(dialect, first, before, undefined, after)
    : packet
}

function framed(first: number, body: Writer): Uint8Array {
  return new Writer(5 + body.length).uint8(first).varint(body.length).raw(body.done()).done()
}
