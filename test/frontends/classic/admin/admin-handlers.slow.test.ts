import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { AccessAdmin } from '../../../../src/admin/access/access-admin.ts'
import { BrokerAdmin, type BrokerAdminOptions } from '../../../../src/admin/broker-admin.ts'
import { onTopic, type Permission } from '../../../../src/auth/permission.ts'
import { adminHandlers } from '../../../../src/frontends/classic/admin/admin-handlers.ts'
import type { AdminContext } from '../../../../src/frontends/classic/admin/context.ts'
import { Rates } from '../../../../src/frontends/classic/admin/rates.ts'
import type {
  EntryCall,
  EntryHandler,
  Handler,
  LeaderHandler,
  Request,
} from '../../../../src/frontends/classic/api.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { bodyOf, commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { decodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { mappingDetailOf } from '../../../../src/frontends/classic/static-topics/mapping-bodies.ts'
import { SimBroker } from '../../../support/simulated/sim-broker.ts'
import { testCalls } from '../../../support/simulated/test-calls.ts'
import { World } from '../../../auth/support/world.ts'

const users = new World()
let sim: SimBroker
let rates: Rates
/** The queue mapping of `orders` that the name servers were last given. */
let published: object | undefined
let cluster: object | undefined
let handlers: EntryHandler[]

beforeEach(() => start())

async function start(): Promise<void> {
  sim = await SimBroker.start()
  await sim.run(2_000)
  const { broker, clock } = sim
  const calls = testCalls({ clock })
  const options = { members: () => [1], broker, catalog: sim.admin, calls }
  const admin = new BrokerAdmin({
    ...options,
    routesPublished: async () => void (published = broker.machine.topic('orders')?.queueMapping),
    deleteGroup: (_name: string, run: () => Promise<unknown>) => run().then(() => []),
  } as unknown as BrokerAdminOptions)
  const access: AccessAdmin = new AccessAdmin({
    view: broker.machine,
    log: broker.log,
    calls,
    caughtUp: async () => undefined,
    serving: (index) => admin.serving(index),
    clusterName: () => 'test',
    clock,
  })
  rates = new Rates(broker.machine, clock, () => [])
  const context = {
    brokerName: 'a',
    broker,
    admin: { broker: admin, access },
    access: users.control,
    rates,
    clock,
    cluster: () => cluster,
    facts: () => ({ config: {} }),
  }
  handlers = adminHandlers(context as unknown as AdminContext) as EntryHandler[]
}

afterEach(stop)

function stop(): Promise<void> {
  rates.stop()
  return sim.finish(sim.broker.close())
}

async function ask(
  code: number,
  fields: Request['fields'],
  json?: object,
  caller: Partial<EntryCall> = {},
): Promise<unknown> {
  const call = { listener: 'main', may: () => true, require: () => undefined, ...caller } as EntryCall
  const command = commandOf({ code, fields, body: json && Buffer.from(JSON.stringify(json)) })
  const handler = handlers.find((one) => one.code === code)
  const body = bodyOf((await sim.finish(Promise.resolve(handler?.handle(call, command)))) ?? {})
  return body.length === 0 ? undefined : decodeFastjson(body)
}

function updateTopic(topic: string, fields: object = {}): Promise<unknown> {
  return ask(17, { topic, readQueueNums: 1, writeQueueNums: 1, perm: 6, ...fields })
}

test('a topic is created and updated, and a setting without an equivalent changes nothing', async () => {
  await updateTopic('orders')
  await updateTopic('orders', { readQueueNums: 2, writeQueueNums: 2, perm: 4 })
  await expect(updateTopic('orders', { writeQueueNums: 8 })).rejects.toThrow('would miss messages')
  await expect(updateTopic('orders', { topicFilterType: 'MULTI_TAG' })).rejects.toThrow('topicFilterType')
  await expect(updateTopic('orders', { attributes: '+message.type=LITE' })).rejects.toThrow('cannot change')
  const config = { readQueueNums: 2, perm: 4, attributes: { 'message.type': 'MIXED' } }
  expect(await ask(351, { topic: 'orders' })).toMatchObject(config)
})

