import { expect, onTestFinished, test } from 'vitest'
import type { KnownGroup } from '../../../src/base/cluster/broker-groups.ts'
import {
  DirectoryRefresh,
  LOOKUP_PERIOD_MS,
  REFRESH_MS,
} from '../../../src/routing/groups/directory-refresh.ts'
import { QuietLogger } from '../../support/manual-clock.ts'
import { groupOf, LinksWorld } from './links-world.ts'

async function start() {
  const world = new LinksWorld([groupOf('a', 1), groupOf('b', 1)])
  const [a, b] = [world.node('a', 1), world.node('b', 1)]
  const counts = { writes: 0, lookups: 0 }
  const put = async (group: KnownGroup): Promise<void> => {
    counts.writes++
    a.record([...a.directory.groups.values(), group])
  }
  const stop = new AbortController()
  const running = new DirectoryRefresh({
    links: a.links,
    ownReport: () => a.report,
    changes: {
      replaceGroup: put,
      updateGroup: ({ name }, change) =>
        put({ ...groupOf(name, 1), ...a.directory.groups.get(name), ...change }),
    },
    lookUp: async () => {
      counts.lookups++
      return [b.own]
    },
    clock: world.clock,
    logger: new QuietLogger(),
  }).run(stop.signal)
  onTestFinished(() => {
    stop.abort()
    return running
  })
  await world.run()
  return { world, a, b, counts }
}

test('a healthy cluster causes no write and no call to a name server', async () => {
  const { world, counts } = await start()
  await world.run(10 * REFRESH_MS)
  expect(counts).toEqual({ writes: 0, lookups: 0 })
})

test('the leader records the state and the successor cluster that a group reports, and a follower nothing', async () => {
  const { world, a, b, counts } = await start()
  a.follow(0, 1)
  b.state = 'draining'
  b.follow(1, 1)
  await world.run(5 * REFRESH_MS)
  expect(counts.writes).toBe(0)
  a.follow(1, 2)
  await world.run(3 * REFRESH_MS)
  expect(a.directory.groups.get('b')?.state).toBe('draining')
  b.own = { ...b.own, clusterId: 'id-b.r1-0123abcd' }
  b.follow(1, 1)
  await world.run(5 * REFRESH_MS)
  expect([a.directory.groups.get('b'), counts.writes]).toEqual([{ ...b.own, state: 'draining' }, 2])
})

test('a drain that reaches this group before the drained one is not undone', async () => {
  const { world, a, b, counts } = await start()
  a.record([a.own, { ...b.own, state: 'draining' }])
  await world.run(REFRESH_MS)
  b.state = 'draining'
  b.follow(1, 1)
  await world.run(5 * REFRESH_MS)
  expect(counts.writes).toBe(0)
})

test('name servers locate a group whose recorded addresses are all stale, and the log then has the new ones', async () => {
  const { world, a, b } = await start()
  b.own = groupOf('b', 1, 'moved')
  a.own = groupOf('a', 1, 'renamed')
  await world.run(LOOKUP_PERIOD_MS + 3 * REFRESH_MS)
  expect([...a.directory.groups.values()]).toEqual([a.own, b.own])
})
