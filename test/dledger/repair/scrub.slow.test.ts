/** The scrub: a whole pass in a period, at a bounded rate, with what is damaged repaired and told. */
import { expect, test } from 'vitest'
import { InvariantError } from '../../../src/base/assert.ts'
import { type LogIndex, logIndex } from '../../../src/base/brand.ts'
import { SCRUB_BYTES_PER_SECOND_MAX } from '../../../src/base/limits.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import { type CheckedRecords, Scrub, type ScrubbedLog } from '../../../src/dledger/repair/scrub.ts'
import { SCRUB_PATH, ScrubFile } from '../../../src/dledger/repair/scrub-file.ts'
import { append, bodyOf, openLog, segmentsOf } from '../../support/simulated/log-harness.ts'
import { openRepairing, serveOf, sourceOf } from '../../support/simulated/log-peers.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

const PERIOD_MS = 100_000
const RECORD_BYTES = 100_000

/** A log that holds the equal records `floor + 1` to `records`. Remembers when what was read. */
class CountedLog implements ScrubbedLog {
  readonly read: { readonly at: number; readonly index: number }[] = []
  records: number
  floor = 0
  readonly #clock: ManualClock

  constructor(records: number, clock: ManualClock) {
    this.records = records
    this.#clock = clock
  }

  get bytes(): number {
    return (this.records - this.floor) * RECORD_BYTES
  }

  bytesBefore(index: LogIndex): number {
    return Math.max(0, Math.min(index - 1, this.records) - this.floor) * RECORD_BYTES
  }

