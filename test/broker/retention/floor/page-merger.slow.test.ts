/** The memory of a member does not depend on the number of messages that were moved. */
import { expect, test } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import { LiveData } from '../../../../src/broker/retention/floor/live-data.ts'
import { MessageMover } from '../../../../src/broker/retention/floor/message-mover.ts'
import { message } from '../../../support/simulated/sim-broker.ts'
import {
  movedMessages,
  numbered,
  QUEUE,
  RetentionWorld,
  SEGMENT_BYTES,
} from '../../support/retention-world.ts'

const BODIES = numbered('m', 3 * QUEUE_PAGE_POINTERS + 5)

function send(world: RetentionWorld, bodies: readonly string[]): Promise<unknown> {
  return world.send(bodies.map((body) => message('t', body, '', world.sim.broker.storeTime())))
}

/** Compacts every segment that exists now. */
async function compact(world: RetentionWorld): Promise<void> {
  const { sim } = world
  const segments = Math.ceil(sim.broker.log.retained.span.end / SEGMENT_BYTES)
  await world.fillTo(segments)
  await sim.finish(sim.broker.retention.purge.run('fill'))
  const request = { ignoreLagging: false, target: segments * SEGMENT_BYTES }
  while ((await sim.finish(sim.broker.retention.compaction.step(request))) < request.target);
}

test('a move keeps a bounded number of rows in memory, and none at its end', async () => {
  const world = await RetentionWorld.start()
  const bodies = numbered('m', 32 * QUEUE_PAGE_POINTERS)
  for (let at = 0; at < bodies.length; at += 512) await send(world, bodies.slice(at, at + 512))
  const { log, reader } = world.sim.broker
  const { propose } = log
  let rowsMax = 0
  const counting: typeof propose = (command) => {
    rowsMax = Math.max(rowsMax, world.machine.movedCount)
    return propose(command)
  }
  Object.assign(log, { propose: counting })
  const live = new LiveData({ view: world.machine, log, reader, clock: world.sim.clock })
  const { end } = log.retained.span
  await world.sim.finish(
    new MessageMover(world.machine, log, reader, end, []).moveAll(live.messages(() => end)),
  )
  expect(rowsMax).toBeLessThan(24 * QUEUE_PAGE_POINTERS)
  expect([world.machine.movedCount, movedMessages(world.machine)]).toEqual([0, bodies.length])
})

test('a message that was compacted twice is read through its first pointer, and after a restart', async () => {
  const world = await RetentionWorld.start()
  await send(world, BODIES)
  const { reader } = world.sim.broker
  const first = await world.sim.finish(reader.pointer(QUEUE, queueOffset(0)))
  await compact(world)
  await compact(world)
  expect(await world.sim.finish(reader.read(QUEUE, queueOffset(0), first))).toBeDefined()
  await world.restart()
  expect([world.machine.movedCount, world.machine.movedBytes]).toEqual([0, world.machine.storedBytes(1)])
  expect(await world.consume()).toEqual(BODIES)
})

test('the rows of level 14 are merged after the upgrade', async () => {
  const world = await RetentionWorld.start({ oldLevel: 14 })
  await send(world, BODIES)
  const { reader } = world.sim.broker
  const items = BODIES.map(async (_, at) => {
    const offset = queueOffset(at)
    const pointer = await reader.pointer(QUEUE, offset)
    return { queue: QUEUE, offset, position: pointer.position, stored: await reader.message(pointer) }
  })
  await world.propose({ type: 'moveUp', items: await world.sim.finish(Promise.all(items)) })
  expect(world.machine.movedCount).toBe(BODIES.length)
  await world.restart()
  await world.retain()
  expect(world.machine.movedCount).toBe(0)
  expect(await world.consume()).toEqual(BODIES)
})
