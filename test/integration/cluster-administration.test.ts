import { afterAll, beforeAll, expect, test } from 'vitest'
import { JoinedGroups } from '../../harness/joined-groups.ts'
import { openClient } from '../../src/rpc/client.ts'
import type { Draft } from '../../src/rpc/draft.ts'
import type { AdminCalls } from '../../src/rpc/generated/admin-types.ts'
import type { ApacheAdminCalls } from '../../src/rpc/generated/apache-admin-types.ts'
import type { QueryCalls } from '../../src/rpc/generated/query-types.ts'
import type { CallTypes } from '../../src/rpc/typed-service.ts'

const BOTH = ['broker-a', 'broker-b']
let cluster: JoinedGroups

beforeAll(async () => {
  cluster = await JoinedGroups.start()
}, 120_000)
afterAll(() => cluster.close())

function caller<Calls extends CallTypes>(service: string) {
  return async <Name extends keyof Calls & string>(name: Name, request: Draft<Calls[Name]['request']>) => {
    await using client = openClient<Calls>({ service, address: cluster.group(0).member(1).endpoint })
    return await client.call(name, request, { timeoutMs: 30_000 })
  }
}
const admin = caller<AdminCalls>('dledger.v1.Admin')
const query = caller<QueryCalls>('dledger.v1.Query')
const apache = caller<ApacheAdminCalls>('apache.rocketmq.v2.Admin')

test('administration covers both groups, and reports one that is down', async () => {
  await admin('CreateTopic', { name: 'wide', messageType: 2 })
  expect((await admin('DescribeTopic', { name: 'wide' })).placement?.brokerGroups).toEqual(BOTH)
  await admin('CreateTopic', { name: 'narrow', messageType: 2, brokerGroups: ['broker-b'] })
  await admin('CreateTopic', { name: 'narrow', messageType: 2 })
  const narrow = await admin('DescribeTopic', { name: 'narrow' })
  expect(narrow.summary?.heldBy?.brokerGroups).toEqual(BOTH)
  expect(narrow.placement?.brokerGroups).toEqual(['broker-b'])

  const topic = { name: 'orders' }
  await admin('CreateTopic', topic)
  await admin('CreateGroup', { name: 'billing' })
  const sent: string[] = []
  for (let count = 0; count < 20; count++) {
    sent.push((await apache('AdminSendMessage', { topic, body: Buffer.from('x') })).messageId)
  }
  const browsed: string[] = []
  for (let next: QueryCalls['BrowseMessages']['response']['next'] = []; ; ) {
    const page = await query('BrowseMessages', { topic: 'orders', messagesMax: 3, next })
    browsed.push(...page.messages.map(({ messageId }) => messageId))
    next = page.next
    if (next.length === 0) break
  }
  expect(browsed.toSorted()).toEqual(sent.toSorted())
  expect((await apache('QueryMessage', { topic })).messages).toHaveLength(20)
  expect(BOTH).toContain((await query('TraceMessage', { messageId: sent[0] })).message?.brokerGroup)
  const reset = await admin('ResetOffsets', { group: 'billing', topic: 'orders', to: 'earliest' })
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
}, 120_000)
