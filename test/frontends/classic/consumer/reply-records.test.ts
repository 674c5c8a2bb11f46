/** A follower must build the answer that the leader would have sent. */
import { expect, test } from 'vitest'
import { NEVER_ABORTED } from '../../../../src/base/signal.ts'
import { bodyOf } from '../../../../src/frontends/classic/codec/command.ts'
import {
  encodeRecords,
  recordResolver,
  referToRecords,
} from '../../../../src/frontends/classic/consumer/reply-records.ts'
import { addressBytes } from '../../../../src/frontends/classic/message/address.ts'
import { storedOne } from '../message/classic-messages.ts'

const records = [0, 1, 2].map((at) => ({
  position: at,
  stored: storedOne({ KEYS: `k${at}` }),
  queueId: 3,
  queueOffset: 10 + at,
  commitLogOffset: (1n << 62n) + 0xffff_fff0n + BigInt(at),
  arrivedAtMs: 5_000,
  ...(at === 1 && { topic: 'retries', reconsumeTimes: 2, popReceipt: 'receipt' }),
}))
const answer = {
  topic: 'orders',
  storeAddress: addressBytes('192.0.2.1', 10_911),
  bytesMax: 1 << 20,
  records,
}
const context = {
  cluster: 'east',
  deliveries: {
    refer: (messages) => ({
      anchor: { index: 1, term: 1, headerCrc: 0 },
      ranges: messages.map(({ position, stored }) => ({ position, size: stored.length })),
    }),
    resolve: async ({ ranges }, _group, _signal, build) =>
      build(ranges.map(({ position }) => records[position].stored)),
  },
}
const resolve = (reply) =>
  recordResolver(context).resolve({ fields: { consumerGroup: 'g' } }, reply, NEVER_ABORTED)

test('a member that does not ask for references gets none', () => {
  expect(referToRecords(context, {}, answer)).toBeUndefined()
})

test('an answer without references passes unchanged', async () => {
  for (const reply of [{ code: 19 }, { code: 0, ...encodeRecords(context, answer) }])
    expect(await resolve(reply)).toBe(reply)
})

test('references become the records that fit, at least one, and the client continues after them', async () => {
  const { body } = encodeRecords(context, answer)
  const allBytes = Buffer.concat(body).length
  for (const [bytesMax, count] of [
    [allBytes, 3],
    [allBytes - 1, 2],
    [1, 1],
  ]) {
    const content = referToRecords(context, { acceptsReferences: true }, { ...answer, bytesMax })
    const reply = await resolve({ code: 0, fields: { nextBeginOffset: 13, maxOffset: 20 }, ...content })
    expect(reply).toMatchObject({
      code: 0,
      remark: 'FOUND',
      fields: { nextBeginOffset: 10 + count, maxOffset: 20 },
    })
    expect(bodyOf(reply)).toEqual(Buffer.concat(body.slice(0, count)))
  }
})
