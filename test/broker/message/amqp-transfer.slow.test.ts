import * as fc from 'fast-check'
import rhea, { type Message as AmqpMessage } from 'rhea'
import { describe, expect, test } from 'vitest'
import { millis } from '../../../src/base/brand.ts'
import { sha256Hex } from '../../../src/base/encoding/sha256.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { MESSAGE_BODY_BYTES_MAX } from '../../../src/base/limits.ts'
import { messageGroupFault } from '../../../src/base/text/request-rules.ts'
import { retryMessage } from '../../../src/broker/classic/retry-message.ts'
import { expiresAtOf } from '../../../src/broker/consume/settle/time-to-live.ts'
import { parseSelector } from '../../../src/broker/filter/jms/selector.ts'
import { TagFilter } from '../../../src/broker/filter/tag-filter.ts'
import { forwardedMessage } from '../../../src/broker/forward/forwarded-message.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
} from '../../../src/broker/machine/index.ts'
import { readStoredHeader } from '../../../src/broker/machine/queue/stored-message.ts'
import type { TopicView } from '../../../src/broker/machine/view.ts'
import { selectorFieldsOf } from '../../../src/broker/message/amqp-fields.ts'
import { outgoingOf } from '../../../src/broker/message/amqp-outgoing.ts'
import { senderOf } from '../../../src/broker/message/amqp-part.ts'
import { destinationOf, storedEnvelopeOf } from '../../../src/broker/message/amqp-sections.ts'
import { storeTransfer, type TransferContext } from '../../../src/broker/message/amqp-transfer.ts'
import { mqttMessageOf } from '../../../src/broker/message/mqtt-message.ts'
import { deliveredMessage } from '../../../src/frontends/grpc/receive/deliver-message.ts'
import { addressBytes } from '../../../src/messaging/classic/message/address.ts'
import { encodeRecord } from '../../../src/frontends/classic/message/record.ts'
import type { Message } from '../../../src/rpc/generated/apache-definition.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { decodeRecord } from '../../frontends/classic/message/classic-messages.ts'
import { storedFor } from '../../support/stored.ts'
import { CONTEXT, encode, hex, NOW_MS, received, storedAmqp } from './amqp-messages.ts'

const { types, message: sections } = rhea
const grpcMessages = codecOf<Message>('apache.rocketmq.v2.Message')
/** Not durable, and a delivery count of 0. */
const PLAIN_HEADER = hex('005370 c0 06 05 42 40 40 40 43')

function grpcBytes(stored: Uint8Array): Buffer {
  const place = { queueId: 0, offset: 0, attempt: 1, receiptHandle: null, deadLetterTopic: null }
  return Buffer.from(deliveredMessage({ stored, storeHost: 'h', ...place }))
}

function classicRecord(stored: Uint8Array): ReturnType<typeof decodeRecord> {
  const place = { topic: 'orders', queueId: 0, queueOffset: 0, commitLogOffset: 1n, cluster: 'east' }
  return decodeRecord(encodeRecord({ stored, storeAddress: addressBytes('192.0.2.1', 1), ...place }))
}

function refusalOf(bytes: Uint8Array, context: Partial<TransferContext> = {}): string | undefined {
  try {
    storeTransfer(bytes, { ...CONTEXT, ...context })
    return undefined
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return `${error.code}: ${error.message}`
  }
}

function delayedBy(ms: number): Partial<AmqpMessage> {
  return { message_annotations: { 'x-opt-delivery-time': types.wrap_long(NOW_MS + ms) } }
}

