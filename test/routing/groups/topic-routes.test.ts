import { expect, test } from 'vitest'
import type { TopicRoute } from '../../../src/routing/groups/api.ts'
import { ROUTE_IDLE_MS, ROUTE_REFRESH_MS } from '../../../src/routing/groups/topic-routes.ts'
import { NEVER, RoutesWorld, topicOf } from './routes-world.ts'

const ON_B_AND_C = { epoch: 2, groups: ['b', 'c'], next: undefined }

function shardsOf(route: TopicRoute | undefined): string[] | undefined {
  return route?.shards.map(({ group, queueCount }) => `${group}:${queueCount}`)
}

function setUp(routesMax?: number) {
  const world = new RoutesWorld(['c', 'a', 'b'], routesMax)
  const [a, b, c] = [world.group('a'), world.group('b'), world.group('c')]
  b.topics.set('t', topicOf(2, { epoch: 1, groups: ['b'], next: ['b', 'c'] }))
  c.topics.set('t', topicOf(4, ON_B_AND_C))
  const lookUp = (topic: string) => world.finish(a.routes.lookUp(topic, NEVER))
  return { world, a, b, c, lookUp }
}

test('a lookup finds the shards in name order, with the newest placement', async () => {
  const { a, lookUp } = setUp()
  expect(a.routes.cached('t')).toBeUndefined()
  const route = await lookUp('t')
  expect(shardsOf(route)).toEqual(['b:2', 'c:4'])
  expect(route?.placement).toEqual(ON_B_AND_C)
  expect(a.routes.cached('t')).toBe(route)
})

test('concurrent misses and each refresh cost one call per group', async () => {
  const { world, a, b } = setUp()
  await Promise.all(['t', 't', 'u', '%DLQ%g'].map((topic) => a.routes.lookUp(topic, NEVER)))
  expect(b.calls).toBe(1)
  await world.pass(ROUTE_REFRESH_MS)
  expect(b.calls).toBe(2)
})

test('a refresh reports a topic that appears or changes, and nothing else', async () => {
  const { world, a, b, lookUp } = setUp()
  await lookUp('t')
  expect(await lookUp('%DLQ%g')).toBeUndefined()
  const changed: string[] = []
  a.routes.onChange((topic) => changed.push(topic))
  b.topics.set('%DLQ%g', topicOf(1))
  await world.pass(2 * ROUTE_REFRESH_MS)
  expect(changed).toEqual(['%DLQ%g'])
  expect(shardsOf(a.routes.cached('%DLQ%g'))).toEqual(['b:1'])
})

test('a change in the own group is a miss at once', async () => {
  const { a, lookUp } = setUp()
  await lookUp('t')
  a.topics.set('t', topicOf(1))
  expect(a.routes.cached('t')).toBeUndefined()
  expect(shardsOf(await lookUp('t'))).toEqual(['a:1', 'b:2', 'c:4'])
})

test.each(['down', 'hung'] as const)(
  'a group that is %s keeps its shard until it is removed',
  async (health) => {
    const { world, a, b, lookUp } = setUp()
    await lookUp('t')
    b.health = health
    await world.pass(3 * ROUTE_REFRESH_MS)
    expect(shardsOf(await lookUp('t'))).toEqual(['b:2', 'c:4'])
    world.setState('b', 'removed')
    expect(shardsOf(a.routes.cached('t'))).toEqual(['c:4'])
  },
)

test('a group that was down from the start gets its shard from the placement', async () => {
  const { b, lookUp } = setUp()
  b.health = 'down'
  const route = await lookUp('t')
  expect(shardsOf(route)).toEqual(['b:4', 'c:4'])
  expect(route?.unanswered).toEqual(['b'])
})

test.each([
  ['b', 'down'],
  ['b', 'hung'],
  ['a', 'hung'],
] as const)('no topic is denied while group %s is %s', async (group, health) => {
  const { world, lookUp } = setUp()
  world.group(group).health = health
  await expect(lookUp('u')).rejects.toMatchObject({
    code: 'NO_LEADER',
    outcome: 'none',
    message: expect.stringContaining(`no answer from ${group}`) as string,
  })
})

test('a lookup waits through an election in the only group that has the topic', async () => {
  const { world, b, lookUp } = setUp()
  b.topics.set('u', topicOf(1))
  b.health = 'hung'
  world.clock.timer(700, () => (b.health = 'up'))
  expect(shardsOf(await lookUp('u'))).toEqual(['b:1'])
})

test('names that do not exist displace no route from a full cache', async () => {
  const { a, lookUp } = setUp(8)
  await lookUp('t')
  for (let i = 0; i < 30; i++) await lookUp(`missing${i}`)
  expect(a.routes.size).toBeLessThanOrEqual(8)
  expect(shardsOf(a.routes.cached('t'))).toEqual(['b:2', 'c:4'])
})

test('an idle topic leaves the cache, and an empty cache sets no timer', async () => {
  const { world, a, lookUp } = setUp()
  await lookUp('t')
  world.clock.advance(ROUTE_IDLE_MS)
  await world.pass(2 * ROUTE_REFRESH_MS)
  expect(a.routes.size).toBe(0)
  expect(world.clock.timers).toBe(0)
})
