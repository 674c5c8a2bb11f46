/** Leader tracking and calls between broker groups. */
import { expect, test } from 'vitest'
import { Aborter } from '../../../src/base/signal.ts'
import { LEADER_REPORTS_REMOVAL_LEVEL } from '../../../src/broker/machine/levels.ts'
import { GROUP_OPERATIONS_CALL } from '../../../src/messaging/path/batch-codec.ts'
import { LINK_BYTES_MAX } from '../../../src/routing/calls/registry.ts'
import { WATCH_MS } from '../../../src/routing/groups/link-calls.ts'
import { IDLE_MS } from '../../../src/routing/groups/remote-group.ts'
import { GRACE_MS, groupOf, LinksWorld, WHO } from './links-world.ts'

const NOTHING = new Uint8Array(0)

async function start() {
  const world = new LinksWorld([groupOf('a', 2), groupOf('b', 3)])
  await world.run()
  const { links } = world.node('a', 1)
  const leader = links.leaderOf('b')
  return {
    world,
    links,
    leader,
    b: (id: number) => world.node('b', id),
    /** The id of the member that answers, or the error. */
    send: () =>
      links.calls
        .forward(GROUP_OPERATIONS_CALL, { chunks: [], lingerMs: 0 }, { group: 'b', signal: new Aborter() })
        .then(
          ([reply]) => reply?.[0],
          (error: unknown) => error,
        ),
    ask: (group: string, to?: number) =>
      (to === undefined
        ? links.calls.toLeader(WHO, NOTHING, { group })
        : links.calls.toMember(WHO, to, NOTHING, { group })
      ).catch((error: unknown) => error),
  }
}

test('a new leader is known without any time passing, also after the idle connections were closed', async () => {
  const { world, leader, b, send } = await start()
  await world.run(2 * WATCH_MS)
  expect(await send()).toBe(1)
  const changed = leader.leaderChange(new Aborter())
  b(1).isUp = false
  await world.run()
  await changed
  expect(leader.leaderPlace()).toBe('nobody')
  b(3).follow(3, 2)
  await world.run()
  expect(await send()).toBe(3)
})

test('calls to a leader that stepped down are abandoned, with outcome unknown, only once another one leads', async () => {
  const { world, b, send } = await start()
  b(1).clientCall = (signal) => new Promise((resolve) => signal.addEventListener('abort', () => resolve([])))
  let result: unknown
  void send().then((one) => (result = one))
  b(1).follow(0, 1)
  await world.run()
  expect([result, b(1).usedBytes > 0]).toEqual([undefined, true])
  b(2).follow(2, 2)
  await world.run()
  expect(result).toMatchObject({ code: 'NO_LEADER', outcome: 'unknown' })
  expect(b(1).usedBytes).toBe(0)
})

test('the leader of the later term wins, and a candidate of a later term deposes nobody', async () => {
  const { world, b, send } = await start()
  b(2).follow(2, 2)
  b(3).follow(0, 3)
  await world.run()
  expect(await send()).toBe(2)
})

test('a group whose members all fail is unavailable at once, and calls have outcome none', async () => {
  const { world, links, leader, b, send, ask } = await start()
  for (const id of [1, 2, 3]) b(id).isUp = false
  await world.run()
  expect([links.isAvailable('b'), leader.leaderPlace()]).toEqual([false, 'never'])
  for (const error of [await send(), await ask('b'), await ask('b', 2)]) {
    expect(error).toMatchObject({ code: 'NO_LEADER', outcome: 'none' })
  }
  await world.run(1_000)
  expect(links.reachability()).toMatchObject([
    {
      group: 'b',
      isAvailable: false,
      leaderId: 0,
      leaderlessMs: 1_000,
      cause: expect.stringContaining('no route'),
    },
  ])
  b(1).isUp = true
  await world.run()
  expect([await send(), links.reachability()[0]?.cause]).toEqual([1, ''])
})

test('a group without a leader is available only for the time of an election, but still serves methods', async () => {
  const { world, links, b, ask } = await start()
  b(1).follow(0, 1)
  world.node('a', 1).follow(0, 1)
  await world.run()
  const waiting = ask('b')
  await world.run(GRACE_MS - 1)
  expect([links.isAvailable('a'), links.isAvailable('b')]).toEqual([true, true])
  await world.run(1)
  expect([links.isAvailable('a'), links.isAvailable('b')]).toEqual([false, false])
  expect(await waiting).toMatchObject({ code: 'NO_LEADER', outcome: 'none' })
  const reply = await links.callMethod('b', '/m', NOTHING, { user: 'ann', address: '::1' }, new Aborter())
  expect(String(reply)).toBe('a>b1 ann proof-of-ann /m')
})

