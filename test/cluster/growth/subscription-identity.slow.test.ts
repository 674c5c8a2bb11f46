/** Subscriptions converge by identity, and a silent broker group holds back only its own topics. */
import { expect, test } from 'vitest'
import { declareSubscription, setKeeping } from '../../../src/broker/subscription/declare-subscription.ts'
import { numbered } from '../../broker/support/retention-world.ts'
import { RETENTION_MS, ROUND_MS, start } from './subscription-scene.ts'
import { NEVER } from './world.ts'

const EARLIEST = { start: { policy: { from: 'earliest' } } }
const LATEST = { start: { policy: { from: 'latest' }, readFrom: undefined } }

test('a deletion that missed a group completes by itself, also through a third group', async () => {
  const { world, a, b, c, pass, deleteSubscription } = await start({ names: 'abc', holders: 'ab' })
  for (const group of [a, b]) await group.consume('g')
  await pass(ROUND_MS)
  world.down.add('b')
  expect((await deleteSubscription('g')).warnings).toEqual([
    expect.stringContaining('broker group b is unavailable'),
  ])
  await pass(ROUND_MS)
  expect(c.view().deletedCreations.count).toBe(2)
  world.down.clear()
  world.down.add('a')
  await pass(2 * ROUND_MS)
  expect([a.subscribers(), b.subscribers(), b.view().faults()]).toEqual([[], [], []])
})

test('a group that missed a deletion and a creation drops the old backlog, and is owed the new one', async () => {
  const { world, a, b, pass, deleteSubscription } = await start()
  await a.declare('g', EARLIEST)
  await pass(ROUND_MS)
  await b.send(['dropped'])
  await pass(1_000)
  world.down.add('b')
  await deleteSubscription('g')
  world.down.add('a')
  await a.declare('g', LATEST)
  await pass(1_000)
  await b.send(['owed'])
  world.down.clear()
  await pass(2 * ROUND_MS)
  expect(await b.consume('g')).toEqual(['owed'])
  expect(b.fields('g').creations).toEqual(a.fields('g').creations)
})

test('a deletion spares a creation that it has not seen, with its position', async () => {
  const { world, a, b, pass, deleteSubscription } = await start()
  await pass(ROUND_MS)
  world.down.add('a').add('b')
  await a.consume('g')
  await b.send(['consumed'])
  await b.consume('g')
  await b.send(['owed'])
  world.down.delete('a')
  await deleteSubscription('g')
  world.down.clear()
  await pass(2 * ROUND_MS)
  expect([a.subscribers(), await b.consume('g')]).toEqual([['g'], ['owed']])
})

test('the restore of a group brings no deleted subscription back', async () => {
  const { world, a, b, pass, deleteSubscription } = await start()
  for (const group of [a, b]) await group.declare('g', EARLIEST)
  const backup = await world.backUp('b')
  await a.send(['dropped'])
  await pass(2 * ROUND_MS)
  await deleteSubscription('g')
  await a.declare('g', LATEST)
  await pass(1_000)
  await a.send(['acknowledged'])
  expect(await a.consume('g')).toEqual(['acknowledged'])
  await world.restore(backup)
  await pass(ROUND_MS)
  await world.join(['a', 'b'])
  await pass(2 * ROUND_MS)
  expect([await a.consume('g'), b.fields('g').creations]).toEqual([[], a.fields('g').creations])
})

test('a deletion in one group after the other becomes cluster-wide', async () => {
  const { world, a, b, pass } = await start()
  await a.declare('g')
  await pass(ROUND_MS)
  const backup = await world.backUp('b')
  for (const group of [a, b]) await world.finish(group.sim().admin.deleteGroup('g'))
  await pass(2 * ROUND_MS)
  await world.restore(backup)
  await world.join(['a', 'b'])
  expect([a.subscribers(), b.subscribers()]).toEqual([[], []])
})

