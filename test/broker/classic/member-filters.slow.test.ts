import { describe, expect, test } from 'vitest'
import { filterId } from '../../../src/broker/filter/message-filter.ts'
import { filterWarnings } from '../../../src/health/status/member/filter-waits.ts'
import { diagnoseGroup } from '../../../src/health/diagnosis/diagnose-group.ts'
import { inspectGroup } from '../../../src/health/diagnosis/inspect-group.ts'
import { requestKey } from '../../support/simulated/sim-broker.ts'
import { bodiesOf, filterOf, FilterWorld } from '../support/filter-world.ts'

const WIDE = 'paid || refunded'

async function rolling(): Promise<FilterWorld> {
  const world = await FilterWorld.start()
  await world.heartbeat('old', 'paid')
  await world.heartbeat('new', WIDE)
  await world.send('paid', 'junk', 'refunded', 'paid')
  return world
}

test("a push consumer's pull uses its own filter, and ends before another member's message", async () => {
  const world = await rolling()
  expect([await world.pull('old', 0), await world.pull('old', 2)]).toEqual([
    [['paid0'], 2],
    [[], 2],
  ])
  await world.heartbeat('old', 'paid')
  expect(await world.pull('new', 2)).toEqual([['refunded2', 'paid3'], 4])
})

test('the member that remains is served with its own filter, although the stored one is newer', async () => {
  const world = await rolling()
  await world.heartbeat('old', 'paid')
  await world.unregister('old')
  expect(await world.pull('new', 2)).toEqual([['refunded2', 'paid3'], 4])
  expect(await world.pull('old', 2, { expression: 'paid' })).toEqual([[], 2])
})

test('a held pull waits, and ends with the other filter', async () => {
  const world = await rolling()
  let isEnded = false
  const held = world.startPull('old', 2, { waitMs: 20_000 }).finally(() => (isEnded = true))
  await world.send('paid')
  await world.wait(2_000)
  expect(isEnded).toBe(false)
  await world.unregister('new')
  await world.end(WIDE)
  await world.wait(500)
  expect([isEnded, (await held).nextOffset]).toEqual([true, 2])
  expect(await world.pull('old', 2)).toEqual([['paid3', 'paid4'], 5])
})

describe('the ended filter of a member that goes on pulling', () => {
  /** The queue belongs to `old`, which has stopped at the message for `new`. */
  async function ended(): Promise<FilterWorld> {
    const world = await rolling()
    await world.pull('old', 0)
    expect(await world.end(WIDE)).toBe(true)
    await world.heartbeat('new', WIDE)
    await world.pull('new', 4)
    return world
  }

  test('holds up no queue of another member, and still selects its own messages', async () => {
    const world = await ended()
    expect(filterWarnings(world.sim.broker)).toEqual([])
    expect(await world.pull('old', 2)).toEqual([['paid3'], 4])
    expect(await world.pull('new', 2)).toEqual([['refunded2', 'paid3'], 4])
  })

  test('ends a held pull', async () => {
    const world = await rolling()
    let isEnded = false
    void world.startPull('old', 2, { waitMs: 20_000 }).finally(() => (isEnded = true))
    await world.wait(500)
    await world.end(WIDE)
    await world.wait(500)
    expect(isEnded).toBe(true)
  })

  test.each<[string, (world: FilterWorld) => Promise<void>]>([
    ['another consumer starts with it', (world) => world.heartbeat('newer', WIDE)],
    ['a member changes to it', (world) => world.heartbeat('old', WIDE)],
    ['its member restarts', (world) => world.unregister('new').then(() => world.heartbeat('new', WIDE))],
    ['the leader changes', (world) => world.changeLeader()],
    [
      'it has been the only filter',
      async (world) => {
        await world.unregister('old')
        await world.end('paid')
      },
    ],
  ])('counts again after %s', async (_, event) => {
    const world = await ended()
    await event(world)
    await world.heartbeat('narrow', 'paid')
    expect(await world.pull('narrow', 2)).toEqual([[], 2])
  })
})

