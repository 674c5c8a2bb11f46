import { expect, test, vi } from 'vitest'
import { LITE_CHECK_MS, LITE_EMPTY_MS } from '../../../src/base/limits.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { GroupRequest } from '../../../src/broker/catalog/catalog-admin.ts'
import { ALL_MESSAGES, TagFilter } from '../../../src/broker/filter/tag-filter.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import {
  bodyText,
  groupRequest,
  LONG_TICKS,
  requestKey,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import { LiteWorld } from '../support/lite-world.ts'

const GROUP = { ...groupRequest('g', 'earliest', 0, 17), liteWildcard: true }
const ONE = { messagesMax: 1 }
const PARENT = { name: 'parent', queueCount: 0, permission: 0 }

async function start(group: Partial<GroupRequest> = {}, options: SimBrokerOptions = {}): Promise<LiteWorld> {
  const world = await LiteWorld.start(options)
  await world.sim.finish(world.sim.admin.createGroup({ ...GROUP, ...group }))
  return world
}

/** Binds the group without a client, as a declaration does. */
async function bind({ sim }: LiteWorld): Promise<void> {
  const topicId = sim.broker.machine.topic('parent').id
  await sim.finish(
    sim.broker.log.propose(encodeCommand({ type: 'contact', group: 'g', topicId, timeOffsets: [] })),
  )
}

async function open({ sim }: LiteWorld, count: number): Promise<void> {
  const names = Array.from({ length: count }, (_, at) => `t${at}`)
  await sim.finish(sim.broker.lite.open(sim.broker.machine.topic('parent').id, names))
}

const lagOf = ({ sim }: LiteWorld): number => sim.admin.describeGroup('g').summary.lag

test('clients that subscribe to nothing get the existing lite topics and those created later', async () => {
  const world = await start()
  await world.send('old', ['o1'])
  expect(await world.take('one')).toEqual(['o1'])
  const waiting = world.receiving('two', { pollUntilMono: world.sim.clock.mono() + 20_000 })
  await world.sim.run(100)
  await world.send('new', ['n1'])
  expect((await world.sim.finish(waiting)).map(bodyText)).toEqual(['n1'])
  expect(world.sim.broker.machine.faults()).toEqual([])
})

test('by default the group starts at its creation, not at its binding', async () => {
  const world = await LiteWorld.start()
  await world.send('a', ['before'])
  await world.sim.run(3_000, 500)
  await world.sim.finish(world.sim.admin.createGroup({ ...GROUP, start: '' }))
  await world.sim.run(3_000, 500)
  await world.send('a', ['after'])
  await world.sim.run(3_000, 500)
  expect(await world.take('one')).toEqual(['after'])
})

test('a lite topic has one batch in flight, which any client may acknowledge', async () => {
  const world = await start()
  await world.send('a', ['a1', 'a2'])
  const held = await world.receive('one', ONE)
  await world.send('b', ['b1'])
  expect(await world.take('two')).toEqual(['b1'])
  expect(await world.take('two')).toEqual([])
  await world.ack(held)
  expect(await world.take('two')).toEqual(['a2'])
})

test('lite topics take turns, whatever their backlogs', async () => {
  const world = await start()
  await bind(world)
  await world.send('flood', ['f1', 'f2', 'f3', 'f4'])
  await world.send('a', ['a1', 'a2'])
  await world.send('b', ['b1'])
  const order: string[] = []
  for (let left = 7; left > 0; left--) order.push(...(await world.take('one', ONE)))
  expect(order).toEqual(['f1', 'a1', 'b1', 'f2', 'a2', 'f3', 'f4'])
})

test('redeliveries and new messages take turns', async () => {
  const world = await start()
  await world.send('failing', ['f1'])
  await world.send('a', ['a1', 'a2'])
  const order: string[] = []
  for (let left = 5; left > 0; left--) {
    const [message] = await world.receive('one', ONE)
    order.push(bodyText(message))
    await (bodyText(message) === 'f1' ? world.putOff(message, 10) : world.ack([message]))
    await world.sim.run(100)
  }
  expect(order).toEqual(['f1', 'f1', 'a1', 'f1', 'a2'])
})

test.each([0, 1, 2, 3, 5, 8])('an acknowledgement that races a receive by %i ms wakes it', async (ms) => {
  for (const isAckFirst of [true, false]) {
    const world = await start()
    const { sim } = world
    await world.send('a', ['a1', 'a2'])
    const receipts = (await world.receive('one', ONE)).map(({ receipt }) => receipt)
    const ack = () => sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'three', receipts })
    const began = sim.clock.mono()
    const early = isAckFirst ? ack() : undefined
    if (isAckFirst && ms > 0) await sim.run(ms)
    const waiting = world.receiving('two', { pollUntilMono: began + 20_000 })
    if (!isAckFirst && ms > 0) await sim.run(ms)
    const [messages] = await sim.finish(Promise.all([waiting, early ?? ack()]))
    expect(messages.map(bodyText)).toEqual(['a2'])
    expect(sim.clock.mono() - began).toBeLessThan(1_000)
  }
})

