/**
 * Decodes frame bodies. Each function throws `ProtocolFault`. Fields are read in the order in which they are written
 * here. A payload or delivery tag is a view of the frame; other bytes are copied. Pure.
 */
import { DESCRIPTOR, UNKNOWN_DESCRIPTOR } from '../../../base/amqp/descriptors.ts'
import { AmqpReader } from '../../../base/amqp/reader.ts'
import type { Value } from '../../../base/amqp/types.ts'
import { BytesError } from '../../../base/bytes.ts'
import {
  type AmqpError,
  type Attach,
  type Coordinator,
  type DeliveryState,
  type Fields,
  type Filter,
  type Outcome,
  type Performative,
  ProtocolFault,
  RECEIVER_SETTLE_MODE,
  type Role,
  type SaslBody,
  SENDER_SETTLE_MODE,
  type Source,
  type Target,
  type TransactionControl,
  UINT_MAX,
  USHORT_MAX,
} from './performatives.ts'

/** The standard's limit on delivery tags and transaction ids. */
const TAG_BYTES_MAX = 32
const NO_BYTES = new Uint8Array(0)
const ACCEPTED: Outcome = { type: 'accepted' }
const RELEASED: Outcome = { type: 'released' }

export interface Decoded {
  readonly performative: Performative
  /** Empty, except after a `transfer`. */
  readonly payload: Uint8Array
}

/** Decodes the body of an AMQP frame that is not a heartbeat. */
export function decodePerformative(body: Uint8Array): Decoded {
  try {
    const reader = new AmqpReader(body)
    const performative = performativeOf(reader.descriptor(), reader.list())
    if (!reader.hasMore) return { performative, payload: NO_BYTES }
    if (performative.type !== 'transfer') throw new BytesError(`unexpected bytes after ${performative.type}`)
    return { performative, payload: body.subarray(reader.at) }
  } catch (error) {
    throw faultOf(error)
  }
}

export function decodeSasl(body: Uint8Array): SaslBody {
  try {
    const reader = new AmqpReader(body)
    return saslOf(reader.descriptor(), reader.list())
  } catch (error) {
    throw faultOf(error)
  }
}

/** Decodes a complete message to the transaction coordinator. */
export function decodeControl(message: Uint8Array): TransactionControl {
  try {
    const reader = new AmqpReader(message)
    while (reader.descriptor() !== DESCRIPTOR.amqpValue) reader.skip()
    const descriptor = reader.descriptor()
    const list = reader.list()
    if (descriptor === DESCRIPTOR.declare)
      return { type: 'declare', globalId: list.takeNull() ? undefined : new Uint8Array(list.encoded()) }
    if (descriptor !== DESCRIPTOR.discharge) throw unexpected('declare or discharge', descriptor)
    return { type: 'discharge', txnId: txnIdOf(list), fail: list.boolean() ?? false }
  } catch (error) {
    throw faultOf(error)
  }
}

function performativeOf(descriptor: number, list: AmqpReader): Performative {
  switch (descriptor) {
    case DESCRIPTOR.transfer:
      return {
        type: 'transfer',
        handle: required(list.uint(), 'handle'),
        deliveryId: list.uint(),
        deliveryTag: tagOf(list),
        messageFormat: list.uint(),
        settled: list.boolean(),
        more: list.boolean(),
        rcvSettleMode: list.unsigned(RECEIVER_SETTLE_MODE.second),
        state: stateOf(list),
        resume: list.boolean(),
        aborted: list.boolean(),
      }
    case DESCRIPTOR.disposition:
      return {
        type: 'disposition',
        role: roleOf(list),
        first: required(list.uint(), 'first'),
        last: list.uint(),
        settled: list.boolean(),
        state: stateOf(list),
      }
    case DESCRIPTOR.flow:
      return {
        type: 'flow',
        nextIncomingId: list.uint(),
        incomingWindow: required(list.uint(), 'incoming-window'),
        nextOutgoingId: required(list.uint(), 'next-outgoing-id'),
        outgoingWindow: required(list.uint(), 'outgoing-window'),
        handle: list.uint(),
        deliveryCount: list.uint(),
        linkCredit: list.uint(),
        available: list.uint(),
        drain: list.boolean(),
        echo: list.boolean(),
        properties: fieldsOf(list),
      }
    case DESCRIPTOR.open:
      return {
        type: 'open',
        containerId: required(list.text(), 'container-id'),
        hostname: list.text(),
        maxFrameSize: list.uint() ?? UINT_MAX,
        channelMax: list.unsigned(USHORT_MAX) ?? USHORT_MAX,
        idleTimeOut: list.uint(),
        ...extensionsOf(afterTwo(list)),
      }
    case DESCRIPTOR.begin:
      return {
        type: 'begin',
        remoteChannel: list.unsigned(USHORT_MAX),
        nextOutgoingId: required(list.uint(), 'next-outgoing-id'),
        incomingWindow: required(list.uint(), 'incoming-window'),
        outgoingWindow: required(list.uint(), 'outgoing-window'),
        handleMax: list.uint() ?? UINT_MAX,
        ...extensionsOf(list),
      }
    case DESCRIPTOR.attach:
      return attachOf(list)
    case DESCRIPTOR.detach:
      return {
        type: 'detach',
        handle: required(list.uint(), 'handle'),
        closed: list.boolean(),
        error: errorOf(list),
      }
    case DESCRIPTOR.end:
      return { type: 'end', error: errorOf(list) }
    case DESCRIPTOR.close:
      return { type: 'close', error: errorOf(list) }
    default:
      throw unexpected('a performative', descriptor)
  }
}

