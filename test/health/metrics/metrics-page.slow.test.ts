import { afterEach, expect, test, vi } from 'vitest'
import { Activity } from '../../../src/base/tasks/activity.ts'
import { DISK_LOOKUPS_MAX } from '../../../src/health/metrics/lag-ages.ts'
import { MetricsPage } from '../../../src/health/metrics/metrics-page.ts'
import { Prng } from '../../../src/base/prng.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { parseTransactionId } from '../../../src/broker/machine/transaction/transaction-id.ts'
import { RequestMeter } from '../../../src/observe/request-meter.ts'
import { Page } from '../../support/metrics-page.ts'
import {
  delayed,
  groupRequest,
  half,
  message,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import { storedFor } from '../../support/stored.ts'

const IN = 'rocketmq_messages_in_total'
const OUT = 'rocketmq_messages_out_total'
const DEAD = 'rocketmq_send_to_dlq_messages_total'
const LAG = 'rocketmq_consumer_lag_messages'
const LAG_MS = 'rocketmq_consumer_lag_latency_milliseconds'
const QUEUEING_MS = 'rocketmq_consumer_queueing_latency_milliseconds'

let sim: SimBroker
let metrics: MetricsPage

afterEach(() => sim.broker.close())

async function start(options: SimBrokerOptions, ...topics: string[]): Promise<void> {
  sim = await SimBroker.start(options)
  metrics = new MetricsPage({
    identity: { cluster: 'c', group: 'broker-a', id: 1 },
    broker: sim.broker,
    log: sim.log,
    requests: new RequestMeter(),
    clients: () => [],
    ownFamilies: () => [],
    activity: new Activity(sim.clock),
    clock: sim.clock,
  })
  await sim.finish(Promise.all(topics.map((topic) => sim.admin.createTopic(topic, 127, 1))))
}

async function restart(): Promise<void> {
  sim.crash(new Prng(1))
  await start({ after: sim })
}

/** The simulated clock stands still meanwhile. */
async function scrape(): Promise<Page> {
  return new Page(await metrics.render())
}

/** Returns the store time. */
async function sendNow(topic: string, body: string): Promise<number> {
  const now = sim.broker.storeTime()
  await sim.finish(sim.broker.operations.send(message(topic, body, '', now)))
  return now
}

function subscribe(group: string, ...topics: string[]): Promise<void> {
  return sim.finish(sim.broker.operations.contact(group, topics, 'client'))
}

function pullRequest(topic: string): Parameters<SimBroker['broker']['classic']['pull']>[0] {
  const { signal } = new AbortController()
  return {
    group: 'g',
    topic,
    queueId: 0,
    offset: 0,
    filter: ALL_MESSAGES,
    messagesMax: 32,
    pollUntilMono: 0,
    signal,
  }
}

test('a send is counted once with its size, by either protocol, and a repeated one is not', async () => {
  await start({}, 't')
  expect((await scrape()).select(IN)).toEqual([
    {
      name: IN,
      labels: {
        cluster: 'c',
        group: 'broker-a',
        peer_id: '1',
        node_type: 'broker',
        node_id: 'broker-a',
        topic: 't',
        message_type: 'normal',
        is_system: 'false',
      },
      value: 0,
    },
  ])
  await sim.send('t', ['a', 'b', 'a'])
  await sim.finish(sim.broker.classic.send({ ...message('t', 'c'), queueId: 0 }))
  await sim.finish(sim.broker.classic.send({ ...message('t', 'c'), queueId: 0 }))
  const page = await scrape()
  expect(page.sum(IN)).toBe(3)
  expect(page.sum('rocketmq_throughput_in_total')).toBe(3 * message('t', 'a').bytes)
  expect(page.by('le', 'rocketmq_message_size_bucket')).toEqual(
    Object.fromEntries(
      ['1024', '4096', '524288', '1048576', '2097152', '4194304', '+Inf'].map((le) => [le, 3]),
    ),
  )
})

test('a replay of the log counts nothing, and restores the gauges', async () => {
  await start({}, 't')
  await subscribe('g', 't')
  await sim.send('t', ['a', 'b'])
  await sim.finish(sim.broker.operations.send(half('t', 'h')))
  await sim.finish(sim.broker.operations.send(delayed('t', 'd', sim.broker.now() + 3_600_000)))
  for (const waitMs of [0, 5_000]) {
    await sim.run(waitMs, 500)
    await restart()
    const page = await scrape()
    expect(
      [IN, LAG, 'rocketmq_half_messages', 'rocketmq_timing_messages'].map((name) => page.sum(name)),
    ).toEqual([0, 2, 1, 1])
  }
  await sim.send('t', ['c'])
  expect((await scrape()).sum(IN)).toBe(1)
})

test('deliveries, retries and dead letters are counted by group and topic', async () => {
  await start({}, 't')
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 2)))
  await sim.send('t', ['a'])
  for (let attempt = 1; attempt <= 2; attempt++) {
    expect(await sim.finish(sim.receive({ invisibleMs: 1_000 }))).toHaveLength(1)
    await sim.run(2_000, 100)
  }
  const page = await scrape()
  expect(page.by('is_retry', OUT)).toEqual({ false: 1, true: 1 })
  expect(page.sum('rocketmq_throughput_out_total')).toBe(2 * message('t', 'a').bytes)
  expect(page.sum(DEAD, { topic: 't', consumer_group: 'g' })).toBe(1)
  expect([page.sum(IN), page.sum(LAG)]).toEqual([1, 0])
})

