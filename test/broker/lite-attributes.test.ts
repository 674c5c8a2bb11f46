import { expect, test } from 'vitest'
import { Prng } from '../../src/base/prng.ts'
import { groupWish } from '../support/sim-broker.ts'
import { LiteWorld } from './support/lite-world.ts'

const MANY = Array.from({ length: 2_400 }, (_, n) => `s${n}`)
const GROUP = groupWish('g', '', 0, 0)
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
