import { expect, onTestFinished, test } from 'vitest'
import type { KnownGroup } from '../../../src/base/cluster/broker-groups.ts'
import {
  DirectoryRefresh,
  LOOKUP_PERIOD_MS,
  REFRESH_MS,
} from '../../../src/routing/groups/directory-refresh.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { groupOf, LinksWorld } from './links-world.ts'

async function start() {
  const world = new LinksWorld([groupOf('a', 1), groupOf('b', 1)])
  const [a, b] = [world.node('a', 1), world.node('b', 1)]
  const counts = { writes: 0, lookups: 0 }
  const put = async (group: KnownGroup): Promise<void> => {
    counts.writes++
    a.record([...a.directory.groups.values(), group])
  }
  const refresh = new DirectoryRefresh({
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
  })
  refresh.start()
  onTestFinished(() => refresh.stop())
  await world.run()
  return { world, a, b, counts, refresh }
}

test('a healthy cluster causes no write and no call to a name server', async () => {
  const { world, counts } = await start()
  await world.run(10 * REFRESH_MS)
  expect(counts).toEqual({ writes: 0, lookups: 0 })
})

test('the leader records the state and the successor cluster that a group reports, and a follower nothing', async () => {
  const { world, a, b, counts, refresh } = await start()
  a.follow(0, 1)
  b.state = 'draining'
  b.follow(1, 1)
  await world.run(5 * REFRESH_MS)
  expect(counts.writes).toBe(0)
  a.follow(1, 2)
  refresh.wake()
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

test('only a leader with a directory compares reports, and only a member with other groups looks for lost ones', () => {
  const { links, report } = new LinksWorld([groupOf('a', 1)]).node('a', 1)
  const timersWith = (isLeading: boolean, ...names: string[]): number => {
    const clock = new ManualClock()
    const groups = new Map<string, KnownGroup>()
    const refresh = new DirectoryRefresh({
      links: Object.create(links, { directory: { value: { groups } } }),
      ownReport: () => ({ ...report, isLeading }),
      changes: { replaceGroup: async () => undefined, updateGroup: async () => undefined },
      lookUp: async () => [],
      clock,
      logger: new QuietLogger(),
    })
    refresh.start()
    for (const name of names) groups.set(name, groupOf(name, 1))
    refresh.wake()
    return clock.timers
  }
  expect([timersWith(true), timersWith(false, 'a'), timersWith(true, 'a')]).toEqual([0, 0, 1])
  expect([timersWith(false, 'a', 'b'), timersWith(true, 'a', 'b')]).toEqual([1, 2])
})
