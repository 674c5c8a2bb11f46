/** Exported messages reach a cluster whose groups have changed since the export, exactly once. */
import { expect, test } from 'vitest'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { ownerOf } from '../../../src/base/cluster/placement.ts'
import { fingerprintOf } from '../../../src/broker/restore/restored-message.ts'
import { TopicRestore } from '../../../src/broker/restore/topic-restore.ts'
import { routeAmong } from '../../../src/ops/resend/resend-route.ts'
import { NEVER, World } from '../../cluster/growth/world.ts'
import { SimCluster } from '../../support/simulated/sim-resend.ts'
import { storedFor } from '../../support/stored.ts'

const name = 'orders'
const GROUPS = ['a', 'b', 'c']
const KEYS = Array.from({ length: 12 }, (_, n) => `key${n}`)
const change = { fenceMs: 200, dryRun: false }

/** Three groups, of which `holders` have the topic. */
async function start(type: number, holders = GROUPS): Promise<World> {
  const world = await World.start(...GROUPS)
  const { sim, admin } = world.at('a')
  await world.finish(sim.admin.createTopic(name, type, 1))
  await world.record(...GROUPS)
  await world.finish(admin.extend({ topics: [name], all: false, brokerGroups: holders, ...change }, NEVER))
  return world
}

function line(group: string, body: string, system = {}) {
  const stored = storedFor({ messageId: body, ...system }, {}, body)
  return { group, queueId: 0, stored }
}

function resend(world: World, lines) {
  const common = {
    version: 3,
    topic: name,
    undecided: false,
    creation: { messageType: 1, queueCount: 1, destination: 0 },
  }
  const texts = lines.map((one, position) =>
    JSON.stringify({
      ...common,
      ...one,
      origin: { position, check: 1 },
      stored: one.stored.toString('base64'),
    }),
  )
  return new SimCluster(Object.fromEntries(GROUPS.map((group) => [group, world.at(group).sim]))).resend(texts)
}

/** The numbers of the lines that the group holds, in its order. */
async function held(world: World, group: string, lines): Promise<number[]> {
  const scan = new TopicRestore(world.at(group).sim.broker).scan({ name, session: '' })
  const all = lines.map(({ stored }) => fingerprintOf(stored))
  return (await world.finish(scan)).fingerprints.map((one) => all.indexOf(one))
}

const drain = (world: World, group: string, cancel = false) =>
  world.finish(world.at('a').admin.drain({ group, cancel, ...change }, NEVER))

test('lines of a group that is draining, removed or without the topic go to an active holder, once', async () => {
  const world = await start(TOPIC_TYPES.NORMAL, ['a', 'b'])
  const lines = ['b', 'b', 'removed', 'c', 'a', 'b'].map((group, n) => line(group, `${n}`))
  await resend(world, lines.slice(0, 1))
  await drain(world, 'b')
  expect(await resend(world, lines)).toMatchObject({ sent: 5, present: 1 })
  await drain(world, 'b', true)
  expect(await resend(world, lines)).toMatchObject({ sent: 0, present: 6 })
  expect([await held(world, 'a', lines), await held(world, 'b', lines)]).toEqual([[1, 2, 3, 4, 5], [0]])
})

test.each([
  ['LITE', (key) => ({ messageType: 5, liteTopic: key })],
  ['FIFO', (key) => ({ messageType: 2, messageGroup: key })],
])('lines of a %s topic go to the present owners of their keys, in order', async (type, system) => {
  const world = await start(TOPIC_TYPES[type])
  const keys = [...KEYS, ...KEYS]
  const lines = keys.map((key, n) => line('a', `${n}`, system(key)))
  expect(await resend(world, lines)).toMatchObject({ sent: keys.length })
  expect(await resend(world, lines)).toMatchObject({ sent: 0, present: keys.length })
  for (const group of GROUPS) {
    const numbers = await held(world, group, lines)
    expect(numbers).not.toEqual([])
    for (const [n, key] of KEYS.entries())
      expect(numbers.filter((at) => keys[at] === key)).toEqual(
        ownerOf(key, GROUPS) === group ? [n, n + KEYS.length] : [],
      )
  }
})

test('a moving key and a topic without an active holder are refused with their remedies', () => {
  const placement = { epoch: 2, brokerGroups: ['a'], nextBrokerGroups: ['b'] }
  const holders = ['a', 'b'].map((group) => ({ group, isActive: true, placement }))
  const ordered = line('a', 'one', { messageType: 2, messageGroup: 'key' })
  expect(() => routeAmong(name, holders)(ordered)).toThrow('are moving')
  expect(routeAmong(name, holders)(line('b', 'plain')).group).toBe('b')
  expect(() => routeAmong(name, [{ group: 'a', isActive: false }])(ordered)).toThrow('--create')
})