const text = fc.string({ unit: 'binary', maxLength: 20 })
const binary = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes))
const simpleValue = fc.oneof(
  text,
  fc.boolean(),
  binary,
  fc.integer({ min: -128, max: 127 }).map((n) => types.wrap_byte(n)),
  fc.integer({ min: -32_768, max: 32_767 }).map((n) => types.wrap_short(n)),
  fc.integer().map((n) => types.wrap_int(n)),
  fc.integer().map((n) => types.wrap_long(n)),
  fc.float().map((n) => types.wrap_float(n)),
  fc.double().map((n) => types.wrap_double(n)),
)
const entries = fc.dictionary(fc.stringMatching(/^x\w{0,8}$/), simpleValue, { noNullPrototype: true })
const anyMessage = fc.record(
  {
    body: fc.oneof(
      text,
      binary,
      entries,
      fc.constant(null),
      binary.map((bytes): unknown => sections.data_section(bytes)),
      fc.array(binary).map((all): unknown => sections.data_sections(all)),
      fc.array(simpleValue).map((all): unknown => sections.sequence_section(all)),
    ),
    message_id: fc.oneof(text, fc.nat()),
    correlation_id: text,
    to: text,
    subject: text,
    reply_to: text,
    group_id: text.filter((group) => group === '' || messageGroupFault(group) === undefined),
    group_sequence: fc.nat(),
    creation_time: fc.date({ noInvalidDate: true }),
    absolute_expiry_time: fc.date({ noInvalidDate: true }),
    message_annotations: entries,
    application_properties: entries,
    footer: entries,
  },
  { requiredKeys: ['body'] },
)

/** In the order of the standard. rhea always writes a header and properties, and puts the footer before the body. */
function withoutHeader({ footer, ...message }: Partial<AmqpMessage>): Buffer {
  const rest = encode(message).subarray(4)
  return footer === undefined
    ? rest
    : Buffer.concat([rest, encode({ footer, body: sections.data_sections([]) }).subarray(8)])
}

describe('between AMQP clients', () => {
  test('every section after the header arrives byte for byte', async () => {
    await fc.assert(
      fc.property(anyMessage, (message) => {
        const sent = withoutHeader(message)
        const { stored } = storeTransfer(Buffer.concat([hex('00537045'), sent]), CONTEXT)
        expect(Buffer.from(outgoingOf(stored, 0).bytes)).toEqual(Buffer.concat([PLAIN_HEADER, sent]))
        expect(outgoingOf(storedAmqp(message), 0)).toEqual(outgoingOf(stored, 0))
        expect(destinationOf(sent)).toBe(message.to)
      }),
    )
  })

  test('sections in any order arrive in the order of the standard', async () => {
    const parts = [
      '005370 45',
      '005372 c10100',
      '005373 c0 06 03 4040 a10171',
      '005374 c1 05 02 a10161 41',
      '005375 a00102 005375 a00101',
      '005378 c10100',
    ].map((digits) => hex(digits))
    await fc.assert(
      fc.property(fc.shuffledSubarray(parts, { minLength: parts.length }), (shuffled) => {
        const sent = Buffer.concat(shuffled)
        const { bytes } = outgoingOf(storeTransfer(sent, CONTEXT).stored, 0)
        expect(Buffer.from(bytes)).toEqual(Buffer.concat([PLAIN_HEADER, ...parts.slice(1)]))
        expect(destinationOf(sent)).toBe('q')
      }),
    )
  })

  test('the header gets the delivery count of the broker, and the delivery annotations are removed', () => {
    const header = { durable: true, priority: 7, ttl: 5_000 }
    const hop = { delivery_count: 9, first_acquirer: true, delivery_annotations: { hop: 1 } }
    expect(received(storedAmqp({ ...header, ...hop }), 2)).toEqual({
      ...header,
      delivery_count: 2,
      body: 'body',
    })
  })

  test('a retry, a dead letter of a classic group and a forward keep the AMQP part', () => {
    const stored = storedAmqp({ group_id: 'g', application_properties: { n: types.wrap_short(1) } })
    const archive = { name: 'a-longer-name', messageType: MESSAGE_TYPE_NORMAL } as TopicView
    for (const copy of [retryMessage(stored, 3), forwardedMessage(stored, archive, millis(NOW_MS + 1))]) {
      expect(outgoingOf(copy, 0)).toEqual(outgoingOf(stored, 0))
      expect(senderOf(copy)).toBe('shop')
    }
  })
})