test('the filter that a member has replaced ends for good when an operator asks', async () => {
  const world = await rolling()
  await world.heartbeat('new', 'paid')
  await world.end(WIDE)
  await world.changeLeader()
  expect(await world.pull('old', 2, { expression: 'paid' })).toEqual([['paid3'], 4])
})

test('a pull consumer that announces * is judged by the filter of its pulls', async () => {
  const world = await FilterWorld.start()
  for (const clientId of ['one', 'two']) await world.heartbeat(clientId, '*', 'CONSUME_ACTIVELY')
  await world.send('junk', 'a', 'b')
  expect(await world.pull('two', 3, { expression: 'b' })).toEqual([[], 3])
  expect(await world.pull('one', 0, { expression: 'a' })).toEqual([['a1'], 2])
})

test('a new leader serves no push consumer of several filters before its heartbeat', async () => {
  const world = await rolling()
  await world.changeLeader()
  expect(await world.pull('old', 0)).toEqual([[], 0])
  await world.heartbeat('old', 'paid')
  expect(await world.pull('old', 0)).toEqual([['paid0'], 2])
})

test('a new leader serves the members of one filter at once, and keeps that filter for them', async () => {
  const world = await FilterWorld.start()
  await world.heartbeat('old', WIDE)
  await world.send('junk', 'paid', 'refunded')
  await world.changeLeader()
  expect(await world.pull('old', 0)).toEqual([['paid1', 'refunded2'], 3])
  await world.heartbeat('new', 'paid')
  expect(await world.pull('new', 0)).toEqual([['paid1'], 2])
})

test("a pop stops at another member's message", async () => {
  const { sim } = await rolling()
  await sim.finish(sim.broker.classic.setMode({ group: 'g', topic: 't', mode: 'POP', shareCount: 0 }))
  const popped = sim.broker.classic.pop({
    requestKey: requestKey(),
    group: 'g',
    topic: 't',
    filter: filterOf('paid'),
    messagesMax: 32,
    invisibleMs: 10_000,
    pollUntilMono: sim.clock.mono() + 100,
    signal: new AbortController().signal,
    startsAtOldest: true,
    needsOrder: false,
  })
  expect(bodiesOf(await sim.finish(popped))).toEqual(['paid0'])
})

test('status and group why name both filters, their clients and the waiting message', async () => {
  const world = await rolling()
  const { broker, admin } = world.sim
  expect(filterWarnings(broker)).toEqual([])
  await world.pull('old', 0)
  const filters = '[paid] (old); [paid || refunded] (new), which the message waits for'
  expect(filterWarnings(broker).map(({ text }) => text)).toEqual([
    `message 0@2 of topic "t" holds up consumer group "g", whose consumers have different filters: ${filters}. Finish the release, or give each filter its own group`,
  ])
  const inspection = await world.sim.finish(inspectGroup(broker, admin, 'g'))
  const facts = { group: 'g', clients: [], refusals: [], hasAllClients: false, holders: new Map() }
  expect(diagnoseGroup({ ...inspection, ...facts }).find(({ cause }) => cause === 'filter')).toMatchObject({
    text: { en: expect.stringContaining(filters) },
    message: { topic: 't', queueId: 0, offset: 2 },
    commands: [expect.any(String), `group end-filter g --topic t --filter ${filterId(filterOf(WIDE))}`],
  })
  await world.pull('new', 2)
  expect(filterWarnings(broker)).toEqual([])
})

test("a member's SQL92 filter holds its message against another member", async () => {
  const world = await FilterWorld.start()
  await world.heartbeat('sql', "TAGS = 'refunded'")
  await world.heartbeat('tag', 'paid')
  await world.send('paid', 'refunded', 'paid')
  expect([await world.pull('tag', 0), await world.pull('sql', 1)]).toEqual([
    [['paid0'], 1],
    [['refunded1'], 2],
  ])
})