test('a topic that is static in another broker group is not created without logical queues', async () => {
  const client = { admin: async () => ({ summary: { isStatic: true } }) }
  cluster = { directory: { groups: new Map([['b', {}]]) }, asMember: () => client }
  onTestFinished(() => (cluster = undefined))
  await expect(updateTopic('orders', { attributes: '+message.type=NORMAL' })).rejects.toThrow('is static')
  expect(sim.broker.machine.topic('orders')).toBeUndefined()
})

test('a new static topic is answered when the name servers have its mapping', async () => {
  const code = RequestCode.UPDATE_AND_CREATE_STATIC_TOPIC
  const atLeader = handlers.findLast((one) => one.code === code)
  const toLeader = async (request: Request) => atLeader?.handle({} as EntryCall, commandOf(request))
  const mapping = { bname: 'a', epoch: 1, totalQueues: 2, hostedQueues: { 1: [{ bname: 'a', queueId: 0 }] } }
  const fields = { topic: 'orders', readQueueNums: 1, writeQueueNums: 1, perm: 6 }
  await ask(code, fields, mapping, { toLeader } as Partial<EntryCall>)
  expect(published).toMatchObject({ logicalIds: [1] })
})

test('a topic shrinks, grows again, and reports its counts, its order flag and its new type', async () => {
  for (const [readQueueNums, writeQueueNums] of [
    [8, 6],
    [8, 4],
    [4, 4],
    [6, 4],
    [200, 200],
  ]) {
    const config = { readQueueNums, writeQueueNums, order: readQueueNums === 8 }
    await updateTopic('orders', { ...config, order: String(config.order) })
    expect(await ask(351, { topic: 'orders' })).toMatchObject(config)
  }
  await updateTopic('orders', { attributes: '+message.type=FIFO' })
  expect(await ask(351, { topic: 'orders' })).toMatchObject({ attributes: { 'message.type': 'FIFO' } })
})

const GROUP_CONFIG = {
  groupName: 'billing',
  consumeBroadcastEnable: false,
  consumeFromMinEnable: false,
  consumeTimeoutMinute: 5,
  retryQueueNums: 4,
  whichBrokerWhenConsumeSlowly: 0,
}

test('every field of a group is reported as it was set, or refused', async () => {
  await ask(200, {}, { ...GROUP_CONFIG, consumeEnable: false })
  for (const field of [
    { brokerId: 1 },
    { retryQueueNums: 0 },
    { retryQueueNums: 65 },
    { consumeTimeoutMinute: -1 },
    { subscriptionDataSet: [{ topic: 't' }] },
    { attributes: { '+lite.sub.model': 'Other' } },
  ]) {
    await expect(ask(200, {}, { groupName: 'billing', ...field })).rejects.toMatchObject({
      code: 'BAD_REQUEST',
    })
  }
  expect(await ask(352, { group: 'billing' })).toMatchObject({ ...GROUP_CONFIG, consumeEnable: false })
  await ask(200, {}, { groupName: 'billing' })
  expect(await ask(352, { group: 'billing' })).toMatchObject({ consumeEnable: true, retryQueueNums: 1 })
})

const LITE_ATTRIBUTES = {
  'lite.bind.topic': 'sessions',
  'lite.sub.client.max.event.cnt': '10',
  'lite.sub.reset.offset.exclusive': 'true',
  'lite.sub.reset.offset.unsubscribe': 'true',
}

function updateAttributes(
  groupName: string,
  attributes: object,
  caller?: Partial<EntryCall>,
): Promise<unknown> {
  const changes = Object.entries(attributes).map(([name, value]) => [`+${name}`, value])
  return ask(200, {}, { groupName, attributes: Object.fromEntries(changes) }, caller)
}

async function attributesOf(group: string): Promise<unknown> {
  return ((await ask(352, { group })) as { attributes: unknown }).attributes
}

