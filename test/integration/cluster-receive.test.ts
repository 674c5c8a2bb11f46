/** Consumers on one broker group, with messages in two. */
import { ConsumeResult, PushConsumer } from 'rocketmq-client-nodejs'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { groupName, JoinedGroups } from '../../harness/joined-groups.ts'
import { groupOfHandle } from '../../src/base/cluster/group-handle.ts'
import { type Delivery, MessagingClient } from '../../src/client/messaging.ts'

const SILENT = { info() {}, warn() {}, error() {}, debug() {}, close() {} }
const WAIT = { timeout: 30_000, interval: 100 }
const topic = 'orders'
const OLD = ['a1', 'a2', 'b1', 'b2']

let cluster: JoinedGroups
let client: MessagingClient

const messagesOf = (bodies: readonly string[]): { body: Buffer }[] =>
  bodies.map((body) => ({ body: Buffer.from(body) }))
const textOf = ({ body }: { readonly body: Uint8Array }): string => Buffer.from(body).toString()
const receive = (group: string, messagesMax = 1, waitMs = 10_000): Promise<readonly Delivery[]> =>
  client.receive({ topic, group, messagesMax, waitMs, invisibleMs: 600_000 })

beforeAll(async () => {
  cluster = await JoinedGroups.start({ groups: 1 })
  await cluster.add()
  for (const index of [0, 1]) {
    await cluster.member(index).admin.createTopic(topic)
    const direct = new MessagingClient([cluster.member(index).endpoint])
    await direct.send(topic, messagesOf(OLD.slice(2 * index, 2 * index + 2)))
    await direct.close()
  }
  await cluster.cli(0, 'group', 'create', 'late', '--from', 'latest')
  await cluster.join()
  client = new MessagingClient([cluster.member(0).endpoint])
})

afterAll(async () => {
  await client?.close()
  await cluster?.close()
})

test('receives get the messages of both groups as first attempts, and one request acknowledges them', async () => {
  const got: Delivery[] = []
  while (got.length < OLD.length) got.push(...(await receive('simple')))
  expect(got.map(textOf).sort()).toEqual(OLD)
  expect(got.map(({ attempt }) => attempt)).toEqual([1, 1, 1, 1])
  const issuers = new Set(got.map(({ receiptHandle }) => groupOfHandle(receiptHandle)))
  expect(issuers).toEqual(new Set([groupName(0), groupName(1)]))
  await client.acknowledge(topic, 'simple', got)
})

test('the official push consumer gets the messages of both groups', async () => {
  const got = new Set<string>()
  const consume = async (message: { body: Buffer }): Promise<ConsumeResult> => {
    got.add(textOf(message))
    return ConsumeResult.SUCCESS
  }
  const consumer = new PushConsumer({
    endpoints: cluster.member(0).endpoint,
    namespace: '',
    consumerGroup: 'push',
    subscriptions: new Map([[topic, '*']]),
    messageListener: { consume },
    logger: SILENT,
  } as unknown as ConstructorParameters<typeof PushConsumer>[0])
  await consumer.startup()
  try {
    await vi.waitFor(() => expect([...got].sort()).toEqual(OLD), WAIT)
  } finally {
    await consumer.shutdown()
  }
})

test('a group that was down at the subscription skips nothing later, and delivers nothing older', async () => {
  await cluster.member(1).signal('SIGKILL')
  expect(await receive('late', 32, 3_000)).toEqual([])
  cluster.member(1).start()
  await cluster.group(1).healthy()
  const fresh = Array.from({ length: 24 }, (_, n) => `new-${n}`).sort()
  const other = new MessagingClient([cluster.member(1).endpoint])
  for (const body of fresh) await other.send(topic, messagesOf([body]))
  await other.close()
  const got: Delivery[] = []
  while (got.length < fresh.length) got.push(...(await receive('late', 32)))
  expect(got.map(textOf).sort()).toEqual(fresh)
})

test('a waiting receive gets each new message, whichever group stores it', async () => {
  const issuers = new Set<string | undefined>()
  while (issuers.size < 2) {
    const waiting = receive('late', 1, 30_000)
    await client.send(topic, messagesOf(['next']))
    const got = await waiting
    expect(got.map(textOf)).toEqual(['next'])
    issuers.add(groupOfHandle(got[0]?.receiptHandle ?? ''))
  }
})
