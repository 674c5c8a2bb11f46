/** A subscription reaches every broker group of its topic, and no group releases a message that it may owe. */
import { expect, test, vi } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { TOPIC_SUBSCRIPTIONS_MAX } from '../../../src/base/limits.ts'
import { ITEM_UNITS } from '../../../src/base/scheduler.ts'
import { withdrawCopy } from '../../../src/broker/catalog/unused-copies.ts'
import { localCopy } from '../../../src/broker/consume/offsets/cluster-start.ts'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import { ConsumerGroupCopies } from '../../../src/routing/groups/consumer-group-copies.ts'
import { numbered } from '../../broker/support/retention-world.ts'
import { requestKey } from '../../support/simulated/sim-broker.ts'
import { atLevel, RESERVE_BYTES, RETENTION_MS, ROUND_MS, start } from './subscription-scene.ts'
import { NEVER } from './world.ts'

test.each([
  ['at the current level', {}],
  ['at level 18', atLevel(18)],
])('a weekly reader that has reached only a group %s gets 40 of 40', async (_, optionsOfA) => {
  const { world, a, b, pass } = await start({ optionsOfA })
  void new ConsumerGroupCopies({ calls: world.at('a').leader }, {}, a.view(), () => a.sim().broker.now())
  await a.consume('weekly')
  await a.send(numbered('a', 26))
  await b.send(numbered('b', 14))
  for (const group of [a, b]) await group.consume('daily')
  await pass(RETENTION_MS)
  expect([...(await a.consume('weekly')), ...(await b.consume('weekly'))]).toHaveLength(40)
  await pass(RETENTION_MS)
  expect([a.stored(), b.stored(), b.problems(), b.view().faults()]).toEqual([0, 0, [], []])
})

test('a group releases nothing while another is silent, says so, and catches up', async () => {
  const { world, a, b, pass } = await start()
  await b.consume('daily')
  await pass(2 * ROUND_MS)
  world.down.add('a')
  await a.declare('weekly')
  await b.send(['m'])
  await b.consume('daily')
  await pass(ROUND_MS)
  expect(b.problems()).toEqual([])
  await pass(RETENTION_MS)
  expect(b.stored()).toBe(1)
  expect(b.problems()).toEqual([expect.stringContaining('1 topic are not released, because broker group a')])
  const { room } = b.sim().broker
  expect(room.kept.total).toBeGreaterThan(0)
  expect(room.tryKeep(b.view().topic('t'), Number.MAX_SAFE_INTEGER)?.message).toContain(
    'because broker group a',
  )
  world.down.clear()
  await pass(2 * ROUND_MS)
  expect([b.problems(), await b.consume('weekly')]).toEqual([[], ['m']])
})

test('a silent group holds back no topic that it lacks', async () => {
  const { world, b, pass } = await start({ holders: 'b' })
  await pass(2 * ROUND_MS)
  world.down.add('a')
  await b.send(['m'])
  await b.consume('daily')
  await pass(RETENTION_MS)
  expect([b.stored(), b.problems()]).toEqual([0, []])
})

test('a new leader knows which topics a silent group lacks', async () => {
  const { world, b, pass } = await start({ holders: 'b' })
  await pass(3 * ROUND_MS)
  world.down.add('a')
  await world.restore(await world.backUp('b'), 'b-1')
  await b.send(['m'])
  await b.consume('daily')
  await pass(RETENTION_MS)
  expect(b.stored()).toBe(0)
})

test('a deletion covers a creation in another group that has not been copied yet', async () => {
  const { world, a, b, pass } = await start()
  await pass(ROUND_MS)
  await b.declare('g')
  await a.declare('g')
  await world.finish(b.sim().broker.subscriptionSync.beforeDeletion('g', 't'))
  await world.finish(b.sim().admin.leaveTopic('g', 't'))
  await pass(3 * ROUND_MS)
  expect(b.subscribers()).toEqual([])
})