test('pulls, retries and dead letters of a classic group are counted', async () => {
  await start({}, 'orders')
  const { classic } = sim.broker
  const stored = storedFor({ messageId: 'a' }, {}, 'a')
  await sim.finish(
    classic.send({ ...message('orders', 'a'), messages: [stored], bytes: stored.byteLength, queueId: 0 }),
  )
  const token = (await sim.finish(classic.pull(pullRequest('orders')))).messages[0]?.token ?? -1n
  const back = { group: 'g', token, delayLevelsMs: [100], maxReconsumeTimes: 2 }
  await sim.finish(classic.sendBack({ ...back, requestKey: requestKey(), delayLevel: 1 }))
  await sim.run(500)
  await sim.finish(classic.pull(pullRequest('%RETRY%g')))
  const dead = { ...back, requestKey: requestKey(), delayLevel: -1 }
  for (let repeat = 0; repeat < 2; repeat++) await sim.finish(classic.sendBack(dead))
  await sim.finish(classic.pull({ ...pullRequest('orders'), group: 'tool', isDetached: true }))
  const page = await scrape()
  expect(page.sum(OUT, { topic: 'orders', consumer_group: 'g', is_retry: 'false' })).toBe(1)
  expect(page.sum(OUT, { topic: '%RETRY%g', is_retry: 'true' })).toBe(1)
  expect(page.by('consumer_group', OUT)).toEqual({ g: 2, '(other)': 1 })
  expect(page.sum(DEAD, { topic: 'orders' })).toBe(1)
  expect(page.sum(LAG, { topic: '%RETRY%g', is_retry: 'true' })).toBe(1)
  expect(page.sum(IN)).toBe(1)
})

test('lag is ready plus in flight, and its ages are those of the oldest messages', async () => {
  await start({}, 't')
  const first = await sendNow('t', 'a')
  await sim.run(3_000, 500)
  const second = await sendNow('t', 'b')
  await sendNow('t', 'c')
  const [held] = await sim.finish(sim.receive({ messagesMax: 1 }))
  for (const waitMs of [0, 2_000]) {
    await sim.run(waitMs, 500)
    const page = await scrape()
    const now = sim.broker.storeTime()
    const names = [
      LAG,
      'rocketmq_consumer_ready_messages',
      'rocketmq_consumer_inflight_messages',
      LAG_MS,
      QUEUEING_MS,
    ]
    expect(names.map((name) => page.sum(name))).toEqual([3, 2, 1, now - first, now - second])
  }
  const receipts = [held, ...(await sim.finish(sim.receive()))].map((one) => one?.receipt)
  await sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
  const page = await scrape()
  expect([LAG, LAG_MS, QUEUEING_MS].map((name) => page.sum(name))).toEqual([0, 0, 0])
})

test('the lag of a pull consumer follows its stored offset, although it announced its subscription', async () => {
  await start({}, 't')
  await subscribe('g', 't')
  await sim.send('t', ['a', 'b', 'c'])
  const place = { group: 'g', topic: 't', queueId: 0, offset: 2 }
  await sim.finish(sim.broker.queueReads.updateOffset({ ...place, requestKey: requestKey() }))
  expect((await scrape()).sum(LAG)).toBe(1)
})

test('a scrape reads a bounded number of ages from disk, and none again while nothing moves', async () => {
  const topics = Array.from({ length: DISK_LOOKUPS_MAX + 10 }, (_, n) => `t${n}`)
  await start({}, ...topics)
  await subscribe('g', ...topics)
  await sim.finish(Promise.all(topics.map((topic) => sim.broker.operations.send(message(topic, 'a')))))
  vi.spyOn(sim.log.bytes, 'cachedNoCopy').mockReturnValue(undefined)
  const reads = vi.spyOn(sim.broker.reader, 'read')
  for (const count of [DISK_LOOKUPS_MAX, topics.length, topics.length]) {
    const page = await scrape()
    expect(page.select(LAG_MS)).toHaveLength(count)
    expect(page.sum(LAG)).toBe(topics.length)
    expect(reads).toHaveBeenCalledTimes(count)
  }
})

