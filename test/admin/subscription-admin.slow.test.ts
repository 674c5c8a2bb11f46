/** The calls for subscriptions, on a simulated broker whose topic `t` keeps unconsumed messages. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { SubscriptionAdmin } from '../../src/admin/subscription-admin.ts'
import { queueGroupName } from '../../src/base/amqp/names.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { encodeCommand } from '../../src/broker/machine/index.ts'
import { consumedOffset } from '../../src/frontends/classic/admin/rates.ts'
import { callsOf } from '../../src/rpc/protos.ts'
import { World } from '../auth/support/world.ts'
import { AmqpWorld } from '../broker/support/amqp-world.ts'
import { numbered, RetentionWorld, type RetentionWorldOptions } from '../broker/support/retention-world.ts'
import { simAdmin } from '../support/simulated/sim-admin.ts'
import { message, type SimBroker } from '../support/simulated/sim-broker.ts'
import { SimFacade } from '../support/simulated/sim-facade.ts'

/** Calls the handlers, past the guard. A request is about group `g` and topic `t` unless it names others. */
async function callerOf(sim: SimBroker, users = new World({ mode: 'off' })) {
  const admin = await simAdmin(sim, new SimFacade(sim), users.control)
  onTestFinished(() => admin.close())
  return async (name: string, request: object = {}, service = 'dledger.v1.Admin') => {
    const call = callsOf(service)[name]
    const method = admin.methods.find(({ path }) => path === call.path)
    const bytes = Buffer.from(call.request.encode({ group: 'g', topic: 't', ...request }))
    const response = await sim.finish(method.handle(users.call('ann'), bytes)).catch((error) => {
      throw error.cause ?? error
    })
    return call.response.decode(Buffer.from(response))
  }
}

async function start(options: RetentionWorldOptions = {}, users?: World) {
  const world = await RetentionWorld.start(options)
  const { sim } = world
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  return { world, sim, call: await callerOf(sim, users) }
}

test('a declared subscription gets the messages from its start on, and a repeat moves nothing', async () => {
  const { world, sim, call } = await start()
  await sim.send('t', ['old'])
  expect(await call('CreateSubscription', { group: 'late', start: 'latest' })).toMatchObject({
    created: true,
    createdGroup: true,
    subscription: { backlog: 0, kept: true, usedMs: 0, inUse: false },
  })
  await sim.send('t', ['new'])
  for (const from of ['latest', ''])
    expect(await call('CreateSubscription', { group: 'late', start: from })).toMatchObject({
      created: false,
      subscription: { backlog: 1 },
    })
  await expect(call('CreateSubscription', { group: 'late', start: 'earliest' })).rejects.toThrow(
    'group reset late --topic t',
  )
  expect(await call('CreateSubscription')).toMatchObject({
    createdGroup: false,
    subscription: { backlog: 2 },
  })
  expect(await world.consume({ group: 'late' })).toEqual(['new'])
})

test('a repeat in a broker group that was down takes the start of the others', async () => {
  const { sim, call } = await start()
  await sim.send('t', ['sent after the first declaration'])
  const copy = { ageMs: 0, clientStarts: {}, subscription: { from: 'latest', ms: 2 * sim.broker.now() } }
  const peers = { isJoined: true, copiesOf: async () => ({ copies: [copy], isComplete: true }) }
  vi.spyOn(sim.broker.names, 'peers', 'get').mockReturnValue(peers)
  expect(await call('CreateSubscription', { start: 'latest' })).toMatchObject({
    created: false,
    subscription: { backlog: 1 },
  })
})

test('a refused declaration names its cause, and creates no group', async () => {
  const { world, sim, call } = await start()
  await sim.finish(sim.admin.createTopic('lite', 5, 1))
  for (const [request, cause] of [
    [{ start: 'time', startTimeMs: sim.broker.now() + 60_000 }, 'in the future'],
    [{ start: 'soon' }, 'earliest, latest or time'],
    [{ topic: 'none' }, 'topic create none'],
    [{ topic: 'lite' }, 'LITE'],
    [{ topic: '%RETRY%g' }, 'retries'],
    [{ group: queueGroupName('t') }, 'JMS'],
    [{ group: 'a b' }, 'group'],
  ] as const)
    await expect(call('CreateSubscription', { group: 'new', ...request })).rejects.toThrow(cause)
  expect([world.machine.counts.groups, world.machine.subscriptions.count]).toEqual([1, 0])
})

