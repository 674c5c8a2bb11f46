import { expect, test } from 'vitest'
import { DiskGuard } from '../../../../src/broker/retention/space/disk-guard.ts'
import { withLogDisk } from '../../../support/simulated/log-disk.ts'
import { ManualClock, QuietLogger, settle } from '../../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../../support/simulated/sim-disk.ts'

test('sends are refused while less than the reserve is free, and taken again when space returns', async () => {
  const disk = new SimDisk()
  const clock = new ManualClock()
  const logger = new QuietLogger()
  disk.capacityBytes = 10 << 20
  const guard = new DiskGuard(disk, 4 << 20, clock, logger)
  await guard.start()
  expect(guard.writeRefusal()).toBeNull()
  const ballast = await disk.open('ballast', { create: true })
  await ballast.write([new Uint8Array(7 << 20)], 0)
  clock.advance(1_000)
  await settle()
  expect(guard.writeRefusal()?.message).toContain('has 3 MiB left and keeps 4 MiB')
  expect(guard.low).toBe(true)
  await ballast.truncate(0)
  clock.advance(1_000)
  await settle()
  expect(guard.writeRefusal()).toBeNull()
  expect(logger.phrases).toEqual(['disk is nearly full'])
  guard.stop()
  expect(clock.timers).toBe(0)
})

test('members on one file system each count their share of it', async () => {
  const disk = new SimDisk()
  disk.capacityBytes = 12 << 20
  const guard = new DiskGuard(disk, 4 << 20, new ManualClock(), new QuietLogger(), 4)
  expect(await guard.currentSpace()).toMatchObject({ freeBytes: 3 << 20, totalBytes: 3 << 20 })
  expect(guard.detail).toBe(' (log.diskSharedBy gives it 1/4 of the disk)')
  expect(guard.writeRefusal()?.message).toContain('has 3 MiB left and keeps 4 MiB')
})

test('a member that is asked for its space before it has started answers with a measurement', async () => {
  const disk = new SimDisk()
  disk.capacityBytes = 1 << 20
  const guard = new DiskGuard(disk, 4 << 20, new ManualClock(), new QuietLogger())
  expect(await guard.measuredSpace()).toMatchObject({ freeBytes: 1 << 20, reserveBytes: 4 << 20 })
})

test('a guard that is stopped during a check does not check again', async () => {
  const clock = new ManualClock()
  const guard = new DiskGuard(new SimDisk(), 0, clock, new QuietLogger())
  const starting = guard.start()
  guard.stop()
  await starting
  expect(clock.timers).toBe(0)
})

test('a follower uses its last reserve only for a backlog that fits half of its free space', async () => {
  const disk = new SimDisk()
  disk.capacityBytes = 3_000
  const guard = new DiskGuard(disk, 16_000, new ManualClock(), new QuietLogger())
  await guard.start()
  expect([guard.admit(2_000, 9_000), guard.admit(1, 1)]).toEqual([true, false])
  disk.capacityBytes = 800
  await guard.currentSpace()
  expect([guard.admit(100, 401), guard.admit(100, 400)]).toEqual([false, true])
})

test('a measurement does not free the space of appends that have not reached the disk', async () => {
  const disk = new SimDisk()
  disk.capacityBytes = 13_000
  let unwrittenBytes = 0
  const guard = new DiskGuard(disk, 16_000, new ManualClock(), new QuietLogger(), 1, () => unwrittenBytes)
  await guard.start()
  expect(guard.admit(8_000, 16_000)).toBe(true)
  unwrittenBytes = 8_000
  const measuring = guard.currentSpace()
  expect(guard.admit(4_000, 8_000)).toBe(true)
  // The write ends after the file system has answered.
  unwrittenBytes = 0
  expect(await measuring).toMatchObject({ freeBytes: 1_000 })
  expect(guard.admit(4_000, 4_000)).toBe(false)
})

test.each([
  [{}, { freeBytes: 900 }, [900, 50_000, ' (the disk of log/)']],
  [{ freeBytes: 900 }, {}, [900, 9_000, ' (the disk of the data directory)']],
  [{}, { freeInodes: 63 }, [300, 50_000, ' (the disk of log/ is out of inodes: see df -i)']],
])(
  'the disk with the least room decides, and quotas use the log disk: data %j, log %j',
  async (data, log, expected) => {
    const disk = withLogDisk(
      new SimDisk(),
      { freeBytes: 8_000, totalBytes: 9_000, ...data },
      { freeBytes: 40_000, totalBytes: 50_000, ...log },
    )
    const guard = new DiskGuard(disk, 1_600, new ManualClock(), new QuietLogger())
    const { freeBytes, totalBytes } = await guard.currentSpace()
    expect([freeBytes, totalBytes, guard.detail]).toEqual(expected)
    expect([guard.low, guard.totalBytes]).toEqual([true, 50_000])
  },
)
