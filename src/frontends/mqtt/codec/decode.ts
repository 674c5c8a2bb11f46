/** Decodes the packets of clients, for MQTT 3.1, 3.1.1 and 5.0. Pure. */
import { BytesError, Reader } from '../../../base/bytes.ts'
import { MQTT_PACKET_FILTERS_MAX } from '../../../base/mqtt/mqtt-limits.ts'
import type { Qos } from '../../../broker/api/mqtt.ts'
import {
  type AckPacket,
  type ConnectPacket,
  type Content,
  type DisconnectPacket,
  PACKET,
  type Packet,
  ProtocolFault,
  type PublishPacket,
  type RequestedFilter,
  type Version,
} from './packets.ts'
import {
  NO_PROPERTIES,
  type Properties,
  type PropertyName,
  readBinary,
  readProperties,
  readText,
} from './properties.ts'

const OF_CONTENT: readonly PropertyName[] = [
  'payloadFormat',
  'messageExpiry',
  'contentType',
  'responseTopic',
  'correlationData',
]
const OF_PUBLISH: readonly PropertyName[] = [...OF_CONTENT, 'topicAlias']
const OF_WILL: readonly PropertyName[] = [...OF_CONTENT, 'willDelay']
const OF_CONNECT: readonly PropertyName[] = [
  'sessionExpiry',
  'receiveMaximum',
  'maximumPacketSize',
  'topicAliasMaximum',
  'requestResponseInformation',
  'requestProblemInformation',
  'authenticationMethod',
  'authenticationData',
]
const BRIDGE_BIT = 0x80
const RETAIN_HANDLING = ['always', 'ifNew', 'never'] as const
/** The packet types whose reserved flags are 0010. All other types except PUBLISH have 0000. */
const FLAGGED: readonly number[] = [PACKET.pubrel, PACKET.subscribe, PACKET.unsubscribe]

/** `first` is the packet's first byte, and `body` what follows its length. Throws only `ProtocolFault`. */
export function decodePacket(first: number, body: Uint8Array, version: Version): Packet {
  try {
    const from = new Reader(body)
    const packet = readPacket(first, from, version)
    from.end()
    return packet
  } catch (error) {
    throw error instanceof BytesError
      ? new ProtocolFault('malformed', `malformed packet: ${error.message}`)
      : error
  }
}

/** Clears the DUP flag, which MQTT 3.1 also sets on a repeated PUBREL, SUBSCRIBE or UNSUBSCRIBE. */
export function fromLegacy(first: number): number {
  return FLAGGED.includes(first >> 4) ? first & ~0x08 : first
}

/** The version in which a CONNECT is answered, even if it is malformed. */
export function versionOfConnect(body: Uint8Array): Version {
  return body[6] === 5 ? 5 : 4
}

function readPacket(first: number, from: Reader, version: Version): Packet {
  const type = first >> 4
  if (type === PACKET.publish) return readPublish(first, from, version)
  wellFormed((first & 0x0f) === (FLAGGED.includes(type) ? 2 : 0), 'the reserved flags of a packet are wrong')
  switch (type) {
    case PACKET.connect:
      return readConnect(from)
    case PACKET.puback:
      return readAck('puback', from, version)
    case PACKET.pubrec:
      return readAck('pubrec', from, version)
    case PACKET.pubrel:
      return readAck('pubrel', from, version)
    case PACKET.pubcomp:
      return readAck('pubcomp', from, version)
    case PACKET.subscribe: {
      const packetId = readPacketId(from)
      const identifier = propertiesOf(from, version, ['subscriptionIdentifier']).values.subscriptionIdentifier
      allowed(identifier !== 0, 'a subscription identifier cannot be 0')
      return {
        type: 'subscribe',
        packetId,
        identifier: identifier ?? 0,
        filters: readFilters(from, () => readRequested(from, version)),
      }
    }
    case PACKET.unsubscribe: {
      const packetId = readPacketId(from)
      propertiesOf(from, version, [])
      return { type: 'unsubscribe', packetId, filters: readFilters(from, () => readText(from)) }
    }
    case PACKET.pingreq:
      return { type: 'pingreq' }
    case PACKET.disconnect:
      return readDisconnect(from, version)
    default:
      throw new ProtocolFault('protocolError', `a client cannot send packets of type ${type}`)
  }
}