describe('for other protocols', () => {
  test.each([
    ['text', 'grüße', 'grüße'],
    ['empty text', '', ''],
    ['null text', null, ''],
    ['bytes', sections.data_section(Buffer.from('abc')), 'abc'],
    ['no bytes', sections.data_section(Buffer.alloc(0)), ''],
    ['a binary value', Buffer.from('abc'), 'abc'],
    ['a map', { a: true }, '\x00Sw\ufffd\x00\x00\x00\x08\x00\x00\x00\x02\ufffd\x01aA'],
  ])('the body of a message with %s is its content', (_, body: unknown, content) => {
    const stored = storedAmqp({ body, application_properties: { originMqttTopic: 'orders/eu' } })
    const bodies = [
      grpcMessages.decode(grpcBytes(stored)).body,
      classicRecord(stored).body,
      mqttMessageOf(stored)?.payload ?? Buffer.from('missing'),
    ]
    expect(bodies.map((bytes) => Buffer.from(bytes).toString())).toEqual([content, content, content])
  })

  test('the legal properties are strings, the subject is the tag, and the AMQP part is hidden', () => {
    const legal = { s: 'x', b: true, l: types.wrap_long(hex('7fffffffffffffff')), f: types.wrap_float(0.1) }
    const illegal = {
      TAGS: 'x',
      MESSAGE_TTL_MS: '1',
      empty: '',
      control: 'a\u0002b',
      raw: hex('00'),
      no: null,
    }
    const stored = storedAmqp({
      message_id: 'ID:1',
      subject: 'paid',
      reply_to: 'secret',
      creation_time: new Date(5_000),
      application_properties: { ...legal, ...illegal },
    })
    const strings = { s: 'x', b: 'true', l: '9223372036854775807', f: '0.1' }
    const { userProperties, systemProperties } = grpcMessages.decode(grpcBytes(stored))
    expect(userProperties).toEqual(strings)
    expect(systemProperties).toMatchObject({ messageId: 'ID:1', tag: 'paid', bornHost: '10.1.2.3' })
    expect(classicRecord(stored)).toMatchObject({ bornMs: 5_000, properties: { ...strings, TAGS: 'paid' } })
    expect(new TagFilter(['paid']).mayMatch(readStoredHeader(stored)?.tagHash ?? 0)).toBe(true)
    expect(grpcBytes(stored).toString('latin1')).not.toMatch(/secret|shop/)
    expect(JSON.stringify(classicRecord(stored).properties)).not.toMatch(/secret|shop/)
    expect([expiresAtOf(stored), mqttMessageOf(stored)]).toEqual([0, undefined])
  })

  test.each(['', ' ', 'a|b', 'a\nb', 'x'.repeat(256)])('the subject %j is no tag', (subject) => {
    expect(readStoredHeader(storedAmqp({ subject }))?.tagHash).toBe(0)
  })
})

