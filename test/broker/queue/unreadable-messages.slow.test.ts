/**
 * Versions before level 9 could pass the floor over the bytes of queued messages. Every reader skips those, the loss is
 * counted, logged and reported, and a data directory in that state recovers.
 */
import { describe, expect, test } from 'vitest'
import { logPosition, queueOffset } from '../../../src/base/brand.ts'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import { bodyText, message, requestKey, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'
import {
  GROUP,
  numbered,
  QUEUE,
  RetentionWorld,
  type RetentionWorldOptions,
  SEGMENT_BYTES,
} from '../support/retention-world.ts'

const BY_SIZE = { retention: { hours: 72, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 } }
const LOST = 'a message is lost: its bytes are below the retention floor'
const READABLE = ['before', 'after']

/** At level 8, the queue holds `before`, three messages with bytes in the first segment, and `after`. */
async function start(options: RetentionWorldOptions = {}): Promise<RetentionWorld> {
  const world = await RetentionWorld.start({ ...options, oldLevel: 8 })
  const enqueue = await world.sendLate('delayed', numbered('lost', 3))
  await world.fillTo(1)
  await world.send([message('t', 'before')])
  await enqueue()
  await world.send([message('t', 'after')])
  return world
}

/** Passes the floor over the first segment without moving anything, and restarts. */
async function damage(world: RetentionWorld, next: SimBrokerOptions = {}): Promise<void> {
  const position = logPosition(SEGMENT_BYTES)
  await world.propose({ type: 'floor', rising: position, position })
  await world.restart(next)
  await world.sim.run(3_000, 500)
  expect(world.sim.broker.log.retained.span.start).toBe(position)
}

function expectReported({ sim }: RetentionWorld, count = 3): void {
  expect(sim.broker.unreadable.count).toBe(count)
  const { problems, warnings } = sim.broker.unreadable
  const report = [expect.stringContaining(`started: ${count};`)]
  expect({ problems, warnings }).toEqual({ problems: report, warnings: [] })
  expect(sim.logger.phrases).toContain(LOST)
}

test.each([
  ['without a filter', false, parseFilter('tag', '*')],
  ['with an SQL filter', false, parseFilter('sql', 'colour IS NULL')],
  ['in order', true, parseFilter('tag', '*')],
  ['in order with an SQL filter', true, parseFilter('sql', 'colour IS NULL')],
])('a group that receives %s gets everything else, and holds nothing', async (_, fifo, filter) => {
  const world = await start({ fifo })
  await damage(world)
  expect(await world.consume({ filter, messagesMax: 2 })).toEqual(READABLE)
  expect(world.machine.consumer(GROUP, QUEUE)).toMatchObject({ committed: 5, inFlight: 0, parked: 0 })
  expect(world.sim.admin.describeGroup('g').losses.unacknowledged).toBe(3)
  expectReported(world)
})

test('pulls of both protocols skip them, and each message counts once', async () => {
  const world = await start()
  await damage(world)
  expect([await world.pull('grpc'), await world.pull('classic')]).toEqual([
    [0, 4],
    [0, 4],
  ])
  expectReported(world)
})

test('a forward counts them as missed and goes on', async () => {
  const world = await start()
  await damage(world)
  await world.propose({ type: 'createTopic', name: 'copy', messageType: 1, queueCount: 1 })
  await world.propose({ type: 'startForward', from: 1, to: 3, start: 'earliest' })
  await world.sim.run(500)
  expect([...world.machine.forwards()]).toMatchObject([{ forwarded: 2, missed: 3 }])
  expectReported(world)
})

test('retention finds them without any consumer', async () => {
  const world = await RetentionWorld.start()
  const enqueue = await world.sendLate('delayed', numbered('lost', 3))
  await world.fillTo(2)
  await enqueue()
  await damage(world, BY_SIZE)
  await world.fillTo(3)
  await world.retain()
  expect(world.machine.floor).toBe(2 * SEGMENT_BYTES)
  expectReported(world)
})

test('the leader finds them although the floor stands still', async () => {
  const world = await start()
  await damage(world)
  await world.retain()
  expect(world.machine.floor).toBe(SEGMENT_BYTES)
  expectReported(world)
})

test('they are a problem for ten minutes after the latest new one, and then a warning', async () => {
  const world = await start()
  await damage(world)
  await world.retain()
  const { unreadable } = world.sim.broker
  const after = async (minutes: number): Promise<number[]> => {
    await world.sim.run(minutes * 60_000, 10_000)
    return [unreadable.problems.length, unreadable.warnings.length]
  }
  expect(await after(5)).toEqual([1, 0])
  unreadable.add(QUEUE, queueOffset(100))
  expect(await after(9)).toEqual([1, 0])
  await world.pull('grpc')
  expect(await after(1)).toEqual([0, 1])
})

test('a redrive skips unreadable dead letters and counts them', async () => {
  const world = await start({ attemptsMax: 1 })
  await world.sim.upgrade()
  await world.sim.finish(world.sim.receive({ invisibleMs: 1_000 }))
  await world.sim.run(2_000, 100)
  await damage(world)
  const { deadLetters } = world.sim.broker
  const until = await world.sim.finish(deadLetters.planRedrive('g', 100))
  expect(await world.sim.finish(deadLetters.redrive({ group: 'g', to: 't', until }))).toEqual({
    moved: 2,
    reason: '',
  })
  expect(await world.consume()).toEqual(READABLE)
  expect(world.sim.admin.describeGroup('g').losses.deadLetters).toBe(3)
  expectReported(world)
})

describe('a directory with claims on deleted bytes recovers', () => {
  /** The group holds all five messages. */
  async function holding(options: RetentionWorldOptions, invisibleMs: number) {
    const world = await start(options)
    await world.sim.upgrade()
    const held = await world.sim.finish(world.sim.receive({ invisibleMs }))
    expect(held).toHaveLength(5)
    return { world, held }
  }

  test('when retention was stuck on moving them', async () => {
    const { world, held } = await holding({}, 3_600_000)
    await world.fillTo(4)
    // The round that failed had announced the next floor and trimmed the queue.
    const [position, rising] = [logPosition(SEGMENT_BYTES), logPosition(2 * SEGMENT_BYTES)]
    await world.propose({ type: 'floor', rising: position, position })
    await world.propose({ type: 'trim', queues: [{ queue: QUEUE, minOffset: queueOffset(5) }] })
    world.sim.broker.retention.stop()
    await world.propose({ type: 'floor', rising, position })
    await world.restart(BY_SIZE)
    await world.retain()
    await world.retain()
    expect(world.machine.floor).toBe(3 * SEGMENT_BYTES)
    expect(world.sim.broker.retention.health.failuresTotal).toBe(0)
    expect(world.sim.admin.describeGroup('g').losses.unacknowledged).toBe(3)
    const kept = held.filter(({ offset }) => world.machine.claimAt(GROUP, QUEUE, offset) !== undefined)
    expect(kept.map(bodyText)).toEqual(READABLE)
    expectReported(world)
  })

  test.each([false, true])('when they have used all attempts (FIFO: %s)', async (fifo) => {
    const { world, held } = await holding({ fifo, attemptsMax: 1 }, 20_000)
    await world.ack(held.slice(0, 1))
    await damage(world)
    expect(world.machine.claimAt(GROUP, QUEUE, queueOffset(1))).toBeDefined()
    await world.sim.run(30_000, 500)
    await world.send([message('t', 'new')])
    expect(await world.consume()).toContain('new')
    expect(world.machine.inFlightInAll).toBe(0)
    expect(world.sim.admin.describeGroup('g').losses.unacknowledged).toBe(3)
  })

  test('when their receiver gives one up', async () => {
    const { world, held } = await holding({}, 3_600_000)
    await damage(world)
    const request = { requestKey: requestKey(), clientId: 'client', group: 'g', topic: 't', messageId: '' }
    expect(
      await world.sim.finish(world.sim.broker.deadLetters.forward({ ...request, receipt: held[1]?.receipt })),
    ).toBe(true)
    expect(world.machine.inFlightInAll).toBe(4)
    expect(world.sim.admin.describeGroup('g').losses.unacknowledged).toBe(1)
  })

  test('when classic consumers take the group over', async () => {
    const { world } = await holding({}, 3_600_000)
    await damage(world)
    await world.propose({ type: 'setProtocol', groupId: GROUP, isClassic: true })
    await world.sim.run(5_000, 250)
    expect(world.machine.inFlightInAll).toBe(0)
    expect(world.sim.admin.describeGroup('g').losses.unacknowledged).toBe(3)
  })
})
