/** A drained group leaves its cluster only when a site failover cannot lose what it has handed over. */
import { expect, test } from 'vitest'
import { NEVER, World } from '../cluster/growth/world.ts'

const drain = (world: World) =>
  world.finish(world.at('a').admin.drain({ group: 'b', cancel: false, fenceMs: 200, dryRun: false }, NEVER))
const remove = (world: World, { force = false } = {}) =>
  world.finish(world.at('a').admin.remove({ group: 'b', force, dryRun: false }, NEVER))
const machine = (world: World, name: string) => world.at(name).sim.broker.machine

async function start(...names: readonly string[]): Promise<World> {
  const world = await World.start(...names)
  await world.finish(world.at('a').sim.admin.createTopic('t', 0, 1))
  await world.record(...names)
  return world
}

test('a group is not removed while most standbys of a site lack its drain, except by force', async () => {
  const world = await start('a', 'b', 'c')
  const west = (...indexes: number[]) => indexes.map((matchIndex) => ({ site: 'west', matchIndex }))
  const beforeDrain = machine(world, 'c').appliedIndex
  await drain(world)
  world.standbys.set('c', () => [...west(1e9, beforeDrain, 0), { site: 'north', matchIndex: 1e9 }])
  await expect(remove(world)).rejects.toThrow(/--force.* changes of c, .* site west$/)
  for (const name of ['a', 'c']) expect(machine(world, name).brokerGroups.groups.has('b')).toBe(true)
  expect((await remove(world, { force: true })).losses).toEqual([expect.stringContaining('site west')])
  expect(machine(world, 'c').brokerGroups.groups.has('b')).toBe(false)
})

test('a removal waits for standbys that stay behind a busy group, and not for those of the removed group', async () => {
  const world = await start('a', 'b')
  await drain(world)
  const { sim } = world.at('a')
  const drained = sim.broker.machine.appliedIndex
  let matchIndex = drained - 1
  world.standbys.set('a', () => [matchIndex, matchIndex, 0].map((at) => ({ site: 'west', matchIndex: at })))
  world.standbys.set('b', () => [{ site: 'west', matchIndex: 0 }])
  const request = { group: 'b', force: false, dryRun: false }
  const removal = world.at('a').admin.remove(request, NEVER)
  await world.finish(sim.clock.sleep(1_000, NEVER))
  expect(sim.broker.brokerGroups.groups.has('b')).toBe(true)
  matchIndex = sim.broker.machine.appliedIndex
  await sim.send('t', ['later'])
  expect((await world.finish(removal)).losses).toEqual([])
  expect(sim.broker.brokerGroups.groups.has('b')).toBe(false)
})
