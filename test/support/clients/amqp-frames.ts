/** Arbitrary AMQP values and frame bodies, in the form that the decoder returns. */
import * as fc from 'fast-check'
import type {
  DeliveryState,
  Performative,
  SaslBody,
} from '../../../src/frontends/amqp/codec/performatives.ts'
import type { Value } from '../../../src/base/amqp/types.ts'

const is = fc.constant
const maybe = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
  fc.option(value, { nil: undefined, freq: 3 })
const unsigned = (bits: number): fc.Arbitrary<number> =>
  fc.oneof(fc.nat(Math.min(300, 2 ** bits - 1)), fc.integer({ min: 0, max: 2 ** bits - 1 }))
const signed = (bits: number): fc.Arbitrary<number> =>
  fc.integer({ min: -(2 ** (bits - 1)), max: 2 ** (bits - 1) - 1 })
const bytes = (minLength: number, maxLength = minLength): fc.Arbitrary<Uint8Array> =>
  fc.uint8Array({ minLength, maxLength, size: 'max' })
const record = <T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> =>
  fc.record(model, { noNullPrototype: true })

const uint = unsigned(32)
const flag = maybe(fc.boolean())
const symbol = fc.oneof({ arbitrary: fc.string(), weight: 9 }, fc.string({ minLength: 250, maxLength: 260 }))
const text = fc.oneof(symbol, fc.string({ unit: 'binary' }))
const symbols = fc.array(symbol, { maxLength: 3 })
const tag = bytes(0, 32)

export const values = fc.oneof(
  ...Object.entries({
    null: is(null),
    boolean: fc.boolean(),
    ubyte: unsigned(8),
    ushort: unsigned(16),
    uint,
    ulong: fc.oneof(fc.bigInt(0n, 300n), fc.bigInt(0n, 2n ** 64n - 1n)),
    byte: signed(8),
    short: signed(16),
    int: fc.oneof(signed(9), signed(32)),
    long: fc.oneof(
      fc.bigInt(-300n, 300n),
      fc.maxSafeInteger().map(BigInt),
      fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
    ),
    float: fc.float(),
    double: fc.double(),
    char: fc.nat(0x10ffff),
    timestamp: fc.maxSafeInteger(),
    string: text,
    symbol,
    binary: bytes(0, 300),
    uuid: bytes(16),
    decimal32: bytes(4),
    decimal64: bytes(8),
    decimal128: bytes(16),
  }).map(([type, value]) => record<object>({ type: is(type), value })),
) as fc.Arbitrary<Value>

const fields = maybe(fc.array(fc.tuple(symbol, values), { maxLength: 3 }).map((entries) => new Map(entries)))
const error = maybe(record({ condition: symbol, description: maybe(text), info: fields }))
const outcome = fc.oneof(
  is({ type: 'accepted' }),
  is({ type: 'released' }),
  record({ type: is('rejected'), error }),
  record({ type: is('modified'), deliveryFailed: flag, undeliverableHere: flag }),
  record({ type: is('declared'), txnId: tag }),
)
const state: fc.Arbitrary<DeliveryState | undefined> = maybe(
  fc.oneof(
    outcome,
    record({ type: is('received'), sectionNumber: uint, sectionOffset: fc.maxSafeNat() }),
    record({ type: is('transactional'), txnId: tag, outcome: maybe(outcome) }),
  ),
)
const terminus = {
  address: maybe(text),
  durable: maybe(fc.nat(2)),
  expiryPolicy: maybe(symbol),
  timeout: maybe(uint),
  dynamic: flag,
  dynamicNodeProperties: fields,
  capabilities: symbols,
}
const source = record({
  ...terminus,
  distributionMode: maybe(symbol),
  filters: fc.array(record({ name: symbol, descriptor: fc.maxSafeNat(), value: values }), { maxLength: 2 }),
  defaultOutcome: maybe(outcome),
  outcomes: symbols,
})
const target = fc.oneof(
  record({ type: is('target'), ...terminus }),
  record({ type: is('coordinator'), capabilities: symbols }),
)
const extensions = { offeredCapabilities: symbols, desiredCapabilities: symbols, properties: fields }
const windows = { nextOutgoingId: uint, incomingWindow: uint, outgoingWindow: uint }
const role = fc.constantFrom('sender', 'receiver')

export const performatives: fc.Arbitrary<Performative> = fc.oneof(
  record({
    type: is('open'),
    containerId: text,
    hostname: maybe(text),
    maxFrameSize: uint,
    channelMax: unsigned(16),
    idleTimeOut: maybe(uint),
    ...extensions,
  }),
  record({
    type: is('begin'),
    remoteChannel: maybe(unsigned(16)),
    ...windows,
    handleMax: uint,
    ...extensions,
  }),
  record({
    type: is('attach'),
    name: text,
    handle: uint,
    role,
    sndSettleMode: fc.nat(2),
    rcvSettleMode: fc.nat(1),
    source: maybe(source),
    target: maybe(target),
    initialDeliveryCount: maybe(uint),
    maxMessageSize: maybe(fc.maxSafeNat()),
    ...extensions,
  }),
  record({
    type: is('flow'),
    nextIncomingId: maybe(uint),
    ...windows,
    handle: maybe(uint),
    deliveryCount: maybe(uint),
    linkCredit: maybe(uint),
    available: maybe(uint),
    drain: flag,
    echo: flag,
    properties: fields,
  }),
  record({
    type: is('transfer'),
    handle: uint,
    deliveryId: maybe(uint),
    deliveryTag: maybe(tag),
    messageFormat: maybe(uint),
    settled: flag,
    more: flag,
    rcvSettleMode: maybe(fc.nat(1)),
    state,
    resume: flag,
    aborted: flag,
  }),
  record({ type: is('disposition'), role, first: uint, last: maybe(uint), settled: flag, state }),
  record({ type: is('detach'), handle: uint, closed: flag, error }),
  record({ type: is('end'), error }),
  record({ type: is('close'), error }),
)

export const saslBodies: fc.Arbitrary<SaslBody> = fc.oneof(
  record({ type: is('saslMechanisms'), mechanisms: symbols }),
  record({ type: is('saslInit'), mechanism: symbol, initialResponse: maybe(tag), hostname: maybe(text) }),
  record({ type: is('saslChallenge'), challenge: bytes(0, 300) }),
  record({ type: is('saslResponse'), response: bytes(0, 300) }),
  record({ type: is('saslOutcome'), code: fc.nat(4), additionalData: maybe(tag) }),
)

export function hex(digits: string): Uint8Array {
  return new Uint8Array(Buffer.from(digits.replaceAll(' ', ''), 'hex'))
}
