import { expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { groupRequest } from '../../support/simulated/sim-broker.ts'
import { LiteWorld } from '../support/lite-world.ts'

const MANY = Array.from({ length: 2_400 }, (_, n) => `s${n}`)
const GROUP = groupRequest('g', '', 0, 0)
const OVER = { code: 'LITE_SUBSCRIPTION_QUOTA' }

test('a set beyond the quota makes neither lite topics nor a group', async () => {
  const world = await LiteWorld.start()
  await expect(world.sync('one', MANY)).rejects.toMatchObject(OVER)
  expect(world.liteTopics).toEqual([])
  expect(world.sim.admin.listGroups()).toEqual([])
})

test('a higher quota lets a client read more, and a lower one takes nothing from it', async () => {
  const { sim } = await LiteWorld.start()
  await sim.finish(sim.admin.createGroup({ ...GROUP, liteSubscriptionQuota: MANY.length }))
  sim.crash(new Prng(1))
  const world = await LiteWorld.start({ after: sim })
  await world.sync('one', MANY)
  await world.sim.finish(world.sim.admin.updateGroup({ ...GROUP, liteSubscriptionQuota: 1 }))
  await world.sync('one', MANY, { action: 'replace' })
  await expect(world.sync('one', ['more'])).rejects.toMatchObject(OVER)
  await world.send('s2399', ['last'])
  expect(await world.take('one')).toEqual(['last'])
})

const PARENT = { name: 'parent', queueCount: 0, permission: 0 }

test('the leader of the next term ends what has expired, and what was not consumed is still delivered', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.updateTopic({ ...PARENT, liteExpirationMs: 60_000 }))
  await sim.finish(sim.admin.updateTopic({ ...PARENT, permission: 4 }))
  await world.sync('one', ['idle', 'unread'])
  await world.send('unread', ['u1'])
  await world.sync('one', [], { action: 'leave' })
  sim.crash(new Prng(1))
  const later = await LiteWorld.start({ after: sim })
  await later.sim.run(80_000, 1_000)
  expect(later.liteTopics).toEqual(['unread'])
  await later.sync('one', ['unread'])
  expect(await later.take('one')).toEqual(['u1'])
})

test('a group that was away while its lite topic expired gets the messages that were sent since', async () => {
  const world = await LiteWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.updateTopic({ ...PARENT, liteExpirationMs: 60_000 }))
  await world.sync('one', ['session'])
  await world.sync('one', [], { action: 'leave' })
  await sim.run(80_000, 1_000)
  expect(world.liteTopics).toEqual([])
  await world.send('session', ['s1', 's2'])
  await sim.run(10_000, 1_000)
  await world.sync('one', ['session'])
  expect(await world.take('one')).toEqual(['s1', 's2'])
})

test('an expiration is whole minutes up to 30 days, of a topic of type LITE', async () => {
  const { sim } = await LiteWorld.start()
  const create = (name: string, type: number, ms: number) =>
    sim.finish(sim.admin.createTopic(name, type, 0, ms))
  const longest = 43_200 * 60_000
  for (const liteExpirationMs of [1, 90_000, longest + 60_000, 2 ** 64]) {
    await expect(create('t', 5, liteExpirationMs)).rejects.toThrow('whole minutes')
    await expect(sim.finish(sim.admin.updateTopic({ ...PARENT, liteExpirationMs }))).rejects.toThrow(
      'whole minutes',
    )
  }
  await expect(create('t', 1, longest)).rejects.toThrow('for topics of type LITE')
  await expect(create('parent', 5, longest)).rejects.toThrow('another lite.topic.expiration')
  for (let tries = 0; tries < 2; tries++) await create('t', 5, longest)
  expect(sim.admin.listTopics().map((topic) => topic.liteExpirationMs)).toEqual([0, longest])
})
