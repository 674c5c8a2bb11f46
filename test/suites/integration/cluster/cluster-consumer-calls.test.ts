/** Every consumer call through broker-a under enforced access control, for topics on broker-b alone and on both groups. */
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { newMessageId } from '../../../../harness/clients/raw-client.ts'
import { JoinedGroups } from '../../../../harness/joined-groups.ts'
import { groupOfHandle } from '../../../../src/base/cluster/group-handle.ts'
import { ownerOf } from '../../../../src/base/cluster/placement.ts'
import { connect } from '../../../../src/client/index.ts'
import type { Answer } from '../calls/caller.ts'
import { type OpenCall, type Outcome, SignedCaller } from '../signed-caller.ts'

const SERVICE = '/apache.rocketmq.v2.MessagingService/'
const ROOT = { accessKey: 'root', secretKey: 'the-secret-of-the-root-user' }
const APP = { accessKey: 'app', secretKey: 'the-secret-of-the-application' }
/** The wait is shorter than a renewed claim, whose expiry must not pass for a release. */
const WAIT = { timeout: 40_000, interval: 100 }
const [A, B] = ['broker-a', 'broker-b']
const [NORMAL, LITE] = [1, 5]
const [ADD, REPLACE] = [0, 2]
const [SIMPLE_CONSUMER, LITE_PUSH_CONSUMER] = [3, 5]
const MESSAGES = 24

let folder: string
let cluster: JoinedGroups
let entry: SignedCaller

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-consumer-calls-'))
  const [firstUserFile, secretFile] = [join(folder, 'root.yaml'), join(folder, 'app.secret')]
  writeFileSync(firstUserFile, stringify(ROOT), { mode: 0o600 })
  writeFileSync(secretFile, APP.secretKey, { mode: 0o600 })
  const config = { auth: { mode: 'enforce', firstUserFile } }
  cluster = await JoinedGroups.start({ group: () => ({ config, user: ROOT }) })
  await cluster.cli(0, 'user', 'create', 'app', '--secret-file', secretFile)
  await cluster.cli(0, 'acl', 'set', 'app', 'Topic:app-*', 'Group:app-*', '--actions', 'Pub,Sub')
  entry = new SignedCaller(cluster.member(0).endpoint)
})

afterAll(async () => {
  entry?.close()
  await cluster?.close()
  rmSync(folder, { recursive: true, force: true })
})

