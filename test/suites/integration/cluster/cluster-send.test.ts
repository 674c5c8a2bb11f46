/**
 * The official Node producer and the TypeScript client on one broker group, with topics in another. Each is a normal user in an
 * isolated namespace, so that its identity and its qualified names have to cross the link.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Producer } from 'rocketmq-client-nodejs'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { groupName, JoinedGroups } from '../../../../harness/joined-groups.ts'
import { SLOW_WAIT, WAIT } from '../../../../harness/wait.ts'
import { ownerOf } from '../../../../src/base/cluster/placement.ts'
import { type Client, connect } from '../../../../src/client/index.ts'

const SILENT = { info() {}, warn() {}, error() {}, debug() {}, close() {} }
/** apache.rocketmq.v2.TransactionResolution. */
const COMMIT = 1
const HOUR_MS = 3_600_000
const ROOT = { accessKey: 'root', secretKey: 'the-secret-key-of-root' }
const SHOP_SECRET = 'the-secret-key-of-shop'
const OTHER = groupName(1)
const body = Buffer.from('body')

type Options = ConstructorParameters<typeof Producer>[0]

let folder: string
let cluster: JoinedGroups
let producer: Producer
const checked: string[] = []

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-cluster-send-'))
  const [firstUserFile, secretFile] = [join(folder, 'root.yaml'), join(folder, 'shop.secret')]
  writeFileSync(firstUserFile, stringify(ROOT), { mode: 0o600 })
  writeFileSync(secretFile, SHOP_SECRET, { mode: 0o600 })
  const config = {
    auth: { mode: 'enforce', firstUserFile },
    namespaces: { isolate: true },
    topics: { autoCreate: true },
    transactions: { checkAfterMs: 2_000, checkIntervalMs: 1_000 },
  }
  cluster = await JoinedGroups.start({ groups: 1, group: () => ({ config, user: ROOT }) })
  await cluster.add()
  // Before the join, each command acts on one group.
  const prepare = async (index: number): Promise<void> => {
    await vi.waitFor(
      () => cluster.cli(index, 'user', 'create', 'shop', '--secret-file', secretFile),
      SLOW_WAIT,
    )
    const topics = ['Topic:live%remote', 'Topic:live%ordered', 'Topic:live%automatic']
    await cluster.cli(index, 'acl', 'set', 'shop', ...topics, '--actions', 'Pub,Create')
    await cluster.cli(index, 'acl', 'set', 'shop', 'Topic:live%missing', '--actions', 'Pub')
  }
  await Promise.all([prepare(0), prepare(1)])
  await Promise.all([
    cluster.cli(0, 'topic', 'create', 'live%ordered', '--type', 'FIFO'),
    cluster.cli(1, 'topic', 'create', 'live%remote', '--type', 'MIXED'),
    cluster.member(1).admin.createTopic('live%denied'),
  ])
  await cluster.join()
  await cluster.cli(0, 'topic', 'extend', 'live%ordered')
  const check = async (message: { body: Buffer }): Promise<number> => {
    checked.push(message.body.toString())
    return COMMIT
  }
  producer = new Producer({
    endpoints: cluster.member(0).endpoint,
    namespace: 'live',
    sessionCredentials: { accessKey: 'shop', accessSecret: SHOP_SECRET },
    topics: ['remote'],
    requestTimeout: 10_000,
    checker: { check },
    logger: SILENT,
  } as unknown as Options)
  await producer.startup()
})

afterAll(async () => {
  try {
    await producer.shutdown()
  } finally {
    await cluster.close()
    rmSync(folder, { recursive: true, force: true })
  }
})

