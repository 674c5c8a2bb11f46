/** The packets that a client sends, and the reason codes of MQTT 5.0 (section 2.4). Pure. */
import type { UserProperty } from '../../../broker/api/messages.ts'
import type { Qos } from '../../../broker/api/mqtt.ts'

/** The packet format: 4 is that of MQTT 3.1.1 and 3.1. */
export type Version = 4 | 5

export const PACKET = {
  connect: 1,
  connack: 2,
  publish: 3,
  puback: 4,
  pubrec: 5,
  pubrel: 6,
  pubcomp: 7,
  subscribe: 8,
  suback: 9,
  unsubscribe: 10,
  unsuback: 11,
  pingreq: 12,
  pingresp: 13,
  disconnect: 14,
} as const

export const REASON = {
  success: 0x00,
  noSubscriptionExisted: 0x11,
  unspecified: 0x80,
  malformed: 0x81,
  protocolError: 0x82,
  implementationError: 0x83,
  unsupportedVersion: 0x84,
  invalidClientId: 0x85,
  badCredentials: 0x86,
  notAuthorized: 0x87,
  unavailable: 0x88,
  busy: 0x89,
  shuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  takenOver: 0x8e,
  invalidFilter: 0x8f,
  invalidName: 0x90,
  packetIdNotFound: 0x92,
  receiveMaximumExceeded: 0x93,
  invalidAlias: 0x94,
  packetTooLarge: 0x95,
  quotaExceeded: 0x97,
  administrativeAction: 0x98,
  useAnotherServer: 0x9c,
} as const

export type Reason = keyof typeof REASON

/** Why a request is refused or a connection ends. The text goes to MQTT 5.0 clients and to the log. */
export interface Fault {
  readonly reason: Reason
  readonly text: string
}

/** The client has broken the protocol or a limit, so its connection ends. */
export class ProtocolFault extends Error implements Fault {
  readonly reason: Reason
  readonly text: string

  constructor(reason: Reason, text: string) {
    super(text)
    this.name = 'ProtocolFault'
    this.reason = reason
    this.text = text
  }
}

/** The content of a PUBLISH or a will. Its bytes are views of the packet. */
export interface Content {
  /** The topic name; empty if a topic alias replaces it. */
  readonly name: string
  readonly qos: Qos
  readonly isRetained: boolean
  readonly expirySeconds: number | undefined
  /** The properties that subscribers get unchanged. */
  readonly properties: Uint8Array
  readonly userProperties: readonly UserProperty[]
  readonly payload: Uint8Array
}

export interface ConnectPacket {
  readonly type: 'connect'
  readonly version: Version
  /** The client speaks MQTT 3.1. */
  readonly isLegacy: boolean
  /** The client is a broker that has set the top bit of the protocol level, as Mosquitto does. */
  readonly isBridge: boolean
  readonly clientId: string
  readonly cleanStart: boolean
  readonly keepAliveSeconds: number
  /** Infinite for a persistent session of MQTT 3.1.1. */
  readonly sessionExpirySeconds: number
  readonly receiveMaximum: number
  readonly packetBytesMax: number
  /** Whether acknowledgements may have a Reason String. */
  readonly wantsProblemText: boolean
  readonly authenticationMethod: string | undefined
  readonly will: Content | undefined
  readonly willDelaySeconds: number
  readonly userName: string | undefined
  readonly password: Uint8Array | undefined
}

export interface PublishPacket extends Content {
  readonly type: 'publish'
  /** 0 for QoS 0. */
  readonly packetId: number
  readonly alias: number | undefined
  /** The DUP flag. */
  readonly isDuplicate: boolean
}

export interface AckPacket {
  readonly type: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp'
  readonly packetId: number
  readonly code: number
}

export interface RequestedFilter {
  readonly text: string
  readonly qos: Qos
  readonly noLocal: boolean
  readonly retainAsPublished: boolean
  readonly sendsRetained: 'always' | 'ifNew' | 'never'
}

export interface SubscribePacket {
  readonly type: 'subscribe'
  readonly packetId: number
  /** The Subscription Identifier; 0 if the packet has none. */
  readonly identifier: number
  readonly filters: readonly RequestedFilter[]
}

export interface UnsubscribePacket {
  readonly type: 'unsubscribe'
  readonly packetId: number
  readonly filters: readonly string[]
}

export interface DisconnectPacket {
  readonly type: 'disconnect'
  readonly code: number
  readonly sessionExpirySeconds: number | undefined
}

export type Packet =
  | ConnectPacket
  | PublishPacket
  | AckPacket
  | SubscribePacket
  | UnsubscribePacket
  | DisconnectPacket
  | { readonly type: 'pingreq' }
