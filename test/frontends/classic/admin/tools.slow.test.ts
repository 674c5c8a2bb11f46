/** What monitoring tools and the less common mqadmin commands ask for. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { AccessAdmin } from '../../../../src/admin/access/access-admin.ts'
import { BrokerAdmin, type BrokerAdminOptions } from '../../../../src/admin/broker-admin.ts'
import { SettingsAdmin } from '../../../../src/admin/settings/settings-admin.ts'
import type { LogIndex } from '../../../../src/base/brand.ts'
import { queueToken } from '../../../../src/broker/classic/message-token.ts'
import { SettingsOperations } from '../../../../src/broker/settings/settings-operations.ts'
import { RequestMeter } from '../../../../src/observe/request-meter.ts'
import { adminHandlers } from '../../../../src/frontends/classic/admin/admin-handlers.ts'
import type { AdminContext } from '../../../../src/frontends/classic/admin/context.ts'
import { memberCounters } from '../../../../src/frontends/classic/admin/counters.ts'
import { Rates } from '../../../../src/frontends/classic/admin/rates.ts'
import type { EntryCall, EntryHandler, Reply, Request } from '../../../../src/frontends/classic/api.ts'
import { bodyOf, commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { decodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { LiteWorld } from '../../../broker/support/lite-world.ts'
import { delayed, message, requestKey, SimBroker } from '../../../support/simulated/sim-broker.ts'
import { storedFor } from '../../../support/stored.ts'
import { testCalls } from '../../../support/simulated/test-calls.ts'
import { World } from '../../../auth/support/world.ts'

let sim: SimBroker
let rates: Rates
let classic: { address: string; stableAddress: string; directAddress?: string }
let nameServers: string[]
let requests: RequestMeter
let access: AccessAdmin
let handlers: EntryHandler[]

beforeEach(async () => start(await SimBroker.start()))
afterEach(stop)

async function start(started: SimBroker): Promise<void> {
  sim = started
  await sim.run(2_000)
  await sim.finish(sim.admin.createTopic('orders', 0, 1))
  const { broker, clock } = sim
  const calls = testCalls({ clock })
  const options = {
    members: () => [1],
    broker,
    catalog: sim.admin,
    calls,
    routesPublished: async () => undefined,
  }
  const admin = new BrokerAdmin(options as unknown as BrokerAdminOptions)
  const serving = (index: LogIndex) => admin.serving(index)
  const caughtUp = async (): Promise<void> => undefined
  access = new AccessAdmin({
    view: broker.machine,
    log: broker.log,
    calls,
    caughtUp,
    serving,
    clusterName: () => 'c',
    clock,
  })
  const settings = new SettingsAdmin({ operations: new SettingsOperations(broker), calls, serving })
  requests = new RequestMeter()
  rates = new Rates(broker.machine, clock, () => memberCounters(broker, requests))
  classic = { address: 'inner:10911', stableAddress: '' }
  nameServers = ['x:1', 'y:1']
  const context = {
    advertise: async (address: string) => {
      classic = { ...classic, address, directAddress: 'inner:10911' }
    },
    brokerName: 'a',
    clusterName: 'c',
    broker,
    admin: { broker: admin, access, settings, clients: { list: async () => ({ clients: [] }) } },
    // Two members that have counted the same.
    members: {
      toMembers: async (request: Request) =>
        new Map([
          [1, await run(request)],
          [2, await run(request)],
        ]),
    },
    // One client with a consumer in each of two groups.
    clients: {
      list: async () => [
        {
          consumers: ['other', 'g'].map((groupName) => ({
            groupName,
            subscriptionDataSet: [{ topic: 'orders', subString: groupName }],
          })),
        },
      ],
    },
    access: new World({ mode: 'off' }).control,
    rates,
    requests,
    clock,
    facts: () => ({
      config: { cluster: 'c', group: 'a', nameServers },
      securityModes: {},
      classic,
      storage: { log: { end: 0, lastIndex: 0 } },
      members: { members: [] },
      startedMono: 0,
    }),
  }
  handlers = adminHandlers(context as unknown as AdminContext) as EntryHandler[]
}

function stop(): Promise<void> {
  rates.stop()
  return sim.finish(sim.broker.close())
}

async function run(request: Request, at?: 'leader'): Promise<Reply> {
  const call = {
    listener: 'main',
    may: () => true,
    requestKey: requestKey(),
    toLeader: (next: Request) => run(next, 'leader'),
  } as unknown as EntryCall
  const handler = handlers.find((one) => one.code === request.code && (at ?? one.at) === one.at)
  return (await handler?.handle(call, commandOf(request))) ?? { code: 3 }
}

async function askText(code: number, fields: Request['fields'] = {}, body = ''): Promise<string> {
  return bodyOf(await sim.finish(run({ code, fields, body: Buffer.from(body) }))).toString()
}

async function ask(code: number, fields: Request['fields'] = {}): Promise<unknown> {
  return decodeFastjson(Buffer.from(await askText(code, fields)))
}

test('the runtime values have the formats that rocketmq-exporter parses, also on an empty store', async () => {
  rates.start(async () => undefined)
  await sim.run(100)
  const timer = (processor: 'send' | 'pull') =>
    requests.timer({ protocol: 'remoting', name: processor, processor, isLongPolling: false })
  for (const ms of [5, 5, 70]) timer('send').end('success', 'SUCCESS', ms)
  for (const response of ['SUCCESS', 'SUCCESS', 'PULL_NOT_FOUND']) timer('pull').end('success', response, 1)
  await sim.run(20_000)
  const { table } = (await ask(28)) as { table: Record<string, string> }
  expect(table).toMatchObject({
    getTotalTps: '0.00 0.15 0.15',
    getFoundTps: '0.00 0.10 0.10',
    getMissTps: '0.00 0.05 0.05',
    putMessageDistributeTime:
      '[<=0ms]:0 [0~10ms]:2 [10~50ms]:0 [50~100ms]:1 [100~200ms]:0 [200~500ms]:0 [500ms~1s]:0 [1~2s]:0 [2~3s]:0 [3~4s]:0 [4~5s]:0 [5~10s]:0 [10s~]:0',
    putMessageEntireTimeMax: '70',
    putLatency99: '69.40',
    putMessageAverageSize: '0.00',
    earliestMessageTimeStamp: '-1',
    queryThreadPoolQueueCapacity: '0',
  })
  expect(Object.values(table).join()).not.toMatch(/undefined|NaN/)
})

test('byte rates and send-backs are added up over the members, and message rates are not', async () => {
  rates.start(async () => undefined)
  await sim.run(100)
  const stored = storedFor({ messageId: 'm' })
  await sim.finish(
    sim.broker.operations.send({ ...message('orders', ''), messages: [stored], bytes: stored.byteLength }),
  )
  await sim.finish(sim.receive({ topic: 'orders', group: 'g' }))
  const token = queueToken(sim.broker.machine.topic('orders')?.queues[0] ?? 0, 0)
  const back = {
    requestKey: requestKey(),
    group: 'g',
    token,
    delayLevel: 1,
    delayLevelsMs: [60_000],
    maxReconsumeTimes: 1,
  }
  await sim.finish(sim.broker.classic.sendBack(back))
  await sim.run(10_000)
  for (const [statsName, statsKey, sum] of [
    ['BROKER_PUT_NUMS', 'c', 1],
    ['TOPIC_PUT_SIZE', 'orders', 2 * stored.byteLength],
    ['GROUP_GET_SIZE', 'orders@g', 2 * stored.byteLength],
    ['SNDBCK_PUT_NUMS', 'orders@g', 2],
  ] as const) {
    const rate = { sum, tps: expect.closeTo(sum / 10) }
    expect(await ask(315, { statsName, statsKey }), statsName).toEqual({
      statsMinute: rate,
      statsHour: rate,
      statsDay: rate,
    })
  }
  await expect(ask(315, { statsName: 'TOPIC_PUT_NUMS', statsKey: '*' })).rejects.toThrow('only these')
})

test('brokerIP1 and listenPort change the advertised address, unless they are invalid or clients use a stable one', async () => {
  const hosts = ['', '0.0.0.0', '::', 'a:1', 'a b', '*.a', 'a'.repeat(254)].map((host) => `brokerIP1=${host}`)
  for (const line of [...hosts, ...['', '0', '65536', '1e3'].map((port) => `listenPort=${port}`)])
    await expect(askText(25, {}, line)).rejects.toThrow(`nothing was changed: ${line.split('=')[0]} is`)
  expect(await askText(26)).not.toContain('brokerIP1')
  await askText(25, {}, 'brokerIP1=fd00::1')
  await askText(25, {}, 'listenPort=24911')
  expect(classic.address).toBe('[fd00::1]:24911')
  expect(await askText(26)).toContain('brokerIP1=fd00::1\nlistenPort=24911\n')
  classic.stableAddress = 'balancer:1'
  await expect(askText(25, {}, 'listenPort=1')).rejects.toThrow('cannot replace balancer:1')
})

test('the client setting vipChannelEnabled and another spelling of a local name server pass and change nothing', async () => {
  nameServers = ['127.0.0.1:9876']
  const before = await askText(26)
  for (const line of ['vipChannelEnabled=false', 'vipChannelEnabled=true', 'namesrvAddr=localhost:9876'])
    await askText(25, {}, line)
  expect(await askText(26)).toBe(before)
  for (const line of ['namesrvAddr=localhost:9877', 'namesrvAddr=localhost.example:9876'])
    await expect(askText(25, {}, line)).rejects.toThrow('namesrvAddr cannot be changed online')
})

test('the refusal of another brokerName says how to start with that name', async () => {
  await askText(25, {}, 'brokerName=a')
  await expect(askText(25, {}, 'brokerName=b')).rejects.toThrow('--set group=NAME')
})

test('a configuration change is applied whole or not at all, and what was read can be sent back', async () => {
  const before = await askText(26)
  await expect(
    askText(25, {}, 'fileReservedTime=100\nlistenPort=1\nhaListenPort=1\nbrokerName=b'),
  ).rejects.toThrow('haListenPort, brokerName cannot be changed online')
  await expect(askText(25, {}, 'fileReservedTime=100\ntransactionCheckMax=0')).rejects.toThrow(
    /nothing was changed: transactionCheckMax .*checksMax/,
  )
  await askText(25, {}, before)
  expect(await askText(26)).toBe(before)
  await askText(
    25,
    {},
    'fileReservedTime=100\ntimerMaxDelaySec=60\nautoCreateTopicEnable=true\nnamesrvAddr=y\\:1;x\\:1',
  )
  expect((await askText(26)).split('\n')).toEqual(
    expect.arrayContaining([
      'fileReservedTime=100',
      'timerMaxDelaySec=60',
      'messages.delayMsMax=1m',
      'autoCreateTopicEnable=true',
      'topics.autoCreate=true',
    ]),
  )
})

test('brokerPermission takes and gives the write permission, unless another key is refused', async () => {
  await expect(askText(25, {}, 'brokerPermission=2')).rejects.toThrow('read only')
  await expect(askText(25, {}, 'brokerPermission=4\nhaListenPort=1')).rejects.toThrow('haListenPort')
  expect(await askText(26)).toContain('brokerPermission=6')
  for (const value of [4, 6]) {
    await askText(25, {}, `brokerPermission=${value}`)
    expect(await askText(26)).toContain(`brokerPermission=${value}`)
  }
})

test('an ACL 1.0 update replaces the fields that it names, and refuses what it cannot express', async () => {
  const accounts = async () => ((await ask(54)) as { plainAccessConfigs: object[] }).plainAccessConfigs
  await askText(50, { accessKey: 'root', secretKey: 'root-secret', admin: true })
  const shop = { accessKey: 'shop', defaultTopicPerm: 'SUB' }
  await askText(50, { ...shop, secretKey: 'shop-secret', topicPerms: 'a=PUB,b=DENY', groupPerms: 'g=SUB' })
  await askText(50, { accessKey: 'shop', topicPerms: 'c=PUB|SUB' })
  await expect(askText(50, { ...shop, topicPerms: '', whiteRemoteAddress: '*' })).rejects.toThrow(
    'must be signed',
  )
  expect(await accounts()).toMatchObject([
    { accessKey: 'root', admin: true },
    { ...shop, admin: false, topicPerms: ['c=PUB|SUB'], groupPerms: ['g=SUB'] },
  ])
  expect(await askText(54)).not.toContain('secret')
  expect(sim.broker.machine.users.user('shop')?.secret).toBe('shop-secret')
  const entries = [
    { resource: 'Group:g', actions: ['Sub', 'Get'], sourceIps: ['10.0.0.1'], decision: 'Allow' },
  ]
  await sim.finish(access.change({ change: 'setPolicy', requestId: '', user: 'shop', entries }))
  await expect(askText(50, shop)).rejects.toThrow('cannot express')
  for (const _ of [1, 2]) await askText(51, { accessKey: 'shop' })
  expect(await accounts()).toHaveLength(1)
})

test('the ACL 1.0 version counts the users, and a global white list can only be empty', async () => {
  await askText(50, { accessKey: 'root', secretKey: 'root-secret', admin: true })
  const { fields } = await sim.finish(run({ code: 52 }))
  expect(JSON.parse(String(fields?.['version']))).toEqual({
    counter: 1,
    timestamp: sim.broker.machine.users.user('root')?.updatedAtMs,
  })
  expect(await sim.finish(run({ code: 53, fields: { globalWhiteAddrs: '' } }))).toEqual({ code: 0 })
  await expect(askText(53, { globalWhiteAddrs: '10.*.*.*' })).rejects.toThrow('must be signed')
})

test('a group lists the topics that it reads, and the subscription of its own consumers', async () => {
  await sim.finish(sim.admin.createTopic('unread', 0, 1))
  await sim.send('orders', ['a'])
  await sim.finish(sim.receive({ topic: 'orders', group: 'g' }))
  expect(await ask(343, { group: 'g' })).toEqual({ brokerAddr: 'inner:10911', topicList: ['orders'] })
  expect(await ask(343, { group: 'unknown' })).toEqual({ brokerAddr: 'inner:10911', topicList: [] })
  expect(await ask(345, { group: 'g', topic: 'orders' })).toMatchObject({
    subscriptionData: { subString: 'g' },
  })
  expect(await ask(345, { group: 'g', topic: 'unread' })).toEqual({ group: 'g', topic: 'unread' })
})

test('a queue lists its entries and time span, and the schedule topic counts delayed messages', async () => {
  await sim.send('orders', ['a', 'b', 'c'])
  const entry = { physicSize: expect.any(Number) }
  expect(await ask(321, { topic: 'orders', queueId: 0, index: 1, count: 10 })).toMatchObject({
    queueData: [entry, entry],
    minQueueIndex: 0,
    maxQueueIndex: 3,
  })
  await sim.run(5_000)
  const { consumeTimeSpanSet } = (await ask(303, { topic: 'orders', group: 'g' })) as {
    consumeTimeSpanSet: { delayTime: number }[]
  }
  expect(consumeTimeSpanSet[0]?.delayTime).toBeGreaterThanOrEqual(5_000)
  await sim.finish(sim.admin.createTopic('later', 3, 1))
  await sim.finish(sim.broker.operations.send(delayed('later', 'a', sim.broker.now() + 60_000)))
  expect(await askText(202, { topic: 'SCHEDULE_TOPIC_XXXX' })).toContain('"maxOffset":1')
  expect(await ask(907)).toMatchObject({
    master: true,
    masterCommitLogMaxOffset: sim.broker.log.status.lastIndex,
  })
})

test.each([306, 329])('request %i has deleted the expired messages when it answers', async (code) => {
  sim.broker.retention.stop()
  await sim.send('orders', ['old'])
  await sim.finish(
    sim.admin.updateTopic({ name: 'orders', queueCount: 0, permission: 0, retentionMs: 60_000 }),
  )
  await sim.run(70_000, 1_000)
  const count = (): number => sim.admin.describeTopic('orders').summary.messageCount
  expect(count()).toBe(1)
  await askText(code)
  expect(count()).toBe(0)
})

test('the lite topic commands show subscriptions and the largest backlogs', async () => {
  await stop()
  const world = await LiteWorld.start()
  await start(world.sim)
  await world.sync('one', ['a', 'b'])
  await world.send('a', ['a1'])
  await world.send('b', ['b1', 'b2'])
  const [parentTopic, group] = ['parent', 'g']
  expect(await ask(200_074)).toMatchObject({ currentLmqNum: 2, groupMeta: { parent: ['g'] } })
  expect(await ask(200_075, { topic: parentTopic })).toMatchObject({ liteTopicCount: 2, groups: ['g'] })
  expect(await ask(200_076, { parentTopic, liteTopic: 'b' })).toMatchObject({
    subscriber: [{ group }],
    topicOffset: { maxOffset: 2 },
  })
  expect(await ask(200_077, { group, clientId: 'one' })).toMatchObject({ liteTopicSet: ['a', 'b'] })
  expect(await ask(200_078, { group, topK: 1 })).toMatchObject({
    totalLagCount: 3,
    lagCountTopK: [{ liteTopic: 'b', lagCount: 2 }],
  })
  await expect(ask(200_075, { topic: 'orders' })).rejects.toThrow('not of type LITE')
})

test('a configuration that is sent back with one change makes that change and no other', async () => {
  for (const line of ['topics.autoCreate=false', 'remoting.autoCreateTopics=true'])
    await askText(25, {}, line)
  const edited = (await askText(26)).replace(/fileReservedTime=\d+/, 'fileReservedTime=500')
  for (const lines of [edited.split('\n').reverse(), edited.split('\n')]) {
    await askText(25, {}, 'retention.hours=72')
    await askText(25, {}, lines.join('\n'))
    expect(Object.fromEntries(sim.broker.machine.settings().map(({ key, value }) => [key, value]))).toEqual({
      'topics.autoCreate': 0,
      'remoting.autoCreateTopics': 1,
      'retention.hours': 500,
    })
  }
  await expect(askText(25, {}, 'fileReservedTime=600\nretention.hours=700')).rejects.toThrow('two values')
})
