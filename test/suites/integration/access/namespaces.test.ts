/** Namespace isolation with the official Node client, which omits the namespace of many resources. */
import {
  ConsumeResult,
  LitePushConsumerBuilder,
  Producer,
  PushConsumer,
  SimpleConsumer,
} from 'rocketmq-client-nodejs'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { TYPES } from '../../../../jepsen-like/clients/light.ts'
import { COMMIT, until } from '../../../../jepsen-like/workloads/official-client.ts'
import { cli } from '../programs.ts'

const SILENT = { info() {}, warn() {}, error() {}, debug() {}, close() {} }
const NAMESPACES = ['live', 'staging']

type Received = Awaited<ReturnType<SimpleConsumer['receive']>>[number]

let group: Group
let follower: Member
const closers: (() => Promise<unknown>)[] = []

beforeAll(async () => {
  const transactions = { checkAfterMs: 1_000, checkIntervalMs: 1_000, checksMax: 100 }
  group = await Group.start({ count: 2, config: { transactions } })
  follower = group.others(await group.healthy())[0] as Member
})

afterAll(async () => {
  await Promise.allSettled(closers.map((close) => close()))
  await group.close()
})

function base(namespace: string, endpoints = follower.endpoint) {
  return { endpoints, namespace, logger: SILENT, requestTimeout: 20_000 }
}

async function started<Client extends Producer | SimpleConsumer | PushConsumer>(
  client: Client,
): Promise<Client> {
  await client.startup()
  closers.push(() => client.shutdown())
  return client
}

function producerOf(namespace: string, topic: string, more: object = {}): Promise<Producer> {
  return started(new Producer({ ...base(namespace), topics: [topic], ...more }))
}

function consumerOf(namespace: string, topic: string, consumerGroup = `g-${topic}`): Promise<SimpleConsumer> {
  const subscriptions = new Map([[topic, '*']])
  return started(
    new SimpleConsumer({ ...base(namespace), consumerGroup, subscriptions, awaitDuration: 1_000 }),
  )
}

/** Runs `work` in each namespace at once, on a topic that has the same name in all. */
async function inEach(
  topic: string,
  messageType: number,
  work: (namespace: string) => Promise<void>,
): Promise<void> {
  for (const namespace of NAMESPACES) {
    await follower.admin.call('CreateTopic', { name: `${namespace}%${topic}`, messageType, queueCount: 1 })
  }
  await Promise.all(NAMESPACES.map(work))
}

async function nextOf(consumer: SimpleConsumer): Promise<Received> {
  const received: Received[] = []
  await until(
    'a message arrives',
    WAIT.timeout,
    async () => received.push(...(await consumer.receive(32, 60_000))) > 0,
  )
  expect(received).toHaveLength(1)
  return received[0] as Received
}

const summaryOf = ({ topic, body }: Received): string => `${topic}: ${body.toString()}`

test.concurrent.each([
  ['normal', () => ({})],
  ['fifo', () => ({ messageGroup: 'one' })],
  ['delay', () => ({ deliveryTimestamp: new Date(Date.now() + 500) })],
  ['priority', () => ({ priority: 1 })],
] as const)('%s messages stay in their namespace', (topic, fields) =>
  inEach(topic, TYPES[topic], async (namespace) => {
    const consumer = await consumerOf(namespace, topic)
    await (await producerOf(namespace, topic)).send({ topic, body: Buffer.from(namespace), ...fields() })
    const message = await nextOf(consumer)
    expect(summaryOf(message)).toBe(`${topic}: ${namespace}`)
    await consumer.changeInvisibleDuration(message, 30_000)
    await consumer.ack(message)
  }),
)

test.concurrent('a delayed message is recalled in its namespace', () =>
  inEach('recall', TYPES.delay, async (namespace) => {
    const producer = await producerOf(namespace, 'recall')
    const deliveryTimestamp = new Date(Date.now() + 600_000)
    const sent = await producer.send({ topic: 'recall', body: Buffer.from(namespace), deliveryTimestamp })
    expect(await producer.recallMessage('recall', sent.recallHandle)).toMatchObject({
      messageId: sent.messageId,
    })
  }))

test.concurrent('an open transaction is checked with a producer of its namespace', () =>
  inEach('orders', TYPES.transaction, async (namespace) => {
    const checked = new Set<string>()
    const check = async (message: Received) => {
      checked.add(summaryOf(message))
      return COMMIT
    }
    const consumer = await consumerOf(namespace, 'orders')
    const producer = await producerOf(namespace, 'orders', { checker: { check } })
    await producer.send({ topic: 'orders', body: Buffer.from(namespace) }, producer.beginTransaction())
    expect(summaryOf(await nextOf(consumer))).toBe(`orders: ${namespace}`)
    expect([...checked]).toEqual([`orders: ${namespace}`])
  }))

