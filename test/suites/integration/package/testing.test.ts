/** `dledger/testing` with one shared member. test/suites/release has the test runners, the faults and the clean-up. */
import { spawnSync } from 'node:child_process'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { type Client, connect } from '../../../../src/client/index.ts'
import { type BrokerOptions, startBroker, type TestBroker } from '../../../../src/testing/index.ts'
import { Broker as ClassicClient } from '../../migration/clusters.ts'
import { CHECKOUT } from './installed-package.ts'
import { blocksUnder } from '../machines/manual.ts'

const NOW = { timeoutMs: 0 }
const HOUR_MS = 3_600_000

let broker: TestBroker
let client: Client

beforeAll(async () => {
  broker = await startBroker({
    topics: ['listed', 'orders', 'tagged', 'classic', 'payments:FIFO', 'reminders:DELAY'],
  })
  client = await connect({ endpoints: broker.endpoints })
})

afterAll(async () => {
  await client?.close()
  await broker?.stop()
})

async function texts(topic: string): Promise<string[]> {
  return (await broker.messages(topic)).map((message) => message.text())
}

test('bad arguments fail with their name', async () => {
  await expect(startBroker({ topic: 'a' } as BrokerOptions)).rejects.toThrow('"topic"')
  await expect(startBroker({ nodes: 2 as 1 })).rejects.toThrow('options.nodes')
  await expect(broker.caughtUp('a', { timeoutMs: -1 })).rejects.toThrow('options.timeoutMs')
  await expect(broker.kill(2)).rejects.toThrow('member')
  await expect(broker.isolate(1)).rejects.toThrow('nodes: 3')
  await expect(broker.messages('missing')).rejects.toThrow('"missing"')
})

test('messages lists every page in order, under fake timers', async () => {
  const bodies = Array.from({ length: 150 }, (_, index) => `order ${index}`)
  await client.sendBatch(
    'listed',
    bodies.map((body) => ({ body })),
  )
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  expect(await texts('listed')).toEqual(bodies)
})

test('messages keeps the order of a message group whose ids descend', async () => {
  await client.sendBatch(
    'payments',
    ['C', 'B', 'A'].map((id) => ({ body: id, messageId: id, messageGroup: 'one' })),
  )
  expect(await texts('payments')).toEqual(['C', 'B', 'A'])
})

test('messages lists no dead letters for a group that has had none, and fails for an unknown group', async () => {
  await expect(broker.messages('%DLQ%flawless')).rejects.toThrow('consumer group "flawless" does not exist')
  await client.admin.createGroup('flawless')
  expect(await texts('%DLQ%flawless')).toEqual([])
})

test('a delayed message is listed before and after makeDue', async () => {
  await client.send('reminders', { body: 'call back', delayMs: HOUR_MS })
  expect(await broker.messages('reminders')).toMatchObject([{ isDue: false, deliverAt: expect.any(Date) }])
  await broker.makeDue('reminders')
  expect(await broker.messages('reminders')).toMatchObject([{ isDue: true }])
})

test('caughtUp waits for a gRPC group to connect, and for its deliveries and retries', async () => {
  await client.send('orders', { body: 'order 42' })
  await expect(broker.caughtUp('billing', NOW)).rejects.toThrow('the group does not exist')
  const [message] = await client.consumer({ topic: 'orders', group: 'billing' }).receive()
  const left = '1 left in topic "orders" (1 in flight or awaiting a retry)'
  await expect(broker.caughtUp('billing', NOW)).rejects.toThrow(left)
  await message?.changeInvisible(HOUR_MS)
  await expect(broker.caughtUp('billing', NOW)).rejects.toThrow(left)
  await Promise.all([broker.caughtUp('billing'), message?.ack()])
  await expect(broker.caughtUp('billing', { ...NOW, topic: 'listed' })).rejects.toThrow('has not subscribed')
  expect(await texts('orders')).toEqual(['order 42'])
})

test('caughtUp does not wait for a message that the filter of a waiting receive skips', async () => {
  const ended = new AbortController()
  const consumer = client.consumer({ topic: 'tagged', group: 'picky', filter: { tags: ['paid'] } })
  const first = consumer.messages({ signal: ended.signal, waitMs: 300_000 }).next()
  await broker.caughtUp('picky')
  await client.send('tagged', { body: 'skipped', tag: 'open' })
  await broker.caughtUp('picky')
  ended.abort()
  expect(await first).toMatchObject({ done: true })
})

test('caughtUp follows a message of a classic group through its timer and its retry topic', async () => {
  using classic = new ClassicClient(broker.endpoints[0])
  await classic.send('classic', 0, 'A1')
  await classic.join('legacy', 'classic')
  await expect(broker.caughtUp('legacy', NOW)).rejects.toThrow('1 left in topic "classic"')
  for (const record of await classic.records('classic', 0)) await classic.sendBack('legacy', record, 18)
  await classic.commit('legacy', 'classic', 0, 1)
  await expect(broker.caughtUp('legacy', NOW)).rejects.toThrow(': 1 sent back for a retry')
  await broker.makeDue()
  await expect(broker.caughtUp('legacy', NOW)).rejects.toThrow(': 1 sent back for a retry')
  await classic.commit('legacy', '%RETRY%legacy', 0, 1)
  await broker.caughtUp('legacy', NOW)
})

test('a producer and a consumer keep working through reset', async () => {
  await client.send('orders', { body: 'before' })
  const next = client
    .consumer({ topic: 'reminders', group: 'steady', filter: { tags: ['new'] } })
    .messages()
    .next()
  await broker.caughtUp('steady')
  const statuses = new Set<string>()
  const ended = new AbortController()
  const probe = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      await using fresh = await connect({ endpoints: broker.endpoints, timeoutMs: 20 })
      await fresh.send('payments', { body: 'a', messageGroup: 'one' }).catch(({ code }) => statuses.add(code))
    }
  }
  await Promise.all([probe(), broker.reset().finally(() => ended.abort())])
  expect(statuses).not.toContain('TOPIC_NOT_FOUND')
  expect(await texts('orders')).toEqual([])
  await client.send('reminders', { body: 'after', tag: 'new', delayMs: 1 })
  expect((await next).value.text()).toBe('after')
})

test('stop fails pending and later calls', async () => {
  await Promise.all([expect(broker.caughtUp('absent')).rejects.toThrow('was stopped'), broker.stop()])
  await expect(broker.leader()).rejects.toThrow('was stopped')
})

test("the README's application passes its test in a clone, and its process ends", () => {
  const [input] = blocksUnder('README.md', 'An application', 'js')
  const options = { cwd: CHECKOUT, input, encoding: 'utf8', timeout: 120_000 } as const
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--input-type=module'], options)
  expect(status, stdout + stderr).toBe(0)
  expect(stdout).toMatch(/pass 1$/m)
})
