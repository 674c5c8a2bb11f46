import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import type { Millis, QueueOffset } from '../../../../src/base/brand.ts'
import { WireWriter } from '../../../../src/base/encoding/wire-writer.ts'
import type { ReceivedMessage } from '../../../../src/broker/api/delivery.ts'
import {
  AMQP_PART_FIELD,
  MQTT_PART_FIELD,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../../../../src/broker/api/messages.ts'
import type { MachineView, Receipt } from '../../../../src/broker/api/state.ts'
import { receivedItems } from '../../../../src/frontends/grpc/calls/delivery-calls.ts'
import { deliverMessage } from '../../../../src/frontends/grpc/receive/deliver-message.ts'
import {
  issueReceipt,
  ownIssuer,
  handleText,
  redeemHandle,
  parseHandle,
} from '../../../../src/messaging/consume/handle.ts'
import type { LeaderContext } from '../../../../src/messaging/leader-context.ts'
import { storedOne } from '../../classic/message/classic-messages.ts'
import { receiptAt } from '../support/receive-world.ts'
import { referenceItem } from '../receive/reference-item.ts'
import * as fc from 'fast-check'

const masked = ({ attempt }: Receipt): number => (attempt ^ 0x4567_89ab) >>> 0
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

function contextOf(isJoined: boolean, storeHost = 'host:1'): LeaderContext {
  return {
    view: { brokerGroups: { groups: { size: isJoined ? 2 : 0 } } } as MachineView,
    brokerName: 'east',
    storeHost,
    deliveryMask: { issue: masked, read: (receipt) => ({ ...receipt, attempt: masked(receipt) }) },
  }
}

/** The items of the messages, which are all of one topic. */
function deliveryItems(context: LeaderContext, claimed: readonly ReceivedMessage[]): Uint8Array[] {
  const messages = claimed.map((message) => ({ ...message, receipt: issueReceipt(context, message.receipt) }))
  const deadLetterTopic = claimed[0]?.deadLetter ? claimed[0].topic : undefined
  return receivedItems(
    { messages, storeHost: context.storeHost, deadLetterTopic, issuer: ownIssuer(context) },
    0,
  ).slice(1, -1)
}

/** The handle of release 0.3.0. */
function referenceHandle(receipt: Receipt, isJoined: boolean): string {
  const bytes = Buffer.alloc(36)
  bytes[0] = 1
  bytes.writeUInt32BE(receipt.groupId, 4)
  bytes.writeUInt32BE(receipt.queue, 8)
  bytes.writeBigUInt64BE(BigInt(receipt.offset), 12)
  bytes.writeUInt32BE(masked(receipt), 20)
  bytes.writeBigUInt64BE(BigInt(receipt.deadline), 24)
  bytes.writeUInt32BE(crc32(bytes.subarray(0, 32)), 32)
  return bytes.toString('base64url') + (isJoined ? '.east' : '')
}

type Fields = readonly (readonly [field: number, value: Uint8Array | number])[]

function written(fields: Fields, into = new WireWriter()): WireWriter {
  for (const [field, value] of fields) {
    if (typeof value === 'number') into.number(field, value)
    else into.bytes(field, value)
  }
  return into
}

function storedOf(
  body: Uint8Array,
  storedAtMs = 1,
  system: Fields = [],
  before: Fields = [],
  after: Fields = [],
  protocol = '',
): Buffer {
  const properties = written(system)
  const raw = written(before).message(1, new WireWriter().text(2, 'orders')).message(3, properties)
  const systemStart = raw.length - properties.length
  const bodyStart = raw.bytes(4, body).length - body.length
  const stored = Buffer.concat([Buffer.alloc(TYPED_HEADER_BYTES), written(after, raw).view()])
  writeStoredHeader(stored, {
    messageType: 2,
    identityA: 1,
    identityB: 2,
    bodyCrc: crc32(body),
    tagHash: 0,
    rawLength: raw.length,
    systemStart,
    systemLength: properties.length,
    bodyStart,
    bodyLength: body.length,
    storedAtMs,
    isMqtt: protocol === 'mqtt',
    isAmqp: protocol === 'amqp',
    value: 0,
  })
  return stored
}

const u32 = fc.integer({ min: 0, max: 2 ** 32 - 1 })
const anyNumber = fc.oneof(fc.nat(300), fc.maxSafeNat())
const values = fc.oneof(
  fc.uint8Array(),
  fc.constantFrom(64, 65, 128, 16_300).map((length) => Buffer.alloc(length, 'abc')),
)
const outerFields = fc.array(
  fc.tuple(fc.constantFrom(2, 77, 1000, 1001, MQTT_PART_FIELD, AMQP_PART_FIELD), values),
  { maxLength: 3 },
)
const systemFields = fc.array(fc.tuple(fc.integer({ min: 1, max: 40 }), fc.oneof(values, u32)))
const storedMessages = fc.oneof(
  fc
    .tuple(values, anyNumber, systemFields, outerFields, outerFields, fc.constantFrom('', 'mqtt', 'amqp'))
    .map((parts) => storedOf(...parts)),
  fc
    .tuple(fc.constantFrom('a', ' a  ü ', '  '), fc.constantFrom(0, 1))
    .map(([KEYS, sysFlag]) => storedOne({ KEYS, WAIT: 'true' }, { sysFlag })),
)
const receipts = fc.record({
  groupId: u32,
  queue: u32,
  offset: anyNumber.map((n) => n as QueueOffset),
  attempt: u32,
  deadline: anyNumber.map((n) => n as Millis),
})
const receivedMessages = fc.record({
  position: fc.constantFrom(undefined, 4096, 4096 + 2 ** 32),
  stored: storedMessages,
  queueId: anyNumber,
  offset: anyNumber,
  attempt: anyNumber,
  receipt: receipts,
  topic: fc.constantFrom('%DLQ%g', `%DLQ%${'g'.repeat(250)}`),
  deadLetter: fc.boolean(),
})

function expectReference(messages: readonly ReceivedMessage[], isJoined = false, storeHost = 'host:1'): void {
  const deliveries = messages.map((message) => ({
    ...message,
    storeHost,
    receiptHandle: referenceHandle(message.receipt, isJoined),
    deadLetterTopic: messages[0].deadLetter ? messages[0].topic : null,
  }))
  const items = deliveryItems(contextOf(isJoined, storeHost), messages)
  expect(items.map(hex)).toEqual(deliveries.map(referenceItem).map(hex))
  const pulled = deliveries.map((delivery) => ({ ...delivery, receiptHandle: null }))
  expect(pulled.map(deliverMessage).map(hex)).toEqual(pulled.map(referenceItem).map(hex))
}

function messageAt(position: number | undefined, stored: Uint8Array): ReceivedMessage {
  return {
    position,
    stored,
    queueId: 0,
    offset: 0,
    attempt: 1,
    receipt: receiptAt(0),
    topic: 't',
    deadLetter: false,
  }
}

test('the items of a reply have the bytes of release 0.3.0', async () => {
  const hosts = fc.constantFrom('', 'host:1', 'ü'.repeat(100))
  await fc.assert(
    fc.property(fc.array(receivedMessages, { maxLength: 6 }), fc.boolean(), hosts, (messages) =>
      expectReference(messages),
    ),
  )
})

test('an item has room for the largest value of every field that the broker adds', () => {
  const max = Number.MAX_SAFE_INTEGER
  const stored = storedOf(Buffer.alloc(0), max)
  expectReference(
    [{ ...messageAt(1, stored), queueId: max, offset: max, attempt: max, deadLetter: true }],
    true,
    'h'.repeat(200),
  )
})

test('the items of a reply share one buffer of about their size', () => {
  const message = messageAt(undefined, storedOf(Buffer.alloc(Buffer.poolSize)))
  const items = deliveryItems(contextOf(false), [message, message, message])
  expect(new Set(items.map(({ buffer }) => buffer)).size).toBe(1)
  expect(items[0].buffer.byteLength).toBeLessThan(3 * (items[0].length + 128))
})

test('another body at the same position gets its own digest', () => {
  expectReference(['one', 'two', 'one'].map((body) => messageAt(64, storedOf(Buffer.from(body)))))
})

test('a body is hashed once for its position, and never shares a digest with another position', () => {
  const stored = storedOf(Buffer.from('one'))
  // The header stays the same, as it would for two bodies with one CRC.
  const changed = Buffer.concat([stored.subarray(0, -3), Buffer.from('two')])
  const items = deliveryItems(contextOf(false), [messageAt(64, stored), messageAt(64, changed)])
  expect(new Set(items.map((item) => hex(item.subarray(0, -3)))).size).toBe(1)
  expectReference([
    messageAt(64 + 2 ** 32, changed),
    messageAt(undefined, stored),
    messageAt(undefined, changed),
  ])
})

test('handles are those of release 0.3.0, and only their broker group reads them', async () => {
  await fc.assert(
    fc.property(receipts, fc.boolean(), (receipt, isJoined) => {
      const context = contextOf(isJoined)
      const bare = referenceHandle(receipt, false)
      expect(handleText({ receipt: issueReceipt(context, receipt), issuer: ownIssuer(context) })).toBe(
        referenceHandle(receipt, isJoined),
      )
      for (const suffix of ['', '.east'])
        expect(redeemHandle(context, parseHandle(bare + suffix))).toEqual(receipt)
      for (const suffix of ['.', '.west', '.eastern', '-east'])
        expect(redeemHandle(context, parseHandle(bare + suffix))).toBeUndefined()
      expect(redeemHandle(context, parseHandle(bare.slice(0, -1)))).toBeUndefined()
    }),
  )
})