function saslOf(descriptor: number, list: AmqpReader): SaslBody {
  switch (descriptor) {
    case DESCRIPTOR.saslMechanisms:
      return { type: 'saslMechanisms', mechanisms: list.symbols() }
    case DESCRIPTOR.saslInit:
      return {
        type: 'saslInit',
        mechanism: required(list.text(), 'mechanism'),
        initialResponse: copyOf(list.binary()),
        hostname: list.text(),
      }
    case DESCRIPTOR.saslChallenge:
      return { type: 'saslChallenge', challenge: copyOf(list.binary()) ?? NO_BYTES }
    case DESCRIPTOR.saslResponse:
      return { type: 'saslResponse', response: copyOf(list.binary()) ?? NO_BYTES }
    case DESCRIPTOR.saslOutcome:
      return {
        type: 'saslOutcome',
        code: required(list.unsigned(0xff), 'code'),
        additionalData: copyOf(list.binary()),
      }
    default:
      throw unexpected('a SASL frame', descriptor)
  }
}

function attachOf(list: AmqpReader): Attach {
  return {
    type: 'attach',
    name: required(list.text(), 'name'),
    handle: required(list.uint(), 'handle'),
    role: roleOf(list),
    sndSettleMode: list.unsigned(SENDER_SETTLE_MODE.mixed) ?? SENDER_SETTLE_MODE.mixed,
    rcvSettleMode: list.unsigned(RECEIVER_SETTLE_MODE.second) ?? RECEIVER_SETTLE_MODE.first,
    source: sourceOf(list),
    target: targetOf(list),
    initialDeliveryCount: afterTwo(list).uint(),
    maxMessageSize: list.unsigned(),
    ...extensionsOf(list),
  }
}

/** Skips two unused fields: the locales of `open`, or the unsettled state of `attach`. */
function afterTwo(list: AmqpReader): AmqpReader {
  list.skip()
  list.skip()
  return list
}

function extensionsOf(
  list: AmqpReader,
): Pick<Attach, 'offeredCapabilities' | 'desiredCapabilities' | 'properties'> {
  return {
    offeredCapabilities: list.symbols(),
    desiredCapabilities: list.symbols(),
    properties: fieldsOf(list),
  }
}

function sourceOf(outer: AmqpReader): Source | undefined {
  if (outer.takeNull()) return undefined
  const descriptor = outer.descriptor()
  if (descriptor !== DESCRIPTOR.source) throw unexpected('a source', descriptor)
  const list = outer.list()
  return {
    ...terminusOf(list),
    distributionMode: list.text(),
    filters: filtersOf(list.map()),
    defaultOutcome: optionalOutcomeOf(list),
    outcomes: list.symbols(),
    capabilities: list.symbols(),
  }
}

function targetOf(outer: AmqpReader): Target | Coordinator | undefined {
  if (outer.takeNull()) return undefined
  const descriptor = outer.descriptor()
  const list = outer.list()
  if (descriptor === DESCRIPTOR.coordinator) return { type: 'coordinator', capabilities: list.symbols() }
  if (descriptor !== DESCRIPTOR.target) throw unexpected('a target', descriptor)
  return { type: 'target', ...terminusOf(list), capabilities: list.symbols() }
}

