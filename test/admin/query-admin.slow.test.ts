import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { decodeCursor, encodeCursor } from '../../src/admin/browse-cursor.ts'
import { searchPage } from '../../src/admin/search-page.ts'
import { QUERIES_MAX } from '../../src/base/limits.ts'
import { queueToken } from '../../src/broker/classic/message-token.ts'
import { TOPIC_TYPE_MIXED } from '../../src/broker/machine/index.ts'
import { declareSubscription } from '../../src/broker/subscription/declare-subscription.ts'
import type { ListMessageResponse } from '../../src/rpc/generated/apache-admin-types.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'
import { callsOf } from '../../src/rpc/protos.ts'
import type {
  ListDelayedMessagesResponse,
  MessagesResponse,
  TraceMessageResponse,
} from '../../src/rpc/generated/query-types.ts'
import { type SimAdmin, simAdmin } from '../support/simulated/sim-admin.ts'
import { delayed, message, requestKey, SimBroker } from '../support/simulated/sim-broker.ts'
import { SimFacade } from '../support/simulated/sim-facade.ts'
import { persistent, SimMqtt } from '../support/simulated/sim-mqtt.ts'
import { storedFor } from '../support/stored.ts'

const LARGE = 'x'.repeat(1_500_000)
let sim: SimBroker
let facade: SimFacade
let admin: SimAdmin

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('orders', 0, 1))
  facade = new SimFacade(sim)
  admin = await simAdmin(sim, facade)
  facade.add(admin.methods)
})

afterEach(async () => {
  await admin.close()
  await facade.messaging.close()
})

async function call<T>(service: string, name: string, request: object): Promise<T> {
  const known = callsOf(service)[name]
  if (known === undefined) throw new Error(`there is no call ${name}`)
  const [answer = new Uint8Array(0)] = await facade.call(known.path, known.request.encode(request))
  return known.response.decode(answer) as T
}

function query<T>(name: string, request: object): Promise<T> {
  return call('dledger.v1.Query', name, { topic: 'orders', ...request })
}

function apacheQuery(request: object): Promise<ListMessageResponse> {
  return call('apache.rocketmq.v2.Admin', 'QueryMessage', { topic: { name: 'orders' }, ...request })
}

/** Messages with the key `k` and the ids m0, m1, ... */
async function send(count: number, body: string): Promise<void> {
  for (let n = 0; n < count; n++) {
    const stored = storedFor({ messageId: `m${n}`, keys: ['k'] }, {}, body)
    const request = { ...message('orders', ''), messages: [stored], bytes: stored.byteLength }
    await sim.finish(sim.broker.operations.send(request))
  }
}

test('an answer has the bodies that fit, and says how long the others are', async () => {
  await send(3, LARGE)
  const { messages } = await sim.finish(
    query<MessagesResponse>('QueryMessages', { key: 'k', withBody: true }),
  )
  expect(messages.map(({ body }) => body.byteLength)).toEqual([LARGE.length, LARGE.length, 0])
  expect(messages[2]?.bodyBytes).toBe(LARGE.length)
})

test('the Admin service answers with the messages that fit, and goes on by scroll id', async () => {
  await send(5, LARGE)
  const pages: unknown[] = []
  let scrollId = ''
  do {
    const page = await sim.finish(apacheQuery({ messageKey: 'k', scrollId }))
    pages.push(page.messages.map(({ systemProperties }) => systemProperties?.messageId))
    scrollId = page.scrollId
  } while (scrollId !== '')
  expect(pages).toEqual([['m4', 'm3'], ['m2', 'm1'], ['m0']])
  const forged = await sim.finish(apacheQuery({ messageKey: 'k', scrollId: '-1' }))
  expect(forged.status?.code).toBe(Code.BAD_REQUEST)
})

