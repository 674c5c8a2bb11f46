import { expect, test } from 'vitest'
import { Activity, BUSY_FOR_MS } from '../../../src/base/tasks/activity.ts'
import { planMemory } from '../../../src/base/memory/memory-plan.ts'
import {
  IDLE_SAMPLE_MS,
  MemoryGuard,
  RECHECK_MS,
  SAMPLE_MS,
} from '../../../src/member/memory/memory-guard.ts'
import { PROCESS_MEMORY } from '../../../src/member/memory/process-memory.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

const MIB = 1024 * 1024

/** The sizes in `used` are MiB. */
function guarded(limitBytes = 512 * MIB, collectionMs = 0) {
  const clock = new ManualClock()
  const used = { heap: 40, heapLimit: 4096, buffers: 0, garbage: 0, dedupe: 0, anonymous: 100 }
  const activity = new Activity(clock)
  const counts = { samples: 0 }
  const process = {
    sample: () => {
      counts.samples++
      return {
        heapBytes: used.heap * MIB,
        heapLimitBytes: used.heapLimit * MIB,
        bufferBytes: (used.buffers + used.garbage + used.dedupe) * MIB,
        anonymousBytes: used.anonymous * MIB,
      }
    },
    collect: () => {
      used.garbage = 0
      if (collectionMs > 0) clock.advance(collectionMs)
    },
  }
  const guard = new MemoryGuard({
    plan: planMemory(limitBytes),
    process,
    dedupeBytes: () => used.dedupe * MIB,
    activity,
    clock,
  })
  guard.start()
  const after = (
    changes: Partial<typeof used>,
    ms = SAMPLE_MS,
  ): [isExhausted: boolean, collections: number] => {
    Object.assign(used, changes)
    clock.advance(ms)
    return [guard.isExhausted, guard.collections]
  }
  const samplesIn = (ms: number): number => {
    counts.samples = 0
    clock.advance(ms)
    return counts.samples
  }
  return { guard, clock, activity, after, samplesIn }
}

test('an idle member samples once a second, and detects exhaustion one full-rate interval after the first request', () => {
  const { clock, activity, after, samplesIn } = guarded()
  clock.advance(2 * BUSY_FOR_MS)
  expect(samplesIn(10 * IDLE_SAMPLE_MS)).toBe(10)
  clock.advance(100)
  activity.note()
  expect(after({ buffers: 200 })).toEqual([true, 1])
})

test('the garbage of heartbeats is no load', () => {
  const { clock, after, samplesIn } = guarded()
  clock.advance(2 * BUSY_FOR_MS)
  for (let garbage = 0; garbage < 20; garbage += 4) after({ garbage }, IDLE_SAMPLE_MS)
  expect(samplesIn(IDLE_SAMPLE_MS)).toBe(1)
})

test('allocation without requests keeps the full rate, and so does exhaustion', () => {
  const { clock, after, samplesIn } = guarded()
  clock.advance(2 * BUSY_FOR_MS)
  for (let garbage = 0; garbage < 120; garbage += 0.5) after({ garbage })
  expect(samplesIn(10 * SAMPLE_MS)).toBe(10)
  expect(after({ buffers: 200 }, 5 * BUSY_FOR_MS)[0]).toBe(true)
  expect(samplesIn(10 * SAMPLE_MS)).toBeGreaterThanOrEqual(10)
})

test('garbage is collected when the working memory is full, and refuses nothing', () => {
  const { after } = guarded()
  expect(after({ garbage: 150 })).toEqual([false, 0])
  expect(after({ garbage: 200 })).toEqual([false, 1])
})

test('memory that survives a collection is exhaustion, until a later collection frees it', () => {
  const { after } = guarded()
  expect(after({ buffers: 150, garbage: 50 })).toEqual([true, 1])
  expect(after({ buffers: 0, garbage: 150 })).toEqual([true, 1])
  expect(after({}, RECHECK_MS)).toEqual([false, 2])
})

test("a heap near V8's own limit is exhaustion, whatever the plan allows", () => {
  expect(guarded().after({ heap: 120, heapLimit: 128 })).toEqual([true, 1])
})

test('the deduplication window is never exhaustion, because only further entries shrink it', () => {
  expect(guarded().after({ dedupe: 235 })).toEqual([false, 0])
})

test('resident memory near the limit is exhaustion only while it grows', () => {
  const { after } = guarded()
  expect(after({ anonymous: 460 })).toEqual([true, 1])
  expect(after({}, RECHECK_MS)).toEqual([false, 1])
  expect(after({ anonymous: 465 })).toEqual([true, 2])
})

test('garbage waits for the pause after a collection, unless resident memory is near the limit', () => {
  const collectionsWith = (anonymous: number): number[] => {
    const { after } = guarded(512 * MIB, 100)
    return [after({ anonymous, garbage: 200 }, 125)[1], after({ garbage: 200 }, 125)[1]]
  }
  expect(collectionsWith(300)).toEqual([1, 1])
  expect(collectionsWith(460)).toEqual([1, 2])
})

test('near the limit, memory that has just survived a collection does not end the pause', () => {
  const { after } = guarded(512 * MIB, 100)
  expect(after({ anonymous: 460, buffers: 200 }, 125)).toEqual([true, 1])
  expect(after({ garbage: 10 })).toEqual([true, 1])
})

test('no timer runs without a limit, or after a stop', () => {
  expect(guarded(0).clock.timers).toBe(0)
  const { guard, clock } = guarded()
  guard.stop()
  expect(clock.timers).toBe(0)
})

test('a real collection frees buffers before it returns', () => {
  const held = [Buffer.allocUnsafeSlow(64 * MIB)]
  PROCESS_MEMORY.collect()
  const before = PROCESS_MEMORY.sample().bufferBytes
  held.length = 0
  PROCESS_MEMORY.collect()
  expect(before - PROCESS_MEMORY.sample().bufferBytes).toBeGreaterThan(60 * MIB)
})
