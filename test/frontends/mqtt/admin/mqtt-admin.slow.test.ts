/** `dledger.v1.Mqtt` through a member of another broker group, with scripted clients. */
import { afterEach, expect, test } from 'vitest'
import { ALL_CLIENTS } from '../../../../src/admin/client-admin.ts'
import { mqttClients } from '../../../../src/frontends/mqtt/admin/clients.ts'
import { mqttFamilies } from '../../../../src/health/metrics/home-families.ts'
import { retentionStatus } from '../../../../src/health/status/member/describe-member.ts'
import { HOME_CALLS_MAX } from '../../../../src/base/limits.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import { holderMetrics } from '../../../../src/frontends/mqtt/admin/holder-metrics.ts'
import { MqttAdmin } from '../../../../src/frontends/mqtt/admin/mqtt-admin.ts'
import { mqttService } from '../../../../src/frontends/mqtt/admin/service.ts'
import type { Family } from '../../../../src/observe/prometheus.ts'
import type { Calls } from '../../../../src/routing/calls/calls.ts'
import type { Draft } from '../../../../src/rpc/draft.ts'
import type { MqttCalls } from '../../../../src/rpc/generated/mqtt-types.ts'
import { callsOf } from '../../../../src/rpc/protos.ts'
import type { CallContext, Method } from '../../../../src/rpc/service.ts'
import type { MqttClient } from '../../../support/clients/mqtt-client.ts'
import type { SimBrokerOptions } from '../../../support/simulated/sim-broker.ts'
import { type ClientOptions, SimMqtt } from '../../../support/simulated/sim-mqtt.ts'
import { leaderCalls } from '../../../support/simulated/test-calls.ts'

const HOUR_MS = 3_600_000
const ADMINISTRATIVE_ACTION = 0x98

let mqtt: SimMqtt
let admin: MqttAdmin
let methods: readonly Method[]

afterEach(() => mqtt.sim.broker.close())

async function start(options: SimBrokerOptions = {}): Promise<void> {
  mqtt = await SimMqtt.start(options)
  admin = new MqttAdmin(mqtt.sim.broker, 'home')
  const leaders = new Map<string, Calls>()
  const locator = { at: <Reply>(call: (group: string) => Promise<Reply>) => call('home') }
  mqttService(leaderCalls(leaders, 'home'), locator, async () => admin)
  methods = mqttService(leaderCalls(leaders, 'other'), locator, () =>
    expect.fail('only the home answers'),
  ).methods
}

async function call<Name extends keyof MqttCalls>(
  name: Name,
  request: Draft<MqttCalls[Name]['request']> = {},
): Promise<MqttCalls[Name]['response']> {
  const definition = callsOf('dledger.v1.Mqtt')[name] ?? expect.fail(name)
  const method = methods.find(({ path }) => path === definition.path)
  if (method?.type !== 'unary') return expect.fail(name)
  const context = { signal: new Aborter() } as unknown as CallContext
  const reply = await mqtt.sim.finish(method.handle(context, definition.request.encode(request)))
  return definition.response.decode(Buffer.from(reply)) as MqttCalls[Name]['response']
}

/** A client whose session lasts an hour. */
async function subscriber(
  clientId: string,
  filter: string,
  options: ClientOptions = {},
): Promise<MqttClient> {
  const client = await mqtt.connect({ clientId, properties: { sessionExpiryInterval: 3_600 }, ...options })
  await client.subscribe(filter)
  return client
}

async function clientIds(request: Draft<MqttCalls['ListSessions']['request']>): Promise<string[]> {
  return (await call('ListSessions', request)).sessions.map(({ clientId }) => clientId)
}

function valuesOf(families: readonly Family[]): Record<string, unknown> {
  return Object.fromEntries(
    families.map(({ name, samples }) => [name.replace('rocketmq_dledger_mqtt_', ''), samples[0]?.value]),
  )
}

test('the list of all clients has the connected sessions only', async () => {
  await start()
  await subscriber('here', 'a/+')
  await (await subscriber('away', 'a/+')).disconnect()
  expect([...mqttClients(mqtt.sim.broker.machine, 'home').list(ALL_CLIENTS)]).toMatchObject([
    { clientId: 'here', subscriptions: [{ expression: 'a/+' }] },
  ])
})

