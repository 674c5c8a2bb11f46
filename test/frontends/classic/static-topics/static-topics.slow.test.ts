import { expect, test } from 'vitest'
import { encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import {
  LOGICAL_BROKER,
  mappingDetailOf,
  parseMapping,
} from '../../../../src/frontends/classic/static-topics/mapping-bodies.ts'
import { ConsumerHarness } from '../consumer/harness.ts'

const MAPPING = { epoch: 7, totalQueues: 4, logicalIds: [3, 1] }

/** Topic `t` holds the logical queues 3 and 1 of four. */
async function start(): Promise<ConsumerHarness> {
  const group = await ConsumerHarness.start()
  await group.sim.finish(group.sim.broker.classic.setQueueMapping('t', MAPPING))
  return group
}

test('a mapping is read as it is written, and one that moves a queue is refused', () => {
  const detail = mappingDetailOf('t', 'a', MAPPING)
  const parse = (changes: object): unknown => parseMapping(encodeFastjson({ ...detail, ...changes }), 'a')
  const item = { bname: 'a', queueId: 0 }
  expect(parse({})).toEqual(MAPPING)
  expect(parse({ hostedQueues: new Map([[2, [item]]]) })).toMatchObject({ logicalIds: [2] })
  expect(() => parse({ hostedQueues: { 0: [{ ...item, bname: 'b' }, item] } })).toThrow(/cannot move/)
  expect(() => parse({ hostedQueues: { 0: [item], 1: [item] } })).toThrow(/queue 1 has no logical id/)
  expect(() => parse({ totalQueues: 3 })).toThrow(/below 3/)
  expect(() => parse({ totalQueues: 2 ** 20 })).toThrow(/at most 16384/)
  expect(() => parse({ bname: 'b' })).toThrow(/another broker group/)
})

test('a static topic grows only with its mapping, whose queues never move', async () => {
  const { sim } = await start()
  const set = (changes: object): Promise<void> =>
    sim.finish(sim.broker.classic.setQueueMapping('t', { ...MAPPING, ...changes }))
  for (const counts of [{ queueCount: 3 }, { queueCount: 0, writeQueueCount: 1 }]) {
    await expect(sim.finish(sim.admin.updateTopic({ name: 't', ...counts }))).rejects.toThrow(/is static/)
  }
  await expect(set({ logicalIds: [1, 3] })).rejects.toThrow(/not removed or moved/)
  await expect(set({ logicalIds: [3] })).rejects.toThrow(/not removed or moved/)
  await expect(set({ epoch: 6 })).rejects.toThrow(/older/)
  await set({ epoch: 8, totalQueues: 5, logicalIds: [3, 1, 4] })
  expect(sim.broker.machine.topic('t')?.queues).toHaveLength(3)
})

test('locks and assignments name logical queues', async () => {
  const group = await start()
  const names = { topic: 't', consumerGroup: 'g', clientId: 'a' }
  const mqSet = [{ topic: 't', brokerName: LOGICAL_BROKER, queueId: 3 }]
  const locked = await group.ask({
    code: RequestCode.LOCK_BATCH_MQ,
    body: encodeFastjson({ ...names, mqSet }),
  })
  expect(JSON.parse(locked.body.toString())).toEqual({ lockOKMQSet: mqSet })
  const { machine } = group.sim.broker
  expect([...(machine.group('g')?.classic?.locks.keys() ?? [])]).toEqual([machine.topic('t')?.queues[0]])
  const body = encodeFastjson({ ...names, messageModel: 'BROADCASTING' })
  const assigned = await group.ask({ code: RequestCode.QUERY_ASSIGNMENT, body })
  expect(assigned.body.toString().split(LOGICAL_BROKER)).toHaveLength(1 + MAPPING.totalQueues)
})
