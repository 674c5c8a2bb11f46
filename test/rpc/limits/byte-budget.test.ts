import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Aborter } from '../../../src/base/signal.ts'
import {
  ByteBudget,
  ClientBytes,
  PROGRESS_BYTES,
  READ_WAIT_MS_MAX,
  STALLED_MS,
} from '../../../src/rpc/limits/byte-budget.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'

const MIB = 1024 * 1024

function world() {
  const clock = new ManualClock()
  const logger = new QuietLogger()
  const budget = new ByteBudget(8 * MIB, clock, logger)
  const evicted: string[] = []
  const holder = (name: string, bytes = 0): ClientBytes => {
    const held = new ClientBytes(budget, { evict: () => void evicted.push(name) })
    expect(held.resize(bytes)).toBe(true)
    return held
  }
  return { clock, logger, budget, evicted, holder }
}

test('large calls leave the last eighth to small ones, also when they grow in small steps', () => {
  const { budget, holder } = world()
  const large = holder('large', 7 * MIB)
  expect(large.resize(7 * MIB + 1)).toBe(false)
  expect(budget.acquire(MIB)).toBe(false)
  for (let n = 0; n < 8; n++) expect(budget.acquire(MIB / 8)).toBe(true)
  expect(budget.acquire(1)).toBe(false)
  expect([budget.usedBytes, budget.refused.total]).toEqual([8 * MIB, 3])
})

test('in a scarce budget, slow uploads complete although many more compete and retry', () => {
  const completedWith = (isScarce: boolean): number => {
    const clock = new ManualClock()
    const budget = new ByteBudget(64 * MIB, clock, new QuietLogger())
    budget.isScarce = isScarce
    const uploads = Array.from({ length: 96 }, () => new ClientBytes(budget, { evict: () => undefined }))
    let completed = 0
    // Each sends 4 MiB in 2 s, and starts again at once.
    for (let step = 0; step < 640; step++) {
      clock.advance(1000 / 32)
      for (const upload of uploads) {
        const fits = upload.resize(upload.bytes + MIB / 16)
        if (upload.bytes === 4 * MIB) completed++
        if (!fits || upload.bytes === 4 * MIB) upload.resize(0)
      }
    }
    return completed
  }
  expect(completedWith(true)).toBeGreaterThan(Math.max(50, completedWith(false)))
})

test('in a scarce budget, a trickling upload is still evicted, and a large response uses the whole large share', () => {
  const { clock, budget, evicted, holder } = world()
  budget.isScarce = true
  const trickling = holder('trickling', 5 * MIB)
  holder('response', 2 * MIB).resize(0)
  clock.advance(STALLED_MS)
  trickling.resize(5 * MIB + PROGRESS_BYTES - 1)
  expect(holder('upload', MIB / 8).resize(MIB / 4)).toBe(true)
  expect(evicted).toEqual(['trickling'])
})

test('a scarce budget charges a read for its copies too, and the largest read still fits', async () => {
  const budget = new ByteBudget(64 * MIB, new ManualClock(), new QuietLogger())
  budget.isScarce = true
  const largest = budget.replyMemory(new Aborter())
  await largest.reserve(16 * MIB)
  expect(budget.usedBytes).toBe(24 * MIB)
  largest.release()
  for (let n = 0; n < 12; n++) void budget.replyMemory(new Aborter()).reserve(4 * MIB)
  expect([budget.usedBytes, budget.waitingReads]).toEqual([48 * MIB, 8])
})

test('stalled calls are evicted oldest first, only as many as needed, and never the one that asks', () => {
  const { clock, budget, evicted, holder } = world()
  const asker = holder('asker', MIB)
  const progressing = holder('progressing', 2 * MIB)
  holder('old', 2 * MIB)
  holder('young', 2 * MIB)
  clock.advance(STALLED_MS - 1)
  expect(asker.resize(2 * MIB)).toBe(false)
  progressing.progressed()
  clock.advance(1)
  expect(asker.resize(2 * MIB)).toBe(true)
  expect(evicted).toEqual(['old'])
  expect(asker.resize(6 * MIB)).toBe(false)
  expect(evicted).toEqual(['old', 'young'])
  expect(budget.usedBytes).toBe(4 * MIB)
})

test('large reads wait in order for room, and small ones pass them', async () => {
  const { clock, budget } = world()
  const granted: string[] = []
  const read = (name: string, bytes: number) => {
    const memory = budget.replyMemory(new Aborter())
    void memory.reserve(bytes).then(() => granted.push(name))
    return memory
  }
  const first = read('first', 4 * MIB)
  read('second', 4 * MIB)
  read('third', MIB)
  read('small', 1_000)
  await settle()
  expect(granted).toEqual(['first', 'small'])
  first.release()
  clock.advance(0)
  await settle()
  expect(granted).toEqual(['first', 'small', 'second', 'third'])
  expect(clock.timers).toBe(0)
})