test('a new group of a FIFO topic is a FIFO group, and an existing one stays as it is', async () => {
  const { call } = await start({ topicType: 2 })
  expect(await call('CreateSubscription', { group: 'new' })).toMatchObject({ fifo: true })
  expect(await call('CreateSubscription')).toMatchObject({ fifo: false })
})

test('a user creates only the groups that it may, and no page or cursor names a hidden subscription', async () => {
  const users = new World()
  users.put('ann', [], { type: 'Super' })
  const { call } = await start({}, users)
  for (const group of ['a-hidden', 'own-1', 'z-hidden']) await call('CreateSubscription', { group })
  await call('CreateSubscription', { group: 'own-1', topic: 'fill' })
  users.put('ann', ['Sub Group:*', 'Create,List Group:own-*', 'Sub,List Topic:t'])
  await expect(call('CreateSubscription', { group: 'other' })).rejects.toMatchObject({ code: 'FORBIDDEN' })
  await call('CreateSubscription', { group: 'own-2' })
  const all = { group: '', topic: '', limit: 1 }
  const first = await call('ListSubscriptions', all)
  expect(first.subscriptions).toMatchObject([{ group: 'own-1', topic: 't' }])
  expect(await call('ListSubscriptions', { ...all, cursor: first.next })).toMatchObject({
    subscriptions: [{ group: 'own-2' }],
    next: '',
  })
})

test('the preview of a deletion divides the backlog as the deletion does', async () => {
  const { world, sim, call } = await start()
  await sim.send('t', numbered('unowned', 2))
  expect(await call('DescribeTopic', { name: 't' })).toMatchObject({ awaitingFirstReader: 2 })
  await call('CreateSubscription')
  await sim.send('t', numbered('only for g', 3))
  await sim.finish(sim.receive({ messagesMax: 3 }))
  expect(await call('DescribeSubscription')).toMatchObject({ released: 0, keptForOthers: 0, keptForNext: 5 })
  await call('CreateSubscription', { group: 'late', start: 'latest' })
  await sim.send('t', numbered('for both', 4))
  expect(await call('DescribeSubscription')).toMatchObject({
    subscription: { backlog: 9, inFlight: 3, inUse: true },
    released: 3,
    keptForOthers: 4,
    keptForNext: 2,
  })
  await call('DeleteSubscription')
  await world.retain()
  expect(world.machine.queue(1)).toMatchObject({ keptFrom: 5, unowned: { start: 0, end: 2 } })
  await call('DeleteSubscription', { group: 'late' })
  expect(await call('DescribeTopic', { name: 't' })).toMatchObject({ awaitingFirstReader: 6, groups: [] })
  await expect(call('DeleteSubscription')).rejects.toThrow('has no subscription')
})

test('a dormant subscription is listed, and can be deleted', async () => {
  const { sim, call } = await start()
  await call('CreateSubscription')
  await sim.finish(sim.admin.deleteTopic('t'))
  expect(await call('ListSubscriptions', { group: '' })).toMatchObject({ subscriptions: [{ dormant: true }] })
  await call('DeleteSubscription')
  expect((await call('ListSubscriptions')).subscriptions).toEqual([])
})

test('a JMS subscription shows its selector and its idle consumer, and only the JMS commands delete it', async () => {
  const world = await AmqpWorld.start()
  const subscription = { name: 's', isDurable: true, isGlobal: true }
  await world.attach({ mode: 'subscription', subscription, selector: "color = 'red'" })
  const call = await callerOf(world.sim)
  vi.spyOn(world.sim.broker, 'storeTime').mockReturnValue(world.sim.broker.now() + 600_000)
  const { subscriptions } = await call('ListSubscriptions', { group: '', topic: '' })
  expect(subscriptions).toMatchObject([
    { filterType: 'selector', filter: "color = 'red'", inUse: true, kept: false },
  ])
  await expect(call('DeleteSubscription', subscriptions[0])).rejects.toThrow('amqp subscription')
})

