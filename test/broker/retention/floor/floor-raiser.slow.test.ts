/** Retention on a disk that cannot hold a second copy of the live data. */
import { expect, test } from 'vitest'
import { logPosition } from '../../../../src/base/brand.ts'
import { delayed, LONG_TICKS, message } from '../../../support/simulated/sim-broker.ts'
import { numbered, RetentionWorld, SEGMENT_BYTES } from '../../support/retention-world.ts'

const RESERVE_BYTES = 2 * SEGMENT_BYTES
const SEGMENTS = 8
const OPTIONS = { ...LONG_TICKS, diskReserveBytes: RESERVE_BYTES }
const LOWERED = { ...OPTIONS, retention: { hours: 72, bytes: 8 * SEGMENT_BYTES, awayBytes: 0 } }
const HOUR_MS = 3_600_000

async function fillTo({ sim }: RetentionWorld, segment: number): Promise<void> {
  const { retained } = sim.broker.log
  while (retained.span.end < segment * SEGMENT_BYTES)
    await sim.send('fill', [String(retained.span.end).padEnd(20_000)])
}

/** Lets `store` fill a third of each of the oldest segments, and adds as many segments again. Returns the bodies. */
async function populate(
  world: RetentionWorld,
  store: (bodies: string[]) => Promise<unknown>,
): Promise<string[]> {
  const all: string[] = []
  for (let segment = 1; segment <= SEGMENTS; segment++) {
    const bodies = numbered(`${segment}.`, 4).map((body) => body.padEnd(10_000, '.'))
    await store(bodies)
    all.push(...bodies)
    await fillTo(world, segment)
  }
  await fillTo(world, 2 * SEGMENTS)
  return all
}

async function withTimers(): Promise<RetentionWorld> {
  const world = await RetentionWorld.start(OPTIONS)
  const dueMs = world.sim.broker.now() + HOUR_MS
  await populate(world, (bodies) => world.send(bodies.map((body) => delayed('t', body, dueMs))))
  await world.restart(LOWERED)
  return world
}

function leaveFree({ sim: { disk } }: RetentionWorld, bytes: number): void {
  disk.capacityBytes = disk.usedBytes + bytes
}

function expectFreed({ machine, sim }: RetentionWorld): void {
  expect(sim.broker.log.retained.span.start).toBeGreaterThanOrEqual(SEGMENTS * SEGMENT_BYTES)
  expect([sim.broker.groupSpace.hasSpace, machine.faults()]).toEqual([true, []])
}

test('a lower retention frees a full disk although the live data exceeds the reserve', async () => {
  const world = await withTimers()
  leaveFree(world, RESERVE_BYTES - 1)
  await world.retain()
  expectFreed(world)
  expect(world.machine.timers.count).toBe(4 * SEGMENTS)
})

test('a step whose copies do not fit copies nothing, names the disk, and leaves room for a purge', async () => {
  const world = await withTimers()
  const { sim } = world
  leaveFree(world, 40_000)
  const { end } = sim.broker.log.retained.span
  await expect(sim.finish(sim.broker.retention.deleteExpired())).rejects.toThrow('member 1 needs 1 MiB more')
  expect(sim.broker.log.retained.span.end - end).toBeLessThan(10_000)
  await sim.finish(sim.broker.retention.purge.run('t'))
  await sim.finish(sim.broker.retention.deleteExpired())
  expect(world.machine.floor).toBeGreaterThanOrEqual(SEGMENTS * SEGMENT_BYTES)
})

test('a rising floor far above the floor is reached in steps, which keep the messages in flight', async () => {
  const world = await RetentionWorld.start(OPTIONS)
  const bodies = await populate(world, (some) => world.sim.send('t', some))
  const held = await world.sim.finish(world.sim.receive({ messagesMax: 32, invisibleMs: 60_000 }))
  expect(held).toHaveLength(bodies.length)
  leaveFree(world, RESERVE_BYTES - 1)
  await world.propose({
    type: 'floor',
    rising: logPosition(SEGMENTS * SEGMENT_BYTES),
    position: logPosition(0),
  })
  await world.retain()
  expectFreed(world)
  await world.restart(OPTIONS)
  await world.sim.run(60_000, 1_000)
  expect((await world.consume()).toSorted()).toEqual(bodies)
})