test('a deletion that names one group stays there, and loses nothing until the operator decides', async () => {
  const { world, a, b, pass, deleteSubscription } = await start()
  for (const group of [a, b]) for (const name of ['g', 'daily']) await group.consume(name)
  await pass(ROUND_MS)
  await deleteSubscription('g', ['a'])
  for (const group of [a, b]) await group.send(['m'])
  await a.consume('daily')
  await pass(RETENTION_MS)
  expect([a.subscribers(), await b.consume('g')]).toEqual([['daily'], ['m']])
  expect(a.problems()).toEqual([expect.stringContaining('"cluster sync"')])
  await world.finish(world.at('a').admin.sync({ importFrom: [], dryRun: false }, NEVER))
  await pass(ROUND_MS)
  expect([a.problems(), await a.consume('g'), a.view().faults()]).toEqual([[], ['m'], []])
})

test.each([
  ['is up', false],
  ['is down', true],
])(
  'a stopped reader gets all of a topic that is created again elsewhere, while its former group %s',
  async (_, isDown) => {
    const { world, a, b, pass } = await start({ holders: 'a' })
    await a.consume('stopped')
    await world.finish(a.sim().admin.deleteTopic('t'))
    await pass(3 * ROUND_MS)
    if (isDown) world.down.add('a')
    await pass(2 * ROUND_MS)
    await b.createTopic('t')
    await b.consume('daily')
    await b.send(numbered('m', 20))
    await b.consume('daily')
    await pass(RETENTION_MS)
    world.down.clear()
    await pass(ROUND_MS)
    expect(await b.consume('stopped')).toHaveLength(20)
  },
)

test('the dormant subscriptions of a removed group survive', async () => {
  const { world, a, b } = await start({ holders: 'b' })
  await b.consume('stopped')
  await world.finish(b.sim().admin.deleteTopic('t'))
  const { admin } = world.at('a')
  await world.finish(admin.drain({ group: 'b', cancel: false, fenceMs: 200, dryRun: false }, NEVER))
  await world.finish(admin.remove({ group: 'b', force: false, dryRun: false }, NEVER))
  expect([a.fields('stopped'), a.view().faults()]).toMatchObject([{ topicId: 0, isLasting: true }, []])
})

test.each([
  ['was created long before', 'before', 0],
  ['is created during the outage', 'during', 0],
  ['was created just before', 'just before', 1],
])('a new leader knows whether a silent group may hold a topic that %s', async (_, when, stored) => {
  const { world, b, pass } = await start({ holders: when === 'before' ? 'b' : '' })
  await pass(3 * ROUND_MS)
  if (when === 'just before') await b.createTopic('t')
  world.down.add('a')
  await pass(2 * ROUND_MS)
  if (when === 'during') await b.createTopic('t')
  await pass(ROUND_MS)
  b.sim().broker.subscriptionSync.clear()
  await b.consume('daily')
  await b.send(['m'])
  await b.consume('daily')
  await pass(RETENTION_MS)
  expect(b.stored()).toBe(stored)
})

test('an operator ends one hold, for every leader', async () => {
  const { world, b, pass } = await start()
  const storedAfterOutage = async (body, during = async () => {}) => {
    world.down.add('a')
    await during()
    await b.send([body])
    await b.consume('daily')
    await pass(RETENTION_MS)
    const result = [b.stored(), b.problems().length]
    world.down.clear()
    await pass(2 * ROUND_MS)
    return result
  }
  await b.consume('daily')
  await pass(ROUND_MS)
  const { subscriptionSync } = b.sim().broker
  const end = () => world.finish(subscriptionSync.endHold('a')).then(() => subscriptionSync.clear())
  expect(await storedAfterOutage('first', end)).toEqual([0, 0])
  expect(await storedAfterOutage('second')).toEqual([1, 1])
})

test('a new leader shows the hold before its first round', async () => {
  const { world, b, pass } = await start()
  await b.send(['m'])
  await pass(ROUND_MS)
  world.down.add('a')
  await b.consume('daily')
  b.sim().broker.subscriptionSync.clear()
  const { hold } = await world.finish(world.at('b').steps.endHold({ brokerGroup: 'a', dryRun: true }))
  expect(hold).toMatchObject({ topicCount: 1 })
})

test('an idle cluster writes nothing', async () => {
  const { a, b, pass, deleteSubscription } = await start({ names: 'abc', holders: 'ab' })
  for (const name of ['kept', 'deleted']) await a.declare(name)
  await deleteSubscription('deleted')
  await pass(4 * ROUND_MS)
  const indexes = () => [a, b].map((group) => group.sim().log.lastIndex)
  const before = indexes()
  await pass(3 * ROUND_MS)
  expect(indexes()).toEqual(before)
})

