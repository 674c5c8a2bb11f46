/** Consumers and administrators on one broker group, with messages in two. */
import { ConsumeResult, PushConsumer } from 'rocketmq-client-nodejs'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { groupName, JoinedGroups } from '../../../../harness/joined-groups.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { groupOfHandle } from '../../../../src/base/cluster/group-handle.ts'
import { type Delivery, MessagingClient } from '../../../../src/client/tools/messaging.ts'
import { openClient } from '../../../../src/rpc/client.ts'
import type { Draft } from '../../../../src/rpc/draft.ts'
import type { AdminCalls } from '../../../../src/rpc/generated/admin-types.ts'
import type { ApacheAdminCalls } from '../../../../src/rpc/generated/apache-admin-types.ts'
import type { QueryCalls } from '../../../../src/rpc/generated/query-types.ts'
import type { CallTypes } from '../../../../src/rpc/typed-service.ts'

const SILENT = { info() {}, warn() {}, error() {}, debug() {}, close() {} }
const topic = 'orders'
const BOTH = [0, 1].map(groupName)
const OLD = ['a1', 'a2', 'b1', 'b2']

let cluster: JoinedGroups
let client: MessagingClient

const messagesOf = (bodies: readonly string[]): { body: Buffer }[] =>
  bodies.map((body) => ({ body: Buffer.from(body) }))
const textOf = ({ body }: { readonly body: Uint8Array }): string => Buffer.from(body).toString()
const receive = (group: string, messagesMax = 1, waitMs = 10_000): Promise<readonly Delivery[]> =>
  client.receive({ topic, group, messagesMax, waitMs, invisibleMs: 600_000 })

function caller<Calls extends CallTypes>(service: string) {
  return async <Name extends keyof Calls & string>(name: Name, request: Draft<Calls[Name]['request']>) => {
    await using client = openClient<Calls>({ service, address: cluster.group(0).member(1).endpoint })
    return await client.call(name, request, { timeoutMs: 30_000 })
  }
}
const admin = caller<AdminCalls>('dledger.v1.Admin')
const query = caller<QueryCalls>('dledger.v1.Query')
const apache = caller<ApacheAdminCalls>('apache.rocketmq.v2.Admin')

beforeAll(async () => {
  cluster = await JoinedGroups.start({ groups: 1 })
  await cluster.add()
  for (const index of [0, 1]) {
    await cluster.member(index).admin.createTopic(topic)
    const direct = new MessagingClient([cluster.member(index).endpoint])
    await direct.send(topic, messagesOf(OLD.slice(2 * index, 2 * index + 2)))
    await direct.close()
  }
  await cluster.member(0).admin.call('CreateGroup', { name: 'late', start: 'latest' })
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
    requestTimeout: 20_000,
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
  await admin('ResetOffsets', { group: 'late', topic, to: 'latest' })
  const issuers = new Set<string | undefined>()
  while (issuers.size < 2) {
    const waiting = receive('late', 1, 30_000)
    await client.send(topic, messagesOf(['next']))
    const got = await waiting
    expect(got.map(textOf)).toEqual(['next'])
    issuers.add(groupOfHandle(got[0]?.receiptHandle ?? ''))
  }
})

test('administration covers both groups, and reports one that is down', async () => {
  await admin('CreateTopic', { name: 'wide', messageType: 2 })
  expect((await admin('DescribeTopic', { name: 'wide' })).placement?.brokerGroups).toEqual(BOTH)
  await admin('CreateTopic', { name: 'narrow', messageType: 2, brokerGroups: ['broker-b'] })
  await admin('CreateTopic', { name: 'narrow', messageType: 2 })
  const narrow = await admin('DescribeTopic', { name: 'narrow' })
  expect(narrow.summary?.heldBy?.brokerGroups).toEqual(BOTH)
  expect(narrow.placement?.brokerGroups).toEqual(['broker-b'])

  const topic = { name: 'invoices' }
  await admin('CreateTopic', topic)
  await admin('CreateGroup', { name: 'billing' })
  const sent: string[] = []
  for (let count = 0; count < 20; count++) {
    sent.push((await apache('AdminSendMessage', { topic, body: Buffer.from('x') })).messageId)
  }
  const browsed: string[] = []
  for (let next: QueryCalls['BrowseMessages']['response']['next'] = []; ;) {
    const page = await query('BrowseMessages', { topic: 'invoices', messagesMax: 3, next })
    browsed.push(...page.messages.map(({ messageId }) => messageId))
    next = page.next
    if (next.length === 0) break
  }
  expect(browsed.toSorted()).toEqual(sent.toSorted())
  expect((await apache('QueryMessage', { topic })).messages).toHaveLength(20)
  expect(BOTH).toContain((await query('TraceMessage', { messageId: sent[0] })).message?.brokerGroup)
  const reset = await admin('ResetOffsets', { group: 'billing', topic: 'invoices', to: 'earliest' })
  expect(reset.queues).toHaveLength(16)
  expect((await admin('DescribeGroup', { name: 'billing' })).summary?.lag).toBe(20)
  expect(
    (await apache('DescribeGroupAccumulation', { group: { name: 'billing' } })).accumulation?.accumulation,
  ).toBe(20)

  await cluster.group(1).member(1).signal('SIGKILL')
  expect((await admin('ListTopics', {})).coverage?.missing).toMatchObject([{ brokerGroup: 'broker-b' }])
  await expect(admin('CreateTopic', { name: 'late' })).rejects.toThrow(
    /done in broker group broker-a, but not in broker group broker-b/,
  )
})
