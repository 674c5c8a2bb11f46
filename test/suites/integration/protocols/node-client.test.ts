/** The official Node client on one group: message options, push consumers, filters, order, and queries for what it sent. */
import {
  ConsumeResult,
  FilterExpression,
  Producer,
  PushConsumer,
  SimpleConsumer,
} from 'rocketmq-client-nodejs'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../../../harness/clients/cli.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { sleep, WAIT } from '../../../../harness/wait.ts'
import { History } from '../../../../jepsen-like/history.ts'
import { DrainingConsumer, until } from '../../../../jepsen-like/workloads/official-client.ts'
import { outOfTurn } from '../../../../src/ops/verify/checkers/order.ts'
import { cli } from '../programs.ts'

const DELAY = 3
const MINUTE_MS = 60_000
const DAY_MS = 24 * 60 * MINUTE_MS
const DELAY_MS_MAX = 40 * DAY_MS
const CARTS = 12
const EACH = 60
const UNANSWERED_EACH = 4
const MESSAGES = 30
const SILENT = { info() {}, warn() {}, error() {}, debug() {}, close() {} }

interface Found {
  readonly messageId: string
  readonly keys: readonly string[]
  readonly tag: string
  readonly properties: Readonly<Record<string, string>>
  readonly bodyText: string
  readonly queueId: number
  readonly queueOffset: number
}

let group: Group
let leader: Member
let follower: Member
/** The ids of the messages in the topic `orders`. */
let ids: string[]

beforeAll(async () => {
  const config = { topics: { autoCreate: true } }
  group = await Group.start({ config })
  leader = await group.healthy()
  follower = group.others(leader)[0] as Member
})

afterAll(() => group.close())

test('a topic is made when a producer first asks for it, and takes its messages', async () => {
  await expect(follower.admin.describeTopic('fresh')).rejects.toThrow()
  const producer = await startProducer('fresh')
  await producer.send({ topic: 'fresh', body: Buffer.from('one') })
  const consumer = await DrainingConsumer.start(follower.endpoint, 'fresh', 'drain')
  onTestFinished(() => consumer.stop())
  await until('it came', WAIT.timeout, () => consumer.bodies().has('one'))
})

test('a message may be due in 40 days, waits and can be recalled; one that is due later is refused', async () => {
  await follower.admin.call('CreateTopic', { name: 'later', messageType: DELAY })
  const producer = await startProducer('later')
  const consumer = await DrainingConsumer.start(follower.endpoint, 'later', 'drain-later')
  onTestFinished(() => consumer.stop())

  const farthest = await sendIn(producer, DELAY_MS_MAX - MINUTE_MS)
  await expect(sendIn(producer, DELAY_MS_MAX + MINUTE_MS)).rejects.toThrow('40012')
  await expect(sendIn(producer, 41 * DAY_MS)).rejects.toThrow('40012')

  // A timer of more than 2^31 ms that is set at once would fire at once.
  await sleep(2_000)
  expect([...consumer.bodies()]).toEqual([])
  expect(await producer.recallMessage('later', farthest)).toMatchObject({ messageId: expect.any(String) })
})

test('config set overrides the file on every member without a restart, until config unset', async () => {
  const config = async (...args: string[]): Promise<string> =>
    (await cli('config', ...args, '-e', follower.endpoint)).text
  const producer = await startProducer('later')
  expect(await config('set', 'messages.delayMsMax', '1h', 'topics.autoCreate=no')).toMatch(
    /messages.delayMsMax +1h +set/,
  )
  await expect(sendIn(producer, DAY_MS)).rejects.toThrow('40012')
  expect((await cli('produce', 'unknown', 'x', '-e', follower.endpoint)).text).toContain('does not exist')
  expect(await config('unset', 'messages.delayMsMax', 'topics.autoCreate')).toMatch(
    /topics.autoCreate +true +file/,
  )
  await sendIn(producer, DAY_MS)
})

test('a push consumer of the official client gets everything and again what it did not take', async () => {
  await follower.admin.createTopic('pushed')
  const producer = await startProducer('pushed')
  const seen = new Map<string, number>()
  const consumer = new PushConsumer({
    ...connectionTo(leader),
    consumerGroup: 'push',
    subscriptions: new Map([['pushed', '*']]),
    messageListener: {
      async consume(message: { body: Buffer }) {
        const body = message.body.toString()
        seen.set(body, (seen.get(body) ?? 0) + 1)
        return body === 'm3' && seen.get(body) === 1 ? ConsumeResult.FAILURE : ConsumeResult.SUCCESS
      },
    },
  } as unknown as ConstructorParameters<typeof PushConsumer>[0])
  await consumer.startup()
  for (let n = 0; n < 10; n++) await producer.send({ topic: 'pushed', body: Buffer.from(`m${n}`) })
  await until(
    'everything came, one message twice',
    WAIT.timeout,
    () => seen.size === 10 && seen.get('m3') === 2,
  )
  expect([...seen.values()].reduce((sum, count) => sum + count, 0)).toBe(11)
  await consumer.shutdown()
})

