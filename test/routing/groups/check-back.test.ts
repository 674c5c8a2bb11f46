import { expect, test } from 'vitest'
import { ClusterCheckRelay } from '../../../src/routing/groups/check-back.ts'
import { RoutesWorld } from './routes-world.ts'

/** Group `a` holds the transaction. Returns what the producers were asked. */
function setUp(withProducers: readonly string[], enforcing: readonly string[] = []) {
  const world = new RoutesWorld(['a', 'b', 'c'])
  const asked: string[] = []
  const relayOf = (group: string) =>
    new ClusterCheckRelay({
      links: world.group(group).links,
      isEnforcing: () => enforcing.includes(group),
      local: {
        check: async (topic, id, stored) =>
          withProducers.includes(group) && asked.push(`${group}: ${topic} ${id} ${stored.join()}`) > 0,
      },
    })
  const [relay] = [relayOf('a'), relayOf('b'), relayOf('c')] as const
  return { world, asked, check: () => world.finish(relay.check('orders', 'id', Uint8Array.of(7, 8))) }
}

test.each(['up', 'down', 'hung'] as const)(
  'a check passes a group that is %s and names its own group',
  async (health) => {
    const { world, asked, check } = setUp(['c'])
    world.group('b').health = health
    expect(await check()).toBe(true)
    expect(asked).toEqual(['c: orders id.a 7,8'])
  },
)

test('the producers of all groups take turns', async () => {
  const { asked, check } = setUp(['a', 'b', 'c'])
  for (let i = 0; i < 3; i++) await check()
  expect(asked.map((line) => line[0])).toEqual(['a', 'b', 'c'])
})

test('a half message of an enforcing group reaches no client of a group that does not enforce', async () => {
  expect(await setUp(['b'], ['a']).check()).toBe(false)
  expect(await setUp(['b'], ['a', 'b']).check()).toBe(true)
})

test('a group outside a cluster asks only its own producers, with the plain id', async () => {
  const { world, asked, check } = setUp(['a', 'b'])
  world.directory.groups.clear()
  await check()
  await check()
  expect(asked).toEqual(['a: orders id 7,8', 'a: orders id 7,8'])
})