test('queries of the Admin service count among those that run at once', async () => {
  const running = Array.from({ length: QUERIES_MAX }, () => query('QueryMessages', { key: 'k' }))
  expect((await sim.finish(apacheQuery({ messageKey: 'k' }))).status?.code).toBe(Code.TOO_MANY_REQUESTS)
  await sim.finish(Promise.all(running))
  expect((await sim.finish(apacheQuery({ messageKey: 'k' }))).status?.code).toBe(Code.OK)
})

test.each(['orders', 'other'])('a trace goes on after a dead letter came back through %s', async (to) => {
  const { deadLetters } = sim.broker
  await sim.finish(sim.admin.createTopic('other', 0, 1))
  await send(1, 'body')
  for (const topic of ['orders', to]) {
    const [got] = await sim.finish(sim.receive({ topic }))
    const who = { clientId: 'client', group: 'g', topic, messageId: '' }
    await sim.finish(deadLetters.forward({ requestKey: requestKey(), ...who, receipt: got?.receipt }))
    const until = await sim.finish(deadLetters.planRedrive('g', 1))
    await sim.finish(deadLetters.redrive({ group: 'g', to, until }))
  }
  await sim.finish(sim.receive({ topic: to }))
  const skip = { group: 'g', topic: to, to: 'latest', value: 0, queueId: undefined }
  await sim.finish(sim.broker.offsetReset.reset({ requestKey: requestKey(), ...skip }))
  const trace = await sim.finish(query<TraceMessageResponse>('TraceMessage', { messageId: 'm0' }))
  expect(trace.events.map(({ type }) => type).join(' ')).toBe('delivered dead delivered dead delivered reset')
  expect(trace.eventsComplete).toBe(true)
})

async function traceOf(messageId: string): Promise<TraceMessageResponse> {
  return sim.finish(query<TraceMessageResponse>('TraceMessage', { messageId }))
}

test('a trace shows the delivery to a consumer that was already waiting', async () => {
  const receiving = sim.receive({ topic: 'orders', pollUntilMono: sim.clock.mono() + 10_000 })
  await sim.run(1_000, 100)
  await send(1, 'body')
  expect(await sim.finish(receiving)).toHaveLength(1)
  expect(await traceOf('m0')).toMatchObject({
    events: [{ type: 'delivered', attempt: 1 }],
    eventsComplete: true,
  })
})

test.each([
  ['earliest', 'waiting'],
  ['latest', 'done'],
])('in an unused subscription that starts at the %s message, an older one is %s', async (start, state) => {
  await send(1, 'body')
  const names = { group: 'shipping', topic: 'orders', user: '' }
  await sim.finish(declareSubscription(sim.broker, { ...names, start, startTimeMs: 0, mayCreateGroup: true }))
  expect(await traceOf('m0')).toMatchObject({ groups: [{ group: 'shipping', state }], eventsComplete: true })
})

test('a trace of a delayed message reads the log from when it was due', async () => {
  await sim.finish(sim.admin.createTopic('later', 3, 1))
  await sim.finish(sim.broker.operations.send(delayed('later', 'a', sim.broker.now() + 5_000)))
  await send(2, LARGE)
  await sim.finish(sim.receive({ topic: 'later', pollUntilMono: sim.clock.mono() + 10_000 }))
  const trace = await sim.finish(query<TraceMessageResponse>('TraceMessage', { topic: 'later', queueId: 0 }))
  expect(trace.events.map(({ type }) => type)).toEqual(['delivered'])
  expect(trace.logBytesRead).toBeLessThan(LARGE.length)
})

