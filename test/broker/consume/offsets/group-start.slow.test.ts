import { expect, test } from 'vitest'
import { topicOfAddress } from '../../../../src/base/amqp/names.ts'
import { queueOffset } from '../../../../src/base/brand.ts'
import { queueLag } from '../../../../src/broker/consume/offsets/group-lags.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { TOPIC_TYPE_MIXED } from '../../../../src/broker/machine/catalog/topics.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { JMS_QUEUE_START_LEVEL, NEWEST_LEVEL, SERVED_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { setKeeping } from '../../../../src/broker/subscription/declare-subscription.ts'
import { isFirstSubscription } from '../../../../src/broker/subscription/subscription-start.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { ConsumerHarness, FakeConnection } from '../../../frontends/classic/consumer/harness.ts'
import {
  bodyText,
  groupRequest,
  message,
  requestKey,
  type SimBroker,
} from '../../../support/simulated/sim-broker.ts'
import { AmqpScene, subscriptionOf } from '../../machine/support/amqp-scene.ts'
import { LiteWorld } from '../../support/lite-world.ts'

const POLICIES = ['default', 'latest'] as const
const GET_OFFSET = {
  code: RequestCode.QUERY_CONSUMER_OFFSET,
  fields: { consumerGroup: 'g', topic: 't', queueId: 0 },
}

async function createGroup(sim: SimBroker, from: string): Promise<void> {
  await sim.run(10)
  await sim.finish(sim.admin.createGroup(groupRequest('g', from, 0, 3)))
}

function declare(sim: SimBroker, group: string): Promise<void> {
  return sim.finish(sim.broker.names.declare(group, sim.broker.machine.topic('t'), {}))
}

async function received(sim: SimBroker, group = 'g'): Promise<string[]> {
  return (await sim.finish(sim.receive({ group }))).map(bodyText)
}

/** Offset 0 is purged, 1 is older than the group, and 2 is younger. */
async function afterPurge(
  from: string,
): Promise<{ classic: ConsumerHarness; sim: SimBroker; lag(): unknown }> {
  const classic = await ConsumerHarness.start()
  const { sim } = classic
  const { machine, operations, log } = sim.broker
  const send = (body: string): Promise<unknown> =>
    sim.finish(operations.send(message('t', body, '', sim.broker.storeTime())))
  const queue = machine.topic('t')?.queues[0] ?? 0
  for (const body of ['purged', 'before']) await send(body)
  await sim.finish(
    log.propose(encodeCommand({ type: 'purge', queues: [{ queue, minOffset: queueOffset(1) }] })),
  )
  await createGroup(sim, from)
  await send('after')
  await sim.run(10)
  return { classic, sim, lag: () => queueLag(machine, machine.group('g')?.id ?? 0, queue) }
}

test.each(POLICIES)(
  'a second receiving group with the policy %s starts at its creation after a purge',
  async (from) => {
    const world = await afterPurge(from)
    await declare(world.sim, 'first')
    expect(await received(world.sim)).toEqual(['after'])
    expect(world.lag()).toBe(1)
  },
)

test.each([
  ['default', ['before', 'after']],
  ['latest', ['after']],
])("a topic's first subscription with the policy %s gets %j after a purge", async (from, bodies) => {
  const world = await afterPurge(from)
  expect(await received(world.sim)).toEqual(bodies)
  expect(world.lag()).toBe(bodies.length)
})

test('a declared subscription stays the first, although another group receives before it', async () => {
  const { sim } = await afterPurge('default')
  await declare(sim, 'g')
  expect(await received(sim, 'second')).toEqual([])
  expect(await received(sim)).toEqual(['before', 'after'])
})

test('a second subscription also skips the history of the queues that a purge found empty', async () => {
  const { sim } = await ConsumerHarness.start()
  const { machine, names, retention } = sim.broker
  await sim.finish(sim.admin.createTopic('wide', 1, 2))
  await sim.send('wide', ['purged'])
  await sim.finish(retention.purge.run('wide'))
  for (const body of ['a', 'b']) await sim.send('wide', [body])
  await sim.run(10)
  const lags = []
  for (const group of ['first', 'second']) {
    const topic = machine.topic('wide')
    await sim.finish(names.declare(group, topic, {}))
    lags.push(topic.queues.map((queue) => queueLag(machine, machine.group(group).id, queue)))
  }
  expect(lags).toEqual([
    [1, 1],
    [0, 0],
  ])
})

test('two groups that subscribe at once are both the first', async () => {
  const { sim } = await afterPurge('default')
  const both = await sim.finish(Promise.all(['g', 'h'].map((group) => sim.receive({ group }))))
  expect(both.map(({ length }) => length)).toEqual([2, 2])
})

test('a subscription that keeps nothing leaves the first place to the next', async () => {
  const { sim } = await afterPurge('default')
  await declare(sim, 'monitor')
  await sim.finish(setKeeping(sim.broker, 'monitor', 't', false))
  expect(await received(sim)).toEqual(['before', 'after'])
})

test('the preview of a reset counts what a first subscription would skip', async () => {
  const { sim } = await afterPurge('default')
  const target = { group: 'g', topic: 't', to: 'latest', value: 0, queueId: undefined }
  expect(await sim.finish(sim.broker.offsetReset.preview(target))).toMatchObject([{ skipped: 2 }])
})

test('a pop states its start, also as the first subscription', async () => {
  const { sim } = await afterPurge('default')
  const { classic } = sim.broker
  await sim.finish(classic.setMode({ group: 'g', topic: 't', mode: 'POP', shareCount: 0 }))
  const popped = classic.pop({
    requestKey: requestKey(),
    group: 'g',
    topic: 't',
    filter: ALL_MESSAGES,
    messagesMax: 32,
    invisibleMs: 60_000,
    startsAtOldest: false,
    needsOrder: false,
    pollUntilMono: sim.clock.mono() + 100,
    signal: new AbortController().signal,
  })
  expect((await sim.finish(popped)).map(bodyText)).toEqual(['after'])
})

test.each(POLICIES)(
  'a pulling group with the policy %s starts at its creation, and its lag agrees',
  async (from) => {
    const world = await afterPurge(from)
    await world.classic.heartbeat(new FakeConnection(2), 'a', {
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
    })
    expect((await world.classic.ask(GET_OFFSET)).fields['offset']).toBe('2')
    expect(world.lag()).toBe(1)
  },
)

test('a pulling client whose wish is unknown skips nothing', async () => {
  const { classic } = await afterPurge('default')
  expect((await classic.ask(GET_OFFSET)).fields['offset']).toBe('1')
})

test.each(POLICIES)('a group with the policy %s starts at its creation in each lite topic', async (from) => {
  const world = await LiteWorld.start()
  await world.send('old', ['before'])
  await createGroup(world.sim, from)
  for (const name of ['old', 'young', 'skipped']) await world.send(name, [name])
  await world.sync('c', ['old', 'young'])
  await world.sync('c', ['skipped'], { start: { from: 'max' } })
  expect((await world.take('c')).sort()).toEqual(['old', 'young'])
  await world.sync('c', ['old', 'young'], { action: 'replace' })
  expect(await world.take('c')).toEqual([])
})

test.each(POLICIES)('a JMS queue whose group has the policy %s starts at its oldest message', (from) => {
  const scene = new AmqpScene()
  const connection = scene.open()
  scene.send(connection, ['a', 'b'])
  scene.apply([
    { type: 'activate', level: JMS_QUEUE_START_LEVEL },
    { type: 'purge', queues: [{ queue: 1, minOffset: queueOffset(1) }] },
    { type: 'createGroup', name: 'JMS_QUEUE_q', start: { from }, ...plainPolicy(5) },
  ])
  expect(scene.shown(scene.take(scene.attach(connection), 2))).toEqual(['b#1'])
})

test.each([
  ['the last level', SERVED_LEVEL, undefined, false],
  ['no other reader', NEWEST_LEVEL, undefined, true],
  ['a JMS wildcard', NEWEST_LEVEL, '#', true],
  ['a durable JMS subscription', NEWEST_LEVEL, 'a.b', false],
])('whether a subscription is the first with %s', (_, level, address, isFirst) => {
  const [scene, topic] = [new AmqpScene(), topicOfAddress('a.b')]
  scene.apply([
    { type: 'activate', level },
    { type: 'createTopic', name: topic, messageType: TOPIC_TYPE_MIXED, queueCount: 1 },
  ])
  if (address !== undefined) scene.attach(scene.open(), subscriptionOf({ address }))
  const { machine } = scene
  expect([...machine.subscriptions.ofTopic(topic)]).toHaveLength(address === undefined ? 0 : 1)
  expect(isFirstSubscription(machine, machine.topic(topic))).toBe(isFirst)
})