function readConnect(from: Reader): ConnectPacket {
  const protocol = readText(from)
  const stated = from.uint8()
  const isBridge = stated === (BRIDGE_BIT | 3) || stated === (BRIDGE_BIT | 4)
  const level = isBridge ? stated - BRIDGE_BIT : stated
  const isLegacy = level === 3
  const version = isLegacy ? 4 : level
  if (protocol !== (isLegacy ? 'MQIsdp' : 'MQTT') || (version !== 4 && version !== 5))
    throw new ProtocolFault('unsupportedVersion', 'only MQTT 3.1, 3.1.1 and 5.0 are supported')
  const flags = from.uint8()
  const has = (bit: number): boolean => (flags & bit) !== 0
  // MQTT 3.1 (section 3.1) lets a CONNECT end before a flagged user name or password, and disregards unused will flags.
  const hasCredential = (bit: number): boolean => has(bit) && (!isLegacy || from.left > 0)
  wellFormed(!has(0x01), 'the reserved flag of CONNECT is set')
  wellFormed(isLegacy || has(0x04) || !has(0x38), 'CONNECT has will flags but no will')
  wellFormed(version === 5 || has(0x80) || !has(0x40), 'CONNECT has a password but no user name')
  const keepAliveSeconds = from.uint16()
  const { values } = propertiesOf(from, version, OF_CONNECT)
  allowed(
    values.receiveMaximum !== 0 && values.maximumPacketSize !== 0,
    'Receive Maximum and Maximum Packet Size cannot be 0',
  )
  allowed(
    values.authenticationData === undefined || values.authenticationMethod !== undefined,
    'CONNECT has authentication data but no method',
  )
  const clientId = readText(from)
  const ofWill = has(0x04) ? propertiesOf(from, version, OF_WILL) : undefined
  const cleanStart = has(0x02)
  return {
    type: 'connect',
    version,
    isLegacy,
    isBridge,
    clientId,
    cleanStart,
    keepAliveSeconds,
    sessionExpirySeconds:
      values.sessionExpiry ?? (version === 4 && !cleanStart ? Number.POSITIVE_INFINITY : 0),
    receiveMaximum: values.receiveMaximum ?? 0xffff,
    packetBytesMax: values.maximumPacketSize ?? Number.POSITIVE_INFINITY,
    wantsProblemText: values.requestProblemInformation !== 0,
    authenticationMethod: values.authenticationMethod,
    will: ofWill && contentOf(readText(from), qosOf((flags >> 3) & 3), has(0x20), ofWill, readBinary(from)),
    willDelaySeconds: ofWill?.values.willDelay ?? 0,
    userName: hasCredential(0x80) ? readText(from) : undefined,
    // The password is copied, because a view would keep the input buffer alive for as long as the connection.
    password: hasCredential(0x40) ? new Uint8Array(readBinary(from)) : undefined,
  }
}

function readPublish(first: number, from: Reader, version: Version): PublishPacket {
  const qos = qosOf((first >> 1) & 3)
  const isDuplicate = (first & 0x08) !== 0
  wellFormed(qos > 0 || !isDuplicate, 'a PUBLISH of QoS 0 cannot have the DUP flag')
  const name = readText(from)
  const packetId = qos === 0 ? 0 : readPacketId(from)
  const properties = propertiesOf(from, version, OF_PUBLISH)
  const content = contentOf(name, qos, (first & 1) === 1, properties, from.take(from.left))
  return { type: 'publish', packetId, alias: properties.values.topicAlias, isDuplicate, ...content }
}

function contentOf(
  name: string,
  qos: Qos,
  isRetained: boolean,
  { values, user, passedOn }: Properties,
  payload: Uint8Array,
): Content {
  allowed(!/[+#]/.test(values.responseTopic ?? ''), 'a response topic cannot contain + or #')
  return {
    name,
    qos,
    isRetained,
    expirySeconds: values.messageExpiry,
    properties: passedOn,
    userProperties: user,
    payload,
  }
}

/** An acknowledgement may omit its reason code and its properties. */
function readAck(type: AckPacket['type'], from: Reader, version: Version): AckPacket {
  const packetId = readPacketId(from)
  const code = version === 5 && from.left > 0 ? from.uint8() : 0
  if (from.left > 0) propertiesOf(from, version, ['reasonString'])
  return { type, packetId, code }
}

function readDisconnect(from: Reader, version: Version): DisconnectPacket {
  const code = version === 5 && from.left > 0 ? from.uint8() : 0
  const { values } =
    from.left > 0 ? propertiesOf(from, version, ['sessionExpiry', 'reasonString']) : NO_PROPERTIES
  return { type: 'disconnect', code, sessionExpirySeconds: values.sessionExpiry }
}

function readFilters<Filter>(from: Reader, read: () => Filter): Filter[] {
  const filters: Filter[] = []
  while (from.left > 0) {
    if (filters.push(read()) > MQTT_PACKET_FILTERS_MAX)
      throw new ProtocolFault(
        'quotaExceeded',
        `a packet has at most ${MQTT_PACKET_FILTERS_MAX} topic filters`,
      )
  }
  allowed(filters.length > 0, 'SUBSCRIBE and UNSUBSCRIBE need a topic filter')
  return filters
}

function readRequested(from: Reader, version: Version): RequestedFilter {
  const text = readText(from)
  const options = from.uint8()
  wellFormed(
    (options & (version === 5 ? 0xc0 : 0xfc)) === 0,
    'the reserved bits of the subscription options are set',
  )
  const sendsRetained = RETAIN_HANDLING[options >> 4]
  if (sendsRetained === undefined) throw new ProtocolFault('protocolError', 'Retain Handling cannot be 3')
  return {
    text,
    qos: qosOf(options & 3),
    noLocal: (options & 4) !== 0,
    retainAsPublished: (options & 8) !== 0,
    sendsRetained,
  }
}

function propertiesOf(from: Reader, version: Version, names: readonly PropertyName[]): Properties {
  return version === 5 ? readProperties(from, names) : NO_PROPERTIES
}

function readPacketId(from: Reader): number {
  const id = from.uint16()
  allowed(id !== 0, 'a packet identifier cannot be 0')
  return id
}

function qosOf(bits: number): Qos {
  wellFormed(bits < 3, 'there is no QoS 3')
  return bits as Qos
}

function wellFormed(holds: boolean, text: string): void {
  if (!holds) throw new ProtocolFault('malformed', text)
}

function allowed(holds: boolean, text: string): void {
  if (!holds) throw new ProtocolFault('protocolError', text)
}
