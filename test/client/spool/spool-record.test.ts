/** The file format of a spooled send. */
import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeRecord, encodeRecord } from '../../../src/client/spool/spool-record.ts'

const text = fc.string({ unit: 'binary' })
const message = fc.record(
  {
    messageId: text,
    body: fc.uint8Array({ minLength: 1 }).map((bytes) => Buffer.from(bytes)),
    bornMs: fc.nat(),
    tag: text,
    keys: fc.array(text),
    properties: fc.dictionary(fc.stringMatching(/^[a-z]+$/), text),
    messageGroup: text,
    deliverAtMs: fc.nat(),
    priority: fc.nat(),
  },
  { requiredKeys: ['messageId', 'body', 'bornMs'] },
)
const sends = fc.record({
  clientId: text,
  topic: text,
  messages: fc.array(message, { minLength: 1, maxLength: 3 }),
})

test('a send survives encoding, and any flipped bit or truncation is detected', async () => {
  await fc.assert(
    fc.property(sends, fc.nat(), (send, position) => {
      const record = encodeRecord(send)
      expect(decodeRecord(record)).toEqual(send)
      const at = (position >> 3) % record.byteLength
      expect(decodeRecord(record.subarray(0, at))).toBeUndefined()
      record.writeUInt8(record.readUInt8(at) ^ (1 << (position & 7)), at)
      expect(decodeRecord(record)).toBeUndefined()
    }),
  )
})

test('a file of version 1 stays readable', () => {
  const record = readFileSync(new URL('../../formats/spool-1.pending', import.meta.url))
  const fields = { tag: 'paid', keys: ['k'], properties: { region: 'eu' }, messageGroup: 'g' }
  expect(decodeRecord(record)).toEqual({
    clientId: 'shop',
    topic: 'orders',
    messages: [
      { messageId: 'M1', bornMs: 1, body: Buffer.from('first'), ...fields },
      { messageId: 'M2', bornMs: 2, body: Buffer.from([0xff, 0xfe]), deliverAtMs: 3 },
      { messageId: 'M3', bornMs: 4, body: Buffer.from('third'), priority: 5 },
    ],
  })
})
