import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { RemotingClient } from '../../../src/frontends/classic/client.ts'
import type { Member } from '../../../harness/member.ts'
import { transferTo } from '../../../jepsen-like/clients/admin.ts'
import { RequestCode, ResponseCode } from '../../../src/frontends/classic/codes.ts'
import { TestCluster, WAIT } from '../browser/support/cluster.ts'
import { Page } from '../../support/metrics-page.ts'

let cluster: TestCluster

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 2 })
  await cluster.call('dledger.v1.Admin/CreateTopic', { name: 'orders', queueCount: 1 })
  await cluster.call('dledger.v1.Admin/CreateGroup', { name: 'billing', start: 'earliest' })
})

afterAll(() => cluster?.close())

async function scrape(members: readonly Member[] = cluster.group.members): Promise<Page> {
  const texts = members.map(async (member) => (await fetch(`${cluster.url(member)}metrics`)).text())
  return new Page((await Promise.all(texts)).join(''))
}

function lines(path: string): string[] {
  return readFileSync(new URL(path, import.meta.url), 'utf8')
    .trimEnd()
    .split('\n')
}

test('a leader serves every type, series, label and bucket of the released version', async () => {
  const released = lines('released-metrics.txt')
  expect(released.length).toBeGreaterThan(100)
  await vi.waitFor(async () => {
    const shapes = new Set((await scrape([await cluster.group.leader()])).shapes())
    expect(released.filter((shape) => !shapes.has(shape))).toEqual([])
  }, WAIT)
})

test('the reference names every RocketMQ metric of the page', async () => {
  const reference = lines('../../../docs/reference/metrics.md').join('\n')
  const names = (await scrape()).text.match(/(?<=^# TYPE )rocketmq_\w+/gm) ?? []
  expect(names).toContain('rocketmq_messages_in_total')
  expect(names.filter((name) => !new RegExp(`\`${name}[{\`]`).test(reference))).toEqual([])
})

test('the sum over members has each message once, through any member and across a change of leader', async () => {
  const first = await cluster.group.leader()
  const [next = first] = cluster.group.others(first)
  const client = await cluster.client({ endpoints: [next.endpoint] })
  using classic = await RemotingClient.connect(next.endpoint)
  const fields = {
    a: 'shop',
    b: 'orders',
    c: 'TBW102',
    d: 4,
    e: 0,
    f: 0,
    g: Date.now(),
    h: 0,
    i: 'UNIQ_KEY\u0001A1',
  }
  await vi.waitFor(async () => {
    const reply = await classic.request({
      code: RequestCode.SEND_MESSAGE_V2,
      fields,
      body: Buffer.from('classic'),
    })
    expect(reply.code).toBe(ResponseCode.SUCCESS)
  }, WAIT)
  const state = { sent: 1, isMoved: false }
  const send = async (): Promise<void> => {
    while (!state.isMoved) await client.send('orders', { body: `order ${state.sent++}` })
  }
  const move = vi
    .waitFor(async () => {
      const leader = await cluster.group.leader()
      if (leader !== next) await transferTo(leader.endpoint, next.id)
      expect(await cluster.group.leader()).toBe(next)
    }, WAIT)
    .finally(() => {
      state.isMoved = true
    })
  await Promise.all([move, send(), send(), send()])
  const received = await client.consumer({ topic: 'orders', group: 'billing' }).receive({ waitMs: 20_000 })
  await received[0]?.ack()
  const page = await vi.waitFor(async () => {
    const all = await scrape()
    expect(all.sum('rocketmq_messages_in_total', { topic: 'orders' })).toBe(state.sent)
    expect(all.sum('rocketmq_consumer_lag_messages')).toBe(state.sent - 1)
    return all
  }, WAIT)
  expect(page.sum('rocketmq_messages_out_total', { consumer_group: 'billing' })).toBeGreaterThan(0)
  for (const [request_code, response_code] of [
    ['send_message', 'ok'],
    ['receive_message', 'ok'],
    ['ack_message', 'ok'],
    ['send_message_v2', 'success'],
  ] as const) {
    const calls = page.select('rocketmq_rpc_latency_milliseconds_count', { request_code, response_code })
    expect(
      calls.map(({ labels }) => labels['peer_id']),
      request_code,
    ).toEqual([String(next.id)])
  }
  expect(page.sum('rocketmq_producer_connections', { protocol_type: 'remoting' })).toBe(1)
  expect(page.sum('rocketmq_topic_create_execution_time_milliseconds_count')).toBeGreaterThan(0)
  for (const name of [
    'process_cpu_seconds_total',
    'process_virtual_memory_bytes',
    'nodejs_eventloop_active_seconds_total',
  ]) {
    expect(page.sum(name), name).toBeGreaterThan(0)
  }
})