function terminusOf(list: AmqpReader): Omit<Target, 'type'> {
  return {
    address: list.text(),
    durable: list.unsigned(2),
    expiryPolicy: list.text(),
    timeout: list.uint(),
    dynamic: list.boolean(),
    dynamicNodeProperties: fieldsOf(list),
  }
}

function filtersOf(map: AmqpReader): Filter[] {
  const filters: Filter[] = []
  while (map.hasMore) {
    const name = required(map.text(), 'filter name')
    if (map.takeNull()) continue
    const descriptor = map.peek() === 'described' ? map.descriptor() : UNKNOWN_DESCRIPTOR
    filters.push({ name, descriptor, value: valueOf(map) })
  }
  return filters
}

function stateOf(outer: AmqpReader): DeliveryState | undefined {
  if (outer.takeNull()) return undefined
  const descriptor = outer.descriptor()
  const list = outer.list()
  if (descriptor === DESCRIPTOR.transactionalState)
    return { type: 'transactional', txnId: txnIdOf(list), outcome: optionalOutcomeOf(list) }
  if (descriptor !== DESCRIPTOR.received) return outcomeOf(descriptor, list)
  return {
    type: 'received',
    sectionNumber: required(list.uint(), 'section-number'),
    sectionOffset: required(list.unsigned(Number.MAX_SAFE_INTEGER), 'section-offset'),
  }
}

function optionalOutcomeOf(outer: AmqpReader): Outcome | undefined {
  return outer.takeNull() ? undefined : outcomeOf(outer.descriptor(), outer.list())
}

function outcomeOf(descriptor: number, list: AmqpReader): Outcome {
  switch (descriptor) {
    case DESCRIPTOR.accepted:
      return ACCEPTED
    case DESCRIPTOR.released:
      return RELEASED
    case DESCRIPTOR.rejected:
      return { type: 'rejected', error: errorOf(list) }
    case DESCRIPTOR.modified:
      return { type: 'modified', deliveryFailed: list.boolean(), undeliverableHere: list.boolean() }
    case DESCRIPTOR.declared:
      return { type: 'declared', txnId: txnIdOf(list) }
    default:
      throw unexpected('an outcome', descriptor)
  }
}

function errorOf(outer: AmqpReader): AmqpError | undefined {
  if (outer.takeNull()) return undefined
  const descriptor = outer.descriptor()
  if (descriptor !== DESCRIPTOR.error) throw unexpected('an error', descriptor)
  const list = outer.list()
  return { condition: required(list.text(), 'condition'), description: list.text(), info: fieldsOf(list) }
}

function fieldsOf(outer: AmqpReader): Fields | undefined {
  if (outer.takeNull()) return undefined
  const fields = new Map<string, Value>()
  for (const map = outer.map(); map.hasMore;) fields.set(required(map.text(), 'key'), valueOf(map))
  return fields
}

function valueOf(reader: AmqpReader): Value {
  const typed = reader.value()
  return typed.value instanceof Uint8Array
    ? ({ type: typed.type, value: copyOf(typed.value) } as Value)
    : typed
}

function roleOf(list: AmqpReader): Role {
  return required(list.boolean(), 'role') ? 'receiver' : 'sender'
}

function tagOf(list: AmqpReader): Uint8Array | undefined {
  const tag = list.binary()
  if (tag !== undefined && tag.length > TAG_BYTES_MAX)
    throw new BytesError(`a delivery tag or transaction id has at most ${TAG_BYTES_MAX} bytes`)
  return tag
}

function txnIdOf(list: AmqpReader): Uint8Array {
  return required(copyOf(tagOf(list)), 'txn-id')
}

function copyOf(bytes: Uint8Array | undefined): Uint8Array | undefined {
  return bytes && new Uint8Array(bytes)
}

function required<T>(value: T | undefined, field: string): T {
  if (value === undefined) throw new BytesError(`the mandatory field ${field} is missing`)
  return value
}

function unexpected(expected: string, descriptor: number): BytesError {
  const found =
    descriptor === UNKNOWN_DESCRIPTOR
      ? 'an unknown descriptor'
      : `the descriptor 0x${descriptor.toString(16)}`
  return new BytesError(`expected ${expected}, found ${found}`)
}

function faultOf(error: unknown): unknown {
  return error instanceof BytesError ? new ProtocolFault('amqp:decode-error', error.message) : error
}