  async check(from: LogIndex, bytesMax: number): Promise<CheckedRecords | null> {
    await Promise.resolve()
    const first = Math.max(from, this.floor + 1)
    if (first > this.records) return null
    const count = Math.min(Math.max(1, Math.floor(bytesMax / RECORD_BYTES)), this.records - first + 1)
    for (let at = 0; at < count; at++) this.read.push({ at: this.#clock.mono(), index: first + at })
    return { next: logIndex(first + count), bytes: count * RECORD_BYTES, intact: true }
  }
}

async function run(clock: ManualClock, ms: number, stepMs = 500): Promise<void> {
  for (let passed = 0; passed < ms; passed += stepMs) {
    clock.advance(stepMs)
    for (let i = 0; i < 4; i++) await settle()
  }
}

test('a pass reads every record once in its period, evenly, and the next one begins anew', async () => {
  const clock = new ManualClock()
  const log = new CountedLog(200, clock)
  const scrub = new Scrub({
    log,
    file: new ScrubFile(new SimDisk()),
    periodMs: PERIOD_MS,
    clock,
    logger: new QuietLogger(),
  })
  const stop = new AbortController()
  const running = scrub.run(stop.signal)
  await run(clock, PERIOD_MS / 2)
  expect(log.read.length).toBeGreaterThan(90)
  expect(log.read.length).toBeLessThan(110)
  expect(scrub.state).toMatchObject({ passes: 0, bytes: log.read.length * RECORD_BYTES })
  await run(clock, PERIOD_MS / 2 + 2_000)
  expect(scrub.state.passes).toBe(1)
  expect(log.read.slice(0, 200).map(({ index }) => index)).toEqual(
    Array.from({ length: 200 }, (_, n) => n + 1),
  )
  await run(clock, PERIOD_MS + 2_000)
  expect(scrub.state.passes).toBe(2)
  stop.abort()
  await run(clock, 2_000)
  await running
})

test('never reads faster than its bound, even when the period is too short for the log', async () => {
  const clock = new ManualClock()
  const log = new CountedLog(5_000, clock)
  const scrub = new Scrub({
    log,
    file: new ScrubFile(new SimDisk()),
    periodMs: 1,
    clock,
    logger: new QuietLogger(),
  })
  const stop = new AbortController()
  const running = scrub.run(stop.signal)
  await run(clock, 10_000, 2)
  const bytes = log.read.length * RECORD_BYTES
  expect(bytes).toBeGreaterThan(5 * SCRUB_BYTES_PER_SECOND_MAX)
  expect(bytes).toBeLessThanOrEqual(10.5 * SCRUB_BYTES_PER_SECOND_MAX)
  stop.abort()
  await run(clock, 2_000)
  await running
})

test('a log that grows while it is scrubbed is read to its end of then', async () => {
  const clock = new ManualClock()
  const log = new CountedLog(10, clock)
  const scrub = new Scrub({
    log,
    file: new ScrubFile(new SimDisk()),
    periodMs: PERIOD_MS,
    clock,
    logger: new QuietLogger(),
  })
  const stop = new AbortController()
  const running = scrub.run(stop.signal)
  await run(clock, PERIOD_MS - 5_000)
  log.records = 60
  await run(clock, 25_000)
  expect(scrub.state.passes).toBe(1)
  expect(log.read.length).toBeGreaterThanOrEqual(60)
  stop.abort()
  await run(clock, 2_000)
  await running
})

/** Runs a scrub with this disk for so long and stops it. `each` is called every second. */
async function live(
  disk: SimDisk,
  log: CountedLog,
  clock: ManualClock,
  ms: number,
  each: () => void = () => undefined,
): Promise<Scrub> {
  const file = new ScrubFile(disk)
  const scrub = new Scrub({ log, file, periodMs: PERIOD_MS, clock, logger: new QuietLogger() })
  const stop = new AbortController()
  const running = scrub.run(stop.signal)
  for (let passed = 0; passed < ms; passed += 1_000) {
    each()
    await run(clock, 1_000, 50)
  }
  stop.abort()
  await run(clock, 1_000)
  await running
  return scrub
}

test('a member that is started again and again before a pass ends goes on where it was', async () => {
  const [clock, disk] = [new ManualClock(), new SimDisk()]
  const log = new CountedLog(200, clock)
  let passes = 0
  for (let life = 0; life < 6; life++) passes += (await live(disk, log, clock, PERIOD_MS / 5)).state.passes
  expect(passes).toBe(1)
  const once = Array.from({ length: 200 }, (_, n) => n + 1)
  expect(log.read.slice(0, 200).map(({ index }) => index)).toEqual(once)
})

test('a place that was lost or is damaged begins the pass anew', async () => {
  const [clock, disk] = [new ManualClock(), new SimDisk()]
  const log = new CountedLog(200, clock)
  await live(disk, log, clock, PERIOD_MS / 2)
  disk.edit(SCRUB_PATH, (bytes) => bytes.fill(7, 20, 30))
  const { length } = log.read
  const scrub = await live(disk, log, clock, PERIOD_MS / 4)
  expect(log.read[length]?.index).toBe(1)
  expect(scrub.state).toMatchObject({ passes: 0, bytes: (log.read.length - length) * RECORD_BYTES })
})

test('a log that is written steadily loses no record unread, however fast its floor moves', async () => {
  const clock = new ManualClock()
  const log = new CountedLog(200, clock)
  // Everything is replaced in a third of the period.
  const perSecond = (3 * 200) / (PERIOD_MS / 1_000)
  const unread: number[] = []
  const read = new Set<number>()
  let looked = 0
  await live(new SimDisk(), log, clock, 2 * PERIOD_MS, () => {
    for (; looked < log.read.length; looked++) read.add(log.read[looked]?.index ?? 0)
    for (let n = 0; n < perSecond; n++) {
      log.records++
      log.floor++
      if (!read.has(log.floor)) unread.push(log.floor)
    }
  })
  expect(log.floor).toBeGreaterThan(1_000)
  // The first pass begins with a whole log.
  expect(unread.filter((index) => index > 200)).toEqual([])
})

async function damagedPair(): Promise<{ disk: SimDisk; intact: unknown; log: LogStore }> {
  const disk = new SimDisk()
  const made = await openLog(disk, { create: true })
  for (let i = 0; i < 12; i++) await append(made, 1, [bodyOf(`m${i}`, 800)])
  await made.close()
  const peer = await openLog(disk.copy())
  const log = await openRepairing(disk, sourceOf(serveOf(peer)))
  log.integrity.knowCommitted(() => log.lastIndex)
  const intact = segmentsOf(disk)
  for (const [path] of segmentsOf(disk)) {
    disk.edit(path, (bytes) => {
      for (let at = 70; at < bytes.byteLength; at += 864) bytes[at] = (bytes[at] ?? 0) ^ 1
      return bytes
    })
  }
  return { disk, intact, log }
}

async function scrubOnce(log: LogStore): Promise<QuietLogger> {
  const clock = new ManualClock()
  const logger = new QuietLogger()
  const scrub = new Scrub({
    log: log.integrity,
    file: new ScrubFile(new SimDisk()),
    periodMs: 1_000,
    clock,
    logger,
  })
  const stop = new AbortController()
  const running = scrub.run(stop.signal)
  for (let i = 0; i < 100 && scrub.state.passes === 0; i++) {
    clock.advance(100)
    for (let turn = 0; turn < 40; turn++) await settle()
  }
  stop.abort()
  clock.advance(10_000)
  await running
  expect(scrub.state.passes).toBe(1)
  return logger
}

test('finds and repairs what rots while nobody reads it', async () => {
  const { disk, intact, log } = await damagedPair()
  await scrubOnce(log)
  expect(log.integrity.damage).toEqual({ found: 12, repaired: 12, open: 0 })
  expect(segmentsOf(disk)).toEqual(intact)
})

test('a member without others finds damage, tells it, and goes on behind it', async () => {
  const { disk } = await damagedPair()
  const whole = new SimDisk()
  const made = await openLog(whole, { create: true })
  for (let i = 0; i < 12; i++) await append(made, 1, [bodyOf(`m${i}`, 800)])
  made.integrity.knowCommitted(() => made.lastIndex)
  for (const [path] of segmentsOf(whole)) whole.edit(path, () => disk.bytesOf(path))
  await scrubOnce(made)
  expect(made.integrity.damage).toEqual({ found: 12, repaired: 0, open: 12 })
})

function failingScrub(clock: ManualClock, error: Error): Scrub {
  const log = Object.assign(new CountedLog(100, clock), { check: () => Promise.reject(error) })
  const file = new ScrubFile(new SimDisk())
  return new Scrub({ log, file, periodMs: PERIOD_MS, clock, logger: new QuietLogger() })
}

test('a scrub that keeps failing is reported', async () => {
  const clock = new ManualClock()
  const scrub = failingScrub(clock, new Error('EIO'))
  void scrub.run(new AbortController().signal)
  await run(clock, 10_000)
  expect(scrub.health.problem?.text).toContain('EIO')
})

test('a broken invariant ends the scrub', async () => {
  const clock = new ManualClock()
  const running = failingScrub(clock, new InvariantError('a rule')).run(new AbortController().signal)
  await Promise.all([expect(running).rejects.toThrow(InvariantError), run(clock, 5_000)])
})