test('filters choose what is received', async () => {
  await follower.admin.createTopic('orders')
  for (const name of ['tagged', 'sql']) {
    await follower.admin.call('CreateGroup', { name, start: 'earliest' })
  }
  ids = await sendOrders(await startProducer('orders'))
  const sql = sqlFilter("n BETWEEN 5 AND 24 AND region = 'eu' AND TAGS <> 'odd'")
  const [byTag, bySql] = await Promise.all([
    received('tagged', new FilterExpression('odd || none')),
    received('sql', sql),
  ])
  expect(byTag).toEqual(numbered((n) => n % 2 === 1))
  expect(bySql).toEqual(numbered((n) => n >= 5 && n < 20 && n % 2 === 0))
})

test('carts stay in order through the death of the leader and a growing topic', async () => {
  leader = await group.healthy()
  const [node, other] = group.others(leader) as [Member, Member]
  follower = node
  await node.admin.call('CreateTopic', { name: 'carts', queueCount: 3, messageType: 2 })
  await node.admin.call('CreateGroup', { name: 'shop', fifo: true })
  const history = new History(() => performance.now())
  const consumer = await DrainingConsumer.start(other.endpoint, 'carts', 'shop', 10_000, history)
  const producer = await startProducer('carts')
  const carts = Array.from({ length: CARTS }, (_, n) => `cart-${n}`)
  const half = await Promise.all(carts.map((cart) => fill(producer, cart, 0, EACH / 2)))
  await node.admin.call('UpdateTopic', { name: 'carts', queueCount: 8 })
  const rest = carts.map((cart) => fill(producer, cart, EACH / 2, EACH))
  await sleep(50)
  await leader.signal('SIGKILL')
  const failed = [...half, ...(await Promise.all(rest))].flat()
  expect(failed).toEqual([])
  await until('everything came', WAIT.timeout, () => consumer.bodies().size === CARTS * EACH)
  leader.start()
  await group.healthy()
  await consumer.stop()
  expect(outOfTurn(history.events)).toEqual([])
  await group.sameDigest()
})

test('queries on both survivors find the messages from before that death, and a new one', async () => {
  const producer = await startProducer('orders')
  for (const member of group.others(leader)) {
    const [seventh] = await found(member, 'get', ids[7] ?? '')
    expect(seventh).toMatchObject({
      messageId: ids[7],
      bodyText: 'm7',
      tag: 'odd',
      keys: ['k2', 'all'],
      properties: { n: '7', region: 'eu' },
    })
    const keyed = await found(member, 'query', 'orders', '--key', 'k2')
    expect(keyed.map(({ bodyText }) => bodyText)).toEqual(['m27', 'm22', 'm17', 'm12', 'm7', 'm2'])
    const browsed = await found(member, 'browse', 'orders', '--limit', '64', '--sql', 'n < 8')
    expect(browsed.map(({ bodyText }) => bodyText)).toEqual(numbered((n) => n < 8))
    const { queueId, queueOffset } = seventh as Found
    const place = ['--queue', String(queueId), '--offset', String(queueOffset), '--limit', '1']
    expect(await found(member, 'browse', 'orders', ...place)).toMatchObject([{ bodyText: 'm7' }])
    expect(await found(member, 'get', 'nothing')).toEqual([])
    expect(await json(member, 'trace', ids[7] ?? '')).toMatchObject({
      message: { messageId: ids[7] },
      eventsComplete: true,
      groups: expect.arrayContaining([
        expect.objectContaining({ group: 'tagged', state: 'done' }),
        expect.objectContaining({ group: 'sql', state: 'done' }),
      ]) as unknown,
      events: [
        { type: 'delivered', group: 'tagged', attempt: 1 },
        { type: 'acked', group: 'tagged', attempt: 1 },
      ],
    })
  }
  const { messageId } = await producer.send({ topic: 'orders', body: Buffer.from('later') })
  expect(await found(follower, 'get', messageId)).toMatchObject([{ bodyText: 'later' }])
})

