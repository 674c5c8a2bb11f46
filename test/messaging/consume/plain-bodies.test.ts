import { deflateSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { deliveredMessage } from '../../../src/frontends/grpc/receive/deliver-message.ts'
import { withPlainBodies } from '../../../src/messaging/consume/plain-bodies.ts'
import type { Message } from '../../../src/rpc/generated/apache-definition.ts'
import { storedOne } from '../../frontends/classic/message/classic-messages.ts'
import { v2 } from '../../frontends/grpc/support/facade-world.ts'

const DELIVERY = {
  queueId: 1,
  offset: 1,
  attempt: 1,
  receiptHandle: null,
  storeHost: 'host',
  deadLetterTopic: null,
}

async function delivered(stored: Uint8Array): Promise<Buffer> {
  const [plain] = await withPlainBodies([{ stored }])
  return Buffer.from(deliveredMessage({ ...DELIVERY, stored: plain?.stored ?? stored }))
}

test('a gRPC consumer gets a classic message whole, without its classic part', async () => {
  const properties = { TAGS: 'paid', KEYS: 'k1 k2', WAIT: 'true', size: 'L' }
  const bytes = await delivered(storedOne(properties, { sysFlag: 0x301, body: deflateSync('plain') }))
  const message = v2<Message>('Message').decode(bytes)
  expect(message).toMatchObject({
    topic: { name: 'orders' },
    body: Buffer.from('plain'),
    systemProperties: {
      tag: 'paid',
      keys: ['k1', 'k2'],
      messageId: 'ID1',
      bornHost: '10.1.2.3',
      bodyEncoding: 1,
    },
  })
  expect(message.userProperties).toEqual({ size: 'L' })
  expect([bytes.includes('WAIT'), bytes.includes('shop')]).toEqual([false, false])
})

test('a body that cannot be decompressed is delivered as sent, and marked', async () => {
  const bytes = await delivered(storedOne({}, { sysFlag: 0x201, body: Buffer.from('corrupt') }))
  expect(v2<Message>('Message').decode(bytes)).toMatchObject({
    body: Buffer.from('corrupt'),
    userProperties: { DLEDGER_BODY_ENCODING: 'zstd' },
  })
})

test('a reply ends before the message that would exceed its size once decompressed', async () => {
  const stored = storedOne({}, { sysFlag: 1, body: deflateSync(Buffer.alloc(3 << 20)) })
  const fitting = await withPlainBodies([0, 1, 2, 3].map((offset) => ({ stored, offset })))
  expect(fitting.map(({ offset }) => offset)).toEqual([0, 1])
})

test('bodies that expand beyond the limit end a reply, although they are delivered small', async () => {
  const stored = storedOne({}, { sysFlag: 1, body: deflateSync(Buffer.alloc(5 << 20)) })
  expect(await withPlainBodies(Array.from({ length: 32 }, () => ({ stored })))).toHaveLength(2)
})

test('a body expands beyond the default receive limit of gRPC clients only under a raised limit', async () => {
  const stored = storedOne({}, { sysFlag: 1, body: deflateSync(Buffer.alloc(5 << 20)) })
  const [usual] = await withPlainBodies([{ stored }])
  const [raised] = await withPlainBodies([{ stored }], 8 << 20)
  expect(usual?.stored.length).toBe(stored.length)
  expect(raised?.stored.length).toBeGreaterThan(5 << 20)
})
