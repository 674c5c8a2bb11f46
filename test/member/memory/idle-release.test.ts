import { expect, test } from 'vitest'
import {
  COMPACT_AFTER_MS,
  GROWTH_BYTES,
  HEAP_BYTES_MAX,
  IdleRelease,
  QUIET_MS,
  RELEASE_EVERY_MS,
} from '../../../src/member/memory/idle-release.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

const HOUR_MS = 3_600_000
const STEP_MS = 1_000
const RELEASE = ['drop', 'incremental', 'compact']

function started(heapBytes = HEAP_BYTES_MAX) {
  const clock = new ManualClock()
  const used = { heapBytes, heapLimitBytes: 0, bufferBytes: 0, anonymousBytes: 40_000_000 }
  const events: string[] = []
  let activeMs = 0
  new IdleRelease({
    process: {
      sample: () => used,
      shrink: () => void events.push('shrink'),
      collectIncrementally: (compacts) => void events.push(compacts ? 'compact' : 'incremental'),
    },
    activeMs: () => activeMs,
    dropCaches: () => void events.push('drop'),
    clock,
  }).start()
  /** What happens in `ms`, for `activeShare` of which the event loop is active. */
  const during = (ms: number, activeShare = 0.07): string[] => {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      activeMs += activeShare * STEP_MS
      clock.advance(STEP_MS)
    }
    return events.splice(0)
  }
  return { used, atStart: events.splice(0), during }
}

test('a process that stays idle is shrunk at its start, and releases memory once', () => {
  const { atStart, during } = started()
  expect(atStart).toEqual(['shrink'])
  expect(during(HOUR_MS)).toEqual(RELEASE)
})

test('a busy process is never interrupted, however much it grows', () => {
  const { used, during } = started()
  during(10_000)
  used.anonymousBytes += 100 * GROWTH_BYTES
  expect(during(HOUR_MS, 0.2)).toEqual([])
})

test('memory is released twice within five minutes after load, and then no more', () => {
  const { during } = started()
  during(10_000, 1)
  expect(during(QUIET_MS - STEP_MS)).toEqual([])
  expect(during(STEP_MS + COMPACT_AFTER_MS)).toEqual(RELEASE)
  expect(during(300_000 - QUIET_MS - COMPACT_AFTER_MS)).toEqual(RELEASE)
  expect(during(HOUR_MS)).toEqual([])
})

test('load that returns after a release postpones the compaction', () => {
  const { during } = started()
  during(10_000, 1)
  expect(during(QUIET_MS)).toEqual(['drop', 'incremental'])
  expect(during(2 * COMPACT_AFTER_MS, 1)).toEqual([])
  expect(during(5_000)).toEqual(['compact'])
})

test('pauses between bursts release nothing', () => {
  const { during } = started()
  for (let burst = 0; burst < 10; burst++) {
    expect([...during(5_000, 1), ...during(QUIET_MS - 5_000)]).toEqual([])
  }
})

test('what a trickle of messages accumulates is released too', () => {
  const { used, during } = started()
  during(RELEASE_EVERY_MS)
  used.anonymousBytes += GROWTH_BYTES - 1
  expect(during(HOUR_MS)).toEqual([])
  used.anonymousBytes += 1
  expect(during(HOUR_MS)).toEqual(RELEASE)
})

test('a large heap is collected incrementally and never compacted', () => {
  const { atStart, during } = started(HEAP_BYTES_MAX + 1)
  during(10_000, 1)
  const release = ['drop', 'incremental', 'incremental']
  expect([...atStart, ...during(HOUR_MS)]).toEqual(['incremental', ...release, ...release])
})
