import { expect, test } from 'vitest'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { queueLag } from '../../../../src/broker/consume/offsets/group-lags.ts'
import { ALL_MESSAGES, parseTagFilter } from '../../../../src/broker/filter/tag-filter.ts'
import { ForwardAdmin } from '../../../../src/broker/forward/forward-admin.ts'
import { offsetByTime } from '../../../../src/broker/queue/offset-by-time.ts'
import { HeldOffsets } from '../../../../src/broker/restore/held-offsets.ts'
import {
  bodyText,
  groupRequest,
  message,
  requestKey,
  type SimBroker,
} from '../../../support/simulated/sim-broker.ts'
import { range } from '../../machine/support/scene.ts'
import { AmqpWorld } from '../../support/amqp-world.ts'
import { LiteWorld } from '../../support/lite-world.ts'
import { GROUP, numbered, QUEUE, RetentionWorld, SEGMENT_BYTES } from '../../support/retention-world.ts'

const OPTIONS = {
  segmentBytes: SEGMENT_BYTES,
  retention: { hours: 30_000 / HOUR_MS, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 },
}
const OLD = numbered('old', 40)
const NEW = numbered('new', 3)
const ALL = [...OLD, ...NEW]
const GAP = { start: 40, end: 340 }
const SIGNAL = new AbortController().signal

const expire = (sim: SimBroker): Promise<void> => sim.run(55_000, 1_000)

async function keep(sim: SimBroker, name: string, change: object = {}): Promise<void> {
  await sim.finish(sim.admin.updateTopic({ name, keepUnconsumed: true, ...change }))
  await sim.finish(sim.admin.createGroup(groupRequest('monitor', 'latest', 0, 9)))
}

/** Receives and acknowledges everything as the monitor. */
async function watch(sim: SimBroker, request: object = {}): Promise<void> {
  for (;;) {
    const messages = await sim.finish(sim.receive({ group: 'monitor', ...request }))
    if (messages.length === 0) return
    const receipts = messages.map(({ receipt }) => receipt)
    await sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
  }
}

async function unowned(options: object = {}, change: object = {}): Promise<RetentionWorld> {
  const world = await RetentionWorld.start({ ...OPTIONS, ...options })
  await keep(world.sim, 't', change)
  await world.sim.send('t', OLD)
  await watch(world.sim)
  return world
}

async function startWithGap(options: object = {}, change: object = {}): Promise<RetentionWorld> {
  const world = await unowned(options, change)
  await world.sim.send('t', numbered('seen', 300))
  await watch(world.sim)
  await expire(world.sim)
  await world.restart({ ...OPTIONS, ...options })
  await world.send(NEW.map((body) => message('t', body, '', world.sim.broker.now())))
  expect(world.machine.queue(QUEUE).gaps).toEqual([GAP])
  return world
}

/** The late reader has finished, so the minimum passes the gap. */
async function expectEmptied({ sim, machine }: RetentionWorld): Promise<void> {
  await watch(sim)
  await expire(sim)
  const { minOffset, gaps, firstPage } = machine.queue(QUEUE)
  expect([minOffset, gaps, firstPage, machine.storedBytes(1)]).toEqual([343, [], 2, 0])
  expect([machine.faults(), machine.missedInAll, machine.balance(GROUP).lost]).toEqual([[], 0, 0])
}

test.each(['latest', 'filter'])(
  'what a monitor (%s) consumes behind unowned messages takes no quota and no disk',
  async (kind) => {
    const world = await RetentionWorld.start({ retention: { ...OPTIONS.retention, hours: 72 } })
    const { sim, machine } = world
    await keep(sim, 't')
    await sim.send('t', OLD)
    const bytes = machine.storedBytes(1)
    await sim.finish(sim.admin.createGroup(groupRequest('red', 'earliest', 0, 9)))
    const request = kind === 'latest' ? {} : { group: 'red', filter: parseTagFilter('red') }
    await watch(sim, request)
    for (let round = 0; round < 30; round++) {
      await sim.send('t', numbered(String(round).padEnd(1_000, '.'), 50), 'red')
      await watch(sim, request)
      await sim.run(11_000, 1_000)
    }
    const { start, end } = sim.broker.log.retained.span
    expect(end - start).toBeLessThan(4 * SEGMENT_BYTES)
    expect([sim.broker.room.kept.total, machine.movedBytes]).toEqual([bytes, bytes])
    expect(machine.queue(QUEUE).pages.count).toBeLessThan(6)
    expect((await world.consume()).slice(0, 40)).toEqual(OLD)
    expect(machine.faults()).toEqual([])
  },
)