test('a call waits through an election', async () => {
  const { world, b, ask } = await start()
  b(1).follow(0, 1)
  const answer = ask('b')
  await world.run(500)
  b(2).follow(2, 2)
  await world.run(500)
  expect(await answer).toBe('a>b2')
})

test('a call reaches any member of the own group or of another', async () => {
  const { world, ask } = await start()
  await world.run(2 * IDLE_MS)
  const answers = Promise.all([ask('a'), ask('a', 2), ask('b'), ask('b', 3), ask('b', 9)])
  await world.run()
  expect(await answers).toMatchObject([
    'a>a1',
    'a>a2',
    'a>b1',
    'a>b3',
    { code: 'NO_LEADER', outcome: 'none' },
  ])
})

test('a member keeps one connection to each of 100 groups', async () => {
  const others = Array.from({ length: 100 }, (_, at) => groupOf(`g${at}`, 3))
  const world = new LinksWorld([groupOf('a', 1), ...others])
  await world.run(2 * IDLE_MS)
  expect(world.wires.size).toBe(100)
  expect(
    world
      .node('a', 1)
      .links.reachability()
      .map(({ leaderId }) => leaderId),
  ).toEqual(others.map(() => 1))
})

test('a removed group is disconnected, and the same handle works when it is added again', async () => {
  const { world, send } = await start()
  for (const id of [1, 2]) world.node('a', id).record([groupOf('a', 2)])
  expect(world.wires.size).toBe(0)
  expect(await send()).toMatchObject({ code: 'NO_LEADER', outcome: 'none' })
  world.node('a', 1).record([groupOf('a', 2), groupOf('b', 3)])
  await world.run()
  expect(await send()).toBe(1)
})

test('only the leader reports a removal, except to a member of 1.2.0, which heeds only the first member that refuses it', async () => {
  const { b } = await start()
  const reportsTo = (level: number) => [1, 2, 3].map((id) => b(id).handlers?.mayReportRemoval(level))
  expect(reportsTo(LEADER_REPORTS_REMOVAL_LEVEL)).toEqual([true, false, false])
  expect(reportsTo(LEADER_REPORTS_REMOVAL_LEVEL - 1)).toEqual([true, true, true])
})

test('a group whose members have all moved is found when one of them connects', async () => {
  const { world, b, send } = await start()
  for (const id of [1, 2, 3]) b(id).own = groupOf('b', 3, 'moved')
  await world.run(GRACE_MS)
  expect(await send()).toMatchObject({ outcome: 'none' })
  b(2).record([groupOf('a', 2), groupOf('b', 3)])
  await world.run()
  expect(await send()).toBe(1)
})

test('the leader of a superseded cluster is not followed', async () => {
  const { world, b, send } = await start()
  b(1).follow(1, 9)
  b(2).own = { ...b(2).own, clusterId: 'id-b.r1-0123abcd' }
  b(2).follow(2, 1)
  await world.run()
  expect(await send()).toBe(2)
})

test('the calls within a group, unknown kinds and malformed calls are refused', async () => {
  const { links, b } = await start()
  const call = (kind: number) => b(1).handlers?.onCall('a', kind, NOTHING, new Aborter())
  for (const kind of [1, 2, 3, 4, 5, 8, 12, 16, 33, 40])
    await expect(call(kind)).rejects.toMatchObject({ code: 'NOT_IMPLEMENTED' })
  for (const kind of [32, 34, 35, 36]) await expect(call(kind)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  const unknown = { ...WHO, address: { envelope: 'link', id: 41 } } as const
  await expect(links.calls.toLeader(unknown, NOTHING, { group: 'b' })).rejects.toMatchObject({
    code: 'NOT_IMPLEMENTED',
  })
})

test('a request or reply that exceeds a frame is an error', async () => {
  const { links, b, send } = await start()
  const huge = new Uint8Array(LINK_BYTES_MAX)
  await expect(links.calls.toLeader(WHO, huge, { group: 'b' })).rejects.toMatchObject({
    code: 'LIMIT_REACHED',
    outcome: 'none',
  })
  b(1).clientCall = () => Promise.resolve([huge, Uint8Array.of(0)])
  expect(await send()).toMatchObject({ code: 'LIMIT_REACHED', outcome: 'unknown' })
})

test('an administrative call is authorized before its handler runs', async () => {
  const { links, b } = await start()
  const call = { ...WHO, address: { envelope: 'link', id: 39 }, permission: 'administrative' } as const
  b(1).links.calls.serve(call, () => expect.unreachable())
  await expect(links.calls.toLeader(call, NOTHING, { group: 'b' })).rejects.toMatchObject({
    code: 'FORBIDDEN',
  })
})
