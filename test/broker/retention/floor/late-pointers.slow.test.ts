/** Retention keeps a message that entered its queue after the floor, whatever the topic, and reads no more than that takes. */
import { expect, test } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import { TOPIC_TYPE_MIXED } from '../../../../src/broker/machine/index.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { settle } from '../../../support/simulated/manual-clock.ts'
import { delayed, message, SimBroker } from '../../../support/simulated/sim-broker.ts'
import {
  type LateKind,
  numbered,
  QUEUE,
  RetentionWorld,
  SEGMENT_BYTES,
} from '../../support/retention-world.ts'

const retention = { hours: 72, bytes: 4 * SEGMENT_BYTES, awayBytes: 0 }
const TYPES = { NORMAL: 1, FIFO: 2, DELAY: 3, TRANSACTION: 4, PRIORITY: 6, MIXED: TOPIC_TYPE_MIXED }
const KINDS: readonly LateKind[] = ['delayed', 'transactional']

test.each(Object.entries(TYPES).flatMap(([name, type]) => KINDS.map((kind) => [kind, name, type] as const)))(
  'a %s message in a %s topic outlives the segment of its bytes',
  async (kind, name, topicType) => {
    const world = await RetentionWorld.start({ retention, topicType, fifo: name === 'FIFO' })
    const enqueue = await world.sendLate(kind, numbered('m', 3))
    await world.fillTo(2)
    await enqueue()
    await world.fillTo(4)
    await world.retain()
    expect(world.machine.floor).toBe(SEGMENT_BYTES)
    // The log's cache can still hold deleted bytes.
    await world.restart({ retention })
    expect(await world.consume()).toEqual(numbered('m', 3))
  },
)

test.each(KINDS)('a %s message survives a change of leader while the floor rises', async (kind) => {
  const world = await RetentionWorld.start()
  const enqueue = await world.sendLate(kind, numbered('m', 3))
  await world.fillTo(2)
  await enqueue()
  await world.fillTo(4)
  await world.restart({ retention })
  for (let step = 0; step < 5_000 && world.machine.floors.rising === 0; step++) {
    if (step % 20 === 0) world.sim.clock.advance(250)
    await settle()
  }
  expect([world.machine.floors, world.machine.movedBytes]).toEqual([
    { rising: SEGMENT_BYTES, position: 0 },
    0,
  ])
  world.sim.crash(new Prng(1))
  world.sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, retention, after: world.sim })
  await world.retain()
  expect(world.machine.floor).toBe(SEGMENT_BYTES)
  await world.restart({ retention })
  expect(await world.consume()).toEqual(numbered('m', 3))
})

test('a FIFO group gets moved messages whose pages are on the disk only', async () => {
  const world = await RetentionWorld.start({ retention, fifo: true })
  const bodies = numbered('m', 3 * QUEUE_PAGE_POINTERS)
  const enqueue = await world.sendLate('delayed', bodies)
  await world.fillTo(2)
  await enqueue()
  await world.restart({ retention })
  await world.fillTo(4)
  await world.retain()
  expect(world.machine.floor).toBeGreaterThan(0)
  await world.restart({ retention })
  expect(await world.consume()).toEqual(bodies)
})

test('a message that enters a page after retention has read that page is moved too', async () => {
  const world = await RetentionWorld.start({ retention })
  const stepTo = async (floorSegment: number): Promise<void> => {
    await world.fillTo(floorSegment + 3)
    await world.retain()
    expect(world.machine.floor).toBe(floorSegment * SEGMENT_BYTES)
  }
  const enqueueFirst = await world.sendLate('transactional', ['first'])
  await world.fillTo(2)
  const enqueueSecond = await world.sendLate('transactional', ['second'])
  await world.fillTo(3)
  await enqueueFirst()
  // The first step moves a message, and the second finds nothing left in its page.
  await stepTo(1)
  await stepTo(2)
  await enqueueSecond()
  await stepTo(3)
  await world.restart({ retention })
  expect(await world.consume()).toEqual(['first', 'second'])
})

test('no offset is left unreadable when late and other messages enter in the second of the floor', async () => {
  const world = await RetentionWorld.start({ retention })
  const dueMs = Math.ceil(world.sim.broker.now() / 1000) * 1000 + 1000
  await world.send(numbered('late', 6).map((body) => delayed('t', body, dueMs)))
  await world.sim.run(dueMs - world.sim.broker.now() + 50)
  await world.send([message('t', 'expired')])
  await world.fillTo(1)
  expect(world.sim.broker.now()).toBeLessThan(dueMs + 1000)
  await world.send([message('t', 'kept')])
  await world.fillTo(4)
  await world.retain()
  expect(world.machine.floor).toBe(SEGMENT_BYTES)
  expect(world.machine.queue(QUEUE)).toMatchObject({ minOffset: 7, nextOffset: 8 })
})

test('a step reads only the pages with a message to move, also in a MIXED topic', async () => {
  const pages = 16
  const world = await RetentionWorld.start({ topicType: TOPIC_TYPE_MIXED })
  const enqueue = await world.sendLate('delayed', ['late'])
  await world.fillTo(5)
  await enqueue()
  for (let page = 0; page < pages; page++) {
    await world.send(numbered(`${page}-`, QUEUE_PAGE_POINTERS).map((body) => message('t', body)))
  }
  const { end } = world.sim.broker.log.retained.span
  await world.restart({ retention: { ...retention, bytes: end - SEGMENT_BYTES / 2 }, countsOnlyLog: true })
  const { reader } = world.sim.broker
  let looks = 0
  for (const name of ['entry', 'cachedEntry', 'cachedPointer'] as const) {
    const look = reader[name].bind(reader)
    const counted: typeof look = (queue, offset) => {
      if (queue === QUEUE) looks++
      return look(queue, offset)
    }
    Object.assign(reader, { [name]: counted })
  }
  const looksOfStep = async (): Promise<number> => {
    const [floor, before] = [world.machine.floor, looks]
    await world.retain()
    expect(world.machine.floor).toBe(floor + SEGMENT_BYTES)
    await world.fillTo((world.sim.broker.log.retained.span.end + SEGMENT_BYTES - 5_000) / SEGMENT_BYTES)
    return looks - before
  }
  // The page is read for the move, once more to find that nothing is left in it, and then no more.
  expect(await looksOfStep()).toBeLessThan(2 * QUEUE_PAGE_POINTERS)
  expect(await looksOfStep()).toBeLessThan(2 * QUEUE_PAGE_POINTERS)
  expect(await looksOfStep()).toBeLessThan(20)
  expect(await world.sim.finish(reader.read(QUEUE, queueOffset(0)))).toBeDefined()
})