test('a trace shows whether a group that keeps only offsets has committed the message', async () => {
  await send(2, 'body')
  const commit = { group: 'puller', topic: 'orders', queueId: 0, offset: 1 }
  await sim.finish(sim.broker.queueReads.updateOffset({ requestKey: requestKey(), ...commit }))
  const groupsOf = async (messageId: string): Promise<unknown> =>
    (await sim.finish(query<TraceMessageResponse>('TraceMessage', { messageId }))).groups
  expect(await groupsOf('m0')).toMatchObject([{ group: 'puller', state: 'committed' }])
  expect(await groupsOf('m1')).toMatchObject([{ group: 'puller', state: 'uncommitted' }])
  expect(await sim.finish(query('TraceMessage', { messageId: 'm0' }))).toMatchObject({
    events: [{ type: 'committed' }],
    eventsComplete: false,
    unloggedReaders: ['pull'],
  })
})

test('a trace follows a message of a classic group through its retry to the dead letters', async () => {
  const { classic } = sim.broker
  await send(2, 'body')
  const member = {
    clientId: 'c',
    address: '',
    language: 'JAVA',
    version: 1,
    consumeType: '',
    consumeFromWhere: '',
    isBroadcasting: false,
  }
  await sim.finish(
    classic.register('g', member, [{ topic: 'orders', expressionType: 'TAG', expression: '*', version: 1 }]),
  )
  const traced = async (messageId: string): Promise<string> => {
    const { groups, events } = await sim.finish(query<TraceMessageResponse>('TraceMessage', { messageId }))
    return `${groups.map(({ state }) => state).join()}: ${events.map(({ type }) => type).join()}`
  }
  const fail = async (topic: string, offset: number): Promise<void> => {
    const request = { requestKey: requestKey(), group: 'g' }
    const token = queueToken(sim.broker.machine.topic(topic)?.queues[0] ?? 0, 0)
    await sim.finish(
      classic.sendBack({ ...request, token, delayLevel: 1, delayLevelsMs: [5_000], maxReconsumeTimes: 1 }),
    )
    await sim.finish(classic.commitOffset({ ...request, topic, queueId: 0, offset }))
  }
  expect(await traced('m0')).toBe('uncommitted: ')
  await fail('orders', 2)
  expect(await traced('m1')).toBe('committed: committed')
  expect(await traced('m0')).toBe('retrying: sentBack,committed')
  await sim.run(6_000)
  expect(await traced('m0')).toBe('retrying: sentBack,committed')
  await fail('%RETRY%g', 1)
  expect(await traced('m0')).toBe('dead: sentBack,committed,dead,committed')
})

test('delayed messages are counted by topic, and listed by due time in pages', async () => {
  const dueMs = sim.broker.now() + 60_000
  for (const topic of ['later', 'latest']) await sim.finish(sim.admin.createTopic(topic, 3, 1))
  const sends = [
    delayed('later', 'c', dueMs + 2),
    delayed('latest', 'x', dueMs + 1),
    delayed('later', 'a', dueMs),
    delayed('later', 'b', dueMs),
  ]
  for (const request of sends) await sim.finish(sim.broker.operations.send(request))
  expect(await sim.finish(query('CountDelayedMessages', {}))).toMatchObject({
    topics: [
      { topic: 'later', messages: 3, nextDueMs: dueMs },
      { topic: 'latest', messages: 1, nextDueMs: dueMs + 1 },
    ],
    truncated: false,
  })
  const list = (request: object): Promise<ListDelayedMessagesResponse> =>
    sim.finish(query('ListDelayedMessages', { topic: 'later', messagesMax: 2, ...request }))
  const first = await list({})
  const second = await list({ start: first.next })
  const dueTimes = [first, second].map(({ messages }) => messages.map(({ position }) => position?.dueMs))
  expect(dueTimes).toEqual([[dueMs, dueMs], [dueMs + 2]])
  expect(second.next).toBeNull()
  await expect(list({ topic: 'none' })).rejects.toThrow('none')
  await expect(list({ start: { dueMs: 2 ** 60 } })).rejects.toThrow('2^53')
})

async function store(...all: readonly Uint8Array[]): Promise<void> {
  for (const stored of all) {
    const request = { ...message('orders', ''), messages: [stored], bytes: stored.byteLength }
    await sim.finish(sim.broker.operations.send(request))
  }
}

