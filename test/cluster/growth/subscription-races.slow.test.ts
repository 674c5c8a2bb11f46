/** Deletions, ended holds and recorded pulls, where they meet running consumers, restores and older broker groups. */
import { expect, test, vi } from 'vitest'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { localCopy } from '../../../src/broker/consume/offsets/cluster-start.ts'
import { catalogSummary } from '../../../src/health/status/cluster/describe-cluster.ts'
import { RETENTION_MS, ROUND_MS, start } from './subscription-scene.ts'
import { NEVER } from './world.ts'

const EARLIEST = { start: { policy: { from: 'earliest' } } }
const LATEST = { start: { policy: { from: 'latest' }, readFrom: undefined } }

test('a deletion completes by itself although a running consumer subscribes again before it is spread', async () => {
  const { world, a, b, pass, deleteSubscription } = await start()
  await a.createGroup('g', 'latest')
  await a.declare('g', EARLIEST)
  await pass(ROUND_MS)
  for (const group of [a, b]) await group.send(['dropped'])
  await pass(1_000)
  world.down.add('b')
  const { subscriptionSync, names } = a.sim().broker
  const exchange = subscriptionSync.exchange.bind(subscriptionSync)
  vi.spyOn(subscriptionSync, 'exchange').mockImplementationOnce(async (request) => {
    await names.contact('g', a.view().topic('t'), LATEST)
    return exchange(request)
  })
  expect((await deleteSubscription('g')).warnings).toHaveLength(1)
  await a.send(['acknowledged'])
  expect(await a.consume('g')).toEqual(['acknowledged'])
  world.down.clear()
  await pass(2 * ROUND_MS)
  expect([await a.consume('g'), await b.consume('g')]).toEqual([[], []])
})

test('a restore rewinds no healthy group after a script has deleted and created a subscription group by group', async () => {
  const { world, a, b, pass } = await start()
  await a.declare('g', EARLIEST)
  await pass(ROUND_MS)
  const backup = await world.backUp('b')
  await a.send(['dropped'])
  await pass(1_000)
  for (const group of [a, b]) await world.finish(group.sim().admin.deleteGroup('g'))
  for (const group of [a, b]) await group.declare('g', LATEST)
  await pass(2 * ROUND_MS)
  await a.send(['acknowledged'])
  expect(await a.consume('g')).toEqual(['acknowledged'])
  await world.restore(backup)
  await world.join(['a', 'b'])
  await pass(2 * ROUND_MS)
  expect(await a.consume('g')).toEqual([])
})

test('the hold of a deletion in one group cannot be ended, which would also end that of the next outage', async () => {
  const { world, a, b, pass, deleteSubscription } = await start()
  for (const group of [a, b]) for (const name of ['g', 'daily']) await group.consume(name)
  await pass(ROUND_MS)
  await deleteSubscription('g', ['b'])
  await pass(2 * ROUND_MS)
  const ending = world.finish(world.at('b').steps.endHold({ brokerGroup: 'a', dryRun: false }))
  await expect(ending).rejects.toThrow('such as that of "g" to "t" (copy them with "cluster sync"')
  expect(b.view().peerTopics('a').isHoldEnded).toBe(false)
  await pass(5 * ROUND_MS)
  world.down.add('a')
  await a.declare('weekly')
  await b.send(['m'])
  await b.consume('daily')
  await pass(RETENTION_MS)
  world.down.clear()
  await pass(2 * ROUND_MS)
  expect(await b.consume('weekly')).toEqual(['m'])
})

test('a backup from the time of an ended hold releases nothing before its rejoin', async () => {
  const { world, a, b, pass } = await start()
  await b.consume('daily')
  await pass(ROUND_MS)
  world.down.add('a')
  await world.finish(b.sim().broker.subscriptionSync.endHold('a'))
  await b.send(['m'])
  const backup = await world.backUp('b')
  world.down.clear()
  await pass(2 * ROUND_MS)
  await a.declare('weekly')
  await world.restore(backup)
  await b.consume('daily')
  await pass(RETENTION_MS)
  await world.join(['a', 'b'])
  expect(await b.consume('weekly')).toEqual(['m'])
})

test('a first use does not take the start of a deleted subscription from a group that has just returned', async () => {
  const { world, a, b, pass, deleteSubscription } = await start()
  await a.createGroup('g', 'earliest')
  await a.send(['owed'])
  await pass(1_000)
  await a.declare('g', LATEST)
  await pass(ROUND_MS)
  world.down.add('b')
  await deleteSubscription('g')
  world.down.clear()
  a.sim().host.groupPeers = () => ({
    isJoined: true,
    copiesOf: async () => ({
      copies: [localCopy(b.view(), 'g', 't', b.sim().broker.now())],
      isComplete: true,
    }),
  })
  expect(await a.consume('g')).toEqual(['owed'])
})

test('a subscription that was declared reaches a group to which its topic is extended', async () => {
  const { world, a, b, pass } = await start({ holders: 'a' })
  await world.finish(a.sim().admin.updateTopic({ name: 't', keepUnconsumed: false }))
  await a.createGroup('weekly', 'default')
  await a.declare('weekly')
  await pass(2 * ROUND_MS)
  const request = { topics: ['t'], all: false, brokerGroups: [], fenceMs: 200, dryRun: false }
  await world.finish(world.at('a').admin.extend(request, NEVER))
  expect(b.subscribers()).toEqual(['weekly'])
})

test('a deletion of a lite subscription that misses a group fails, or completes by itself', async () => {
  const { world, a, b, pass, deleteSubscription } = await start({ holders: '' })
  for (const group of [a, b]) {
    await world.finish(group.sim().admin.createTopic('t', 5, 1))
    await world.finish(group.sim().broker.names.contact('g', group.view().topic('t')))
  }
  await pass(2 * ROUND_MS)
  expect([a.subscribers(), b.subscribers()]).toEqual([['g'], ['g']])
  world.down.add('b')
  const isDone = await deleteSubscription('g').then(
    () => true,
    () => false,
  )
  world.down.clear()
  await pass(3 * ROUND_MS)
  expect(b.subscribers()).toEqual(isDone ? [] : ['g'])
})

test('a consumer group that the upgrade to level 18 has marked as lossy in one broker group does not count as drifted', async () => {
  const { world, a, b } = await start({ options: { oldLevel: 18 } })
  for (const group of [a, b]) await group.createGroup('g', 'default')
  const update = encodeCommand({
    type: 'updateGroup',
    name: 'g',
    ...a.view().group('g').policy,
    lossyFilters: true,
  })
  await world.finish(a.sim().broker.log.propose(update))
  expect(a.view().group('g').policy.lossyFilters).toBe(true)
  expect(catalogSummary(a.view()).consumerGroups).toEqual(catalogSummary(b.view()).consumerGroups)
})