describe.each([
  { where: 'remote', brokerGroups: [B] },
  { where: 'both', brokerGroups: [A, B] },
])('a topic on $brokerGroups', ({ where, brokerGroups }) => {
  const topic = `app-${where}`
  const newGroup = async (name: string, policy: object = {}): Promise<string> => {
    const group = `app-${where}-${name}`
    await admin('CreateGroup', { name: group, start: 'earliest', brokerGroups, ...policy })
    return group
  }

  beforeAll(async () => {
    await admin('CreateTopic', { name: topic, queueCount: 1, brokerGroups })
    for (let n = 0; n < MESSAGES; n++) await send(topic, `m${n}`)
  })

  test('groups take turns, and a repeated attempt id returns the same message', async () => {
    // A group that a loaded machine delays is passed over, so the sequence is retried with a new consumer group.
    await vi.waitFor(async () => {
      const group = await newGroup(randomUUID())
      const issuers: unknown[] = []
      for (let n = 0; n < 4; n++) {
        const attempt = { attemptId: randomUUID() }
        const first = await receive(topic, group, attempt)
        expect(bodies(await receive(topic, group, attempt))).toEqual(bodies(first))
        issuers.push(groupOfHandle(first[0].systemProperties.receiptHandle))
      }
      expect(new Set(issuers.slice(2))).toEqual(new Set(brokerGroups))
    }, WAIT)
  })

  test('receives without a polling time get every message', async () => {
    const group = await newGroup('zero')
    const got = new Set<string>()
    await vi.waitFor(async () => {
      const messages = await receive(topic, group, { batchSize: 32, longPollingTimeout: { seconds: 0 } })
      for (const body of bodies(messages)) got.add(body)
      expect(got.size).toBe(MESSAGES)
    }, WAIT)
  })

  test('a changed invisible time wakes a waiting receive, and a dead letter can be read', async () => {
    const group = await newGroup('dead')
    const all: Answer[] = []
    while (all.length < MESSAGES) all.push(...(await receive(topic, group, { batchSize: 32 })))
    const remote = all.find(({ systemProperties }) => groupOfHandle(systemProperties.receiptHandle) === B)
    const change = { ...held(topic, group, remote), invisibleDuration: { seconds: 1 } }
    const [changed] = await ask('ChangeInvisibleDuration', change)
    expect(groupOfHandle(changed.receiptHandle)).toBe(B)
    const again = await receive(topic, group)
    expect(bodies(again)).toEqual(bodies([remote]))
    await ask('ForwardMessageToDeadLetterQueue', held(topic, group, again[0]))
    await admin('CreateGroup', { name: `${group}-reader`, start: 'earliest' })
    expect(bodies(await receive(`%DLQ%${group}`, `${group}-reader`, {}, ROOT))).toEqual(bodies([remote]))
  })

  test('pulls and offsets address the queue of each group', async () => {
    const group = { name: await newGroup('pull') }
    const got: string[] = []
    for (const name of brokerGroups) {
      const messageQueue = { topic: { name: topic }, id: 0, broker: { name } }
      const [{ offset }] = await ask('QueryOffset', { messageQueue, queryOffsetPolicy: 1 })
      const pull = { group, messageQueue, offset: 0, batchSize: 32, longPollingTimeout: { seconds: 5 } }
      const pulled = bodies(messagesOf(await ask('PullMessage', pull)))
      expect(pulled).toHaveLength(Number(offset))
      got.push(...pulled)
      await ask('UpdateOffset', { group, messageQueue, offset })
      expect(await ask('GetOffset', { group, messageQueue })).toMatchObject([{ offset }])
    }
    expect(new Set(got).size).toBe(MESSAGES)
  })

  test('a consumer gets the settings of its group, and its termination returns what it holds', async () => {
    const group = await newGroup('settings', { attemptsMax: 7 })
    const stream = await announce(topic, group, SIMPLE_CONSUMER)
    expect(stream.responses[0].settings.backoffPolicy.maxAttempts).toBe(7)
    await ask('Heartbeat', { group: { name: group } })
    for (const round of [1, 2]) {
      const got: Answer[] = []
      await vi.waitFor(async () => {
        got.push(...(await receive(topic, group, { batchSize: 32, autoRenew: true })))
        expect(got, `round ${round}`).toHaveLength(MESSAGES)
      }, WAIT)
      await ask('NotifyClientTermination', { group: { name: group } })
    }
    stream.end()
  })

  test('a caller is refused what its policies do not allow', async () => {
    await admin('CreateGroup', { name: `other-${where}`, brokerGroups })
    expect((await call('ReceiveMessage', receiveOf(topic, `other-${where}`))).result).toBe('status 40100')
    const missing = await call('ReceiveMessage', receiveOf(topic, 'app-missing'))
    expect(missing.result).toBe('status 40403')
  })

  test('the TypeScript client and the command line consume every message', async () => {
    const client = await connect({ endpoints: [cluster.member(0).endpoint], credentials: APP })
    const got = new Set<string>()
    try {
      for await (const message of client.consumer({ topic, group: await newGroup('client') })) {
        await message.changeInvisible(60_000)
        await message.ack()
        if (got.add(message.text()).size === MESSAGES) break
      }
    } finally {
      await client.close()
    }
    const group = await newGroup('cli')
    const printed = await cluster.cli(0, 'consume', topic, '--group', group, '--number', `${MESSAGES}`)
    expect(new Set(printed.match(/\bm\d+\b/g))).toEqual(got)
  })

  test('lite topics are delivered, and their previous subscriber hears of a takeover', async () => {
    const parent = `${topic}-lite`
    await admin('CreateTopic', { name: parent, messageType: LITE, brokerGroups })
    const group = await newGroup('lite', { liteExclusive: true })
    const names = [ownedBy(A), ownedBy(B)]
    const stream = await announce(parent, group, LITE_PUSH_CONSUMER)
    await ask('SyncLiteSubscription', subscription(parent, group, ADD, names))
    for (const liteTopic of names) {
      const waiting = receive(parent, group)
      await send(parent, liteTopic, { messageType: LITE, liteTopic })
      expect(bodies(await waiting)).toEqual([liteTopic])
    }
    await ask('SyncLiteSubscription', subscription(parent, group, ADD, [ownedBy(B)]), ROOT)
    const notice = { notifyUnsubscribeLiteCommand: { liteTopic: ownedBy(B) } }
    await vi.waitFor(() => expect(stream.responses.at(-1)).toMatchObject(notice), WAIT)
    stream.end()
  })
})