test('a waiting receiver gets a message whose invisible time ends', async () => {
  const world = await start()
  await world.send('a', ['a1'])
  await world.receive('one', { invisibleMs: 2_000 })
  const again = await world.receive('two', { pollUntilMono: world.sim.clock.mono() + 20_000 })
  expect(again.map(bodyText)).toEqual(['a1'])
})

test('a receive that spans broker groups is woken by a new lite topic, and by an acknowledgement', async () => {
  const world = await start()
  const { sim } = world
  await bind(world)
  const watch = () =>
    sim.broker.receivers.watchers.watch({
      requestKey: requestKey(),
      clientId: 'two',
      group: 'g',
      topic: 'parent',
      filter: ALL_MESSAGES,
      messagesMax: 32,
      invisibleMs: 10_000,
      autoRenew: false,
      pollUntilMono: sim.clock.mono() + 5_000,
      signal: new AbortController().signal,
    })
  const first = watch()
  await world.send('a', ['a1', 'a2'])
  expect(await sim.finish(first)).toBe('ready')
  const held = await world.receive('one', ONE)
  expect(await sim.finish(watch())).toBe('idle')
  const second = watch()
  await world.ack(held)
  expect(await sim.finish(second)).toBe('ready')
})

test('a filter passes more lite topics than one plan visits', async () => {
  const world = await start()
  for (let at = 0; at < 300; at++) await world.send(`t${at}`, ['skipped'])
  const pollUntilMono = world.sim.clock.mono() + 1_000
  expect(await world.take('one', { filter: new TagFilter(['absent']), pollUntilMono })).toEqual([])
  expect(lagOf(world)).toBe(0)
})

test('the next leader completes a binding without a client, and the lag then counts every lite topic', async () => {
  const world = await start()
  await open(world, 2_500)
  await world.send('t0', ['first'])
  await world.send('t2499', ['last'])
  await bind(world)
  expect(world.sim.broker.machine.counts.litePositions).toBe(0)
  world.sim.crash(new Prng(1))
  const later = await LiteWorld.start({ after: world.sim })
  await later.sim.run(2_000)
  expect([later.sim.broker.machine.counts.litePositions, lagOf(later)]).toEqual([2_500, 2])
  expect(await later.take('one')).toEqual(['first', 'last'])
})

test('a reset reaches every lite topic, also as the first use of the group', async () => {
  const world = await start()
  await world.send('a', ['a1'])
  await world.send('b', ['b1'])
  const reset = (to: 'earliest' | 'latest') =>
    world.sim.finish(
      world.sim.broker.offsetReset.reset({
        requestKey: requestKey(),
        group: 'g',
        topic: 'parent',
        to,
        value: 0,
        queueId: undefined,
      }),
    )
  await reset('latest')
  expect(await world.take('one')).toEqual([])
  await reset('earliest')
  expect((await world.take('one')).sort()).toEqual(['a1', 'b1'])
})

test('any client gets redriven dead letters, in the order of their lite topic', async () => {
  const world = await start()
  await world.send('a', ['a1', 'a2'])
  await world.moveToDeadLetters(await world.receive('one'))
  expect(await world.redrive()).toBe(2)
  const held = await world.receive('two', ONE)
  expect([held.map(bodyText), await world.take('three')]).toEqual([['a1'], []])
  await world.ack(held)
  expect(await world.take('three')).toEqual(['a2'])
})

test('a topic keeps messages for the group, and the lite topic expires soon after they are gone', async () => {
  const world = await start({}, { ...LONG_TICKS, segmentBytes: 1 << 18 })
  const { sim } = world
  await sim.finish(sim.admin.updateTopic({ ...PARENT, retentionMs: 1_000, keepUnconsumed: true }))
  await bind(world)
  await world.send('a', ['a1'])
  const expire = () => sim.run(3_000, 500).then(() => sim.finish(sim.broker.retention.deleteExpired()))
  await expire()
  expect(await world.take('one')).toEqual(['a1'])
  await expire()
  await sim.run(LITE_EMPTY_MS + 2 * LITE_CHECK_MS, 5_000)
  expect(world.liteTopics).toEqual([])
  await world.send('a', ['a2'])
  expect(await world.take('one')).toEqual(['a2'])
})

test.each(['group', 'topic', 'subscription'])(
  'deleting the %s in steps removes all positions',
  async (what) => {
    const world = await start()
    const { sim } = world
    await bind(world)
    await open(world, 10_000)
    await world.send('t1', ['held'])
    await world.receive('one')
    if (what === 'group') await sim.finish(sim.admin.deleteGroup('g'))
    else
      await sim.finish(
        what === 'topic' ? sim.admin.deleteTopic('parent') : sim.admin.leaveTopic('g', 'parent'),
      )
    if (what !== 'topic') await world.send('later', ['l1'])
    await sim.run(1_000)
    expect([sim.broker.machine.counts.litePositions, sim.broker.machine.faults()]).toEqual([0, []])
  },
)