test('sessions, filters, the summary and the metrics agree on what waits and what is in flight', async () => {
  await start()
  expect(await mqttFamilies(mqtt.sim.broker.machine.mqtt, mqtt.sim.broker.scheduler)).toEqual([])
  const publisher = await mqtt.connect({ clientId: 'publisher', version: 4 })
  const away = await subscriber('away', 'a/+')
  await away.subscribe('a/#', { qos: 0 })
  await away.disconnect()
  await (await subscriber('worker', '$share/jobs/a/+')).disconnect()
  const slow = await subscriber('slow', 'a/+', {
    at: mqtt.addHolder(),
    peer: { host: '192.0.2.7' },
    properties: { sessionExpiryInterval: 60, receiveMaximum: 2 },
    will: {
      topic: 'gone/slow',
      payload: Buffer.from('x'),
      retain: true,
      properties: { willDelayInterval: 5 },
    },
  })
  slow.acknowledges = false
  for (let n = 0; n < 5; n++) await publisher.publish('a/b', String(n), { retain: true })
  await mqtt.run(1_000)

  const [stored] = (await call('ListRetained')).messages
  const totals = { sessions: 4, subscriptions: 4, filters: 2, shares: 1 }
  expect(await call('GetSummary')).toEqual({
    ...totals,
    brokerGroup: 'home',
    connected: 2,
    backlog: 13,
    inFlight: 2,
    retained: 1,
    retainedBytes: stored?.storedBytes,
    lost: 0,
    lostAtMs: 0,
    members: [1, 2].map((id) => ({ member: `group/${id}`, connections: 1 })),
  })
  expect(valuesOf(await mqttFamilies(mqtt.sim.broker.machine.mqtt, mqtt.sim.broker.scheduler))).toEqual({
    ...totals,
    connected_sessions: 2,
    backlog_messages: 13,
    inflight_messages: 2,
    retained_messages: 1,
    retained_bytes: stored?.storedBytes,
  })
  expect(mqtt.holders.map(({ holder }) => valuesOf(holderMetrics(holder)))).toMatchObject([
    { connections: 1, published_total: 5, delivered_total: 0, closed_connections_total: 2 },
    { connections: 1, published_total: 0, delivered_total: 2 },
  ])
  expect(await call('GetSession', { clientId: 'slow' })).toMatchObject({
    session: {
      connected: true,
      member: 'group/2',
      address: '192.0.2.7:50000',
      version: '5.0',
      expiryMs: 60_000,
      expiresAtMs: 0,
      will: { name: 'gone/slow', retained: true, delayMs: 5_000 },
      backlog: 3,
      inFlight: 2,
    },
    subscriptions: [{ filter: 'a/+', qos: 1, backlog: 3, inFlight: 2 }],
  })
  const { session, subscriptions } = await call('GetSession', { clientId: 'away' })
  expect(session).toMatchObject({ connected: false, member: '', will: null })
  expect(session?.expiresAtMs).toBe((session?.sinceMs ?? 0) + HOUR_MS)
  expect(subscriptions.map(({ backlog }) => backlog)).toEqual([5, 0])
  expect((await call('ListFilters', { largestBacklogFirst: true })).filters).toEqual([
    { filter: 'a/+', share: '', subscriptions: 2, connected: 1, backlog: 8 },
    { filter: '$share/jobs/a/+', share: 'jobs', subscriptions: 1, connected: 0, backlog: 5 },
    { filter: 'a/#', share: '', subscriptions: 1, connected: 0, backlog: 0 },
  ])
  expect((await call('ListFilters', { contains: 'jobs' })).total).toBe(1)

  const first = await call('ListSessions', { limit: 3 })
  expect([first.total, await clientIds({ cursor: first.next })]).toEqual([4, ['worker']])
  for (const [request, expected] of [
    [{}, 'away publisher slow worker'],
    [{ largestBacklogFirst: true }, 'away slow publisher worker'],
    [{ state: 'offline' }, 'away worker'],
    [{ state: 'connected', version: '3.1.1' }, 'publisher'],
    [{ member: 'group/2' }, 'slow'],
    [{ contains: '192.0' }, 'slow'],
    [{ contains: 'er' }, 'publisher worker'],
    [{ subscription: 'a/+' }, 'away slow'],
    [{ user: 'ann' }, ''],
    [{ lostOnly: true }, ''],
  ] as const)
    expect((await clientIds(request)).join(' '), JSON.stringify(request)).toBe(expected)
})

test('a disconnect keeps the session, a deletion ends it, and each publishes the will', async () => {
  await start()
  const watcher = await subscriber('watcher', 'gone/#')
  const device = (id: string): Promise<MqttClient> =>
    subscriber(id, 'a', { will: { topic: `gone/${id}`, payload: Buffer.from(id), qos: 1 } })
  const [kicked, deleted] = [await device('kicked'), await device('deleted')]
  expect(await call('Disconnect', { clientId: 'kicked' })).toEqual({ wasConnected: true })
  expect(await kicked.ended()).toBe(ADMINISTRATIVE_ACTION)
  expect(await watcher.receive(1)).toEqual(['kicked'])
  expect(await call('Disconnect', { clientId: 'kicked' })).toEqual({ wasConnected: false })
  await call('DeleteSession', { clientId: 'deleted' })
  await deleted.ended()
  expect(await watcher.receive(2)).toEqual(['kicked', 'deleted'])
  expect(await clientIds({})).toEqual(['kicked', 'watcher'])
  for (const name of ['GetSession', 'Disconnect', 'DeleteSession'] as const)
    await expect(call(name, { clientId: 'deleted' })).rejects.toThrow(
      'no MQTT session with the client id "deleted"',
    )
})