test('the descriptions of a group show a subscription that has never received at its start', async () => {
  const { world, sim, call } = await start()
  await sim.send('t', numbered('old', 3))
  await call('CreateSubscription', { start: 'latest' })
  await world.send([message('t', 'new', '', sim.broker.now())])
  const { queues } = await call('DescribeGroup', { name: 'g', withBacklog: true })
  expect.soft(queues).toMatchObject([{ committed: 3, cursor: 3, lag: 1 }])
  expect.soft(queues[0].lagMs).toBeLessThan(60_000)
  expect
    .soft(await call('InspectGroup'))
    .toMatchObject({ lag: 1, queues: [{ offset: 3, progress: 'claims' }] })
  expect.soft(consumedOffset(world.machine, world.machine.group('g'), 1)).toBe(3)
  const request = { group: { name: 'g' }, topic: { name: 't' } }
  expect(
    (await call('ListSubscription', request, 'apache.rocketmq.v2.Admin')).subscriptionInfo,
  ).toMatchObject([request])
})

test('the deletion of a dormant subscription succeeds although its first reply is lost', async () => {
  const { world, sim, call } = await start()
  await call('CreateSubscription')
  await sim.finish(sim.admin.deleteTopic('t'))
  const leave = sim.admin.leaveTopic.bind(sim.admin)
  vi.spyOn(sim.admin, 'leaveTopic').mockImplementationOnce(async (group, topic) => {
    await leave(group, topic)
    throw new BrokerError('NOT_LEADER', 'the leadership has ended', { outcome: 'unknown' })
  })
  await call('DeleteSubscription')
  expect(world.machine.subscriptions.count).toBe(0)
})

test('the deletion of a dormant subscription succeeds although that of another broker group arrives first', async () => {
  const { world, sim, call } = await start()
  await call('CreateSubscription')
  await sim.finish(sim.admin.deleteTopic('t'))
  const leave = sim.admin.leaveTopic.bind(sim.admin)
  vi.spyOn(sim.admin, 'leaveTopic').mockImplementationOnce(async (group, topic) => {
    await leave(group, topic)
    return leave(group, topic)
  })
  await call('DeleteSubscription')
  expect(world.machine.subscriptions.count).toBe(0)
})

test('an update needs a setting and a subscription', async () => {
  const { call } = await start()
  await expect(call('UpdateSubscription')).rejects.toThrow('keep_unconsumed is required')
  await expect(call('UpdateSubscription', { keepUnconsumed: false })).rejects.toThrow('has no subscription')
})

test('the backlog of a consumer that never commits starts behind its recorded pulls', async () => {
  const { world, sim, call } = await start()
  for (const group of ['g', 'slow']) await call('CreateSubscription', { group })
  await sim.send('t', numbered('m', 5))
  const [groupId, topicId] = [world.machine.group('g').id, world.machine.topic('t').id]
  await sim.finish(
    sim.broker.log.propose(encodeCommand({ type: 'noteReads', groupId, topicId, offsets: [3] })),
  )
  expect(await call('DescribeSubscription')).toMatchObject({
    subscription: { backlog: 2, releasedEarlier: 0 },
    released: 0,
    keptForOthers: 2,
  })
})

test('a list has the subscription that the member applies while it catches up', async () => {
  const { sim, call } = await start()
  const admin = new SubscriptionAdmin(sim.broker, { serve() {} }, () => call('CreateSubscription'))
  const { request } = callsOf('dledger.v1.Admin').ListSubscriptions
  const { subscriptions } = await admin.list(request.decode(Buffer.alloc(0)), () => true)
  expect(subscriptions).toMatchObject([{ group: 'g', topic: 't' }])
})