describe('the stored header', () => {
  test('a group id orders a message as the message group of a gRPC message does', () => {
    const hash = readStoredHeader(storedFor({ messageType: 2, messageGroup: 'g' }))?.hash ?? 0n
    const { stored, groupHash } = storeTransfer(encode({ group_id: 'g' }), CONTEXT)
    expect(readStoredHeader(stored)).toMatchObject({ messageType: MESSAGE_TYPE_FIFO, hash })
    expect(groupHash).toBe(Number(BigInt.asUintN(32, hash)))
  })

  test.each([
    ['is long', 'g'.repeat(8_192), false],
    ['is blank', ' \t', false],
    ['would displace classic properties', 'g'.repeat(8_193), true],
    ['would add a classic property', 'a\u0002TAGS\u0001b', true],
  ])('a group id that %s is kept for AMQP and is safe for other protocols', (_, id, isHashed) => {
    const { stored } = storeTransfer(encode({ group_id: id }), CONTEXT)
    const { headerBytes, systemStart, systemLength } = readStoredHeader(stored) ?? expect.fail()
    const system = Buffer.from(stored)
      .subarray(headerBytes + systemStart)
      .subarray(0, systemLength)
    expect(system.includes(isHashed ? sha256Hex(Buffer.from(id)) : id)).toBe(true)
    expect(selectorFieldsOf(stored).get('JMSXGroupID')).toBe(id)
  })

  test('the priority is 4 by default, and is the type of the message only in a PRIORITY topic', () => {
    const topic = { name: 'orders', messageType: MESSAGE_TYPE_PRIORITY }
    const typed = [{}, { priority: 0 }].map((message) => readStoredHeader(storedAmqp(message, { topic })))
    expect(typed).toMatchObject([4, 0].map((value) => ({ messageType: MESSAGE_TYPE_PRIORITY, value })))
    expect(storeTransfer(encode({ priority: 9 }), CONTEXT)).toMatchObject({
      messageType: MESSAGE_TYPE_NORMAL,
      priority: 9,
      groupHash: undefined,
    })
  })

  test('only a delivery time in the future is a delay', () => {
    expect([0, 3600_000].map((ms) => readStoredHeader(storedAmqp(delayedBy(ms))))).toMatchObject([
      { messageType: MESSAGE_TYPE_NORMAL },
      { messageType: MESSAGE_TYPE_DELAY, value: NOW_MS + 3600_000 },
    ])
  })

  test.each([
    ['a ttl', { ttl: 500 }, 500],
    [
      'an expiry time, which takes precedence',
      { ttl: 500, absolute_expiry_time: new Date(NOW_MS + 400) },
      400,
    ],
    ['a ttl that includes the delay', { ttl: 500, ...delayedBy(300) }, 500],
    ['a ttl that ends during the delay', { ttl: 100, ...delayedBy(300) }, 301],
    ['an expiry time in the past', { absolute_expiry_time: new Date(1) }, 1],
  ])('a message expires by %s', (_, message, afterMs) => {
    const stored = storedAmqp(message)
    expect(outgoingOf(stored, 0).expiresAtMs).toBe(NOW_MS + afterMs)
    expect(expiresAtOf(stored)).toBe(NOW_MS + afterMs)
  })

  test('a ttl and an expiry time of 0 mean none', () => {
    expect(expiresAtOf(storedAmqp({ ttl: 0, absolute_expiry_time: new Date(0) }))).toBe(0)
  })

  test('only a JMS message id from the same container to the same address marks a resend', () => {
    const isResend = (id: string | number, context: Partial<TransferContext> = {}): boolean => {
      const [first, second] = [{}, { fallbackId: 'NEXT', ...context }].map((changes) =>
        readStoredHeader(storedAmqp({ message_id: id }, changes)),
      )
      return first?.identityA === second?.identityA || first?.identityB === second?.identityB
    }
    expect(isResend('ID:1')).toBe(true)
    expect([isResend('1'), isResend(1), isResend(`ID:${'1'.repeat(254)}`)]).toEqual([false, false, false])
    expect([isResend('ID:1', { containerId: 'b' }), isResend('ID:1', { address: 'b' })]).toEqual([
      false,
      false,
    ])
  })
})