test('a lite group reports its attributes, and keeps them and its delivery limits through other updates', async () => {
  await updateTopic('sessions', { attributes: '+message.type=LITE' })
  await updateAttributes('agents', { ...LITE_ATTRIBUTES, 'lite.sub.wildcard': 'false' })
  await updateAttributes('workers', { 'lite.sub.wildcard': 'TRUE' })
  const limits = { deliveryRateMax: 5, inFlightMax: 6 }
  await sim.finish(sim.admin.updateGroup({ ...sim.admin.describeGroup('agents').summary, ...limits }))
  for (const group of ['agents', 'workers']) await updateAttributes(group, {})
  await updateAttributes('workers', { 'lite.bind.topic': 'sessions' })
  expect(await attributesOf('agents')).toEqual(LITE_ATTRIBUTES)
  expect(await attributesOf('workers')).toEqual({
    'lite.bind.topic': 'sessions',
    'lite.sub.wildcard': 'true',
  })
  expect(await ask(201, {})).toMatchObject({
    subscriptionGroupTable: { agents: { attributes: LITE_ATTRIBUTES } },
  })
  expect(sim.broker.machine.group('agents')?.policy).toMatchObject({ ...limits, fifo: true })
})

test.each([
  ['absent', 'does not exist'],
  ['orders', 'is not of type LITE'],
  ['other', 'reads another topic'],
  ['', 'must name a topic'],
])('a binding to "%s" is refused and changes nothing', async (topic, reason) => {
  await updateTopic('orders')
  for (const name of ['sessions', 'other']) await updateTopic(name, { attributes: '+message.type=LITE' })
  await updateAttributes('agents', { 'lite.bind.topic': 'sessions' })
  await expect(updateAttributes('agents', { ...LITE_ATTRIBUTES, 'lite.bind.topic': topic })).rejects.toThrow(
    reason,
  )
  expect(await attributesOf('agents')).toEqual({ 'lite.bind.topic': 'sessions' })
})

test('a new binding needs Sub on the topic', async () => {
  await updateTopic('sessions', { attributes: '+message.type=LITE' })
  const needs: Permission[] = []
  await updateAttributes('agents', LITE_ATTRIBUTES, { require: (...more) => void needs.push(...more) })
  expect(needs).toContainEqual(onTopic('sessions', 'Sub'))
})

test('a broker group without the parent topic accepts the group if another one holds the topic', async () => {
  const client = { admin: async () => ({ summary: { messageType: 5 } }) }
  cluster = { directory: { groups: new Map([['b', {}]]) }, asMember: () => client }
  onTestFinished(() => (cluster = undefined))
  await updateAttributes('agents', LITE_ATTRIBUTES)
  expect(sim.broker.machine.group('agents')).toMatchObject({ fifo: true, topics: [] })
})

test('a list is checked before anything changes, and names a change that the leader refuses', async () => {
  const topic = (topicName: string, type = 'NORMAL'): object => ({
    topicName,
    readQueueNums: 2,
    writeQueueNums: 2,
    attributes: { '+message.type': type },
  })
  const names = (): string[] => sim.admin.listTopics().map(({ name }) => name)
  for (const bad of [topic('b', 'OTHER'), topic('no name'), topic('a')]) {
    await expect(ask(18, {}, { topicConfigList: [topic('a'), bad] })).rejects.toThrow(/message.type|name/)
  }
  expect(names()).toEqual([])
  await ask(18, {}, { topicConfigList: [topic('a'), topic('b')] })
  const refused = ask(18, {}, { topicConfigList: [topic('a', 'LITE'), topic('c')] })
  await expect(refused).rejects.toThrow(/1 of 2 changes failed.*a: topic a cannot change/)
  expect(names()).toEqual(['a', 'b', 'c'])
  await ask(225, {}, { groupConfigList: [{ groupName: 'g' }, { groupName: 'h', consumeEnable: false }] })
  expect(sim.admin.listGroups()).toMatchObject([{ name: 'g' }, { name: 'h', paused: true }])
})

test('lists show only what the caller may see', async () => {
  await updateTopic('open')
  await updateTopic('hidden')
  const may = ({ resource }: Permission): boolean => resource.name === 'open'
  const listed = JSON.stringify(await ask(21, {}, undefined, { may }))
  expect(listed).toContain('open')
  expect(listed).not.toContain('hidden')
})

