import { expect, test } from 'vitest'
import { differentSettings } from '../../../src/ops/migrate/broker-settings.ts'
import { marked, markOf, originalOf } from '../../../src/ops/migrate/marks.ts'
import { destinationOf } from '../../../src/ops/migrate/old-cluster.ts'
import { findDelayed } from '../../../src/ops/migrate/old-delays.ts'
import { findOpenTransactions } from '../../../src/ops/migrate/old-transactions.ts'
import { readRecord } from '../../../src/frontends/classic/message/record-reader.ts'
import { recordOf } from './records.ts'
import { scriptedBroker } from './scripted-broker.ts'

const OLD = { brokers: [], topics: new Set(['orders', 'a_b']), groups: new Set(['g', 'g_a']) }

test('pending messages are those after the delay offset or the checkpoint, once for each delay and unless recalled', async () => {
  const timed = (UNIQ_KEY: string, TIMER_OUT_MS: string) => ({ UNIQ_KEY, TIMER_OUT_MS })
  const stored: Record<string, Record<string, string>[]> = {
    'SCHEDULE_TOPIC_XXXX 1': [{ UNIQ_KEY: 'delivered' }, { UNIQ_KEY: 'level' }],
    'SCHEDULE_TOPIC_XXXX 2': [{ UNIQ_KEY: 'hidden' }],
    'rmq_sys_wheel_timer 0': [
      timed('past', '4000'),
      timed('rolled', '9000'),
      timed('recalled', '9000'),
      { ...timed('rolled', '9000'), TIMER_ROLL_TIMES: '1' },
      { ...timed('recall', '9000'), TIMER_DEL_UNIQKEY: 'orders+recalled' },
      timed('rolled', '20000'),
    ],
  }
  const notes: string[] = []
  const found = await findDelayed(OLD, scriptedBroker(stored), {
    obstacle: ({ text }) => notes.push(text),
    read() {},
  })
  expect(found.map(({ offset, dueMs }) => [offset, dueMs])).toEqual([
    [1, 121_000],
    [3, 9_000],
    [5, 20_000],
  ])
  expect(notes).toEqual([expect.stringContaining('delay level 3')])
})

test('a popped message is an obstacle until it is acknowledged or has moved to a retry topic', async () => {
  const REAL_TOPIC = 'rmq_sys_REVIVE_LOG_old'
  const pop = (TAGS: string, fields: object) => ({
    REAL_TOPIC,
    TAGS,
    TIMER_OUT_MS: '9000',
    body: JSON.stringify({ c: 'g', t: 'orders', q: 0, so: 10, pt: 1_000, it: 8_000, n: 1, bm: 0, ...fields }),
  })
  const stored = {
    'rmq_sys_wheel_timer 0': [
      pop('ack', { ao: 12 }),
      pop('ck', { pt: 52_000 }),
      pop('ck', { t: 'unselected' }),
    ],
    [`${REAL_TOPIC} 1`]: [
      pop('ck', { so: 0 }),
      pop('ck', { n: 4, bm: 1, d: [0, 2, 4, 6] }),
      pop('bAck', { aol: [14] }),
    ],
  }
  const texts: string[] = []
  await findDelayed(OLD, scriptedBroker(stored, { [`${REAL_TOPIC} 1`]: 0 }), {
    obstacle: ({ text }) => texts.push(text),
    read() {},
  })
  expect(texts).toEqual([expect.stringMatching(/"g" has 2 popped messages .* after 1970-01-01T00:01:00/)])
})

test('a half message without an operation record is an obstacle', async () => {
  const stored = {
    'RMQ_SYS_TRANS_HALF_TOPIC 0': [
      {},
      {},
      {},
      { TRAN_PREPARED_QUEUE_OFFSET: '0' },
      { REAL_TOPIC: 'unselected' },
    ],
    'RMQ_SYS_TRANS_OP_HALF_TOPIC 0': [{ body: '0,1,' }],
  }
  expect(await findOpenTransactions(OLD, scriptedBroker(stored))).toEqual([
    { kind: 'transactions', text: expect.stringContaining('1 open transaction:') },
  ])
})

test('other delay levels and a raised limit are obstacles, and another notation is none', () => {
  const target = scriptedBroker({})
  const names = (config: Record<string, string>) =>
    differentSettings({ ...target, config: new Map(Object.entries(config)) }, target).map(
      ({ text }) => text.split(' ')[0],
    )
  expect(names({ messageDelayLevel: '1s 120s 60m', transactionCheckMax: '15' })).toEqual([])
  expect(names({ messageDelayLevel: '1s 3m 1h', transactionCheckMax: '99' })).toEqual([
    'transactionCheckMax',
    'messageDelayLevel',
  ])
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
