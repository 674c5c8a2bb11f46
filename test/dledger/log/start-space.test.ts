import { expect, test } from 'vitest'
import { segmentPath, segmentStart } from '../../../src/dledger/log/files/segment.ts'
import { keepBallast, makeRoomForLock, makeRoomForStart } from '../../../src/dledger/log/start-space.ts'
import { RetentionWorld, SEGMENT_BYTES } from '../../broker/support/retention-world.ts'
import { withLogDisk } from '../../support/simulated/log-disk.ts'

test('a start deletes the ballast only on a full disk, and then nothing else', async () => {
  const { disk, clock, logger } = (await RetentionWorld.start()).sim
  await keepBallast({ disk, clock, logger, reserveBytes: 0 }, new AbortController().signal)
  await makeRoomForLock(disk)
  disk.capacityBytes = disk.usedBytes
  await makeRoomForLock(disk)
  await makeRoomForStart({ disk, clock, logger }, () => expect.fail('the message index stays'))
  expect((await disk.space()).freeBytes).toBe(8 << 20)
})

test('without a ballast, a start deletes the indexes and an unfinished record, and no whole record', async () => {
  const world = await RetentionWorld.start()
  await world.fillTo(1)
  const { clock, logger, broker } = world.sim
  const { end } = broker.log.retained.span
  await world.sim.send('t', ['torn'.repeat(100)])
  const disk = world.sim.disk.copy()
  const file = await disk.open(segmentPath(segmentStart(end, SEGMENT_BYTES)), { create: false })
  await file.truncate((await file.size()) - 1)
  disk.capacityBytes = disk.usedBytes
  expect((await disk.list('log')).join()).toContain('.index')
  let removals = 0
  await makeRoomForStart({ disk, clock, logger }, async () => void removals++)
  expect([removals, await file.size()]).toEqual([1, end % SEGMENT_BYTES])
  expect((await disk.list('log')).join()).not.toContain('.index')
})

test.each([
  ['log', { ballast: ['ballast'], hasSegmentIndex: false, removals: 0 }],
  ['data', { ballast: ['log/ballast'], hasSegmentIndex: true, removals: 1 }],
])('a start with a full %s disk deletes nothing on the other one', async (name, expected) => {
  const world = await RetentionWorld.start()
  await world.fillTo(1)
  await world.sim.send('t', ['after the full segment'])
  expect(world.sim.disk.paths().join()).toContain('.index')
  const { clock, logger } = world.sim
  const spaceOf = (isFull: boolean) => ({ freeBytes: isFull ? 0 : 1 << 30, totalBytes: 1 << 30 })
  const disk = withLogDisk(world.sim.disk.copy(), spaceOf(false), spaceOf(false))
  await keepBallast({ disk, clock, logger, reserveBytes: 0 }, new AbortController().signal)
  withLogDisk(disk, spaceOf(name === 'data'), spaceOf(name === 'log'))
  let removals = 0
  await makeRoomForLock(disk)
  await makeRoomForStart({ disk, clock, logger }, async () => void removals++)
  const ballast = disk.paths().filter((path) => path.endsWith('ballast'))
  expect({ ballast, hasSegmentIndex: disk.paths().join().includes('.index'), removals }).toEqual(expected)
})