test('a transaction in another group is committed by its producer, or after a check', async () => {
  const half = async (text: string) => {
    const transaction = producer.beginTransaction()
    const receipt = await producer.send({ topic: 'remote', body: Buffer.from(text) }, transaction)
    expect(receipt.transactionId).toContain(`.${OTHER}`)
    return transaction
  }
  await (await half('committed')).commit()
  await half('orphan')
  await vi.waitFor(() => expect(checked).toContain('orphan'), WAIT)
  const listed = async (): Promise<unknown> =>
    JSON.parse(await cluster.cli(1, 'transaction', 'list', '--json'))
  await vi.waitFor(async () => expect(await listed()).toMatchObject({ transactions: [] }), SLOW_WAIT)
})

test('a delayed message in another group is recalled', async () => {
  const deliveryTimestamp = new Date(Date.now() + HOUR_MS)
  const { messageId, recallHandle } = await producer.send({ topic: 'remote', body, deliveryTimestamp })
  expect(recallHandle).toContain(`.${OTHER}`)
  expect(await producer.recallMessage('remote', recallHandle)).toEqual({ messageId })
})

test('the user neither publishes to a remote topic nor creates one without the permission', async () => {
  await expect(producer.send({ topic: 'denied', body })).rejects.toThrow('40100')
  await expect(producer.send({ topic: 'missing', body })).rejects.toThrow('no Create permission')
})

function connectShop(timeoutMs = 60_000): Promise<Client> {
  const credentials = { accessKey: 'shop', secretKey: SHOP_SECRET }
  return connect({
    endpoints: cluster.member(0).endpoint,
    namespace: 'live',
    credentials,
    timeoutMs,
    onError: () => {},
  })
}

test('the TypeScript client administers, checks and consumes in both groups', async () => {
  await cluster.cli(
    0,
    'acl',
    'set',
    'shop',
    'Topic:live%app',
    'Group:live%app',
    '--actions',
    'Pub,Sub,Create,Update,Get',
  )
  await using client = await connectShop()
  await client.admin.createTopic('app', { type: 'TRANSACTION' })
  await client.admin.createGroup('app', { backoffMs: [10] })
  await client.admin.createSubscription('app', 'app')
  const denied = client.transactionalProducer({ topic: 'denied', checker: () => 'commit' })
  await expect(denied).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  await using orders = await client.transactionalProducer({ topic: 'app', checker: () => 'commit' })
  for (let n = 0; n < 8; n++) await orders.begin({ body })
  await expect.poll(() => client.admin.lag('app', { topic: 'app' }), WAIT).toBe(8)
  expect(await client.admin.describeTopic('app')).toMatchObject({ name: 'app', groups: ['app'], messages: 8 })
  const remote = await cluster
    .member(1)
    .admin.call('DescribeTopic', { name: 'live%app', brokerGroups: [OTHER] })
  expect(remote.summary?.messageCount).toBeGreaterThan(0)

  const stop = new AbortController()
  const done = new Set<string>()
  await client.consumer({ topic: 'app', group: 'app', invisibleMs: HOUR_MS }).run(
    ({ attempt, messageId }) => {
      if (attempt === 1) throw new Error('declined')
      if (done.add(messageId).size === 8) stop.abort()
    },
    { concurrency: 4, signal: stop.signal },
  )
  expect(await client.admin.lag('app')).toBe(0)
})

test('while a group is down, only the ordered sends that it owns fail', async () => {
  const keys = Array.from({ length: 8 }, (_, i) => `key-${i}`)
  const sendOrdered = (messageGroup: string) => producer.send({ topic: 'ordered', body, messageGroup })
  await Promise.all(keys.map(sendOrdered))
  await producer.send({ topic: 'automatic', body })
  await cluster.member(1).signal('SIGKILL')
  for (let i = 0; i < 20; i++) await producer.send({ topic: 'automatic', body })
  const results = await Promise.allSettled(keys.map(sendOrdered))
  const isRemote = keys.map((key) => ownerOf(key, [groupName(0), OTHER]) === OTHER)
  expect(new Set(isRemote).size).toBe(2)
  expect(results.map(({ status }) => status === 'rejected')).toEqual(isRemote)
})
