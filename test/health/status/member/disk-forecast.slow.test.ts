import { expect, test, vi } from 'vitest'
import {
  DiskForecaster,
  type LogOutlook,
  timeUntilFull,
} from '../../../../src/health/status/member/disk-forecast.ts'
import { CONFIG_DEFAULTS } from '../../../../src/config/config.ts'
import { exposition } from '../../../../src/observe/prometheus.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { withLogDisk } from '../../../support/simulated/log-disk.ts'
import { LONG_TICKS, SimBroker } from '../../../support/simulated/sim-broker.ts'

/** A log at its steady size: 1,000 ms of 1 byte per ms. */
const STEADY: LogOutlook = {
  roomBytes: 100,
  logBytes: 1_000,
  segmentBytes: 0,
  bytesPerMs: 1,
  ageMs: 1_000,
  retentionMs: 1_000,
  retentionBytes: undefined,
}

test.each<[string, Partial<LogOutlook>, number]>([
  ['at its steady size', {}, Infinity],
  ['that is idle', { bytesPerMs: 0 }, Infinity],
  ['whose steady size fits', { logBytes: 950, ageMs: 950 }, Infinity],
  ['too young to expire', { logBytes: 500, ageMs: 500 }, 100],
  ['whose rate rose a little', { bytesPerMs: 1.0625 }, Infinity],
  ['whose rate rose by a quarter', { bytesPerMs: 1.25 }, 400],
  ['that retention.bytes caps', { bytesPerMs: 9, retentionBytes: 1_050 }, Infinity],
  ['whose retention.bytes exceeds the disk', { bytesPerMs: 2, retentionBytes: 2_000 }, 100],
  ['with no room for one more segment', { segmentBytes: 200 }, 100],
  ['on a full disk', { roomBytes: -1, bytesPerMs: 0 }, 0],
])('the time until full of a log %s', (_, change, ms) => {
  expect(timeUntilFull({ ...STEADY, ...change })).toBe(ms)
})

test('a member warns once it knows that its disk fills soon, until retention prevents that', async () => {
  const sim = await SimBroker.start({ segmentBytes: 1 << 17 })
  const { broker, clock } = sim
  const roomBytes = 1_000_000
  const { reserveBytes } = broker.diskGuard.space
  sim.disk.space = async () => ({ freeBytes: reserveBytes + roomBytes, totalBytes: 2 ** 40 })
  let retention = CONFIG_DEFAULTS.retention
  const logged: string[] = []
  const ignore = (): void => undefined
  const warn = (_: object, phrase: string): void => void logged.push(phrase)
  const logger = { debug: ignore, info: ignore, warn, error: ignore, child: () => logger }
  const forecaster = new DiskForecaster({ broker, retention: () => retention, clock, logger })
  forecaster.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  const write = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left -= 10) {
      await sim.send('t', [`${clock.mono()}`.padEnd(10_000, '.')])
      await sim.run(10_000, 1_000)
    }
  }
  await write(60)
  expect([forecaster.forecast, forecaster.warnings()]).toEqual([undefined, []])
  await write(120)
  const { writtenBytesPerSecond = 0, fullInMs = 0 } = forecaster.forecast ?? {}
  expect(writtenBytesPerSecond / 1_000).toBeCloseTo(1, 0)
  expect(fullInMs / 1000).toBeCloseTo(roomBytes / writtenBytesPerSecond, 0)
  expect(forecaster.warnings()).toEqual([expect.stringContaining('full within 6 hours')])
  expect(logged).toEqual(['the disk will be full soon'])
  // An index of the log's size halves the time.
  sim.disk.fileSizes = async (folder) =>
    folder === 'index' ? [{ name: 'run', bytes: broker.directory.parts.logBytes, identity: 'run' }] : []
  await broker.directory.measure()
  expect((forecaster.forecast?.fullInMs ?? 0) / fullInMs).toBeCloseTo(0.5, 2)
  // An index on another disk takes no room from the log, but can fill that disk first.
  const spaceOf = (bytes: number) => ({ freeBytes: reserveBytes + bytes, totalBytes: 2 ** 40 })
  for (const [dataBytes, share] of [
    [roomBytes / 4, 0.25],
    [9 * roomBytes, 1],
  ] as const) {
    withLogDisk(sim.disk, spaceOf(dataBytes), spaceOf(roomBytes))
    await broker.diskGuard.currentSpace()
    expect((forecaster.forecast?.fullInMs ?? 0) / fullInMs).toBeCloseTo(share, 2)
  }
  retention = { ...retention, bytes: 500_000 }
  expect(forecaster.warnings()).toEqual([])
  expect(await exposition(forecaster.metrics(), {})).toMatch(/until_full_seconds\S* \+Inf$/m)
})

test("retention.bytes does not cap a log whose compaction's copies take it beyond the disk", async () => {
  const sim = await SimBroker.start({ segmentBytes: 1 << 17 })
  const { broker, clock } = sim
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  const write = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      await sim.send('t', [`${clock.mono()}`.padEnd(10_000, '.')])
      await sim.run(10_000, 1_000)
    }
  }
  await write(15)
  await sim.finish(broker.retention.compaction.step({ ignoreLagging: false, target: 1 }))
  const retention = { ...CONFIG_DEFAULTS.retention, bytes: 500_000 }
  const forecaster = new DiskForecaster({
    broker,
    retention: () => retention,
    clock,
    logger: new QuietLogger(),
  })
  forecaster.start()
  await write(15)
  const { start, end } = broker.log.retained.span
  const freeBytes = broker.diskGuard.space.reserveBytes + 550_000 - (end - start)
  sim.disk.space = async () => ({ freeBytes, totalBytes: 2 ** 40 })
  await sim.run(2_000, 1_000)
  expect(forecaster.warnings()).toEqual([expect.stringContaining('full within 6 hours')])
})

test.each([
  ['deletes', false, []],
  ['holds for a reader', true, [expect.stringContaining('full within 6 hours')]],
])('the forecast of a log whose expired segments retention %s', async (_, hasReader, warnings) => {
  const retention = { ...CONFIG_DEFAULTS.retention, hours: 1 / 60, awayBytes: 0 }
  const sim = await SimBroker.start({ ...LONG_TICKS, segmentBytes: 1 << 17, retention })
  const { broker, clock } = sim
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  if (hasReader) await sim.finish(broker.names.declare('g', broker.machine.topic('t'), {}))
  const freeBytes = 2 * broker.diskGuard.space.reserveBytes + 1_000_000
  sim.disk.space = async () => ({ freeBytes, totalBytes: 2 * freeBytes })
  vi.spyOn(broker.diskGuard, 'fileSystems', 'get').mockReturnValue([
    { folders: ['log'], freeBytes: broker.diskGuard.space.reserveBytes + 1_000_000 },
  ])
  const forecaster = new DiskForecaster({
    broker,
    retention: () => retention,
    clock,
    logger: new QuietLogger(),
  })
  forecaster.start()
  for (let round = 0; round < 24; round++) {
    await sim.send('t', [`${round}`.padEnd(40_000, '.')])
    await sim.run(20_000, 5_000)
  }
  expect([broker.machine.floor === 0, forecaster.warnings()]).toEqual([hasReader, warnings])
})