test('a copy has the start, the filter and the consumer group of the original', async () => {
  const { a, b, pass } = await start()
  const filter = { language: 'tag', expression: 'paid' }
  await b.send(['old'])
  await pass(1_000)
  await a.createGroup('ordered', 'latest', { fifo: true })
  await a.declare('ordered', { filter })
  await a.declare('automatic')
  await b.send(['new'])
  await pass(ROUND_MS)
  const group = b.view().group('ordered')
  expect(group).toMatchObject({ fifo: true, attemptsMax: 3, topics: [] })
  expect(b.view().subscriptions.find(group.id, 't').fields).toMatchObject({ filter, usedAt: 0 })
  expect(b.view().group('automatic').automatic).toBeDefined()
  expect([await b.consume('ordered'), await b.consume('automatic')]).toEqual([['new'], ['old', 'new']])
})

test.each([
  ['delivers the older messages', false, ['old', 'new']],
  ['does not undo a reset', true, []],
])('a declared start that arrives after the first read %s', async (_, isReset, expected) => {
  const { world, a, b, pass } = await start()
  await b.send(['old'])
  await pass(1_000)
  world.down.add('a').add('b')
  for (const group of [a, b]) await group.createGroup('weekly', 'latest')
  await a.declare('weekly', { start: { policy: { from: 'earliest' } } })
  await b.send(['new'])
  expect([await b.consume('weekly'), await b.consume('daily')]).toEqual([['new'], ['old', 'new']])
  const reset = { requestKey: requestKey(), group: 'weekly', topic: 't', to: 'latest', value: 0 }
  if (isReset) await world.finish(b.sim().broker.offsetReset.reset(reset))
  world.down.clear()
  await pass(RETENTION_MS)
  expect(await b.consume('weekly')).toEqual(expected)
  await pass(RETENTION_MS)
  expect([await b.consume('weekly'), b.stored(), b.problems()]).toEqual([[], 0, []])
})

test('a first read elsewhere does not replace a declared later start', async () => {
  const { a, b, pass } = await start()
  await a.send(['old'])
  await pass(1_000)
  for (const group of [a, b]) await group.createGroup('weekly', 'earliest')
  await b.consume('weekly')
  await a.declare('weekly', { start: { policy: { from: 'latest' }, readFrom: undefined } })
  await a.send(['new'])
  await pass(2 * ROUND_MS)
  expect(await a.consume('weekly')).toEqual(['new'])
})

test('many subscriptions are copied in pages, although the second fails once, and an idle cluster then exchanges one digest', async () => {
  const { world, a, b, pass } = await start()
  const {
    names,
    subscriptionSync: { own },
  } = a.sim().broker
  await world.finish(
    Promise.all(Array.from({ length: 300 }, (_, at) => names.declare(`g${at}`, a.view().topic('t'), {}))),
  )
  const copyPage = own.copies.bind(own)
  const copies = vi.spyOn(own, 'copies').mockImplementationOnce(copyPage)
  copies.mockRejectedValueOnce(new BrokerError('DISK_FULL', 'interrupted'))
  await pass(3 * ROUND_MS)
  expect(b.subscribers()).toEqual(a.subscribers())
  expect(copies.mock.calls.map(([, groups]) => groups.length)).toEqual([128, 128, 128, 44])
  const [digests, subscribers] = [vi.spyOn(own, 'digests'), vi.spyOn(own, 'records')]
  await pass(ROUND_MS)
  expect((await digests.mock.results[0].value).topics).toEqual([])
  expect(subscribers).not.toHaveBeenCalled()
})

test.each([
  ['subscription', (admin) => admin.leaveTopic('g', 't')],
  ['consumer group', (admin) => admin.deleteGroup('g')],
])('a pull does not undo the slow deletion of a %s, and copies a new one', async (_, remove) => {
  const { world, a, b, pass } = await start()
  await a.declare('g')
  for (const group of [b, a]) {
    await pass(ROUND_MS)
    await world.finish(remove(group.sim().admin))
  }
  await pass(6 * ROUND_MS)
  expect([a.subscribers(), b.subscribers()]).toEqual([[], []])
  await a.declare('g')
  await pass(ROUND_MS)
  expect(b.subscribers()).toEqual(['g'])
})