test('a reset shows in the progress of a group, and the alias reports no queues', async () => {
  await updateTopic('orders')
  await ask(200, {}, { groupName: 'billing' })
  await sim.send('orders', ['a', 'b', 'c'])
  await ask(222, { topic: 'orders', group: 'billing', queueId: 0, offset: 1 })
  const { offsetTable } = (await ask(208, { consumerGroup: 'billing' })) as {
    offsetTable: Map<object, object>
  }
  expect([...offsetTable]).toMatchObject([
    [
      { brokerName: 'a', topic: 'orders' },
      { brokerOffset: 3, consumerOffset: 1 },
    ],
  ])
  expect(await ask(202, { topic: 'orders' }, undefined, { listener: 'alias' })).toEqual({ offsetTable: {} })
  await expect(ask(222, { topic: 'orders', group: 'typo' })).rejects.toThrow('does not exist')
})

test('progress covers a named topic that the group has not read, if the caller may see the topic', async () => {
  for (const topic of ['orders', 'hidden']) await updateTopic(topic)
  await ask(200, {}, { groupName: 'billing' })
  await sim.send('orders', ['a', 'b'])
  const may = ({ resource }: Permission): boolean => resource.name !== 'hidden'
  const progress = async (fields: object): Promise<unknown> => {
    const stats = await ask(208, { consumerGroup: 'billing', ...fields }, undefined, { may })
    return [...(stats as { offsetTable: Map<object, object> }).offsetTable]
  }
  const unread = [[{ topic: 'orders' }, { brokerOffset: 2, consumerOffset: 0 }]]
  expect(await progress({ topic: 'orders' })).toMatchObject(unread)
  expect(await progress({ topicList: 'orders;hidden;absent;orders' })).toMatchObject(unread)
  await ask(222, { topic: 'hidden', group: 'billing', queueId: 0, offset: 0 })
  for (const fields of [{}, { topic: 'hidden' }])
    expect(await progress(fields)).toMatchObject([[{ topic: 'hidden' }, { consumerOffset: 0 }]])
})

test('rates count the messages since sampling began, and forget them after their window', async () => {
  await updateTopic('orders')
  await sim.send('orders', ['earlier'])
  rates.start(async () => undefined)
  await sim.run(100)
  await sim.send('orders', ['a', 'b'])
  await sim.run(10_000)
  const fields = { statsName: 'TOPIC_PUT_NUMS', statsKey: 'orders' }
  expect(await ask(315, fields)).toMatchObject({ statsMinute: { sum: 2, tps: expect.closeTo(0.2) } })
  await sim.run(70_000)
  expect(await ask(315, fields)).toMatchObject({ statsMinute: { sum: 0 }, statsHour: { sum: 2 } })
})

test('changes to users and ACLs can be repeated, a decision replaces its opposite, and no secret is returned', async () => {
  const subject = { subject: 'User:root' }
  const acl = (decision: string) => ({
    policies: [{ entries: [{ resource: 'Topic:t', actions: ['Pub'], decision }] }],
  })
  for (const decision of ['Deny', 'Allow']) {
    await ask(3001, { username: 'root' }, { password: 'secret', userType: 'Super' })
    await ask(3007, subject, acl(decision))
  }
  expect(await ask(3005, {})).toEqual([{ username: 'root', userType: 'Super', userStatus: 'enable' }])
  expect(await ask(3009, subject)).toMatchObject(acl('Allow'))
  await ask(3008, subject)
  await ask(3008, subject)
  expect(await ask(3010, {})).toEqual([])
  const required = handlers
    .filter(({ code }) => code > 3000 && code <= 3010)
    .map((one) => one.permissions(commandOf(one)))
  expect(required).toEqual(Array.from({ length: 10 }, () => 'superUser'))
})

test('a new topic gets its permission, and changing a topic or group needs Update rather than Create', async () => {
  const required: string[] = []
  const caller = { require: ({ actions }: Permission): void => void required.push(actions.join()) }
  const topic = { topic: 'orders', readQueueNums: 1, writeQueueNums: 1, perm: 4 }
  await ask(17, topic, undefined, caller)
  expect(await ask(351, { topic: 'orders' })).toMatchObject({ perm: 4 })
  await ask(17, topic, undefined, caller)
  for (const _ of [1, 2]) await ask(200, {}, { groupName: 'billing' }, caller)
  expect(required).toEqual(['Create', 'Update', 'Create', 'Update'])
})

