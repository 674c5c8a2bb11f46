import { readFileSync } from 'node:fs'
import { crc32, deflateSync, gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { retryMessage } from '../../../../src/broker/classic/retry-message.ts'
import { encodeRecord, type RecordSource } from '../../../../src/frontends/classic/message/record.ts'
import { addressBytes, offsetMessageId } from '../../../../src/messaging/classic/message/address.ts'
import { SENT_PROPERTIES_BYTES_MAX } from '../../../../src/messaging/classic/message/format.ts'
import { cutSendRequest } from '../../../../src/messaging/send/cut-message.ts'
import type { Draft } from '../../../../src/rpc/draft.ts'
import type { Message } from '../../../../src/rpc/generated/apache-definition.ts'
import { sendBytes } from '../../grpc/support/facade-world.ts'
import { type DecodedRecord, decodeRecord, NOW_MS, storedOne } from './classic-messages.ts'
import * as fc from 'fast-check'

const ADDED = { CLUSTER: 'east', MSG_REGION: 'DefaultRegion', TRACE_ON: 'true' }

function read(stored: Uint8Array, rest: Partial<RecordSource> = {}): DecodedRecord {
  const storeAddress = addressBytes('192.0.2.1', 10_911)
  const place = { topic: 'orders', queueId: 3, queueOffset: 2 ** 40, commitLogOffset: (1n << 62n) + 5n }
  return decodeRecord(encodeRecord({ stored, storeAddress, cluster: 'east', ...place, ...rest }))
}

function grpcStored({ systemProperties, ...rest }: Draft<Message>): Buffer {
  const message = {
    topic: { name: 'orders' },
    body: Buffer.from('body'),
    systemProperties: { messageId: 'ID2', ...systemProperties },
    ...rest,
  }
  return Buffer.concat(cutSendRequest(sendBytes(message), 'client', NOW_MS).messages)
}

describe('a classic message', () => {
  const text = fc
    .string({ unit: 'binary', minLength: 1, maxLength: 200 })
    .filter((s) => !s.includes('\u0001') && !s.includes('\u0002'))
  const name = fc.oneof(
    text,
    fc.constantFrom('TAGS', 'KEYS', 'WAIT', 'TTL', '__SHARDINGKEY', 'TRACE_CONTEXT'),
  )
  const value = fc.oneof(text, fc.string({ unit: fc.constantFrom('a', ' '), minLength: 1 }))

  test('of format level 8 stays readable', () => {
    const stored = readFileSync(new URL('../../../formats/classic-message-1.bin', import.meta.url))
    expect(read(stored)).toMatchObject({
      flag: -7,
      reconsumeTimes: 2,
      properties: { UNIQ_KEY: 'ID1', TAGS: 'paid', KEYS: 'k1 k2', CORRELATION_ID: 'c', size: 'L' },
    })
  })

  test('is read as it was sent', async () => {
    const messages = fc.record({
      properties: fc.dictionary(name, value, { maxKeys: 12 }),
      body: fc.uint8Array({ maxLength: 300 }),
      flag: fc.integer(),
      sysFlag: fc.constantFrom(0, 1, 2, 0x101, 0x201, 0x301),
      reconsumeTimes: fc.nat(),
      bornMs: fc.integer({ min: 0, max: 2 ** 45 }),
      bornHost: fc.oneof(fc.ipV4(), fc.ipV6()),
    })
    await fc.assert(
      fc.property(messages, ({ properties, bornHost, body, sysFlag, ...sent }) => {
        const bornAddress = addressBytes(bornHost, 50_000)
        const record = read(storedOne(properties, { ...sent, body, sysFlag, bornHost, bornAddress }))
        expect(record.properties).toEqual({ UNIQ_KEY: 'ID1', ...properties, ...ADDED })
        expect(record).toMatchObject({
          ...sent,
          magic: -626_843_481,
          body: Buffer.from(body),
          bodyCrc: crc32(body) & 0x7fff_ffff,
          sysFlag: sysFlag | (bornAddress.length === 20 ? 0x10 : 0),
          bornAddress,
          storedMs: NOW_MS,
          topic: 'orders',
          queueId: 3,
          queueOffset: 2 ** 40,
          commitLogOffset: (1n << 62n) + 5n,
        })
      }),
    )
  })

  test('keeps the largest properties also as a dead letter with the longest names', () => {
    const UNIQ_KEY = 'i'.repeat(256)
    const big = 'v'.repeat(SENT_PROPERTIES_BYTES_MAX - 271)
    const stored = storedOne({ UNIQ_KEY, big }, { topic: 't'.repeat(127) })
    const { properties } = read(stored, { topic: '%DLQ%group', cluster: 'c'.repeat(255) })
    expect(properties).toMatchObject({ big, ORIGIN_MESSAGE_ID: UNIQ_KEY, TRACE_ON: 'true' })
  })

  test('names its first topic, its id and its count as a retry', () => {
    const record = read(retryMessage(storedOne(), 4), { topic: '%RETRY%billing' })
    expect(record).toMatchObject({ topic: '%RETRY%billing', reconsumeTimes: 4 })
    expect(record.properties).toMatchObject({ RETRY_TOPIC: 'orders', ORIGIN_MESSAGE_ID: 'ID1' })
  })

  test('keeps the origin of a retry that an earlier version stored without one', () => {
    const again = retryMessage(retryMessage(storedOne(), 1), 2, 77n)
    expect(read(again, { topic: '%DLQ%billing' }).properties['ORIGIN_MESSAGE_ID']).toBe('ID1')
  })

  test('has version 2 in a topic whose length does not fit a signed byte', () => {
    const topic = `%RETRY%${'g'.repeat(120)}+${'t'.repeat(127)}`
    expect(read(storedOne(), { topic })).toMatchObject({ magic: -626_843_477, topic })
  })

  test('is marked as a half message only while its transaction is open', () => {
    const stored = storedOne({ TRAN_MSG: 'true', PGROUP: 'shop' }, { sysFlag: 4 })
    expect(read(stored, { isHalf: true })).toMatchObject({ sysFlag: 0, properties: { TRAN_MSG: 'true' } })
    expect(read(stored).sysFlag).toBe(8)
    expect(read(stored).properties).toEqual({
      UNIQ_KEY: 'ID1',
      PGROUP: 'shop',
      __transactionId__: 'ID1',
      ...ADDED,
    })
  })
})

describe('a gRPC message', () => {
  test('has its system properties under the classic names', () => {
    const systemProperties = {
      tag: 'paid',
      keys: ['k1', 'k2'],
      messageGroup: 'g',
      traceContext: 'trace',
      bornHost: '10.0.0.9',
      bornTimestamp: { seconds: 17, nanos: 5_000_000 },
    }
    const record = read(grpcStored({ systemProperties, userProperties: { größe: 'L' } }))
    expect(record).toMatchObject({ bornMs: 17_005, bornAddress: addressBytes('10.0.0.9', 0), sysFlag: 0 })
    expect(record.properties).toEqual({
      größe: 'L',
      TAGS: 'paid',
      KEYS: 'k1 k2',
      UNIQ_KEY: 'ID2',
      __SHARDINGKEY: 'g',
      TRACE_CONTEXT: 'trace',
      __BORNHOST: '10.0.0.9',
      ...ADDED,
    })
  })

  test('cannot add a property through a separator in its id', () => {
    const { properties } = read(grpcStored({ systemProperties: { messageId: 'a\u0002PGROUP\u0001x' } }))
    expect(properties).toEqual({ UNIQ_KEY: 'a?PGROUP\u0001x', ...ADDED })
  })

  test.each([gzipSync, deflateSync])('is decompressed (%#)', (compress) => {
    const record = read(grpcStored({ systemProperties: { bodyEncoding: 2 }, body: compress('plain') }))
    expect(record).toMatchObject({ body: Buffer.from('plain'), bodyCrc: crc32('plain') & 0x7fff_ffff })
  })

  test.each([Buffer.from('corrupt'), gzipSync(Buffer.alloc(40 << 20))])(
    'is delivered as sent, and marked, if it cannot be decompressed (%#)',
    (body) => {
      const record = read(grpcStored({ systemProperties: { bodyEncoding: 2 }, body }))
      expect(record.body.equals(body)).toBe(true)
      expect(record.properties['DLEDGER_BODY_ENCODING']).toBe('gzip')
    },
  )
})

test.each([
  ['192.0.2.1', 'C0000201'],
  ['::ffff:192.0.2.1', 'C0000201'],
  ['[2001:db8::1]', '20010DB8000000000000000000000001'],
  ['fe80::%eth0', 'FE800000000000000000000000000000'],
  ['broker.example', '00000000'],
])('the offset message id holds the address of %s', (host, hex) => {
  expect(offsetMessageId(addressBytes(host, 10_911), 258n)).toBe(`${hex}00002A9F0000000000000102`)
})