test.each([
  ['subscription', (admin) => admin.leaveTopic('g', 't')],
  ['consumer group', (admin) => admin.deleteGroup('g')],
])('a group with a full disk does not copy a deleted %s back, and copies a new one', async (_, remove) => {
  const { world, a, b, pass } = await start({ optionsOfA: { diskReserveBytes: RESERVE_BYTES } })
  await b.declare('g')
  await pass(ROUND_MS)
  a.fillDisk()
  for (const group of [a, b]) {
    await pass(ROUND_MS)
    await world.finish(remove(group.sim().admin))
  }
  await pass(6 * ROUND_MS)
  expect([a.subscribers(), b.subscribers()]).toEqual([[], []])
  await b.declare('g')
  await pass(ROUND_MS)
  expect([a.subscribers(), a.sim().broker.groupSpace.isReserveExhausted]).toEqual([['g'], true])
})

test('a group with a full disk deletes a copy that was in flight during the deletion', async () => {
  const { a, b, pass } = await start({ optionsOfA: { diskReserveBytes: RESERVE_BYTES } })
  a.fillDisk()
  await pass(ROUND_MS)
  const { own } = b.sim().broker.subscriptionSync
  const read = own.copies.bind(own)
  const copies = vi.spyOn(own, 'copies').mockImplementationOnce(async (...request) => {
    const reply = await read(...request)
    await b.sim().admin.leaveTopic('g', 't')
    await b.sim().broker.subscriptionSync.exchange({ group: 'g', from: [], isDeleted: true })
    return reply
  })
  await b.declare('g')
  await pass(8 * ROUND_MS)
  expect(copies).toHaveBeenCalled()
  expect([a.subscribers(), b.subscribers()]).toEqual([[], []])
})

test('a reply that was in flight does not undo a deletion', async () => {
  const { a, b, pass } = await start()
  await a.declare('g')
  const { own } = a.sim().broker.subscriptionSync
  const read = own.copies.bind(own)
  vi.spyOn(own, 'copies').mockImplementationOnce(async (...request) => {
    const reply = await read(...request)
    await Promise.allSettled(
      [a, b].map(({ sim }) =>
        sim()
          .broker.subscriptionSync.beforeDeletion('g')
          .then(() => sim().admin.deleteGroup('g')),
      ),
    )
    return reply
  })
  await pass(2 * ROUND_MS)
  expect([a.subscribers(), b.subscribers()]).toEqual([[], []])
})

test.each([
  ['restore', (world, backup) => world.restore(backup)],
  ['site failover', (world, backup) => world.failOver([backup])],
])(
  'after a %s, a group releases nothing until its rejoin has brought the newer subscriptions',
  async (_, recover) => {
    const { world, a, b, pass } = await start()
    await b.declare('daily')
    await b.send(['m'])
    const backup = await world.backUp('b')
    await a.declare('weekly')
    await recover(world, backup)
    await b.consume('daily')
    await pass(RETENTION_MS)
    await world.join(['a', 'b'])
    expect([b.subscribers(), await b.consume('weekly')]).toEqual([['daily', 'weekly'], ['m']])
  },
)

test('extending a topic copies its subscriptions, which do not keep an unused copy from being withdrawn', async () => {
  const { world, a, b } = await start({ holders: 'a' })
  await a.declare('weekly')
  await world.finish(
    world
      .at('a')
      .admin.extend({ topics: ['t'], all: false, brokerGroups: [], fenceMs: 200, dryRun: false }, NEVER),
  )
  expect([b.subscribers(), b.view().group('weekly').topics]).toEqual([['weekly'], []])
  const canWithdraw = () =>
    world.finish(withdrawCopy(b.view(), b.sim().broker.log, { topic: 't', dryRun: true }))
  expect(await canWithdraw()).toBe(true)
  await b.consume('weekly')
  expect(await canWithdraw()).toBe(false)
})

