/** A scripted broker stands for Apache RocketMQ here. test/migration has the real one. */
import { expect, test } from 'vitest'
import { marked, markOf, originalOf } from '../../../src/cli/migrate/marks.ts'
import { destinationOf, type OldBroker } from '../../../src/cli/migrate/old-cluster.ts'
import { findDelayed } from '../../../src/cli/migrate/old-delays.ts'
import { RequestCode } from '../../../src/remoting/codes.ts'
import { readRecord } from '../../../src/remoting/message/record-reader.ts'
import { recordOf } from './records.ts'

const OLD = { brokers: [], topics: new Set(['orders', 'a_b']), groups: new Set(['g', 'g_a']) }

test('pending messages are those after the delay offset or the checkpoint, once each and unless recalled', async () => {
  const timed = (UNIQ_KEY: string, TIMER_OUT_MS: string) => ({ UNIQ_KEY, TIMER_OUT_MS })
  const stored: Record<string, Record<string, string>[]> = {
    'SCHEDULE_TOPIC_XXXX 1': [{ UNIQ_KEY: 'delivered' }, { UNIQ_KEY: 'level' }],
    'rmq_sys_wheel_timer 0': [
      timed('past', '4000'),
      timed('rolled', '9000'),
      timed('recalled', '9000'),
      { ...timed('rolled', '9000'), TIMER_ROLL_TIMES: '1' },
      { ...timed('recall', '9000'), TIMER_DEL_UNIQKEY: 'orders+recalled' },
    ],
  }
  const of = ({ topic, queueId }) =>
    (stored[`${topic} ${queueId}`] ?? []).map((one, at) => recordOf(at, { REAL_TOPIC: 'orders', ...one }))
  const bodies = {
    [RequestCode.GET_BROKER_CONFIG]: Buffer.from('messageDelayLevel=1s 2m 1h\ntimerWheelEnable=true\n'),
    [RequestCode.GET_TIMER_CHECK_POINT]: Buffer.from('0000000000001388', 'hex'),
  }
  const peer = {
    name: 'broker-a',
    call: async ({ code }) => ({ body: bodies[code] }),
    json: async () => ({ offsetTable: { 2: 1 } }),
    range: async (queue) => ({ start: 0, end: of(queue).length }),
    read: (queue, { start }) => of(queue).slice(start),
  }
  const topics = new Map(
    ['SCHEDULE_TOPIC_XXXX', 'rmq_sys_wheel_timer'].map((name) => [name, { readQueueNums: 2 }]),
  )
  const notes: string[] = []
  const found = await findDelayed(OLD, { peer, topics } as unknown as OldBroker, {
    note: (text) => notes.push(text),
    read() {},
  })
  expect(found.map(({ offset, dueMs }) => [offset, dueMs])).toEqual([
    [1, 121_000],
    [3, 9_000],
  ])
  expect(notes).toEqual([expect.stringContaining('delay level 3')])
})

test('a mark counts only on an intact copy in its own topic', () => {
  const copy = readRecord(marked(originalOf(recordOf(0, { color: 'red' }), 'orders'), 'c/b/orders/0', 5))
  expect(markOf(copy, 'orders')).toMatchObject({ origin: 'c/b/orders/0', offset: 5 })
  expect(markOf(copy, 'other')).toBeUndefined()
  expect(markOf({ ...copy, reconsumeTimes: 1 }, 'orders')).toBeUndefined()
  expect(markOf({ ...copy, body: Buffer.from('x') }, 'orders')).toBeUndefined()
  expect(() => readRecord(copy.bytes.subarray(0, -1))).toThrow('truncated')
})

test('the retry topics of pop consumers lead to that of their group', () => {
  expect(['%RETRY%g_a', '%RETRY%g_a_b', '%RETRY%g_a+orders'].map((name) => destinationOf(OLD, name))).toEqual(
    [
      { topic: '%RETRY%g_a' },
      { topic: '%RETRY%g', firstTopic: 'a_b' },
      { topic: '%RETRY%g_a', firstTopic: 'orders' },
    ],
  )
})