test.concurrent('a push consumer gets the settings of its group, whose dead letters stay in the namespace', () =>
  inEach('jobs', TYPES.fifo, async (namespace) => {
    await follower.admin.call('CreateGroup', { name: `${namespace}%workers`, fifo: true, attemptsMax: 2 })
    const seen = new Set<string>()
    const consume = async (message: Received) => {
      seen.add(summaryOf(message))
      return ConsumeResult.FAILURE
    }
    const subscriptions = new Map([['jobs', '*']])
    await started(
      new PushConsumer({
        ...base(namespace),
        consumerGroup: 'workers',
        subscriptions,
        messageListener: { consume },
      }),
    )
    await (await producerOf(namespace, 'jobs')).send({
      topic: 'jobs',
      body: Buffer.from(namespace),
      messageGroup: 'one',
    })
    const name = `%DLQ%${namespace}%workers`
    await vi.waitUntil(() => follower.admin.hasTopic(name), WAIT)
    const dead = await nextOf(await consumerOf(namespace, '%DLQ%workers', 'inspectors'))
    expect(summaryOf(dead)).toBe(`%DLQ%workers: ${namespace}`)
    expect([...seen]).toEqual([`jobs: ${namespace}`])
  }))

test.concurrent('lite topics stay in their namespace', () =>
  inEach('chats', TYPES.lite, async (namespace) => {
    const seen = new Set<string>()
    const consume = async (message: Received) => {
      seen.add(summaryOf(message))
      return ConsumeResult.SUCCESS
    }
    const consumer = await new LitePushConsumerBuilder()
      .setClientConfiguration(base(namespace))
      .setConsumerGroup('readers')
      .bindTopic('chats')
      .setMessageListener({ consume })
      .build()
    closers.push(() => consumer.close())
    await consumer.subscribeLite('room')
    await (await producerOf(namespace, 'chats')).send({
      topic: 'chats',
      body: Buffer.from(namespace),
      liteTopic: 'room',
    })
    await until('the message arrives', WAIT.timeout, () => seen.size > 0)
    expect([...seen]).toEqual([`chats: ${namespace}`])
  }))

test.concurrent('a topic outside the namespace is missing, and the error says how to create it', async () => {
  await follower.admin.call('CreateTopic', { name: 'plain' })
  // The client's startup replaces the broker's message with its own, so the topic is first used by a send.
  const producer = await started(new Producer(base('live')))
  await expect(producer.send({ topic: 'plain', body: Buffer.from('x') })).rejects.toThrow(
    /in namespace "live": .* topic create live%plain/,
  )
})

test.concurrent('without isolation, a second namespace is refused until the operator isolates them', async () => {
  const open = await Group.start({ count: 1, config: { namespaces: { isolate: false } } })
  try {
    const { admin, endpoint } = open.member(1)
    await open.healthy()
    for (const name of ['shared', 'live%shared', 'staging%shared']) await admin.call('CreateTopic', { name })
    const post = async (namespace: string, path: string) => {
      const request = { method: 'POST', headers: { 'x-mq-namespace': namespace } }
      return (await fetch(`http://${endpoint}/v1/topics/shared/${path}`, request)).json()
    }
    const producer = new Producer({ ...base('live', endpoint), topics: ['shared'] })
    await producer.startup()
    const send = () => producer.send({ topic: 'shared', body: Buffer.from('order') })
    await send()
    const subscriptions = new Map([['shared', '*']])
    const consumer = new SimpleConsumer({ ...base('staging', endpoint), consumerGroup: 'g', subscriptions })
    await consumer.startup()
    await expect(consumer.receive(1, 10_000)).rejects.toThrow('another namespace uses topic "shared"')
    expect((await post('staging', 'groups/g/receive?wait=0')).error.message).toContain('another namespace')
    expect((await post('', 'groups/g/receive?wait=5')).messages).toHaveLength(1)
    await cli('config', 'set', 'namespaces.isolate=true', '-e', endpoint)
    await send()
    expect((await post('staging', 'groups/g/receive?wait=0')).messages).toEqual([])
    expect((await post('live', 'groups/g/receive?wait=5')).messages).toHaveLength(1)
    await Promise.all([producer.shutdown(), consumer.shutdown()])
  } finally {
    await open.close()
  }
})