test('a hung disk read does not hang the page, and is not started again', async () => {
  await start({}, 't')
  await subscribe('g', 't')
  await sim.send('t', ['a'])
  vi.spyOn(sim.log.bytes, 'cachedNoCopy').mockReturnValue(undefined)
  const reads = vi.spyOn(sim.log.bytes, 'read').mockReturnValue(new Promise(() => undefined))
  for (let scrapes = 0; scrapes < 2; scrapes++) {
    const page = await sim.finish(scrape())
    expect([page.sum(LAG), page.sum(LAG_MS)]).toEqual([1, undefined])
  }
  expect(reads).toHaveBeenCalledTimes(1)
})

test('transactions and timers are counted when they begin and end', async () => {
  await start({}, 't')
  const { operations } = sim.broker
  const open = await sim.finish(Promise.all(['a', 'b', 'c'].map((body) => operations.send(half('t', body)))))
  await sim.finish(operations.send(delayed('t', 'soon', sim.broker.now() + 1_000)))
  await sim.finish(operations.send(delayed('t', 'late', sim.broker.now() + 120_000)))
  await sim.run(6_000, 500)
  for (const [at, resolution] of [
    [0, 'commit'],
    [0, 'commit'],
    [1, 'rollback'],
  ] as const) {
    const id = parseTransactionId(open[at]?.[0]?.transactionId ?? '')
    if (id === undefined) throw new Error('a half message has a transaction id')
    await sim.finish(operations.endTransaction({ topic: 't', id, resolution }))
  }
  const page = await scrape()
  expect(page.by('message_type', IN)).toEqual({ normal: 0, transaction: 3, delay: 2 })
  const names = [
    'half_messages',
    'commit_messages_total',
    'rollback_messages_total',
    'timing_messages',
    'timer_enqueue_total',
    'timer_dequeue_total',
  ]
  expect(names.map((name) => page.sum(`rocketmq_${name}`, { topic: 't' }))).toEqual([1, 1, 1, 1, 2, 1])
  expect(page.by('le', 'rocketmq_finish_message_latency_milliseconds_bucket')).toMatchObject({ 5: 0, 60: 2 })
  expect(page.by('le', 'rocketmq_delay_message_latency_seconds_bucket')).toMatchObject({ 60: 1, 600: 2 })
})

test('beyond the limit totals stay right, and a deletion removes series and frees their place', async () => {
  await start({ labelSetsMax: 2 }, 'a', 'b', 'c', 'd')
  for (const [at, topic] of ['a', 'b', 'c', 'd'].entries()) {
    await sim.send(topic, ['1', '2', '3', '4'].slice(0, at + 1))
    await sim.finish(sim.receive({ topic }))
  }
  const full = await scrape()
  expect(full.by('topic', IN)).toEqual({ a: 1, b: 2, '(other)': 7 })
  expect(full.by('topic', OUT)).toEqual({ a: 1, b: 2, '(other)': 7 })
  expect(full.by('topic', LAG)).toEqual({ d: 4, c: 3, '(other)': 3 })
  expect(full.by('kind', 'rocketmq_dledger_metrics_overflow_total')).toEqual({ topic: 7, subscription: 2 })
  await sim.finish(sim.admin.deleteTopic('a'))
  await sim.finish(sim.admin.deleteGroup('g'))
  await sim.send('c', ['5'])
  const page = await scrape()
  expect(page.by('topic', IN)).toEqual({ b: 2, c: 1, '(other)': 7 })
  expect(page.text).not.toMatch(/topic="a"|consumer_group="g"/)
  expect(sim.broker.traffic.totals).toMatchObject({ messagesIn: 11, messagesOut: 10 })
})

test('a limit of 0 keeps every name off the page', async () => {
  await start({ labelSetsMax: 0 }, 'secret')
  await sim.send('secret', ['a', 'b'])
  await sim.finish(sim.broker.operations.send(half('secret', 'h')))
  await sim.finish(sim.broker.operations.send(delayed('secret', 'd', sim.broker.now() + 60_000)))
  await sim.finish(sim.receive({ topic: 'secret', group: 'secret-group' }))
  const page = await scrape()
  expect(page.text).not.toContain('secret')
  expect([IN, OUT, LAG, 'rocketmq_dledger_metrics_overflow_total'].map((name) => page.sum(name))).toEqual([
    4, 2, 2, 0,
  ])
})

test('the reserve time is the age of the oldest entry, and no series appears twice', async () => {
  await start({}, 't')
  const name = 'rocketmq_storage_message_reserve_time_milliseconds'
  const before = (await scrape()).sum(name) ?? Number.NaN
  await sim.run(4_000, 500)
  const page = await scrape()
  expect(page.sum(name)).toBe(before + 4_000)
  expect(page.sum('rocketmq_broker_permission')).toBe(6)
  expect(new Set(page.shapes()).size).toBe(page.shapes().length)
  expect(page.series.filter(({ value }) => !Number.isFinite(value))).toEqual([])
})