test('the attribute is fixed once it is set or a client has subscribed, and excludes an exclusive group', async () => {
  const world = await start()
  const { sim } = world
  const { admin } = sim
  await sim.finish(admin.createGroup({ ...GROUP, name: 'plain', liteWildcard: false }))
  await world.sync('one', ['a'], { group: 'plain' })
  await expect(sim.finish(admin.updateGroup({ ...GROUP, name: 'plain' }))).rejects.toThrow('is fixed')
  await expect(sim.finish(admin.updateGroup({ ...GROUP, liteWildcard: false }))).rejects.toThrow('is fixed')
  await sim.finish(admin.updateGroup(groupRequest('g', '', 0, 3)))
  const both = { ...GROUP, liteExclusive: true }
  await expect(sim.finish(admin.updateGroup(both))).rejects.toThrow('cannot be exclusive')
  await expect(sim.finish(admin.createGroup({ ...both, name: 'both' }))).rejects.toThrow(
    'cannot be exclusive',
  )
})

test("a client's periodic set binds the group and subscribes to nothing, and an addition is refused", async () => {
  const world = await start()
  await world.sync('one', ['a'], { action: 'replace' })
  await expect(world.sync('one', ['a'])).rejects.toThrow('subscribe to none')
  await world.sync('one', [], { action: 'leave' })
  expect([world.liteTopics, world.sim.broker.machine.group('g').topics.length]).toEqual([[], 1])
})

test.each([{ deliveryRateMax: 5 }, { inFlightMax: 2 }, { deliveryRateMax: 5, inFlightMax: 1 }])(
  'waiting receivers get every message in order under %o',
  async (limits) => {
    const world = await start(limits)
    const { sim } = world
    const names = ['a', 'b', 'c', 'd']
    for (const name of names) await world.send(name, [`${name}1`, `${name}2`, `${name}3`])
    const bodies: string[] = []
    const stop = new AbortController()
    const began = sim.clock.mono()
    let [held, heldMax] = [0, 0]
    const consume = async (clientId: string): Promise<void> => {
      while (!stop.signal.aborted) {
        const messages = await world.receiving(clientId, {
          pollUntilMono: began + 60_000,
          signal: stop.signal,
        })
        bodies.push(...messages.map(bodyText))
        heldMax = Math.max(heldMax, (held += messages.length))
        await new Promise<void>((resolve) => sim.clock.timer(50, resolve))
        held -= messages.length
        const receipts = messages.map(({ receipt }) => receipt)
        if (receipts.length > 0)
          await sim.broker.operations.ack({ requestKey: requestKey(), clientId, receipts })
      }
    }
    for (const clientId of ['one', 'two', 'three']) void consume(clientId)
    await sim.run(1_000)
    if (limits.deliveryRateMax !== undefined) expect(bodies.length).toBeLessThanOrEqual(8)
    await sim.run(2_000)
    stop.abort()
    expect(bodies.toSorted((one, other) => one[0].localeCompare(other[0]))).toEqual(
      names.flatMap((name) => [`${name}1`, `${name}2`, `${name}3`]),
    )
    expect(heldMax).toBeLessThanOrEqual(limits.inFlightMax ?? 12)
  },
)

test('a copy that was stored without the attribute gets it by an update, while its clients wait', async () => {
  const world = await start({ liteWildcard: false })
  const { sim } = world
  await world.sync('one', [], { action: 'replace' })
  await world.send('a', ['a1'])
  const pollUntilMono = sim.clock.mono() + 20_000
  const waiting = world.receiving('one', { pollUntilMono })
  await sim.run(100)
  await sim.finish(sim.admin.updateGroup(GROUP))
  expect((await sim.finish(waiting)).map(bodyText)).toEqual(['a1'])
  expect(sim.broker.machine.faults()).toEqual([])
})

test('a group that became a wildcard group keeps its limit and its messages over a restart', async () => {
  const world = await start({ liteWildcard: false, inFlightMax: 1 })
  await world.sync('one', [], { action: 'replace' })
  await world.send('a', ['a1'])
  await world.send('b', ['b1'])
  await world.sim.finish(world.sim.admin.updateGroup(GROUP))
  const held = await world.receive('one', { invisibleMs: 60_000 })
  world.sim.crash(new Prng(1))
  const later = await LiteWorld.start({ after: world.sim })
  expect([held.map(bodyText), await later.take('two')]).toEqual([['a1'], []])
  await later.ack(held)
  expect([await later.take('two'), later.sim.broker.machine.faults()]).toEqual([['b1'], []])
})

test('an abandoned group holds old lite topics only until their number is short', async () => {
  const world = await start({}, { ...LONG_TICKS, retention: { hours: 0.1, awayBytes: 0 } })
  await bind(world)
  await world.send('a', ['a1'])
  await world.sim.run(2 * LITE_EMPTY_MS, 10_000)
  expect(world.liteTopics).toEqual(['a'])
  vi.spyOn(world.sim.broker.machine, 'isNearLiteLimit').mockReturnValue(true)
  await world.sim.run(2 * LITE_EMPTY_MS, 10_000)
  expect([world.liteTopics, world.sim.admin.describeGroup('g').losses.undelivered]).toEqual([[], 1])
})
