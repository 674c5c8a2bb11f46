/** Kept messages under resets, late readers and new groups, on a whole broker. */
import { expect, test, vi } from 'vitest'
import { logPosition } from '../../../../src/base/brand.ts'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { MESSAGE_TYPE_FIFO } from '../../../../src/broker/machine/catalog/topics.ts'
import { SUBSCRIPTIONS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { backlogAfterDeletion } from '../../../../src/broker/subscription/backlog-owners.ts'
import { COMMAND_KINDS } from '../../../../src/broker/machine/codec/command-encode.ts'
import {
  bodyText,
  groupRequest,
  message,
  requestKey,
  type SimBroker,
  typed,
} from '../../../support/simulated/sim-broker.ts'
import { AmqpWorld } from '../../support/amqp-world.ts'
import { GROUP, numbered, QUEUE, RetentionWorld, SEGMENT_BYTES } from '../../support/retention-world.ts'

const OPTIONS = {
  segmentBytes: SEGMENT_BYTES,
  retention: { hours: 30_000 / HOUR_MS, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 },
}
/** At this level, every trim passes the messages that a group holds. */
const STRANDING = { oldLevel: SUBSCRIPTIONS_LEVEL }
let serial = 0
const large = (): string => ++serial + 'x'.repeat(SEGMENT_BYTES / 4)

/** Lets retention delete every present segment. */
async function turnOver(sim: SimBroker): Promise<void> {
  const { end } = sim.broker.log.retained.span
  await sim.finish(sim.admin.createTopic('fill', 1, 1))
  for (let count = 0; count < 14; count++) await sim.send('fill', [large()])
  await sim.run(45_000, 1_000)
  expect(sim.broker.machine.floors.position).toBeGreaterThan(end)
  expect(sim.broker.machine.faults()).toEqual([])
}

async function keeping(options = {}): Promise<RetentionWorld> {
  const world = await RetentionWorld.start({ ...OPTIONS, ...options })
  await world.sim.finish(world.sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  return world
}

const resetOf = (to: string, value = 0, group = 'g', topic = 't') => ({
  requestKey: requestKey(),
  group,
  topic,
  to,
  value,
  queueId: undefined,
})

test.each([false, true])(
  'a reset to the earliest delivers the stranded messages again (FIFO: %s)',
  async (fifo) => {
    const world = await keeping({ fifo, ...STRANDING })
    await world.consume()
    const bodies = numbered('m', 20)
    await world.sim.send('t', bodies)
    for (const messagesMax of fifo ? [1, 1] : [20])
      await world.sim.finish(world.sim.receive({ messagesMax, pollUntilMono: 0 }))
    await turnOver(world.sim)
    await world.sim.upgrade()
    expect(world.machine.heldBelowMinimum(QUEUE)).toBe(20)
    await world.sim.finish(world.sim.broker.offsetReset.reset(resetOf('earliest')))
    await turnOver(world.sim)
    const delivered = await world.consume()
    expect(fifo ? delivered : delivered.toSorted()).toEqual(fifo ? bodies : bodies.toSorted())
  },
)

/** Group `g` has acknowledged 1 of 40 messages and holds the others. Returns the bodies of those 39. */
async function holdAllButFirst(world: RetentionWorld, fifo: boolean): Promise<string[]> {
  const { sim } = world
  const bodies = numbered('m', 40)
  await world.consume()
  await sim.send('t', bodies)
  await world.ack(await sim.finish(sim.receive({ messagesMax: 1 })))
  for (const messagesMax of fifo ? [1, 1] : [20, 20])
    await sim.finish(sim.receive({ messagesMax, pollUntilMono: 0 }))
  await world.retain()
  expect(world.machine.queue(QUEUE)).toMatchObject({ released: 1, keptFrom: 40 })
  return bodies.slice(1)
}

test.each([false, true])('the next group gets what the deleted last one held (FIFO: %s)', async (fifo) => {
  const world = await keeping({ fifo })
  const { sim } = world
  const bodies = await holdAllButFirst(world, fifo)
  await turnOver(sim)
  await sim.finish(sim.admin.deleteGroup('g'))
  await turnOver(sim)
  await sim.finish(sim.admin.createGroup({ ...groupRequest('next', 'earliest', 0, 9), fifo }))
  expect(await world.consume({ group: 'next' })).toEqual(bodies)
  await turnOver(sim)
  expect(world.machine.queue(QUEUE).minOffset).toBe(40)
})

test('a trim passes one held message among consumed ones, and the preview of a deletion does not promise it', async () => {
  const world = await keeping()
  const { sim } = world
  await world.consume()
  await sim.send('t', numbered('m', 10))
  await world.ack((await sim.finish(sim.receive({ invisibleMs: HOUR_MS }))).slice(1))
  await turnOver(sim)
  const { machine } = world
  expect([machine.queue(QUEUE).minOffset, machine.heldBelowMinimum(QUEUE)]).toEqual([10, 1])
  const readers = sim.broker.retention.kept.releaseCheck().keeping.of(machine.topic('t'))
  expect(backlogAfterDeletion(machine, readers, machine.group('g')).keptForNext).toBe(0)
})

test('a held message does not keep the expired messages behind it', async () => {
  const world = await AmqpWorld.start(OPTIONS)
  const link = await world.attach({})
  await world.send(link.connection, ['held'])
  await world.drain(link)
  await world.send(link.connection, [{ body: 'waiting', ttl: 5_000 }])
  await turnOver(world.sim)
  expect(world.sim.broker.machine.balance(GROUP)).toMatchObject({ entered: 2, expired: 1 })
  expect(world.sim.broker.machine.queue(QUEUE).minOffset).toBe(2)
})

test('a reset keeps the prefetched messages of a JMS queue, whether or not a trim has passed them', async () => {
  const world = await AmqpWorld.start({ ...OPTIONS, ...STRANDING })
  const first = await world.attach({})
  const reset = () =>
    world.sim.finish(world.sim.broker.offsetReset.reset(resetOf('earliest', 0, 'JMS_QUEUE_q', 'q')))
  await world.send(first.connection, ['old'])
  await world.drain(first)
  await turnOver(world.sim)
  await world.sim.upgrade()
  const later = world.member('g/2')
  const second = await later.attach({})
  await later.send(second.connection, ['new'])
  await later.drain(second)
  await world.sim.run(12_000, 1_000)
  await reset()
  await turnOver(world.sim)
  const last = world.member('g/3')
  expect((await last.drain(await last.attach({}))).bodies).toEqual(['old', 'new'])
})

test('a reset by time chooses among the stranded messages, as its preview says', async () => {
  const world = await keeping(STRANDING)
  await world.consume()
  const { offsetReset } = world.sim.broker
  const start = world.sim.broker.now()
  await world.send([0, 1, 2, 3].map((n) => message('t', `m${n}`, '', start + n)))
  await world.sim.finish(world.sim.receive())
  await turnOver(world.sim)
  await world.sim.upgrade()
  const previews = [
    resetOf('latest'),
    resetOf('offset', 3),
    resetOf('time', start + 9),
    resetOf('time', start + 1),
  ]
  expect(await world.sim.finish(Promise.all(previews.map((one) => offsetReset.preview(one))))).toEqual(
    [4, 3, 4, 1].map((skipped) => [{ queueId: 0, offset: 4, skipped, kept: 4 - skipped }]),
  )
  expect(await world.sim.finish(offsetReset.reset(resetOf('time', start + 1)))).toEqual([
    { queueId: 0, offset: 4 },
  ])
  expect((await world.consume()).toSorted()).toEqual(['m1', 'm2', 'm3'])
})

test('a reset by time finds its place among the stranded messages of several message groups', async () => {
  const world = await keeping({ topicType: MESSAGE_TYPE_FIFO, fifo: true, ...STRANDING })
  await world.consume()
  const { sim } = world
  const start = sim.broker.now()
  const order = [0, 1, 2, 3, 4, 5, 6, 7]
  const headerOf = (n: number) => ({ messageType: MESSAGE_TYPE_FIFO, hash: BigInt(1 + (n % 2)) << 32n })
  await world.send(order.map((n) => typed('t', `m${n}`, headerOf(n), start + n)))
  for (const messagesMax of [1, 1, 1]) await sim.finish(sim.receive({ messagesMax, pollUntilMono: 0 }))
  await turnOver(sim)
  await sim.upgrade()
  expect(world.machine.heldBelowMinimum(QUEUE)).toBe(8)
  const previews = order.map((n) => sim.broker.offsetReset.preview(resetOf('time', start + n)))
  expect((await sim.finish(Promise.all(previews))).map(([{ skipped }]) => skipped)).toEqual(order)
})

test.each(['a late reader', 'a replay'])('%s of consumed history stops no sender', async (event) => {
  const world = await keeping({ retention: { ...OPTIONS.retention, hours: 72 } })
  const { sim } = world
  for (let count = 0; count < 6; count++) {
    await sim.send('t', [large()])
    await world.consume()
    await world.retain()
  }
  if (event === 'a replay') await sim.finish(sim.broker.offsetReset.reset(resetOf('earliest')))
  else await sim.finish(sim.admin.createGroup(groupRequest('debug', 'earliest', 0, 9)))
  const [first] = await sim.finish(
    sim.receive({ group: event === 'a replay' ? 'g' : 'debug', messagesMax: 1 }),
  )
  expect(first.offset).toBe(0)
  await world.retain()
  await sim.send('t', [large()])
})

test('a mark that waits for a held message costs no log entries', async () => {
  const world = await keeping({ retention: { ...OPTIONS.retention, hours: 72 } })
  await world.sim.send('t', ['held', 'consumed'])
  await world.ack((await world.sim.finish(world.sim.receive({ invisibleMs: HOUR_MS }))).slice(1))
  await world.retain()
  const propose = vi.spyOn(world.sim.broker.log, 'propose')
  await world.retain()
  expect(propose.mock.calls.map(([{ chunks }]) => chunks[0][0])).not.toContain(COMMAND_KINDS.releaseKept)
  expect(world.machine.queue(QUEUE)).toMatchObject({ released: 0, keptFrom: 2 })
})

test.each(['receives', 'pulls'])(
  'a new group that %s gets what a topic without groups kept for it',
  async (kind) => {
    const world = await RetentionWorld.start(OPTIONS)
    const { sim } = world
    await sim.send('t', ['expired'])
    await turnOver(sim)
    await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
    await sim.send('t', ['kept'])
    await turnOver(sim)
    if (kind === 'pulls')
      expect(await sim.finish(sim.broker.classic.startOffset('new', { topic: 't', queueId: 0 }))).toBe(1)
    else
      expect((await sim.finish(sim.receive({ group: 'new', pollUntilMono: 0 }))).map(bodyText)).toEqual([
        'kept',
      ])
  },
)

test('kept messages whose time to live ends count as expired, in flight or not, and let the floor pass', async () => {
  const world = await AmqpWorld.start(OPTIONS)
  const link = await world.attach({})
  await world.send(link.connection, [{ body: 'dead on arrival', ttl: 1 }])
  await world.sim.run(1_000)
  await world.send(link.connection, [{ body: 'held', ttl: 5_000 }])
  expect((await world.drain(link)).bodies).toEqual(['held'])
  await world.send(link.connection, [{ body: 'waiting', ttl: 5_000 }, 'lasting'])
  await turnOver(world.sim)
  const { machine } = world.sim.broker
  expect(machine.balance(GROUP)).toMatchObject({ entered: 4, waiting: 1, expired: 3 })
  expect(machine.losses().size).toBe(0)
})

test('kept messages that cannot be read count as lost, and not as expired', async () => {
  const world = await keeping({ retention: { ...OPTIONS.retention, hours: 72, bytes: undefined } })
  await world.consume()
  await world.sim.send('t', ['a', 'b'])
  await world.fillTo(1)
  const position = logPosition(SEGMENT_BYTES)
  await world.propose({ type: 'floor', rising: position, position })
  await world.sim.send('t', ['readable'])
  const { kept } = world.sim.broker.retention
  expect(await world.sim.finish(kept.trimLimit(kept.keepers().get(1), world.machine.queue(QUEUE)))).toEqual({
    queue: QUEUE,
    minOffset: 2,
    ended: { from: 0, reason: 'lost' },
  })
})
