/** What an operator does with `dledger-cli`, each verb seen through another one. */
import { fileURLToPath } from 'node:url'
import { SimpleConsumer } from 'rocketmq-client-nodejs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Group } from '../../../../harness/group.ts'
import type { JoinedGroups } from '../../../../harness/joined-groups.ts'
import { SLOW_WAIT } from '../../../../harness/wait.ts'
import { GROUPS, startCluster } from '../cli-cluster.ts'
import { cli } from '../programs.ts'

let cluster: JoinedGroups
let group: Group

beforeAll(async () => {
  cluster = await startCluster()
  group = cluster.group(0)
})

afterAll(async () => cluster.close())

const run = (...args: readonly string[]) => cli(...args, '-e', group.endpoints.join(','))

async function json(...args: readonly string[]): Promise<Record<string, unknown>> {
  const { code, text } = await run(...args, '--json')
  expect(code, text).toBe(0)
  return JSON.parse(text) as Record<string, unknown>
}

test('topics and groups are as they were made and changed', async () => {
  await json('topic', 'create', 'carts', '--type', 'FIFO', '--queues', '2')
  await json('topic', 'update', 'carts', '--queues', '3', '--permission', 'read', '--retention', '12h')
  expect(await json('topic', 'describe', 'carts')).toMatchObject({
    summary: { messageType: 2, queueCount: 3, permission: 2, retentionMs: 12 * 3_600_000 },
  })
  const refused = await run('produce', 'carts', 'x', '--message-group', 'm')
  expect(refused.text).toContain('topic carts is closed for sending')
  await json('topic', 'update', 'carts', '--retention', '30d')
  const attributes = ['--priority-factor', '0', '--lite-quota', '9']
  await json('group', 'create', 'billing', '--fifo', '--attempts', '5', '--backoff', '1s,5s', ...attributes)
  await json('group', 'update', 'billing', '--attempts', '7', '--lite-quota', '50')
  expect(await json('group', 'describe', 'billing')).toMatchObject({
    summary: {
      fifo: true,
      attemptsMax: 7,
      backoffDelaysMs: [1_000, 5_000],
      priorityFactor: 0,
      liteSubscriptionQuota: 50,
    },
  })
})

test('the expiration of lite topics is set and taken back', async () => {
  await json('topic', 'create', 'visits', '--type', 'LITE', '--lite-expiration', '2h')
  expect(await json('topic', 'describe', 'visits')).toMatchObject({
    summary: { liteExpirationMs: 7_200_000 },
  })
  await json('topic', 'update', 'visits', '--lite-expiration', 'default')
  expect(await json('topic', 'describe', 'visits')).toMatchObject({ summary: { liteExpirationMs: 0 } })
})

test('a dead letter is listed, shown, traced and given back, and a group is set back', async () => {
  await json('topic', 'create', 'orders', '--queues', '1')
  await json('group', 'create', 'shop', '--attempts', '1', '--from', 'earliest')
  expect((await run('dlq', 'show', 'shop')).text).toMatch(/^Group shop has no dead letters.\s*$/)
  expect((await run('dlq', 'show', 'sho.p')).text).toContain('no dead letters. Did you mean shop?')
  await json('produce', 'orders', 'one', '--key', 'k1')
  await run('consume', 'orders', '-g', 'shop', '-n', '1', '--no-ack')
  const dead = () => json('dlq', 'list', 'shop')
  await expect.poll(dead, SLOW_WAIT).toEqual({ groups: [{ group: 'shop', messages: 1 }] })
  const { messages } = await json('dlq', 'show', 'shop')
  expect(messages).toMatchObject([{ body: 'one', keys: ['k1'] }])
  const [{ messageId }] = messages as [{ readonly messageId: string }]
  expect(await json('trace', messageId)).toMatchObject({ groups: [{ group: 'shop', state: 'dead' }] })
  expect(await json('message', 'search', 'orders', 'ne')).toMatchObject({
    messages: [{ messageId }],
    cursor: '',
  })
  expect((await run('topic', 'list')).text).toMatch(/^orders +NORMAL +1 +1 +[1-9]\d+ B /m)
  expect(await json('dlq', 'redrive', 'shop')).toEqual({ group: 'shop', moved: 1 })
  expect((await run('consume', 'orders', '-g', 'shop', '-n', '1')).text).toContain('one')
  const lag = async (): Promise<number[]> => {
    const { queues } = await json('offset', 'show', 'shop')
    const ofTopic = (queues as { topic: string; lag: number }[]).filter(({ topic }) => topic === 'orders')
    return ofTopic.map((queue) => queue.lag)
  }
  expect(await lag()).toEqual(Array(GROUPS).fill(0))
  expect(await json('group', 'reset', 'shop', '--topic', 'orders', '--earliest')).toMatchObject({
    queues: Array.from({ length: GROUPS }, () => ({ queueId: 0, offset: 0 })),
  })
  expect((await lag()).filter((count) => count > 0)).toEqual([1])
})

test('members of a group that subscribe to different things are named', async () => {
  await json('topic', 'create', 'news')
  const consumers = await Promise.all(
    ['a', 'b'].map(async (tag) => {
      const consumer = new SimpleConsumer({
        endpoints: group.endpoints[0] ?? '',
        namespace: '',
        requestTimeout: 20_000,
        consumerGroup: 'readers',
        subscriptions: new Map([['news', tag]]),
      })
      await consumer.startup()
      return consumer
    }),
  )
  const { clients, warnings } = await json('client', 'list', '-g', 'readers')
  expect(clients).toHaveLength(2)
  expect(warnings).toEqual([expect.stringContaining('members of consumer group readers differ')])
  for (const consumer of consumers) await consumer.shutdown()
})

test('a file of site return is sent once, however often the command runs', async () => {
  const file = fileURLToPath(new URL('../../../formats/exported-messages-1.jsonl', import.meta.url))
  expect((await run('produce', '--resend', file)).text).toContain('repeat the command with --create')
  expect((await run('produce', '--resend', file, '--create')).text).toMatch(/Sent 5 .*1 open transaction/s)
  expect((await run('produce', 'rescued', '--resend', file, '--json')).text).toContain('"sent":0,"present":5')
})

test('a resend that cannot serve a reader lists it and fails, until the operator gives up on it', async () => {
  const file = fileURLToPath(new URL('../../../formats/exported-messages-3.jsonl', import.meta.url))
  const { code, text } = await run('produce', '--resend', file, '--create')
  expect(text).toMatch(/Absent: MQTT client device with the filter mqtt\/#, owed 1 message: .*line \d/)
  expect([code, text]).toEqual([1, expect.stringContaining('subscribe again')])
  expect(await run('produce', '--resend', file, '--skip-absent-readers')).toMatchObject({
    code: 0,
    text: expect.stringContaining('Sent 1 message'),
  })
})
