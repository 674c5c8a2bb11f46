/** An expired retry is kept only while its group needs it, so consumed ones leave the move budget to dead letters. */
import { expect, test } from 'vitest'
import { millis, queueOffset } from '../../../src/base/brand.ts'
import { message, requestKey } from '../../support/simulated/sim-broker.ts'
import { GROUP, numbered, RetentionWorld, SEGMENT_BYTES } from '../support/retention-world.ts'

/** The move budget is one segment. */
const retention = { hours: 72, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 }
const DEAD = 5
/** More than the budget holds. */
const RETRIES = 900
const UNCONSUMED = 2

async function requeue(
  world: RetentionWorld,
  target: 'retry' | 'topicRetry' | 'dead',
  count: number,
): Promise<void> {
  const commands = numbered(target, count).map((body) => ({
    type: 'requeue' as const,
    groupId: GROUP,
    source: { kind: 'request' as const, request: requestKey() },
    target,
    topicId: 1,
    dueMs: millis(0),
    stored: Buffer.concat(message('t', body.padEnd(120, '.')).messages),
  }))
  for (let at = 0; at < count; at += 100) await world.propose(...commands.slice(at, at + 100))
}

function sizeOf({ machine }: RetentionWorld, topic: string): number {
  const { minOffset = 0, nextOffset = 0 } = machine.queue(machine.topic(topic)?.queues[0] ?? 0) ?? {}
  return nextOffset - minOffset
}

async function expireAll(world: RetentionWorld): Promise<void> {
  await world.sim.run(2_000, 500)
  const { end } = world.sim.broker.log.retained.span
  await world.fillTo(Math.ceil(end / SEGMENT_BYTES) + 2)
  await world.restart({ retention })
  await world.retain()
  expect(world.machine.floor).toBeGreaterThan(end)
}

test('retries that a classic group has committed are not moved', async () => {
  const world = await RetentionWorld.start()
  await world.propose({ type: 'setProtocol', groupId: GROUP, isClassic: true })
  await requeue(world, 'retry', RETRIES)
  await requeue(world, 'dead', DEAD)
  const commit = { group: 'g', topic: '%RETRY%g', queueId: 0, offset: RETRIES - UNCONSUMED }
  await world.sim.finish(world.sim.broker.classic.commitOffset({ requestKey: requestKey(), ...commit }))
  await expireAll(world)
  expect([sizeOf(world, '%DLQ%g'), sizeOf(world, '%RETRY%g')]).toEqual([DEAD, UNCONSUMED])
  expect(world.sim.admin.describeGroup('g').losses.lastAtMs).toBe(0)
})

test('retries that a gRPC group has acknowledged are not moved, and one in flight is', async () => {
  const world = await RetentionWorld.start()
  await requeue(world, 'topicRetry', RETRIES)
  await requeue(world, 'dead', DEAD)
  await world.sim.finish(world.sim.receive({ messagesMax: 1, invisibleMs: 3_600_000 }))
  expect(await world.consume()).toHaveLength(RETRIES - 1)
  await expireAll(world)
  expect([sizeOf(world, '%DLQ%g'), sizeOf(world, '%RETRY%g+t')]).toEqual([DEAD, 0])
  const queue = world.machine.topic('%RETRY%g+t')?.queues[0] ?? 0
  expect(await world.sim.finish(world.sim.broker.reader.read(queue, queueOffset(0)))).toBeDefined()
  expect(world.sim.admin.describeGroup('g').losses.lastAtMs).toBe(0)
})