describe('refusals', () => {
  test.each([
    ['', 'no sections'],
    ['a10161', 'expected described value'],
    ['005379 40', 'unknown or repeated'],
    ['005373 45 005370 45 005373 45', 'unknown or repeated'],
    ['005377 40 005375 a000', 'unknown or repeated'],
    ['005377 40 005377 40', 'unknown or repeated'],
    ['005375 a000 005376 45', 'unknown or repeated'],
    ['005375 a10161', 'cannot hold a value of type string'],
    ['005376 a000', 'cannot hold a value of type binary'],
    ['005377 a101ff', 'not valid UTF-8'],
    ['005377 a10561', 'unexpected end'],
    ['005377 c0 03 01 4040', 'larger than its elements'],
    ['005370 c0 04 01 a10161', 'expected boolean'],
    ['005374 45', 'expected map'],
    ['005374 c1 03 02 4040', 'name of an application property'],
  ])('the sections %j are refused: %s', (digits, reason) => {
    expect(refusalOf(hex(digits))).toMatch(new RegExp(`^BAD_REQUEST: .*${reason}`))
  })

  test('each part has a size limit', () => {
    const data = (...sizes: number[]): Buffer =>
      encode({ body: sections.data_sections(sizes.map((size) => Buffer.alloc(size))) })
    const properties = (count: number): Buffer =>
      encode({ application_properties: Object.fromEntries(Array.from({ length: count }, (_, i) => [i, i])) })
    expect([refusalOf(data(MESSAGE_BODY_BYTES_MAX)), refusalOf(properties(128))]).toEqual([
      undefined,
      undefined,
    ])
    const large = 'x'.repeat(16_384)
    const refused: [Buffer, string][] = [
      [data(MESSAGE_BODY_BYTES_MAX + 1), 'the body'],
      [data(MESSAGE_BODY_BYTES_MAX, 0), 'the body'],
      [properties(129), '128 application properties'],
      [encode({ application_properties: { large: large.repeat(4) } }), 'the application properties'],
      [encode({ message_annotations: { large } }), 'annotations'],
      [withoutHeader({ subject: large.slice(8_000), footer: { rest: large.slice(8_000) } }), 'footer'],
    ]
    for (const [bytes, part] of refused)
      expect(refusalOf(bytes)).toMatch(new RegExp(`^LIMIT_REACHED: .*${part}`))
  })

  test('a stack trace fits a property, and other protocols get the properties that fit theirs', () => {
    const bytes = encode({
      application_properties: { trace: `${'at frame '.repeat(7_000)}end`, kind: 'failure' },
    })
    const { stored } = storeTransfer(bytes, CONTEXT)
    expect(received(stored).application_properties.trace).toHaveLength(63_003)
    expect(JSON.stringify(grpcMessages.decode(grpcBytes(stored)).userProperties)).toBe('{"kind":"failure"}')
    expect(() => classicRecord(stored)).not.toThrow()
  })

  test('a delay is bounded and needs a topic, and LITE topics take no messages', () => {
    expect(refusalOf(encode(delayedBy(3600_001)))).toMatch(/at most 1 hours/)
    expect(refusalOf(encode(delayedBy(1)), { topic: undefined })).toMatch(/temporary/)
    expect(refusalOf(encode({ message_annotations: { 'x-opt-delivery-time': 'soon' } }))).toMatch(
      /not a number/,
    )
    expect(refusalOf(encode({}), { topic: { name: 'l', messageType: MESSAGE_TYPE_LITE } })).toMatch(/LITE/)
  })

  test('selectors read a message that an earlier release stored with an invalid annotation key', () => {
    const annotations = { ...delayedBy(5).message_annotations, 'x-later': 1 }
    const head = withoutHeader({ message_annotations: annotations, subject: 'kept' })
    const at = Buffer.from(head).indexOf('x-later')
    head.set([0xa1, 7, 0xff], at - 2)
    expect(refusalOf(head)).toMatch(/malformed/)
    const header = { isDurable: true, priority: undefined, ttlMs: undefined }
    expect(storedEnvelopeOf(header, head).properties.subject).toBe('kept')
  })

  test('a damaged message is refused, or else every protocol and every selector can read it', async () => {
    const selector = parseSelector(
      'JMSMessageID = JMSCorrelationID OR JMSTimestamp + JMSExpiration + JMSXGroupSeq + JMSPriority = x OR x = xa',
    )
    const byte = fc.oneof(
      fc.nat(255),
      fc.constantFrom(0, 0x40, 0x45, 0x72, 0x80, 0x82, 0x83, 0xa1, 0xc0, 0xff),
    )
    const damage = fc.array(fc.tuple(fc.nat(), byte), { minLength: 1, maxLength: 3 })
    const outcomes = { stored: 0, refused: 0 }
    await fc.assert(
      fc.property(anyMessage, damage, (message, changes) => {
        const bytes = withoutHeader({ ...delayedBy(5), ...message })
        for (const [at, value] of changes) bytes[at % bytes.length] = value
        destinationOf(bytes)
        if (refusalOf(bytes) !== undefined) {
          outcomes.refused++
          return
        }
        outcomes.stored++
        const { stored } = storeTransfer(bytes, CONTEXT)
        expect(grpcMessages.decode(grpcBytes(stored)).body).toEqual(classicRecord(stored).body)
        expect(refusalOf(outgoingOf(stored, 1).bytes)).toBeUndefined()
        selector.matches(stored)
      }),
      { numRuns: 2_000 },
    )
    expect(Math.min(outcomes.stored, outcomes.refused)).toBeGreaterThan(100)
  })
})
