import { describe, expect, test } from 'vitest'
import type { Readiness } from '../../../src/broker/consume/receive/watchers.ts'
import { requestKey } from '../../support/simulated/sim-broker.ts'
import { COLLIDING_TAG } from '../../sim/service/checks/filter-model.ts'
import { bodiesOf, filterOf, FilterWorld } from '../support/filter-world.ts'

/** Two rounds of the job. */
const ROUNDS_MS = 11_000

describe.each([false, true])('in a group with fifo=%s', (fifo) => {
  test.each([
    ['paid', 'paid || refunded'],
    ['paid', 'refunded'],
    ['paid', '*'],
    ["TAGS = 'paid'", "TAGS = 'refunded'"],
  ])('a receiver of %s stops at a message that only %s matches', async (own, other) => {
    const world = await FilterWorld.start({ fifo })
    await world.take('new', other)
    await world.send('paid', 'refunded')
    expect([await world.take('old', own), await world.take('old', own)]).toEqual([['paid0'], []])
    expect(await world.take('new', other)).toEqual(['refunded1'])
  })

  test('a message that no filter matches is skipped, and waiting receivers alternate without a new call', async () => {
    const world = await FilterWorld.start({ fifo })
    await world.take('b', 'b')
    await world.send('junk', 'b', 'junk', 'a')
    const pollUntilMono = world.sim.clock.mono() + 20_000
    const first = world.poll('a', 'a', { pollUntilMono })
    expect(await world.take('b', 'b')).toEqual(['b1'])
    expect(bodiesOf(await world.sim.finish(first))).toEqual(['a3'])
    expect(world.sim.clock.mono()).toBeLessThan(pollUntilMono)
  })

  test('a waiting receiver that finds nothing does not delay a later one with another filter', async () => {
    const world = await FilterWorld.start({ fifo })
    const pollUntilMono = world.sim.clock.mono() + 20_000
    void world.poll('a', 'a', { pollUntilMono })
    await world.wait(500)
    const later = world.poll('b', 'b', { pollUntilMono })
    await world.wait(500)
    await world.send('b')
    expect(bodiesOf(await world.sim.finish(later))).toEqual(['b0'])
    expect(world.sim.clock.mono()).toBeLessThan(pollUntilMono)
  })

  test('a redelivery waits for a matching receiver, and uses no attempt meanwhile', async () => {
    const world = await FilterWorld.start({ fifo })
    await world.send('b')
    await world.hold('b', 'b')
    await world.wait(12_000)
    expect(await world.take('a', 'a')).toEqual([])
    expect((await world.hold('b', 'b')).map(({ attempt }) => attempt)).toEqual([2])
  })

  test('tags with equal hashes neither lose a message nor block each other', async () => {
    const world = await FilterWorld.start({ fifo })
    await world.take('odd', 'odd')
    await world.send('odd', COLLIDING_TAG)
    expect(await world.take('twin', COLLIDING_TAG)).toEqual([])
    expect(await world.take('odd', 'odd')).toEqual(['odd0'])
    expect(await world.take('twin', COLLIDING_TAG)).toEqual([`${COLLIDING_TAG}1`])
  })

  test('a retried receive with another filter releases what only another consumer wants', async () => {
    const world = await FilterWorld.start({ fifo })
    const key = requestKey()
    await world.take('b', 'b')
    await world.send('b')
    await world.hold('a', 'a || b', { requestKey: key })
    expect(await world.take('a', 'a', { requestKey: key })).toEqual([])
    expect(await world.take('b', 'b')).toEqual(['b0'])
  })
})

test('a watcher keeps its filter running, and wakes when the message before its own is taken', async () => {
  const world = await FilterWorld.start()
  await world.take('a', 'a')
  await world.send('a', 'b')
  const { broker, clock } = world.sim
  const terms = {
    messagesMax: 1,
    invisibleMs: 10_000,
    autoRenew: false,
    signal: new AbortController().signal,
  }
  const request = { requestKey: requestKey(), clientId: 'b', group: 'g', topic: 't', filter: filterOf('b') }
  let readiness: Readiness | undefined
  const watching = broker.receivers.watchers
    .watch({ ...request, ...terms, pollUntilMono: clock.mono() + 20_000 })
    .then((result) => (readiness = result))
  await world.wait(1_000)
  expect(readiness).toBeUndefined()
  expect(await world.take('a', 'a')).toEqual(['a0'])
  expect(await world.sim.finish(watching)).toBe('ready')
  expect(await world.take('b', 'b')).toEqual(['b1'])
})