test('a drain waits only for what is owed, and the subscriptions of a removed group survive', async () => {
  const { world, a, b, pass } = await start()
  const { admin } = world.at('a')
  await b.consume('daily')
  await b.send(['m'])
  await b.consume('daily')
  await pass(1_000)
  await a.createGroup('late', 'latest')
  await a.declare('late')
  const drain = () =>
    world.finish(admin.drain({ group: 'b', cancel: false, fenceMs: 200, dryRun: false }, NEVER))
  expect(await drain()).toMatchObject({ drained: true })
  await b.createGroup('last', 'latest')
  await b.declare('last')
  await world.finish(admin.remove({ group: 'b', force: false, dryRun: false }, NEVER))
  expect(a.subscribers()).toEqual(['daily', 'last', 'late'])
})

test.each([
  ['its first receive', 0],
  ['a copy', ROUND_MS],
])('a group that was down at a first use replays no history after %s', async (_, waitMs) => {
  const { a, b, pass } = await start()
  await b.sendHistory()
  await a.declare('first')
  await pass(ROUND_MS)
  const peers = (answer) => () => ({ isJoined: true, copiesOf: () => Promise.resolve(answer()) })
  a.sim().host.groupPeers = peers(() => ({ copies: [], isComplete: false }))
  b.sim().host.groupPeers = peers(() => ({
    copies: [localCopy(a.view(), 'late', 't', a.sim().broker.now())],
    isComplete: true,
  }))
  await a.consume('late')
  await b.send(['new'])
  await pass(waitMs)
  expect(await b.consume('late')).toEqual(['new'])
})

test('the rounds that a silent group holds back evaluate a filter once for each message', async () => {
  const { world, b, pass } = await start()
  const filter = parseFilter('sql', "TAGS = 'paid'")
  await b.consume('daily', { filter })
  world.down.add('a')
  await b.send(numbered('m', 50))
  await b.consume('daily', { filter })
  await pass(ROUND_MS)
  const read = vi.spyOn(b.sim().broker.reader, 'read')
  await pass(2 * ROUND_MS)
  expect(read.mock.calls.length).toBeLessThan(50)
  world.down.clear()
  await pass(2 * ROUND_MS)
  expect(b.view().unmatched(b.view().topic('t').id)).toBe(50)
})

test('a group catches up although the other gains a subscription between two replies', async () => {
  const { world, a, b } = await start()
  await a.declare('first')
  const { names, subscriptionSync } = a.sim().broker
  const { own } = subscriptionSync
  const read = own.records.bind(own)
  vi.spyOn(own, 'records').mockImplementationOnce(async (topic) => {
    await names.declare('second', a.view().topic('t'), {})
    return read(topic)
  })
  await world.finish(b.sim().broker.subscriptionSync.catchUpWith(['a']))
  expect(b.subscribers()).toEqual(['first', 'second'])
})

test('at the limit of subscriptions a group copies none, says why, and lists them only once', async () => {
  const { world, a, b } = await start()
  await a.declare('weekly')
  const catchUp = () => world.finish(b.sim().broker.subscriptionSync.catchUpWith(['a']))
  const listings = vi.spyOn(a.sim().broker.subscriptionSync.own, 'records')
  const count = vi.spyOn(b.view().subscriptions, 'count', 'get').mockReturnValue(TOPIC_SUBSCRIPTIONS_MAX)
  await expect(catchUp()).rejects.toThrow(`at most ${TOPIC_SUBSCRIPTIONS_MAX} subscriptions`)
  expect(b.subscribers()).toEqual([])
  count.mockReturnValue(TOPIC_SUBSCRIPTIONS_MAX - 1)
  await catchUp()
  expect([b.subscribers(), listings.mock.calls.length]).toEqual([['weekly'], 1])
})

test('comparing the subscribers of a topic is paced, even if none is missing', async () => {
  const { world, a, b } = await start()
  const { reader, subscriptionSync } = b.sim().broker
  const catchUp = () => world.finish(subscriptionSync.catchUpWith(['a']))
  for (const group of ['x', 'y', 'z']) await a.declare(group)
  await catchUp()
  await b.declare('local')
  await catchUp()
  const pace = vi.spyOn(reader, 'pace')
  await catchUp()
  expect(pace).toHaveBeenCalledWith(ITEM_UNITS + 3)
})
