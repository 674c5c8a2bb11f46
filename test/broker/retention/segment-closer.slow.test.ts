/** Under `retention.hoursMax`, the bytes of a message leave the disk of a group that never fills a segment. */
import { expect, test } from 'vitest'
import { HOUR_MS, MINUTE_MS } from '../../../src/base/units.ts'
import { CLOSED_SEGMENTS_LEVEL } from '../../../src/broker/machine/levels.ts'
import type { RetentionConfig } from '../../../src/config/config.ts'
import { restoreBackupOf, SEGMENT_BYTES, startWithTopic } from '../../support/simulated/derived-data.ts'
import {
  bodyText,
  delayed,
  message,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'

const HOURS_MAX = 10
/** The time that the manual states. */
const STATED_MS = 1.1 * HOURS_MAX * HOUR_MS
const STEP_MS = 10 * MINUTE_MS

function optionsOf(retention: Partial<RetentionConfig> = {}): SimBrokerOptions {
  return {
    tickMs: 250,
    segmentBytes: SEGMENT_BYTES,
    logLimits: { recordBytesMax: 10_000, writeBytesMax: 20_000 },
    retention: { hours: 72, hoursMax: HOURS_MAX, bytes: undefined, awayBytes: 0, ...retention },
  }
}

/** Lets time pass in steps, with a round of retention after each. */
async function pass(sim: SimBroker, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += STEP_MS) {
    sim.clock.advance(STEP_MS)
    await sim.finish(sim.broker.retention.deleteExpired(), 1)
  }
  await sim.broker.log.retained.drained()
}

async function send(sim: SimBroker, body: string): Promise<void> {
  await sim.finish(sim.broker.operations.send(message('t', body, '', sim.broker.storeTime())))
}

function segments({ disk }: SimBroker): string[] {
  return disk.paths().filter((path) => path.endsWith('.segment'))
}

function isOnDisk({ disk }: SimBroker, text: string): boolean {
  return disk.paths().some((path) => Buffer.from(disk.bytesOf(path)).includes(text))
}

test('an unconsumed message stays until hoursMax and leaves the disk in the stated time, and the log then rests', async () => {
  const sim = await startWithTopic(optionsOf())
  await sim.finish(sim.receive())
  await send(sim, 'secret')
  await pass(sim, HOURS_MAX * HOUR_MS - STEP_MS)
  expect([isOnDisk(sim, 'secret'), sim.broker.machine.queue(1)?.minOffset]).toEqual([true, 0])
  await pass(sim, STATED_MS - HOURS_MAX * HOUR_MS + STEP_MS)
  expect(isOnDisk(sim, 'secret')).toBe(false)
  await pass(sim, STATED_MS)
  const { lastIndex } = sim.log
  await pass(sim, STATED_MS)
  expect([sim.log.lastIndex, segments(sim).length]).toEqual([lastIndex, 1])
})

test('a trickle leaves in the stated time from a bounded number of segments, whose unused rest counts toward no size', async () => {
  const sim = await startWithTopic({ ...optionsOf({ bytes: 2 * SEGMENT_BYTES }), countsOnlyLog: true })
  const steps = STATED_MS / STEP_MS
  for (let step = 0; step < steps + 12; step++) {
    await send(sim, `<${step}>`)
    await pass(sim, STEP_MS)
    expect(isOnDisk(sim, `<${step + 1 - Math.round(steps)}>`)).toBe(false)
    expect(isOnDisk(sim, `<${Math.max(0, step + 2 - (HOURS_MAX * HOUR_MS) / STEP_MS)}>`)).toBe(true)
    expect(segments(sim).length).toBeLessThanOrEqual(22)
  }
  const fileBytes = segments(sim).reduce((sum, path) => sum + sim.disk.bytesOf(path).byteLength, 0)
  const { directory, retention, diskSpace } = sim.broker
  const plan = await sim.finish(retention.compaction.plan({ ignoreLagging: false }))
  const reported = (diskSpace.log?.end ?? 0) - (diskSpace.log?.start ?? 0)
  const sizes = [
    directory.parts.logBytes,
    retention.limit.logBytes,
    sim.log.integrity.bytes,
    plan.logBytes,
    reported,
  ]
  expect(new Set(sizes)).toEqual(new Set([fileBytes]))
  expect(plan.freedBytes).toBeLessThan(fileBytes)
})

test('a message that retention has copied leaves retention.hours later', async () => {
  const sim = await startWithTopic(optionsOf({ hours: 4 }))
  await sim.finish(sim.receive())
  await send(sim, 'overdue')
  await pass(sim, HOURS_MAX * HOUR_MS - STEP_MS)
  expect([isOnDisk(sim, 'overdue'), sim.log.start.span.start > 0]).toEqual([true, true])
  await pass(sim, STATED_MS - HOURS_MAX * HOUR_MS + STEP_MS + 4 * HOUR_MS)
  expect(isOnDisk(sim, 'overdue')).toBe(false)
})

test('a delayed message outlives the closed segments, and a restart and a restore read them', async () => {
  let sim = await startWithTopic(optionsOf())
  await sim.finish(sim.broker.operations.send(delayed('t', 'late', sim.clock.wall() + 12 * HOUR_MS)))
  await pass(sim, 12 * HOUR_MS + STEP_MS)
  const { logBytes } = sim.broker.directory.parts
  expect(segments(sim).length).toBeGreaterThan(1)
  await sim.broker.close()
  sim = await SimBroker.start({ ...optionsOf(), after: sim })
  expect(sim.broker.directory.parts.logBytes - logBytes).toBeLessThan(1_000)
  sim = await restoreBackupOf(sim, optionsOf())
  expect((await sim.finish(sim.receive())).map(bodyText)).toEqual(['late'])
})

test('no segment is closed without hoursMax', async () => {
  const sim = await startWithTopic(optionsOf({ hours: 1, hoursMax: undefined }))
  await send(sim, 'old')
  await pass(sim, 2 * HOUR_MS)
  expect(sim.log.end).toBeLessThan(SEGMENT_BYTES)
})

test('no segment is closed while a member of the last release may belong to the group', async () => {
  const sim = await startWithTopic({ ...optionsOf(), oldLevel: CLOSED_SEGMENTS_LEVEL - 1 })
  await send(sim, 'old')
  await pass(sim, 2 * HOUR_MS)
  expect(segments(sim)).toHaveLength(1)
  await sim.upgrade()
  await pass(sim, STEP_MS)
  expect(segments(sim)).toHaveLength(2)
})