test('who asks any node for a delayed message is told when it comes, and its trace says that nobody got it', async () => {
  const producer = await startProducer('later')
  const deliveryTimestamp = new Date(Date.now() + 3_600_000)
  const { messageId } = await producer.send({ topic: 'later', body: Buffer.from('x'), deliveryTimestamp })
  for (const member of group.others(leader)) {
    expect(await json(member, 'message', 'get', messageId)).toMatchObject({
      messages: [],
      waiting: { dueMs: deliveryTimestamp.getTime(), message: { topic: 'later', bodyText: 'x' } },
    })
    await expect(json(member, 'trace', messageId)).rejects.toThrow(
      'is in no queue yet, so it has not been delivered',
    )
  }
})

/** The client's own timeout of 3 s is shorter than an election of a test group. */
function connectionTo({ endpoint }: Member) {
  return { endpoints: endpoint, namespace: '', requestTimeout: 20_000, logger: SILENT }
}

async function startProducer(topic: string): Promise<Producer> {
  const producer = new Producer({ ...connectionTo(follower), topics: [topic] })
  await producer.startup()
  onTestFinished(() => producer.shutdown())
  return producer
}

async function sendIn(producer: Producer, delayMs: number): Promise<string> {
  const deliveryTimestamp = new Date(Date.now() + delayMs)
  const receipt = await producer.send({ topic: 'later', body: Buffer.from('far'), deliveryTimestamp })
  return receipt.recallHandle ?? ''
}

/** Sends what belongs into one cart, a few at a time without waiting for an answer. */
async function fill(producer: Producer, cart: string, from: number, to: number) {
  const failed: string[] = []
  let unanswered: Promise<unknown>[] = []
  for (let n = from; n < to; n++) {
    const body = Buffer.from(`${cart}:${n}`)
    const sent = producer.send({ topic: 'carts', messageGroup: cart, body })
    unanswered.push(sent.catch((error: unknown) => failed.push(String(error))))
    if (unanswered.length < UNANSWERED_EACH) continue
    await Promise.all(unanswered)
    unanswered = []
  }
  await Promise.all(unanswered)
  return failed
}

/** The client does not export the types of filters: 2 is SQL. */
function sqlFilter(expression: string): FilterExpression {
  const type = 2 as unknown as ConstructorParameters<typeof FilterExpression>[1]
  return new FilterExpression(expression, type)
}

async function json(member: Member, ...args: readonly string[]): Promise<unknown> {
  return JSON.parse(await runCli([...args, '-e', member.endpoint, '--json']))
}

async function found(member: Member, ...args: readonly string[]): Promise<readonly Found[]> {
  return ((await json(member, 'message', ...args)) as { readonly messages: readonly Found[] }).messages
}

/** Sends messages n with tag `even` or `odd`, key `k(n mod 5)` and property `n`; returns their ids. */
async function sendOrders(producer: Producer): Promise<string[]> {
  const ids: string[] = []
  for (let n = 0; n < MESSAGES; n++) {
    const { messageId } = await producer.send({
      topic: 'orders',
      tag: n % 2 === 0 ? 'even' : 'odd',
      keys: [`k${n % 5}`, 'all'],
      properties: new Map([
        ['n', String(n)],
        ['region', n < 20 ? 'eu' : 'us'],
      ]),
      body: Buffer.from(`m${n}`),
    })
    ids.push(messageId)
  }
  return ids
}

/**
 * Receives and acknowledges until a poll is empty. A scan can use up its time after the last match, so only an empty poll
 * shows that the filter has examined every message.
 */
async function received(name: string, filter: FilterExpression): Promise<string[]> {
  const consumer = new SimpleConsumer({
    ...connectionTo(follower),
    consumerGroup: name,
    subscriptions: new Map([['orders', filter]]),
    awaitDuration: 5_000,
  } as unknown as ConstructorParameters<typeof SimpleConsumer>[0])
  await consumer.startup()
  const bodies: string[] = []
  for (;;) {
    const messages = await consumer.receive(16, 60_000)
    if (messages.length === 0) break
    for (const message of messages) {
      bodies.push(message.body.toString())
      await consumer.ack(message)
    }
  }
  await consumer.shutdown()
  return bodies.toSorted()
}

function numbered(wanted: (n: number) => boolean): string[] {
  return Array.from({ length: MESSAGES }, (_, n) => n)
    .filter(wanted)
    .map((n) => `m${n}`)
    .toSorted()
}
