/**
 * The frame bodies of AMQP 1.0, under the field names of the standard. An optional flag that is absent is false. The
 * fields for link recovery and locales are ignored. Pure.
 */
import type { Value } from '../../../base/amqp/types.ts'

/** Input that ends the connection with this condition. */
export class ProtocolFault extends Error {
  readonly condition: string

  constructor(condition: string, description: string) {
    super(description)
    this.name = 'ProtocolFault'
    this.condition = condition
  }
}

export const UINT_MAX = 0xffff_ffff
export const USHORT_MAX = 0xffff
export const SENDER_SETTLE_MODE = { unsettled: 0, settled: 1, mixed: 2 } as const
export const RECEIVER_SETTLE_MODE = { first: 0, second: 1 } as const
export const SASL_CODE = { ok: 0, auth: 1, sys: 2, sysPermanent: 3, sysTemporary: 4 } as const

/** The fields of `T` may be left out. */
type Optional<T> = { readonly [Field in keyof T]?: T[Field] | undefined }

/** A map whose keys are symbols. */
export type Fields = ReadonlyMap<string, Value>
export type Role = 'sender' | 'receiver'

export type Performative = Open | Begin | Attach | Flow | Transfer | Disposition | Detach | End | Close
export type SaslBody = SaslMechanisms | SaslInit | SaslChallenge | SaslResponse | SaslOutcome

type Extensions = Optional<{
  offeredCapabilities: readonly string[]
  desiredCapabilities: readonly string[]
  properties: Fields
}>

export interface Open extends Extensions, Optional<{ hostname: string; idleTimeOut: number }> {
  readonly type: 'open'
  readonly containerId: string
  readonly maxFrameSize: number
  readonly channelMax: number
}

export interface Begin extends Extensions, Optional<{ remoteChannel: number }> {
  readonly type: 'begin'
  readonly nextOutgoingId: number
  readonly incomingWindow: number
  readonly outgoingWindow: number
  readonly handleMax: number
}

export interface Attach
  extends Extensions,
    Optional<{
      source: Source
      target: Target | Coordinator
      initialDeliveryCount: number
      maxMessageSize: number
    }> {
  readonly type: 'attach'
  readonly name: string
  readonly handle: number
  readonly role: Role
  readonly sndSettleMode: number
  readonly rcvSettleMode: number
}

export interface Flow
  extends Optional<{
    nextIncomingId: number
    handle: number
    deliveryCount: number
    linkCredit: number
    available: number
    drain: boolean
    echo: boolean
    properties: Fields
  }> {
  readonly type: 'flow'
  readonly incomingWindow: number
  readonly nextOutgoingId: number
  readonly outgoingWindow: number
}

export interface Transfer
  extends Optional<{
    deliveryId: number
    deliveryTag: Uint8Array
    messageFormat: number
    settled: boolean
    more: boolean
    rcvSettleMode: number
    state: DeliveryState
    resume: boolean
    aborted: boolean
  }> {
  readonly type: 'transfer'
  readonly handle: number
}

export interface Disposition extends Optional<{ last: number; settled: boolean; state: DeliveryState }> {
  readonly type: 'disposition'
  readonly role: Role
  readonly first: number
}

export interface Detach extends Optional<{ closed: boolean; error: AmqpError }> {
  readonly type: 'detach'
  readonly handle: number
}

export interface End extends Optional<{ error: AmqpError }> {
  readonly type: 'end'
}

export interface Close extends Optional<{ error: AmqpError }> {
  readonly type: 'close'
}

export interface AmqpError extends Optional<{ description: string; info: Fields }> {
  readonly condition: string
}

type Terminus = Optional<{
  address: string
  /** What outlives the link: nothing (0, the default), the configuration (1), or also the unsettled state (2). */
  durable: number
  /** The default is `session-end`. */
  expiryPolicy: string
  timeout: number
  dynamic: boolean
  dynamicNodeProperties: Fields
  capabilities: readonly string[]
}>

export type Source = Terminus &
  Optional<{
    distributionMode: string
    filters: readonly Filter[]
    defaultOutcome: Outcome
    outcomes: readonly string[]
  }>

export interface Target extends Terminus {
  readonly type: 'target'
}

export interface Coordinator extends Optional<{ capabilities: readonly string[] }> {
  readonly type: 'coordinator'
}

export interface Filter {
  /** The key of the filter in the filter set, which the client chooses. */
  readonly name: string
  /** For example `DESCRIPTOR.selectorFilter`. A filter with `UNKNOWN_DESCRIPTOR` is not encoded. */
  readonly descriptor: number
  readonly value: Value
}

export type Outcome =
  | { readonly type: 'accepted' }
  | { readonly type: 'released' }
  | ({ readonly type: 'rejected' } & Optional<{ error: AmqpError }>)
  | ({ readonly type: 'modified' } & Optional<{ deliveryFailed: boolean; undeliverableHere: boolean }>)
  | { readonly type: 'declared'; readonly txnId: Uint8Array }

export type DeliveryState =
  | Outcome
  | { readonly type: 'received'; readonly sectionNumber: number; readonly sectionOffset: number }
  | ({ readonly type: 'transactional'; readonly txnId: Uint8Array } & Optional<{ outcome: Outcome }>)

/** The body of a message to the transaction coordinator. A `globalId`, kept in wire form, asks for a distributed transaction. */
export type TransactionControl =
  | ({ readonly type: 'declare' } & Optional<{ globalId: Uint8Array }>)
  | { readonly type: 'discharge'; readonly txnId: Uint8Array; readonly fail: boolean }

export interface SaslMechanisms {
  readonly type: 'saslMechanisms'
  readonly mechanisms: readonly string[]
}

export interface SaslInit extends Optional<{ initialResponse: Uint8Array; hostname: string }> {
  readonly type: 'saslInit'
  readonly mechanism: string
}

export interface SaslChallenge {
  readonly type: 'saslChallenge'
  readonly challenge: Uint8Array
}

export interface SaslResponse {
  readonly type: 'saslResponse'
  readonly response: Uint8Array
}

export interface SaslOutcome extends Optional<{ additionalData: Uint8Array }> {
  readonly type: 'saslOutcome'
  readonly code: number
}