test.each([false, true])(
  'a late receiver (FIFO: %s) gets the unowned messages, and its lag omits the gap',
  async (fifo) => {
    const world = await startWithGap({ fifo })
    const first = await world.sim.finish(world.sim.receive())
    expect(queueLag(world.machine, GROUP, QUEUE)).toBe(43)
    await world.ack(first)
    expect(queueLag(world.machine, GROUP, QUEUE)).toBe(43 - first.length)
    expect([...first.map(bodyText), ...(await world.consume())]).toEqual(ALL)
    expect(world.machine.balance(GROUP)).toMatchObject({ entered: 43, acknowledged: 43 })
    await expectEmptied(world)
  },
)

test('the quota counts exactly the unowned messages when they span several blocks', async () => {
  const { sim, machine } = await RetentionWorld.start({ segmentBytes: 64 * SEGMENT_BYTES })
  await keep(sim, 't', { retentionMs: 30_000 })
  for (let part = 0; part < 17; part++) await sim.send('t', numbered(`${part}-`, 1_000))
  const bytes = machine.storedBytes(1)
  await watch(sim)
  await sim.send('t', numbered('seen', 300))
  await watch(sim)
  await expire(sim)
  expect(machine.queue(QUEUE).gaps).toEqual([{ start: 17_000, end: 17_300 }])
  expect([sim.broker.room.kept.total, machine.storedBytes(1)]).toEqual([bytes, bytes])
})

test('a classic pop passes a gap', async () => {
  const world = await startWithGap()
  const { sim } = world
  await sim.finish(sim.broker.classic.setMode({ group: 'g', topic: 't', mode: 'POP', shareCount: 0 }))
  const offsets = []
  for (let count = 0; count < 2; count++) {
    const request = {
      requestKey: requestKey(),
      clientId: 'client',
      group: 'g',
      topic: 't',
      filter: ALL_MESSAGES,
      signal: SIGNAL,
    }
    const terms = {
      messagesMax: 32,
      invisibleMs: 10_000,
      pollUntilMono: sim.clock.mono() + 500,
      startsAtOldest: true,
      needsOrder: false,
    }
    offsets.push(
      ...(await sim.finish(sim.broker.classic.pop({ ...request, ...terms }))).map(
        ({ receipt }) => receipt.offset,
      ),
    )
  }
  expect(offsets).toEqual([...range(0, 40), 340, 341, 342])
})

test.each(['classic', 'queueReads'])('a pull (%s) continues after a gap', async (protocol) => {
  const world = await startWithGap()
  const { sim } = world
  const port = sim.broker[protocol]
  const place = { group: 'g', topic: 't', queueId: 0 }
  const terms = { filter: ALL_MESSAGES, messagesMax: 20, pollUntilMono: 0, signal: SIGNAL }
  const steps = []
  for (const offset of [0, 20, 200]) {
    const { messages, nextOffset } = await sim.finish(port.pull({ ...place, ...terms, offset }))
    const commit = { ...place, requestKey: requestKey(), offset: messages.at(-1).offset + 1 }
    await sim.finish(protocol === 'classic' ? port.commitOffset(commit) : port.updateOffset(commit))
    steps.push([messages[0].offset, nextOffset, queueLag(world.machine, GROUP, QUEUE)])
    expect(world.machine.faults()).toEqual([])
  }
  expect(steps).toEqual([
    [0, 20, 23],
    [20, 340, 3],
    [340, 343, 0],
  ])
  await expectEmptied(world)
})

test('a late forward misses nothing in a gap', async () => {
  const world = await startWithGap()
  const forwards = new ForwardAdmin(world.machine, world.sim.broker.log)
  await world.sim.finish(forwards.start({ from: 't', to: 'fill', start: 'earliest' }))
  await world.sim.run(2_000, 100)
  expect(await world.consume({ topic: 'fill' })).toEqual(ALL)
  await expectEmptied(world)
  expect(forwards.list()).toMatchObject([{ forwarded: 43, missed: 0, waiting: 0 }])
})

test("a topic's own retention cuts a gap, which searches, counts and backups omit, and an idle queue logs nothing", async () => {
  const { sim, machine } = await startWithGap(
    { retention: { ...OPTIONS.retention, hours: 72 } },
    { retentionMs: 30_000 },
  )
  const { reader, log } = sim.broker
  const at = (time: number) => sim.finish(offsetByTime(reader, machine.queue(QUEUE), time))
  expect([await at(1), await at(2), await at(sim.broker.now() + 1)]).toEqual([0, 340, 343])
  for (const offset of [40, 200, 339]) expect(await sim.finish(reader.read(QUEUE, offset))).toBeUndefined()
  expect([...new HeldOffsets(machine).of(QUEUE, 39)]).toEqual([39, 340, 341, 342])
  expect(sim.admin.describeTopic('t')).toMatchObject({
    summary: { messageCount: 43 },
    queues: [{ gaps: { ranges: [GAP] } }],
  })
  await expire(sim)
  const { end } = log.retained.span
  await expire(sim)
  expect(log.retained.span.end).toBe(end)
})

