/** A forward runs in every group that has its source, however the group got it. */
import { expect, test } from 'vitest'
import { catalogSummary } from '../../../src/health/status/cluster/describe-cluster.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/index.ts'
import { NEVER, World } from './world.ts'

const CHAIN = [
  { from: 't', to: 'u' },
  { from: 'u', to: 'v' },
]

const extend = (world: World, dryRun = false) =>
  world.finish(
    world.at('a').admin.extend({ topics: ['t'], all: false, brokerGroups: [], fenceMs: 200, dryRun }, NEVER),
  )
const sync = (world: World, name: string, dryRun = false) =>
  world.finish(world.at(name).admin.sync({ importFrom: [], dryRun }, NEVER))
const pass = (world: World, ms: number) => world.finish(world.at('b').sim.clock.sleep(ms, NEVER))

/** Separate groups, of which `a` forwards `t` to `u` to `v`. */
async function start(type = MESSAGE_TYPE_NORMAL): Promise<World> {
  const world = await World.start('a', 'b')
  const { sim, steps } = world.at('a')
  for (const name of 'tuv') await world.finish(sim.admin.createTopic(name, type, 1))
  for (const forward of CHAIN) await world.finish(steps.startForward(forward))
  return world
}

async function addShard(world: World): Promise<void> {
  const { sim } = world.at('b')
  await world.finish(sim.admin.createTopic('t', MESSAGE_TYPE_NORMAL, 1))
  await sim.send('t', ['one', 'two'])
}

async function expectForwarded(world: World): Promise<void> {
  await pass(world, 1_000)
  expect((await world.inventory('b')).forwards).toEqual(CHAIN)
  expect(world.at('b').sim.admin.describeTopic('v').summary.messageCount).toBe(2)
}

test('extending a topic extends its forwards and their targets, with the same placement', async () => {
  const world = await start(MESSAGE_TYPE_FIFO)
  await world.record('a', 'b')
  const planned = await extend(world, true)
  expect((await world.inventory('b')).topics).toEqual([])
  expect(await extend(world)).toEqual(planned)
  const { topics } = catalogSummary(world.at('b').sim.broker.machine)
  expect(topics.map(({ name, placement, forwards }) => [name, placement.join(), forwards?.topics])).toEqual([
    ['t', 'a,b', ['u']],
    ['u', 'a,b', ['v']],
    ['v', 'a,b', []],
  ])
  expect((await extend(world)).changes).toEqual([])
})

test.each(['a', 'b'])('a sync at %s repairs a missing forward from the first offset', async (name) => {
  const world = await start()
  await world.record('a', 'b')
  await addShard(world)
  const planned = await sync(world, name, true)
  expect((await world.inventory('b')).forwards).toEqual([])
  expect(await sync(world, name)).toEqual(planned)
  await expectForwarded(world)
  expect((await sync(world, name)).changes).toEqual([])
})

test('a join starts a forward in a group that has its source, and in no other', async () => {
  const [sharing, other] = [await start(), await start()]
  await addShard(sharing)
  await sharing.join(['b', 'a'])
  await expectForwarded(sharing)
  await other.join(['a', 'b'])
  expect(await other.inventory('b')).toMatchObject({ topics: [], forwards: [] })
})

test('a group starts the forwards of a topic that is created in it, once the others answer, and only once', async () => {
  const world = await start()
  await world.record('a', 'b')
  const { sim, admin, steps } = world.at('b')
  const stop = new AbortController()
  const options = {
    view: sim.broker.machine,
    now: () => sim.broker.now(),
    isLeading: () => true,
    untilNeeded: () => Promise.resolve(),
    logger: sim.logger,
  }
  const watching = admin.watchForwards(options, stop.signal)
  world.down.add('a')
  await addShard(world)
  await pass(world, 1_500)
  world.down.clear()
  await pass(world, 2_500)
  await expectForwarded(world)
  await world.finish(steps.stopForward({ from: 't', to: 'u' }))
  await pass(world, 1_500)
  expect((await world.inventory('b')).forwards).toEqual(CHAIN.slice(1))
  stop.abort()
  await watching
})

test('a static topic gets no copy without logical queues, nor does a topic that is forwarded to it', async () => {
  const world = await start()
  const { sim, admin } = world.at('a')
  await world.finish(sim.admin.createTopic('plain', MESSAGE_TYPE_NORMAL, 1))
  await world.finish(sim.broker.classic.setQueueMapping('u', { epoch: 1, totalQueues: 1, logicalIds: [0] }))
  await world.record('a', 'b')
  const names = async () => (await world.inventory('b')).topics.map(({ name }) => name).sort()
  const reason = expect.stringContaining('topic u is static')
  await expect(extend(world)).rejects.toThrow('topic u is static')
  const all = { topics: [], all: true, brokerGroups: [], fenceMs: 200, dryRun: false }
  expect((await world.finish(admin.extend(all, NEVER))).warnings).toEqual([reason, reason])
  expect(await names()).toEqual(['plain', 'v'])
  await addShard(world)
  expect((await sync(world, 'a')).warnings).toContainEqual(reason)
  expect(await names()).toEqual(['plain', 't', 'v'])
})
