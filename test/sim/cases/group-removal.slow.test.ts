/** A drained group leaves its cluster only when it keeps no message, and a site failover cannot lose what it has handed over. */
import { expect, test } from 'vitest'
import { NEVER, World } from '../../cluster/growth/world.ts'
import { message } from '../../support/simulated/sim-broker.ts'

const drain = (world: World) =>
  world.finish(world.at('a').admin.drain({ group: 'b', cancel: false, fenceMs: 200, dryRun: false }, NEVER))
const remove = (world: World, { force = false, dryRun = false } = {}) =>
  world.finish(world.at('a').admin.remove({ group: 'b', force, dryRun }, NEVER))
const machine = (world: World, name: string) => world.at(name).sim.broker.machine

async function start(...names: readonly string[]): Promise<World> {
  const world = await World.start(...names)
  await world.finish(world.at('a').sim.admin.createTopic('t', 0, 1))
  await world.record(...names)
  return world
}

const HISTORY_MS = 90 * 86_400_000

/** Group `b` has two consumed messages of `t`, which keeps them for 90 days. */
async function withHistory(): Promise<{ readonly world: World; readonly sentMs: number }> {
  const world = await start('a', 'b')
  await world.finish(world.at('a').sim.admin.updateTopic({ name: 't', retentionMs: HISTORY_MS }))
  const extension = { topics: [], all: true, brokerGroups: [], fenceMs: 200, dryRun: false }
  await world.finish(world.at('a').admin.extend(extension, NEVER))
  const { sim } = world.at('b')
  const sentMs = sim.broker.now()
  await sim.finish(sim.broker.operations.contact('g', ['t'], 'client'))
  for (const body of ['one', 'two'])
    await sim.finish(sim.broker.operations.send(message('t', body, '', sentMs)))
  const receipts = (await sim.finish(sim.receive())).map(({ receipt }) => receipt)
  await sim.finish(sim.broker.operations.ack({ requestKey: new Uint8Array(16).fill(9), receipts }))
  return { world, sentMs }
}

test('consumed messages that a topic keeps by time prevent a removal until they are purged', async () => {
  const { world, sentMs } = await withHistory()
  const { drained, backlog } = await drain(world)
  expect(drained).toBe(false)
  expect(backlog).toMatchObject({ messages: 0, keptMessages: 2, kept: [{ topic: 't', messages: 2 }] })
  expect(Math.abs((backlog?.kept[0]?.untilMs ?? 0) - sentMs - HISTORY_MS)).toBeLessThan(2_000)
  await expect(remove(world)).rejects.toThrow(
    /topic purge TOPIC --broker-groups b.*b holds 2 kept messages; topic t keeps 2 messages until 2/s,
  )
  expect((await remove(world, { force: true, dryRun: true })).losses).toContain('b holds 2 kept messages')
  await world.finish(world.at('b').sim.broker.retention.purge.run('t'))
  expect((await drain(world)).drained).toBe(true)
  expect((await remove(world)).losses).toEqual([])
})

test('a group is not removed while most standbys of a site lack its drain, except by force', async () => {
  const world = await start('a', 'b', 'c')
  const west = (...indexes: number[]) => indexes.map((matchIndex) => ({ site: 'west', matchIndex }))
  const beforeDrain = machine(world, 'c').appliedIndex
  await drain(world)
  world.standbys.set('c', () => [...west(1e9, beforeDrain, 0), { site: 'north', matchIndex: 1e9 }])
  await expect(remove(world)).rejects.toMatchObject({
    message: expect.stringMatching(/--force.* changes of c, .* site west$/),
    outcome: 'none',
  })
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