/** The ids that a search finds when it is continued to its end, and the messages that each response searched. */
async function searchAll(
  contains: string,
  messagesMax: number,
): Promise<{ ids: string[]; counts: number[] }> {
  const found = { ids: [] as string[], counts: [] as number[] }
  const browse = async (request: object): Promise<MessagesResponse> => {
    const response = await sim.finish(query<MessagesResponse>('BrowseMessages', request))
    found.counts.push(response.searched ?? 0)
    return response
  }
  let next: MessagesResponse['next'] = []
  do {
    const page = await searchPage(browse, { contains, next, messagesMax })
    found.ids.push(...page.messages.map(({ messageId }) => messageId))
    next = decodeCursor(encodeCursor(page.next))
  } while (next.length > 0)
  return found
}

test('a search finds a text in bodies, also compressed ones, tags, keys and properties, and is continued', async () => {
  await store(
    storedFor({ messageId: 'body' }, {}, 'to 张三.*'),
    storedFor({ messageId: 'none' }, {}, 'to 张三 and others'),
    storedFor({ messageId: 'gzip', bodyEncoding: 2 }, {}, gzipSync('张三.*'.repeat(100))),
    storedFor({ messageId: 'tag', tag: '张三.*' }),
    storedFor({ messageId: 'key', keys: ['a', '张三.*'] }),
    storedFor({ messageId: 'name' }, { '张三.*': 'v' }),
    storedFor({ messageId: 'value' }, { n: 'x张三.*x' }),
  )
  expect((await searchAll('张三.*', 2)).ids).toEqual(['body', 'gzip', 'tag', 'key', 'name', 'value'])
})

test('a search ends a response when it has decompressed its limit, and the next one goes on', async () => {
  const large = gzipSync(Buffer.alloc(4_000_000))
  const padding = Array.from({ length: 4 }, (_, n) =>
    storedFor({ messageId: `m${n}`, bodyEncoding: 2 }, {}, large),
  )
  await store(...padding, storedFor({ messageId: 'last' }, {}, 'needle'))
  const { ids, counts } = await searchAll('needle', 32)
  expect(ids).toEqual(['last'])
  expect(Math.max(...counts)).toBeLessThanOrEqual(3)
})

test('a trace shows the dropped repeats of its message, also those before a delay has ended', async () => {
  await sim.finish(sim.admin.createTopic('mixed', TOPIC_TYPE_MIXED, 1))
  const deliveryTimestamp = { seconds: Math.floor(sim.broker.now() / 1000) + 5, nanos: 0 }
  const [late, twice] = [
    { messageId: 'late', messageType: 3, deliveryTimestamp },
    { messageId: 'twice' },
  ] as const
  for (const system of [{ messageId: 'once' }, twice, twice, late, late]) {
    const stored = storedFor(system, {}, 'body', sim.broker.now())
    await sim.finish(
      sim.broker.operations.send({ ...message('mixed', ''), messages: [stored], bytes: stored.byteLength }),
    )
  }
  await sim.run(6_000, 500)
  const device = await new SimMqtt(sim).connect(persistent('device'))
  await device.publish('mixed/a', 'equal', { qos: 2 })
  device.send(device.publishPacket('mixed/a', 'equal', { qos: 2, messageId: 7 }))
  await device.next('pubrec')
  await device.publish('mixed/a', 'equal', { qos: 2, messageId: 7, dup: true })
  for (const [queueOffset, isRepeated] of [false, true, true, false, true].entries()) {
    const { events } = await sim.finish(
      query<TraceMessageResponse>('TraceMessage', { topic: 'mixed', queueId: 0, queueOffset }),
    )
    expect(events, `offset ${queueOffset}`).toMatchObject(
      isRepeated ? [{ type: 'deduplicated', group: '' }] : [],
    )
  }
})