test('a subscription keeps nothing in every group, and the newest setting prevails', async () => {
  const { world, a, b, pass } = await start()
  for (const name of ['monitor', 'daily']) await a.consume(name)
  const set = (group, keeps) => world.finish(setKeeping(group.sim().broker, 'monitor', 't', keeps))
  let count = 0
  const storedInB = async () => {
    await pass(ROUND_MS)
    await b.send([`m${count++}`])
    await b.consume('daily')
    await pass(RETENTION_MS)
    return b.stored()
  }
  await set(a, false)
  expect(await storedInB()).toBe(0)
  await b.consume('monitor')
  expect(await storedInB()).toBe(0)
  await set(b, false)
  await pass(1_000)
  await set(a, true)
  expect(await storedInB()).toBe(1)
})

test.each([
  ['is not copied', false],
  ['is copied if the topic keeps messages', true],
])('what a classic job has merely announced %s', async (_, keepUnconsumed) => {
  const { world, a, b, pass } = await start()
  for (const { sim } of [a, b]) await world.finish(sim().admin.updateTopic({ name: 't', keepUnconsumed }))
  const { names } = b.sim().broker
  await world.finish(names.contact('job', null).then(() => names.subscribe('job', 't', {})))
  await pass(2 * ROUND_MS)
  expect([a.subscribers(), b.subscribers()]).toEqual([keepUnconsumed ? ['job'] : [], ['job']])
})

test('a declaration survives a deletion that its broker group has not learnt of', async () => {
  const { world, a, b, pass, deleteSubscription } = await start()
  await a.declare('g')
  await pass(ROUND_MS)
  world.down.add('b')
  await deleteSubscription('g')
  world.down.add('a')
  b.sim().host.groupPeers = () => ({
    isJoined: true,
    copiesOf: () => Promise.resolve({ copies: [], isComplete: false }),
  })
  const declaration = {
    group: 'g',
    topic: 't',
    start: 'default',
    startTimeMs: 0,
    user: '',
    mayCreateGroup: true,
  }
  await world.finish(declareSubscription(b.sim().broker, declaration))
  world.down.clear()
  await pass(2 * ROUND_MS)
  expect([a.subscribers(), b.subscribers(), b.fields('g').creations.length]).toEqual([['g'], ['g'], 1])
})

test.each([
  ['a classic consumer has announced the topic there', 'b'],
  ['it had the topic, and its subscriptions have been copied', 'ab'],
])('a silent group does not hold back a topic that it lacks, although %s', async (_, holders) => {
  const { world, a, b, pass } = await start({ holders })
  const { names } = a.sim().broker
  await world.finish(names.contact('daily', null).then(() => names.subscribe('daily', 't', {})))
  await b.consume('daily')
  if (holders === 'ab') await world.finish(a.sim().admin.deleteTopic('t'))
  await pass(3 * ROUND_MS)
  world.down.add('a')
  b.sim().broker.subscriptionSync.clear()
  await b.send(['m'])
  await b.consume('daily')
  await pass(RETENTION_MS)
  expect([b.stored(), b.problems()]).toEqual([0, []])
})

test('a command exchanges only its own subscription', async () => {
  const { world, a, b, pass } = await start()
  await pass(ROUND_MS)
  for (const name of ['meant', 'other']) await a.declare(name)
  await world.finish(b.sim().broker.subscriptionSync.exchange({ group: 'meant', topic: 't', from: ['a'] }))
  expect(b.subscribers()).toEqual(['meant'])
})

test('a group copies the attributes of a consumer group', async () => {
  const { world, a, b } = await start()
  const policy = { deliveryRateMax: 5, liteWildcard: true }
  await b.createGroup('upgraded', 'default', policy)
  await b.declare('upgraded')
  await world.finish(a.sim().broker.subscriptionSync.catchUpWith(['b']))
  expect([a.subscribers(), a.view().group('upgraded').policy]).toMatchObject([['upgraded'], policy])
})