test('deleting a topic or group succeeds also when it is gone', async () => {
  await updateTopic('orders')
  await ask(200, {}, { groupName: 'billing' })
  for (const _ of [1, 2])
    await Promise.all([ask(215, { topic: 'orders' }), ask(207, { groupName: 'billing' })])
  expect([sim.broker.machine.topic('orders'), sim.broker.machine.group('billing')]).toEqual([
    undefined,
    undefined,
  ])
})

test('a reset to offset 0 replays the queue, and one to time -1 skips it', async () => {
  await updateTopic('orders')
  for (const groupName of ['billing', 'hidden']) await ask(200, {}, { groupName })
  await sim.send('orders', ['a', 'b', 'c'])
  await ask(222, { topic: 'orders', group: 'hidden', queueId: 0, offset: 1 })
  const may = ({ resource }: Permission): boolean => resource.name !== 'hidden'
  const lagAfter = async (target: object): Promise<unknown> => {
    await ask(222, { topic: 'orders', group: 'billing', ...target })
    return ((await ask(317, {}, undefined, { may })) as { totalDiff: number }).totalDiff
  }
  expect([await lagAfter({ timestamp: -1 }), await lagAfter({ queueId: 0, offset: 0 })]).toEqual([0, 3])
  expect(await ask(208, { consumerGroup: 'billing' }, undefined, { listener: 'alias' })).toEqual({
    consumeTps: 0,
    offsetTable: {},
  })
  expect(await ask(208, { consumerGroup: 'billing', topic: 'other' })).toEqual({
    consumeTps: 0,
    offsetTable: {},
  })
})

test('a static topic is created and grown, and a group without one of its queues gets no topic', async () => {
  const leader = (handlers as Handler[]).find(
    ({ code, at }) => code === 513 && at === 'leader',
  ) as LeaderHandler
  const toLeader = async (request: Request) => leader.handle({} as EntryCall, commandOf(request))
  const update = (logicalIds: number[], perm = 6, count = logicalIds.length): Promise<unknown> => {
    const detail = mappingDetailOf('s', 'a', { epoch: 1, totalQueues: 4, logicalIds })
    return ask(513, { topic: 's', readQueueNums: count, writeQueueNums: count, perm }, detail, { toLeader })
  }
  await update([])
  await expect(update([2], 6, 2)).rejects.toThrow('counts must too')
  expect(sim.broker.machine.topic('s')).toBeUndefined()
  await update([2])
  await update([2, 0], 4)
  await expect(update([0, 2])).rejects.toThrow('not removed or moved')
  const mappingDetail = {
    bname: 'a',
    totalQueues: 4,
    hostedQueues: { 2: [{ queueId: 0 }], 0: [{ queueId: 1 }] },
  }
  expect(await ask(351, { topic: 's' })).toMatchObject({ writeQueueNums: 2, perm: 4, mappingDetail })
  // rocketmq-streams sends the number of logical queues to every broker group.
  await updateTopic('s', { readQueueNums: 4, writeQueueNums: 4 })
  expect(await ask(351, { topic: 's' })).toMatchObject({ writeQueueNums: 2, perm: 6, mappingDetail })
  await expect(updateTopic('s', { readQueueNums: 4, writeQueueNums: 3 })).rejects.toThrow('is static')
})

test('a user beyond its share creates no topic and no group', async () => {
  users.put('a', ['Create Namespace:a'])
  users.catalog.push(...Array.from({ length: 32 }, (_, at) => ({ name: `a%${at}` })))
  const caller = { principal: users.control.principalOf('a', '127.0.0.1') }
  const topic = { topic: 'a%new', readQueueNums: 1, writeQueueNums: 1, perm: 6 }
  await expect(ask(17, topic, undefined, caller)).rejects.toThrow('share of user "a"')
  await expect(ask(200, {}, { groupName: 'a%new' }, caller)).rejects.toThrow('share of user "a"')
})
