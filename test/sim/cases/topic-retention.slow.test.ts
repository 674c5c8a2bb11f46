/** A topic's retention outranks the size limit only if it exceeded `retention.hours` when it was set. */
import { expect, test } from 'vitest'
import { RETENTION_KINDS } from '../../../src/base/attributes/topic.ts'
import { HOUR_MS } from '../../../src/base/units.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { RetentionWorld, SEGMENT_BYTES } from '../../broker/support/retention-world.ts'
import { delayed, message, requestKey } from '../../support/simulated/sim-broker.ts'

const RETENTION = { hours: 72, bytes: 8 * SEGMENT_BYTES, awayBytes: 0 }
const LOWERED = { retention: { ...RETENTION, hours: 24 } }
const LOWER = [{ scope: 'group', name: '', key: 'retention.hours', value: 24 }] as const
let serial = 0

async function setRetention({ sim }: RetentionWorld, hours: number): Promise<void> {
  await sim.finish(sim.admin.updateTopic({ name: 't', retentionMs: hours * HOUR_MS }))
}

/** Three messages fill a segment. */
async function send(world: RetentionWorld, count: number, topic = 't'): Promise<void> {
  for (let sent = 0; sent < count; sent++)
    await world.send([message(topic, String(++serial).padEnd(SEGMENT_BYTES / 4), '', world.sim.broker.now())])
  await world.retain()
}

async function lowerOnline({ sim }: RetentionWorld): Promise<string[]> {
  const operations = new SettingsOperations(sim.broker)
  const { warnings } = await sim.finish(operations.preview(LOWER))
  await sim.finish(operations.change(requestKey(), LOWER, false))
  return warnings
}

/** The first offsets of `t` and `fill` after this many more minutes. */
async function firstOffsetsAfter(world: RetentionWorld, minutes: number): Promise<unknown[]> {
  world.sim.clock.advance(minutes * 60_000)
  await world.retain()
  return [1, 2].map((queue) => world.machine.queue(queue)?.minOffset)
}

test.each(['online', 'in the file'])(
  'retention.hours that is lowered %s refuses no send, until the retention is set again',
  async (how) => {
    const world = await RetentionWorld.start({ retention: RETENTION })
    await setRetention(world, 48)
    await send(world, 20)
    if (how === 'online')
      expect(await lowerOnline(world)).toEqual([expect.stringMatching(/while there is room.*: t$/)])
    else await world.restart(LOWERED)
    await world.retain()
    await send(world, 40)
    expect(world.sim.broker.directory.parts.logBytes).toBeLessThanOrEqual(RETENTION.bytes)
    const again = { name: 't', retentionMs: 48 * HOUR_MS }
    const [effect] = await world.sim.finish(
      new SettingsOperations(world.sim.broker).previewKeeping([], again),
    )
    expect(effect?.overrunBytes).toBeGreaterThan(0)
    await setRetention(world, 48)
    await world.retain()
    await expect(send(world, 1)).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
  },
)

test('while there is room, the topic keeps its own time and the others get the lower one', async () => {
  const world = await RetentionWorld.start({ retention: RETENTION })
  await setRetention(world, 0.2)
  await send(world, 6)
  await send(world, 6, 'fill')
  await world.restart({ retention: { ...RETENTION, hours: 0.1 } })
  expect(await firstOffsetsAfter(world, 10)).toEqual([0, 6])
  expect(await world.consume()).toHaveLength(6)
  expect(await firstOffsetsAfter(world, 2)).toEqual([6, 6])
  expect(world.machine.floor).toBe(3 * SEGMENT_BYTES)
})

test('without a size limit, the room is half of the disk', async () => {
  const world = await RetentionWorld.start({ retention: { ...RETENTION, bytes: undefined } })
  await setRetention(world, 0.2)
  await send(world, 30)
  await world.restart({ retention: { ...RETENTION, bytes: undefined, hours: 0.1 } })
  world.sim.disk.capacityBytes = 16 * SEGMENT_BYTES
  expect(await firstOffsetsAfter(world, 5)).toEqual([0, 0])
  expect(await firstOffsetsAfter(world, 2)).toEqual([6, 0])
})

test.each([
  [100, true],
  [48, false],
])(
  'after an upgrade, a retention of %i hours outranks the size limit as before: %s',
  async (hours, isKept) => {
    const world = await RetentionWorld.start({ retention: RETENTION })
    // Below format level 17, the command had no kind.
    const unchanged = { name: 't', queueCount: null, permission: null }
    await world.propose({ type: 'updateTopic', ...unchanged, retentionMs: hours * HOUR_MS })
    expect(world.machine.topic('t')?.retentionKind).toBe(RETENTION_KINDS.none)
    await send(world, 3)
    await world.retain()
    await world.retain()
    await world.restart(LOWERED)
    await send(world, 40, 'fill')
    expect(await world.consume()).toHaveLength(isKept ? 3 : 0)
  },
)

test('after an upgrade from level 14, a long retention whose messages exceed the quota refuses no send', async () => {
  const world = await RetentionWorld.start({ retention: RETENTION, oldLevel: 14 })
  await send(world, 20)
  const unchanged = { name: 't', queueCount: null, permission: null }
  await world.propose({ type: 'updateTopic', ...unchanged, retentionMs: 100 * HOUR_MS })
  await world.restart({ retention: RETENTION })
  await world.retain()
  await world.send([delayed('fill', 'later', world.sim.broker.now() + HOUR_MS)])
  await send(world, 1)
  expect(await world.consume()).toHaveLength(21)
})

test('a retention gets its kind at once, from the retention.hours of that moment', async () => {
  const world = await RetentionWorld.start({ retention: RETENTION })
  await setRetention(world, 48)
  expect(world.machine.topic('t')?.retentionKind).toBe(RETENTION_KINDS.bestEffort)
  await setRetention(world, 100)
  expect(world.machine.topic('t')?.retentionKind).toBe(RETENTION_KINDS.guaranteed)
})

test('a kind that the leader derived does not replace that of a newer retention', async () => {
  const world = await RetentionWorld.start({ retention: RETENTION })
  await setRetention(world, 100)
  const unchanged = { name: 't', queueCount: null, permission: null, retentionMs: null }
  await world.propose({ type: 'updateTopic', ...unchanged, retentionKind: RETENTION_KINDS.bestEffort })
  expect(world.machine.topic('t')?.retentionKind).toBe(RETENTION_KINDS.guaranteed)
})

test('lowering a best-effort retention refuses no send, even if it stays above retention.hours', async () => {
  const world = await RetentionWorld.start({ retention: RETENTION })
  await setRetention(world, 48)
  await send(world, 20)
  await lowerOnline(world)
  const change = { name: 't', retentionMs: 36 * HOUR_MS }
  const preview = new SettingsOperations(world.sim.broker).previewKeeping([], change)
  expect.soft(await world.sim.finish(preview)).toEqual([])
  await setRetention(world, 36)
  await world.retain()
  await send(world, 1)
})