test('the messages of a quiet group expire although the floor cannot rise', async () => {
  const { sim, machine } = await RetentionWorld.start({
    ...LONG_TICKS,
    retention: { hours: 0.01, bytes: undefined, awayBytes: 0 },
  })
  await sim.send('t', numbered('old', 3))
  await sim.run(25_000, 1_000)
  await sim.send('t', ['young'])
  await sim.run(25_000, 1_000)
  expect([machine.queue(1)?.minOffset, machine.floor]).toEqual([3, 0])
  await sim.run(25_000, 1_000)
  expect(machine.queue(1)?.minOffset).toBe(4)
})

test('a lower retention frees a full disk that holds mostly the copies of a compaction', async () => {
  const world = await RetentionWorld.start(OPTIONS)
  const { sim } = world
  await fillTo(world, SEGMENTS)
  const request = { ignoreLagging: true, target: SEGMENTS * SEGMENT_BYTES }
  while ((await sim.finish(sim.broker.retention.compaction.step(request))) < request.target);
  await world.restart({ ...OPTIONS, retention: { ...LOWERED.retention, bytes: 4 * SEGMENT_BYTES } })
  // While there is space the copies stay, because version 0.2 wrote any amount of them.
  await world.retain()
  expect(world.sim.broker.machine.floor).toBe(request.target)
  leaveFree(world, RESERVE_BYTES - 1)
  await world.retain()
  await world.retain()
  const { start, end } = world.sim.broker.log.retained.span
  expect(end - start).toBeLessThanOrEqual(4 * SEGMENT_BYTES)
  expectFreed(world)
})

test.each(['floor', 'compact'] as const)(
  'a lower retention frees a full disk on which an unfinished %s command has no room for its copies',
  async (type) => {
    const world = await RetentionWorld.start(OPTIONS)
    const bodies = numbered('late', 6).map((body) => body.padEnd(10_000))
    const enqueue = await world.sendLate('delayed', bodies)
    await fillTo(world, 2)
    await enqueue()
    await world.sim.run(2_000, 1_000)
    await fillTo(world, 2 * SEGMENTS)
    await world.restart(LOWERED)
    const rising = logPosition(SEGMENT_BYTES)
    await world.propose(
      type === 'floor' ? { type, rising, position: logPosition(0) } : { type, position: rising },
    )
    world.sim.disk.hasSparseFiles = true
    leaveFree(world, 50_000)
    await world.retain()
    await world.retain()
    expectFreed(world)
  },
)

test('a compaction stops before its copies would make retention delete messages', async () => {
  const world = await RetentionWorld.start({
    ...OPTIONS,
    segmentBytes: 4 * SEGMENT_BYTES,
    retention: { ...LOWERED.retention, bytes: 32 * SEGMENT_BYTES },
  })
  const { sim, machine } = world
  const { retention, log } = sim.broker
  const request = { ignoreLagging: true }
  const limits: string[] = []
  for (const round of ['first', 'second']) {
    for (const body of numbered(round, 54))
      await world.send([message('t', body.padEnd(40_000), '', sim.broker.storeTime())])
    await fillTo(world, log.retained.span.end / SEGMENT_BYTES + 8)
    await sim.finish(retention.purge.run('fill'))
    await sim.finish(retention.deleteExpired())
    expect(machine.queue(1)?.minOffset).toBe(0)
    const { target, limit } = await sim.finish(retention.compaction.plan(request))
    limits.push(limit)
    while ((await sim.finish(retention.compaction.step({ ...request, target }))) < target);
  }
  await world.retain()
  expect([machine.queue(1)?.minOffset, limits]).toEqual([0, ['newestSegment', 'retentionSize']])
  const compactAll = async (): Promise<void> => {
    for (;;) await sim.finish(retention.compaction.step({ ...request, target: Infinity }))
  }
  await expect(compactAll()).rejects.toThrow('retention.bytes')
  await world.retain()
  expect(machine.queue(1)?.minOffset).toBe(0)
})