test('a waiting read evicts a call once that has stalled', async () => {
  const { clock, budget, evicted, holder } = world()
  holder('paused', 6 * MIB)
  const reserving = budget.replyMemory(new Aborter()).reserve(MIB)
  clock.advance(STALLED_MS)
  await reserving
  expect([evicted, budget.usedBytes]).toEqual([['paused'], MIB])
})

test('a read ends when its caller is gone or its wait is over', async () => {
  const { clock, budget } = world()
  budget.overdraw(8 * MIB)
  const gone = new Aborter()
  const reads = [gone, new Aborter()].map((signal) => budget.replyMemory(signal).reserve(MIB))
  gone.abort(new Error('gone'))
  clock.advance(READ_WAIT_MS_MAX)
  expect(await Promise.allSettled(reads)).toMatchObject([
    { reason: { code: 'CANCELLED' } },
    { reason: { code: 'BUSY', outcome: 'none' } },
  ])
  expect([budget.usedBytes, budget.waitingReads, clock.timers]).toEqual([8 * MIB, 0, 0])
})

test('forwarded work is charged until it ends, and is not begun without room', async () => {
  const { budget } = world()
  expect(await budget.during(MIB, async () => budget.usedBytes)).toBe(MIB)
  await expect(budget.during(MIB, () => Promise.reject(new Error('failed')))).rejects.toThrow('failed')
  await expect(budget.during(8 * MIB, async () => 'ran')).rejects.toMatchObject({ code: 'BUSY' })
  expect(budget.usedBytes).toBe(0)
})

test('every refusal is counted, and few are logged', () => {
  const { clock, budget, logger } = world()
  for (let n = 0; n < 150; n++) {
    budget.acquire(8 * MIB)
    clock.advance(100)
  }
  expect([budget.refused.total, logger.phrases.length]).toEqual([150, 2])
})

test('the budget is the sum of what the calls hold, and never above its limit', async () => {
  const step = fc.tuple(fc.nat(5), fc.oneof(fc.nat(4 * MIB), fc.nat(100_000), fc.constant(0)), fc.nat(700))
  const property = fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
    const { clock, budget, holder } = world()
    const holders = Array.from({ length: 6 }, () => holder(''))
    for (const [at, bytes, ms] of steps) {
      holders[at]?.resize(bytes)
      clock.advance(ms)
      expect(budget.usedBytes).toBe(holders.reduce((sum, one) => sum + one.bytes, 0))
      expect(budget.usedBytes).toBeLessThanOrEqual(budget.limitBytes)
    }
  })
  await fc.assert(property, { seed: 38, numRuns: 50 })
})

test.each([
  [MIB / 4, 0],
  [4 * MIB, 4],
])('a read of %i bytes waits for %i reads of an owner that has many', async (bytes, turn) => {
  const { clock, budget } = world()
  const granted: string[] = []
  const read = async (owner: string, size: number): Promise<void> => {
    const memory = budget.replyMemory(new Aborter(), owner)
    await memory.reserve(size)
    granted.push(owner)
    memory.release()
  }
  budget.overdraw(8 * MIB)
  const reads = [...Array.from({ length: 50 }, () => read('flood', MIB)), read('other', bytes)]
  budget.release(8 * MIB)
  while (budget.waitingReads > 0) {
    clock.advance(0)
    await settle()
  }
  await Promise.all(reads)
  expect(granted.indexOf('other')).toBe(turn)
})

test.each([1_000, 100_000])(
  'a small reply of %i bytes waits neither for large calls nor behind large reads',
  async (bytes) => {
    const { clock, budget } = world()
    budget.isScarce = true
    budget.overdraw(8 * MIB)
    const granted: number[] = []
    for (const size of [MIB, bytes])
      void budget
        .replyMemory(new Aborter())
        .reserve(size)
        .then(() => granted.push(size))
    budget.release(MIB)
    clock.advance(0)
    await settle()
    expect(granted).toEqual([bytes])
  },
)

test('a later, smaller read does not wait for one large read of each of many owners', () => {
  const { clock, budget } = world()
  const read = (owner: string, bytes: number) => budget.replyMemory(new Aborter(), owner).reserve(bytes)
  budget.overdraw(8 * MIB)
  for (let n = 0; n < 50; n++) void read(`g${n}`, 4 * MIB)
  budget.release(8 * MIB)
  clock.advance(0)
  void read('other', MIB)
  clock.advance(0)
  expect([budget.usedBytes, budget.waitingReads]).toEqual([5 * MIB, 49])
})

test('every charge is reported as use, except a small call of another member', async () => {
  const { budget } = world()
  const isUse = async (charge: () => unknown): Promise<boolean> => {
    let isUsed = false
    budget.onUse = () => {
      isUsed = true
    }
    await charge()
    return isUsed
  }
  expect(await isUse(() => budget.acquire(1))).toBe(true)
  expect(await isUse(() => budget.overdraw(1))).toBe(true)
  expect(await isUse(() => budget.replyMemory(new Aborter()).tryReserve(1))).toBe(true)
  expect(await isUse(() => budget.during(1_024, settle))).toBe(true)
  expect(await isUse(() => budget.during(200, settle))).toBe(false)
})
