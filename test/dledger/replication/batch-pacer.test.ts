import { expect, test } from 'vitest'
import { ENTRY_BYTES_TARGET, UNCOMMITTED_BYTES_MAX } from '../../../src/base/limits.ts'
import { BatchPacer, DEFERRAL_MS_MAX } from '../../../src/dledger/replication/batch-pacer.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

function paced(limit = Infinity): {
  readonly clock: ManualClock
  readonly pace: BatchPacer
  readonly wakes: () => number
} {
  const clock = new ManualClock()
  let wakes = 0
  return { clock, pace: new BatchPacer(clock, () => wakes++, { limitAt: () => limit }), wakes: () => wakes }
}

test('commands that come one by one go at once, however soon after each other', () => {
  const { pace, wakes } = paced()
  expect(pace.room(100)).toBeGreaterThan(100)
  pace.appended(100, 1)
  expect(pace.room(100)).toBeGreaterThan(100)
  expect(wakes()).toBe(0)
})

test.each([
  [2, 1],
  [3, 1.5],
  [4, 2],
  [1_000, 2],
])(
  'little that comes right after an entry of %i commands waits until %i ms behind it, woken once',
  (commands, ms) => {
    const { clock, pace, wakes } = paced()
    pace.room(100)
    pace.appended(100, commands)
    expect([pace.room(100), pace.room(200)]).toEqual([0, 0])
    clock.advance(ms - 0.5)
    expect([pace.room(200), wakes()]).toEqual([0, 0])
    clock.advance(0.5)
    expect(wakes()).toBe(1)
    expect(pace.room(200)).toBeGreaterThan(200)
  },
)

test('a deferred command starts no entry, and does not delay the entry after the one that it shares', () => {
  const { pace } = paced()
  pace.defer()
  expect([pace.isDue(1), pace.isDue(2)]).toEqual([false, true])
  pace.room(200)
  pace.appended(200, 2)
  expect(pace.isDue(1)).toBe(true)
  expect(pace.room(100)).toBeGreaterThan(100)
})

test('a deferred command is due in time, also after an earlier deferral has expired or was stopped', () => {
  const { clock, pace, wakes } = paced()
  pace.defer()
  pace.stop()
  for (const before of [0, 1]) {
    pace.defer()
    clock.advance(DEFERRAL_MS_MAX - 1)
    expect([pace.isDue(1), wakes()]).toEqual([false, before])
    clock.advance(1)
    expect([pace.isDue(1), wakes()]).toEqual([true, before + 1])
    pace.appended(100, 1)
  }
})

test('much goes at any time', () => {
  const { pace } = paced()
  pace.room(100)
  pace.appended(100, 2)
  expect(pace.room(ENTRY_BYTES_TARGET)).toBeGreaterThan(ENTRY_BYTES_TARGET)
})

test('at a limited rate portions are small, little may wait, and the next one waits until the last is paid for', () => {
  const { clock, pace, wakes } = paced(1_000)
  expect(pace.mayQueue(1, UNCOMMITTED_BYTES_MAX - 1)).toBe(true)
  expect(pace.mayQueue(1, UNCOMMITTED_BYTES_MAX)).toBe(false)
  expect(pace.room(ENTRY_BYTES_TARGET)).toBe(20_000)
  expect(pace.mayQueue(ENTRY_BYTES_TARGET, 1_000_000)).toBe(true)
  expect(pace.mayQueue(1, 1_000_001)).toBe(false)
  pace.appended(50_000, 1)
  clock.advance(49)
  expect([pace.room(ENTRY_BYTES_TARGET), wakes()]).toEqual([0, 0])
  clock.advance(1)
  expect(wakes()).toBe(1)
  expect(pace.room(ENTRY_BYTES_TARGET)).toBe(20_000)
})

test('the earliest deadline ends a deferral, unless its command was appended', () => {
  const { clock, pace, wakes } = paced()
  pace.defer(1)
  pace.appended(100, 2)
  for (const ms of [undefined, 3, 4]) pace.defer(ms)
  clock.advance(2)
  expect(pace.isDue(3)).toBe(false)
  clock.advance(1)
  expect([pace.isDue(3), wakes()]).toEqual([true, 1])
})