test('a broker group that denies the consumer group delivers nothing, and its refusal is reported', async () => {
  await admin('CreateGroup', { name: 'local', start: 'earliest' })
  await cluster.cli(0, 'acl', 'set', 'app', 'Group:local', '--actions', 'Sub', '--broker-groups', A)
  const refused = await call('ReceiveMessage', receiveOf('app-remote', 'local'))
  expect(refused).toMatchObject({ result: 'status 40300', message: expect.stringContaining(B) })
  const got = await receive('app-both', 'local', { batchSize: 32 })
  const issuers = got.map(({ systemProperties }) => groupOfHandle(systemProperties.receiptHandle))
  expect(new Set(issuers)).toEqual(new Set([A]))
})

test('a lite topic that moves to another group loses no message', async () => {
  const [topic, group, liteTopic] = ['app-moving', 'app-movers', ownedBy(A)]
  await admin('CreateTopic', { name: topic, messageType: LITE, brokerGroups: [B] })
  await admin('CreateGroup', { name: group })
  await ask('SyncLiteSubscription', subscription(topic, group, ADD, [liteTopic]))
  await send(topic, 'before', { messageType: LITE, liteTopic })
  const [before] = await receive(topic, group)
  const { messageId, receiptHandle, ...names } = held(topic, group, before)
  await ask('AckMessage', { ...names, entries: [{ messageId, receiptHandle, liteTopic }] })
  await cluster.cli(0, 'topic', 'extend', topic)
  await send(topic, 'after', { messageType: LITE, liteTopic })
  await ask('SyncLiteSubscription', subscription(topic, group, REPLACE, [liteTopic]))
  const after = await receive(topic, group)
  expect(bodies(after)).toEqual(['after'])
  expect(groupOfHandle(after[0].systemProperties.receiptHandle)).toBe(A)
})

function admin(method: string, request: object): Promise<unknown> {
  return cluster.member(0).admin.call(method, request)
}

function call(method: string, request: object, user = APP): Promise<Outcome> {
  return entry.call(SERVICE + method, request, user)
}

async function ask(method: string, request: object, user = APP): Promise<readonly Answer[]> {
  const { result, message, responses } = await call(method, request, user)
  if (result !== 'status 40401') expect(`${method}: ${result} ${message}`).toBe(`${method}: ok `)
  return responses
}

async function send(name: string, body: string, system: object = {}): Promise<void> {
  const systemProperties = { messageId: newMessageId(), messageType: NORMAL, bodyEncoding: 1, ...system }
  await ask('SendMessage', { messages: [{ topic: { name }, systemProperties, body: Buffer.from(body) }] })
}

function receiveOf(topic: string, group: string): object {
  return {
    group: { name: group },
    messageQueue: { topic: { name: topic } },
    filterExpression: { type: 1, expression: '*' },
    batchSize: 1,
    invisibleDuration: { seconds: 600 },
    longPollingTimeout: { seconds: 15 },
  }
}

async function receive(topic: string, group: string, more: object = {}, user = APP): Promise<Answer[]> {
  return messagesOf(await ask('ReceiveMessage', { ...receiveOf(topic, group), ...more }, user))
}

/** Opens a telemetry stream, and waits for its settings. */
async function announce(topic: string, group: string, clientType: number): Promise<OpenCall> {
  const stream = entry.open(`${SERVICE}Telemetry`, APP)
  const subscriptions = [{ topic: { name: topic }, expression: { type: 1, expression: '*' } }]
  stream.write({ settings: { clientType, subscription: { group: { name: group }, subscriptions } } })
  await vi.waitFor(() => expect(stream.responses).not.toEqual([]), WAIT)
  return stream
}

function subscription(topic: string, group: string, action: number, liteTopicSet: readonly string[]): object {
  return { action, topic: { name: topic }, group: { name: group }, liteTopicSet }
}

function held(topic: string, group: string, { systemProperties }: Answer): Answer {
  const { messageId, receiptHandle } = systemProperties
  return { topic: { name: topic }, group: { name: group }, messageId, receiptHandle }
}

/** The name of a lite topic that belongs to this group when both groups hold the parent. */
function ownedBy(group: string): string {
  for (let n = 0; ; n++) if (ownerOf(`session-${n}`, [A, B]) === group) return `session-${n}`
}

function messagesOf(responses: readonly Answer[]): Answer[] {
  return responses.flatMap(({ message }) => message ?? [])
}

function bodies(messages: readonly Answer[]): string[] {
  return messages.map(({ body }) => Buffer.from(body).toString())
}