test('a late subscriber of a lite topic passes a gap', async () => {
  const world = await LiteWorld.start(OPTIONS)
  const { sim } = world
  await keep(sim, 'parent')
  await world.send('a', OLD)
  await world.sync('client', ['a'], { group: 'monitor', start: { from: 'max' } })
  await world.send('a', numbered('seen', 300))
  await watch(sim, { topic: 'parent' })
  await expire(sim)
  await world.send('a', NEW)
  expect(sim.admin.describeTopic('parent').liteTopics).toMatchObject([{ gaps: { ranges: [GAP] } }])
  await world.sync('late', ['a'], { start: { from: 'min' } })
  expect([...(await world.take('late')), ...(await world.take('late'))]).toEqual(ALL)
})

test('a time to live frees owed messages behind unowned ones, and JMS browsers and consumers pass the gap', async () => {
  const world = await AmqpWorld.start(OPTIONS)
  const { sim } = world
  await sim.finish(sim.admin.createTopic('q', 1, 1))
  const connection = await world.open()
  await world.send(connection, OLD)
  await sim.run(2_000, 1_000)
  await keep(sim, 'q')
  await watch(sim, { topic: 'q' })
  await world.send(
    connection,
    numbered('brief', 300).map((body) => ({ body, ttl: 1_000 })),
  )
  await world.send(connection, NEW)
  await expire(sim)
  const { machine } = sim.broker
  expect(machine.queue(QUEUE).gaps).toEqual([GAP])
  expect(machine.balance(machine.group('monitor').id)).toMatchObject({ expired: 300, lost: 0, waiting: 3 })
  const later = world.member('g/2')
  expect((await later.scan(await later.attach({ mode: 'browser' }))).bodies).toEqual(ALL)
  expect((await later.drain(await later.attach())).bodies).toEqual(ALL)
  expect(machine.faults()).toEqual([])
})

test('a redrive counts and passes no dead letter of a gap', async () => {
  const world = await RetentionWorld.start(OPTIONS)
  const { sim, machine } = world
  const { deadLetters } = sim.broker
  const bury = async (bodies: readonly string[]): Promise<void> => {
    await sim.send('t', bodies)
    for (const { receipt } of await sim.finish(sim.receive())) {
      const request = { requestKey: requestKey(), clientId: 'client', group: 'g', topic: 't', messageId: '' }
      await sim.finish(deadLetters.forward({ ...request, receipt }))
    }
  }
  await bury(['a', 'b'])
  await sim.run(2_000, 1_000)
  await keep(sim, 't')
  await watch(sim, { topic: '%DLQ%g' })
  await bury(numbered('seen', 20))
  await watch(sim, { topic: '%DLQ%g' })
  await expire(sim)
  await bury(['c', 'd'])
  const until = await sim.finish(deadLetters.planRedrive('g', 3))
  expect(until).toEqual([{ queueId: 0, offset: 23 }])
  expect(await sim.finish(deadLetters.redrive({ group: 'g', to: 't', until }))).toEqual({
    moved: 3,
    reason: '',
  })
  expect([await world.consume(), machine.faults()]).toEqual([['a', 'b', 'c'], []])
})

test('consumed messages that no gap can take count toward the quota until the held ones end', async () => {
  const world = await unowned()
  const { sim, machine } = world
  await sim.send('t', numbered('seen', 320))
  const held = []
  for (let count = 0; count < 40; count++) {
    const [first, ...rest] = await sim.finish(
      sim.receive({ group: 'monitor', messagesMax: 8, invisibleMs: HOUR_MS }),
    )
    held.push(first)
    await world.ack(rest)
  }
  await expire(sim)
  const before = sim.broker.room.kept.total
  await world.fillTo(3)
  await expire(sim)
  expect(machine.uncutBytes(QUEUE)).toBeGreaterThan(0)
  expect(sim.broker.room.kept.total).toBe(before + machine.uncutBytes(QUEUE))
  await world.ack(held)
  await expire(sim)
  expect([machine.queue(QUEUE).gaps, machine.uncutBytes(QUEUE)]).toEqual([[{ start: 40, end: 360 }], 0])
})

test('a JMS topic subscriber counts the messages of a gap as skipped', async () => {
  const world = await AmqpWorld.start(OPTIONS)
  const { sim } = world
  await sim.finish(sim.admin.createTopic('q', 1, 1))
  const subscriber = await world.attach({ mode: 'topic' })
  await world.send(subscriber.connection, OLD)
  await sim.run(2_000, 1_000)
  await keep(sim, 'q')
  await watch(sim, { topic: 'q' })
  await world.send(subscriber.connection, numbered('seen', 20))
  await watch(sim, { topic: 'q' })
  // Each batch renews the lease of the subscriber's connection.
  for (let round = 0; round < 11; round++) {
    await sim.run(5_000, 1_000)
    await world.submit()
  }
  await world.send(subscriber.connection, NEW)
  expect(await world.scan(subscriber)).toMatchObject({ bodies: ALL, skipped: 20 })
})
