import { expect, test } from 'vitest'
import { pullHandlers } from '../../../../src/frontends/classic/consumer/pull.ts'
import { encodeRecords } from '../../../../src/frontends/classic/consumer/reply-records.ts'
import { addressBytes } from '../../../../src/messaging/classic/message/address.ts'
import { storedOne } from '../message/classic-messages.ts'

test('a pull is answered with the records that fit, at least one, and the client continues after them', () => {
  const messages = [0, 1, 2].map((at) => ({
    stored: storedOne({ KEYS: `k${at}` }),
    queueId: 3,
    offset: 10 + at,
    token: BigInt(at),
    arrivedAtMs: 5_000,
  }))
  const storeAddress = addressBytes('192.0.2.1', 10_911)
  const pulled = {
    status: 'read',
    topic: 'orders',
    storeAddress,
    nextOffset: 13,
    minOffset: 0,
    maxOffset: 20,
    messages,
  } as const
  const [handler] = pullHandlers({ cluster: 'east', messaging: {} } as never)
  const records = encodeRecords('east', pulled, 1 << 20)
  const allBytes = Buffer.concat(records).length
  for (const [bytesMax, count] of [
    [allBytes, 3],
    [allBytes - 1, 2],
    [1, 1],
  ] as const) {
    expect(handler?.encode(pulled, { offset: 10, bytesMax } as never)).toMatchObject({
      code: 0,
      remark: 'FOUND',
      fields: { nextBeginOffset: 10 + count, maxOffset: 20 },
      body: records.slice(0, count),
    })
  }
})