test('retained messages are listed, read and deleted by filter, and a will is none of them', async () => {
  await start()
  const will = { topic: 'home/will', payload: Buffer.from('x'), retain: true }
  const client = await mqtt.connect({ clientId: 'lamp', will })
  const payload = Buffer.of(0, 255, 27)
  const properties = { contentType: 'a/b', userProperties: { k: ['1', '2'] }, messageExpiryInterval: 600 }
  await client.publish('home/b', payload, { retain: true, qos: 2, properties })
  for (const name of ['home/a', 'office', '$own/a']) await client.publish(name, name, { retain: true })
  const names = async (filter: string): Promise<string[]> =>
    (await call('ListRetained', { filter })).messages.map(({ name }) => name)
  expect(await names('')).toEqual(['$own/a', 'home/a', 'home/b', 'office'])
  expect(await names('+/a')).toEqual(['home/a'])
  const { message, ...content } = await call('GetRetained', { name: 'home/b' })
  const userProperties = ['1', '2'].map((value) => ({ name: 'k', value }))
  expect(content).toEqual({ clientId: 'lamp', qos: 2, contentType: 'a/b', userProperties, payload })
  expect(message?.expiresAtMs).toBe((message?.publishedAtMs ?? 0) + 600_000)

  expect(await call('DeleteRetained', { filter: 'home/#', dryRun: true })).toEqual({ messages: 2 })
  expect(await call('DeleteRetained', { filter: 'home/#' })).toEqual({ messages: 2 })
  expect(await names('')).toEqual(['$own/a', 'office'])
  expect((await call('GetRetained', { name: 'home/b' })).message).toBeNull()
  expect((await call('GetSession', { clientId: 'lamp' })).session?.will?.name).toBe('home/will')
})

test('bad requests are refused with their cause, and so are too many at once', async () => {
  await start()
  await expect(call('DeleteRetained')).rejects.toThrow('cannot be empty')
  await expect(call('DeleteRetained', { filter: '$share/g/#' })).rejects.toThrow('has no retained messages')
  await expect(call('ListRetained', { filter: 'a/#/b' })).rejects.toThrow('# must be the last')
  await expect(call('GetRetained', { name: 'a/+' })).rejects.toThrow('cannot contain + or #')
  await expect(call('ListSessions', { state: 'gone' })).rejects.toThrow('connected or offline')
  await expect(call('ListSessions', { version: '5' })).rejects.toThrow('3.1.1 or 5.0')
  await expect(call('ListSessions', { member: '2' })).rejects.toThrow('must be GROUP/ID')
  const burst = Array.from({ length: HOME_CALLS_MAX + 1 }, () => admin.run('GetSummary', {}))
  const results = await mqtt.sim.finish(Promise.allSettled(burst))
  expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'BUSY' } }])
  expect((await call('GetSummary')).sessions).toBe(0)
})

test('messages that retention removes from a backlog reach the session, the summary, status and the log', async () => {
  await start({
    segmentBytes: 1 << 17,
    retention: { hours: 0.1, hoursMax: 0.1, bytes: undefined, awayBytes: 0 },
  })
  const { sim } = mqtt
  await (await subscriber('away', 'a')).disconnect()
  const publisher = await mqtt.connect({ clientId: 'publisher' })
  for (let n = 0; n < 3; n++) await publisher.publish('a', String(n))
  await sim.run(5_000, 500)
  for (let n = 0; n < 8; n++) await publisher.publish('filler', Buffer.alloc(40_000))
  await publisher.disconnect()
  await sim.run(0.11 * HOUR_MS, 5_000)
  expect((await call('ListSessions', { lostOnly: true })).sessions).toMatchObject([{ lost: 3, backlog: 0 }])
  const { lost, lostAtMs } = await call('GetSummary')
  expect(lost).toBe(3)
  expect(lostAtMs).toBeGreaterThan(sim.broker.now() - 60_000)
  expect(retentionStatus(sim.broker)).toMatchObject({ mqttLost: 3, mqttLostAtMs: lostAtMs })
  expect(sim.logger.phrases).toContain('MQTT sessions lost messages to retention')
})
