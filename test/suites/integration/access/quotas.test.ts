/**
 * Quotas through every protocol, in a cluster of a group of two members and a group of one. A quota of one byte per second
 * leaves a member in debt for hours after one large write, so no test depends on time.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import { RemotingClient } from '../../../../src/frontends/classic/client.ts'
import { groupName, JoinedGroups } from '../../../../harness/joined-groups.ts'
import { loopbackPlaces } from '../../../../harness/member.ts'
import { generateAuth, newCredentials } from '../../../../harness/secure-group.ts'
import { RequestCode, ResponseCode } from '../../../../src/frontends/classic/codes.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'
import { batchBody } from '../../../frontends/classic/message/classic-messages.ts'
import type { Answer } from '../calls/caller.ts'
import { type Outcome, SignedCaller } from '../signed-caller.ts'

const MESSAGING = '/apache.rocketmq.v2.MessagingService'
const TOO_MANY = 'status 42900'
const body = Buffer.alloc(20_000, 'x')

let folder: string
let cluster: JoinedGroups
let root: Credentials
let follower: string
let caller: SignedCaller
let sends = 0

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-quotas-'))
  const auth = generateAuth(folder)
  root = auth.credentials
  const config = { ...auth.member, namespaces: { isolate: true } }
  const places = await loopbackPlaces(2)
  // The client port serves classic clients too.
  const memberConfig = (id: number) => ({
    remoting: { listen: places[id - 1]?.endpoint, vip: false, drainMs: 0 },
  })
  cluster = await JoinedGroups.start({
    group: (index) => ({ config, user: root, ...(index === 0 && { count: 2, places, memberConfig }) }),
  })
  follower = cluster.group(0).others(await cluster.group(0).leader())[0]?.endpoint ?? ''
  caller = new SignedCaller(follower)
  await createTopic('orders', 0)
})

afterAll(async () => {
  caller.close()
  await cluster.close()
  rmSync(folder, { recursive: true, force: true })
})

async function administer(method: string, request: object): Promise<Answer> {
  const { result, message, responses } = await caller.call(`/dledger.v1.${method}`, request, root)
  expect(result, message).toBe('ok')
  return responses[0]
}

async function createTopic(name: string, ...groups: readonly number[]): Promise<void> {
  await administer('Admin/CreateTopic', { name, queueCount: 1, brokerGroups: groups.map(groupName) })
}

async function limit(scope: string, name: string, key: string, value: number): Promise<void> {
  await administer('Settings/Change', { changes: [{ scope, name, key: `quota.${key}`, value }] })
}

async function limitedUser(name: string, key: string, value: number): Promise<Credentials> {
  const user = newCredentials(name)
  await administer('Access/CreateUser', { name, secretKey: user.secretKey, type: 'Super' })
  await limit('user', name, key, value)
  return user
}

function send(topic: object, user = root, through = caller): Promise<Outcome> {
  const systemProperties = { messageId: `M${++sends}`, messageType: 1, bodyEncoding: 1 }
  return through.call(`${MESSAGING}/SendMessage`, { messages: [{ topic, systemProperties, body }] }, user)
}

function classicSend(
  client: RemotingClient,
  topic: string,
  code: number = RequestCode.SEND_MESSAGE_V2,
  sent = body,
) {
  return client.request({ code, fields: { a: 'producers', b: topic, e: 0 }, body: sent })
}

test("a user's quota refuses every kind of write in its own protocol, and nothing else", async () => {
  const user = await limitedUser('flood', 'bytesPerSecond', 1)
  await administer('Ledger/CreateLedger', { name: 'events' })
  await administer('Admin/CreateGroup', { name: 'billing', start: 'earliest' })
  const message = 'quota exceeded: user "flood" is limited to 1 bytes per second, try again later'
  const topic = { name: 'orders' }
  // Through a follower: the leader does not charge it again.
  expect((await send(topic, user)).result).toBe('ok')

  expect(await send(topic, user)).toMatchObject({ result: TOO_MANY, message })
  const adminSend = await caller.call('/apache.rocketmq.v2.Admin/AdminSendMessage', { topic, body }, user)
  expect(adminSend).toMatchObject({ result: TOO_MANY, message })
  const append = { ledger: 'events', entries: [body] }
  expect(await caller.call('/dledger.v1.Ledger/Append', append, user)).toMatchObject({
    result: 'BUSY',
    message,
  })
  const streamed = await caller.call('/dledger.v1.Ledger/AppendStream', append, user)
  expect(streamed.responses).toMatchObject([
    { results: [{ failed: { code: 'BUSY', outcome: 'none', message } }] },
  ])
  using classic = await RemotingClient.connect(follower, { user })
  const reply = { a: 'producers', b: 'east_REPLY_TOPIC', e: 0, i: 'REPLY_TO_CLIENT\u0001requester\u0002' }
  for (const response of [
    await classicSend(classic, 'orders'),
    await classicSend(classic, '%RETRY%billing'),
    await classic.request({ code: RequestCode.SEND_REPLY_MESSAGE_V2, fields: reply, body }),
  ]) {
    expect(response).toMatchObject({ code: ResponseCode.SERVICE_NOT_AVAILABLE, remark: message })
  }

  expect((await send(topic)).result).toBe('ok')
  const group = { name: 'billing' }
  const receive = {
    group,
    messageQueue: { topic, id: -1 },
    batchSize: 1,
    invisibleDuration: { seconds: 60 },
    longPollingTimeout: { seconds: 20 },
  }
  const { responses } = await caller.call(`${MESSAGING}/ReceiveMessage`, receive, user)
  const { messageId, receiptHandle } = responses.find((item) => item.message).message.systemProperties
  const ack = { group, topic, entries: [{ messageId, receiptHandle }] }
  expect((await caller.call(`${MESSAGING}/AckMessage`, ack, user)).result).toBe('ok')
  const { quotas } = await administer('Quotas/List', {})
  expect(quotas.filter(({ name }: Answer) => name === 'flood')).toMatchObject([
    { brokerGroup: groupName(0), refusing: true },
    { brokerGroup: groupName(1), refusing: false },
  ])
})

test('each message of a classic batch counts against the namespace, which gRPC clients share', async () => {
  await createTopic('live%orders', 0)
  await limit('namespace', 'live', 'messagesPerSecond', 1)
  using classic = await RemotingClient.connect(follower, { user: root })
  const batch = batchBody(
    Array.from({ length: 500 }, () => ({ flag: 0, body: Buffer.from('x'), properties: {} })),
  )
  expect((await classicSend(classic, 'live%orders', RequestCode.SEND_BATCH_MESSAGE, batch)).code).toBe(0)
  expect((await send({ name: 'orders', resourceNamespace: 'live' })).message).toContain('namespace "live"')
})

test('a refused one-way send is dropped and counts in the metric', async () => {
  await createTopic('logs', 0)
  await limit('topic', 'logs', 'bytesPerSecond', 1)
  using classic = await RemotingClient.connect(follower, { user: root })
  expect((await classicSend(classic, 'logs')).code).toBe(0)
  const fields = { a: 'producers', b: 'logs', e: 0 }
  for (let n = 0; n < 3; n++) classic.oneWay({ code: RequestCode.SEND_MESSAGE_V2, fields, body })
  await vi.waitFor(async () => {
    const { text } = await administer('Admin/GetMetrics', {})
    expect(text).toMatch(/^rocketmq_dledger_quota_refusals_total\{.*name="logs".*\} 3$/m)
  }, WAIT)
  const { summary } = await administer('Admin/DescribeTopic', { name: 'logs' })
  expect(Number(summary.messageCount)).toBe(1)
})

test('a connection gives up its place when it closes', async () => {
  const user = await limitedUser('single', 'connections', 1)
  const first = new SignedCaller(follower)
  onTestFinished(() => first.close())
  expect((await send({ name: 'orders' }, user, first)).result).toBe('ok')
  using classic = await RemotingClient.connect(follower, { user })
  expect((await classicSend(classic, 'orders')).remark).toContain('1 sending connections')
  first.close()
  await vi.waitFor(async () => expect((await classicSend(classic, 'orders')).code).toBe(0), WAIT)
  expect((await send({ name: 'orders' }, user)).result).toBe(TOO_MANY)
  classic.close()
  await vi.waitFor(async () => expect((await send({ name: 'orders' }, user)).result).toBe('ok'), WAIT)
})

test("a topic's rate holds for sends that enter through a broker group without the topic", async () => {
  await createTopic('remote', 1)
  await limit('topic', 'remote', 'bytesPerSecond', 1)
  expect((await send({ name: 'remote' })).result).toBe('ok')
  expect(await send({ name: 'remote' })).toMatchObject({
    result: TOO_MANY,
    message: expect.stringContaining('topic "remote"'),
  })
})

test('the CLI limits the size of a topic, lists the refusals and lifts the quota', async () => {
  await createTopic('audit', 1)
  expect(await cluster.cli(0, 'quota', 'set', 'topic', 'audit', '--stored', '10KiB')).toContain(
    'stored bytes 10KiB',
  )
  expect((await send({ name: 'audit' })).result).toBe('ok')
  expect((await send({ name: 'audit' })).message).toContain('topic "audit" is limited to 10240 stored bytes')
  expect(await cluster.cli(0, 'quota', 'list', 'topic', 'audit')).toMatch(
    /\ntopic +audit +stored bytes +broker-b +10KiB +[\d.]+ KiB +1 +refusing\s*$/,
  )
  await cluster.cli(0, 'quota', 'unset', 'topic', 'audit')
  expect((await send({ name: 'audit' })).result).toBe('ok')
})