describe('a filter', () => {
  test('wakes the waiting receivers when it ends', async () => {
    const world = await FilterWorld.start()
    await world.take('old', 'b')
    await world.send('b', 'a')
    const waiting = world.poll('new', 'a', { pollUntilMono: world.sim.clock.mono() + 2_000 })
    await world.wait(500)
    await world.end('b')
    expect(bodiesOf(await world.sim.finish(waiting))).toEqual(['a1'])
  })

  test("outlasts its client's change to another filter", async () => {
    const world = await FilterWorld.start()
    await world.take('client', 'b')
    await world.send('b', 'a')
    expect([await world.take('client', 'a'), await world.take('client', 'b')]).toEqual([[], ['b0']])
  })

  test('is refused beyond the limit', async () => {
    const world = await FilterWorld.start()
    for (let i = 0; i < 16; i++) await world.take(`c${i}`, `tag${i}`)
    await expect(world.take('c16', 'tag16')).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
  })

  test('differs from one with the same recorded beginning', async () => {
    const world = await FilterWorld.start()
    const long = 'a'.repeat(5_000)
    await world.take('y', `${long} || y`)
    await world.send('y')
    expect([await world.take('x', `${long} || x`), await world.take('y', `${long} || y`)]).toEqual([
      [],
      ['y0'],
    ])
  })
})

test.each([
  ['the only filter', ['b']],
  ['several filters', ['a', 'b']],
])('a new leader skips exactly what %s of its predecessor cannot match', async (_, earlier) => {
  const world = await FilterWorld.start()
  for (const expression of earlier) await world.take(expression, expression)
  await world.changeLeader()
  await world.send('junk', 'a', 'b', 'a')
  expect([await world.take('a', 'a'), await world.take('b', 'b')]).toEqual([['a1'], ['b2']])
})

test('one filter takes no lease, and a new leader skips for it at once', async () => {
  const world = await FilterWorld.start()
  await world.take('one', 'a')
  await world.take('two', 'a')
  const index = world.sim.broker.machine.appliedIndex
  await world.wait(ROUNDS_MS)
  expect([world.sim.broker.machine.appliedIndex, world.sim.broker.machine.leases.size]).toEqual([index, 0])
  await world.changeLeader()
  await world.send('junk', 'a')
  expect(await world.take('two', 'a')).toEqual(['a1'])
  expect(world.sim.broker.machine.leases.size).toBe(0)
})

test('a subscription stops recording a filter before a receiver skips what that filter matches', async () => {
  const world = await FilterWorld.start()
  const { machine } = world.sim.broker
  await world.sim.finish(world.sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await world.send('b')
  await world.take('b', 'b')
  // A reset renews the group's reading of the unowned message, while the poll of `a` has already been noted.
  const waiting = world.poll('a', 'a', { pollUntilMono: world.sim.clock.mono() + 20_000 })
  await world.wait(500)
  await world.sim.finish(
    world.sim.broker.offsetReset.reset({
      requestKey: requestKey(),
      group: 'g',
      topic: 't',
      to: 'offset',
      value: 0,
      queueId: 0,
    }),
  )
  await world.hold('b', 'b', { signal: AbortSignal.abort() })
  const recorded = (): string | undefined =>
    machine.subscriptions.find(machine.group('g')?.id ?? 0, 't')?.fields.filter.expression
  expect(recorded()).toBe('b')
  await world.end('b')
  expect([await world.sim.finish(waiting), recorded()]).toEqual([[], 'a'])
  await world.wait(30_000)
  expect(machine.queue(machine.topic('t')?.queues[0] ?? 0)?.unowned).toMatchObject({ start: 0, end: 1 })
})

test.each([
  ['a', 'b'],
  ['b', 'a'],
])('after a leader change, a receiver of %s skips nothing of the running filter %s', async (own, other) => {
  const world = await FilterWorld.start()
  for (const expression of ['a', 'b']) await world.take(expression, expression)
  await world.changeLeader()
  await world.send(other, own)
  expect([await world.take(own, own), await world.take(other, other)]).toEqual([[], [`${other}0`]])
})
