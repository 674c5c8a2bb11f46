import { expect, test } from 'vitest'
import { ChangeJournal } from '../../../src/broker/lease/change-journal.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { connectOf } from '../machine/support/mqtt-scene.ts'
import { MqttWorld, publishOf, SIGNAL } from '../support/mqtt-world.ts'
import type { AtIndex, RetainedRange } from '../../../src/broker/mqtt/mqtt-store.ts'

test('a page is bounded by count and by bytes, and a feed that is gone ends at 0', async () => {
  const world = await MqttWorld.start()
  const connection = await world.connect('c')
  const { feed } = await world.subscribe(connection, 'a')
  await world.publish('a', Array<string>(130).fill('x'))
  await world.publish('a', Array<string>(3).fill('.'.repeat(200_000)))
  const sizes: number[] = []
  for (const offset of [0, 130, 133, 999]) sizes.push((await world.page(feed, offset)).messages.length)
  expect(sizes).toEqual([128, 2, 0, 0])
  await world.submit({ type: 'unsubscribe', connection, text: 'a' })
  expect(await world.page(feed)).toMatchObject({ messages: [], end: 0 })
})

test('a message is read with what remains of its expiry, and in its order among all feeds', async () => {
  const world = await MqttWorld.start()
  const connection = await world.connect('c')
  const [one, other] = [await world.subscribe(connection, 'a'), await world.subscribe(connection, 'b')]
  await world.publish('a', ['short'], { expiryMs: 1_000 })
  await world.publish('b', ['plain'])
  await world.publish('a', ['long'], { expiryMs: 60_000 })
  await world.sim.run(5_000, 100)
  await world.submit()
  const [expired, long] = (await world.page(one.feed)).messages
  expect([expired?.expiryMs, long?.order, Math.round((long?.expiryMs ?? 0) / 1000)]).toEqual([0, 3, 55])
  expect((await world.page(other.feed)).messages).toMatchObject([{ order: 2, expiryMs: undefined }])
})

test('a wait for changes ends with the feeds that grew and the connections that must close', async () => {
  const world = await MqttWorld.start()
  const { sim } = world
  const connection = await world.connect('c')
  const { feed } = await world.subscribe(connection, 'a')
  const { index } = world
  const waiting = sim.broker.mqtt.changes({ index }, SIGNAL)
  await world.publish('a', ['x', 'y'])
  expect(await waiting).toEqual({
    index: world.index,
    isComplete: true,
    feeds: [{ feed, end: 2 }],
    evicted: [],
  })
  await world.submit(connectOf('c'))
  const { evicted } = await sim.finish(sim.broker.mqtt.changes({ index }, SIGNAL))
  expect(evicted).toEqual([{ connection, eviction: 'takeover' }])
})

test('the journal says when it has forgotten changes', () => {
  const journal = new ChangeJournal(10, new ManualClock())
  expect([journal.after(9), journal.after(10)]).toEqual([undefined, new Set()])
  for (let index = 11; index <= 50; index++) journal.add(index, Array<number>(1_000).fill(index))
  expect([journal.after(10), journal.after(48)]).toEqual([undefined, new Set([49, 50])])
})

test('a long search for retained messages yields, survives their deletion, and returns the lowest ids', async () => {
  const world = await MqttWorld.start({ turnUnits: 512 })
  const connection = await world.connect('c')
  const names = Array.from({ length: 300 }, (_, at) => `${at % 7}/${at}${'/'.repeat(29)}`)
  const retain = (name: string, body: string) => publishOf(connection, name, body, { isRetained: true })
  await world.submit(...names.map((name) => retain(name, 'x')))
  const ids = [...world.mqtt.held.keys()]
  const { end } = await owedRange(world, connection, '#')
  const request = { index: world.index, filter: '#', start: ids[10] ?? 0, end, countMax: 20 }
  const listing = world.sim.broker.mqtt.retained(request, SIGNAL)
  expect(await Promise.race([listing, settle().then(() => 'yielded')])).toBe('yielded')
  await world.submit(...names.slice(100).map((name) => retain(name, '')))
  expect(await world.sim.finish(listing)).toEqual(ids.slice(10, 30))
})

test('devices that each ask for their own name behind a wildcard do not visit the other names', async () => {
  const { world, connection, list } = await withFleet()
  for (let n = 0; n < 20; n++) {
    const range = await owedRange(world, connection, `sites/+/d${n}/config`)
    expect(await world.sim.finish(list(range))).toHaveLength(1)
  }
  expect(world.sim.broker.scheduler.unitsTotal).toBeLessThan(20 * 5)
})

test('long searches share the budget by user, and a repeated call does not start its search again', async () => {
  const { world, list } = await withFleet()
  const users = [...Array<string>(10).fill('fleet'), 'other']
  const ranges: (AtIndex & RetainedRange)[] = []
  for (const [n, user] of users.entries())
    ranges.push(await owedRange(world, await world.connect(`d${n}`, { user }), '#'))
  const served: number[] = []
  const timedOut = ranges.map((range) => list(range, AbortSignal.abort()))
  const repeated = ranges.map((range, n) => list(range).finally(() => served.push(n)))
  const lists = await world.sim.finish(Promise.all([...timedOut, ...repeated]))
  expect(new Set(lists.map(({ length }) => length))).toEqual(new Set([400]))
  expect(served.indexOf(10)).toBeLessThan(6)
  const { unitsTotal, turnUnitsMax } = world.sim.broker.scheduler
  // A search visits 1,200 nodes and sorts 400 ids.
  expect(unitsTotal).toBeLessThan(users.length * 1_700)
  expect(turnUnitsMax).toBeLessThan(1_024)
})

test('a long search ends with its subscription', async () => {
  const { world, connection, list } = await withFleet()
  const range = await owedRange(world, connection, '#')
  await world.submit({ type: 'unsubscribe', connection, text: '#' })
  expect(await world.sim.finish(list(range))).toEqual([])
})

async function withFleet() {
  const world = await MqttWorld.start({ turnUnits: 512 })
  const connection = await world.connect('c')
  const names = Array.from({ length: 400 }, (_, n) => `sites/s${n}/d${n}/config`)
  await world.submit(...names.map((name) => publishOf(connection, name, 'x', { isRetained: true })))
  const list = (range: AtIndex & RetainedRange, signal = SIGNAL) =>
    world.sim.broker.mqtt.retained(range, signal)
  return { world, connection, list }
}

async function owedRange(
  world: MqttWorld,
  connection: number,
  filter: string,
): Promise<AtIndex & RetainedRange> {
  const { fields } = await world.subscribe(connection, filter, { sendsRetained: 'always' })
  return { index: world.index, filter, start: 0, end: fields.retainedEnd, countMax: 1_000 }
}
