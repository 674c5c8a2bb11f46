import { expect, test } from 'vitest'
import { type PlanRequest, planSegments } from '../../../../src/broker/retention/floor/compaction-plan.ts'

/** Segments of 800 bytes with this much live data. */
function plan(live: readonly number[], changes: Partial<PlanRequest> = {}): ReturnType<typeof planSegments> {
  const costs = live.map((bytes) => ({ bytes, queuedBytes: bytes }))
  return planSegments({
    costs,
    limit: 'newestSegment',
    segmentBytes: 800,
    sizeOf: () => 800,
    roomBytes: 800,
    ...changes,
  })
}

test('full segments are copied only if there is a gain behind them', () => {
  expect(plan([800, 0, 800, 750])).toEqual({
    segments: 2,
    copiedBytes: 800,
    freedBytes: 800,
    limit: 'newestSegment',
  })
  expect(plan([800, 750]).segments).toBe(0)
})

test('a step may use the space that earlier steps free, and no more', () => {
  expect(plan([0, 800, 0], { roomBytes: 0 }).segments).toBe(3)
  expect(plan([0, 800, 0], { roomBytes: -1 })).toMatchObject({ segments: 1, limit: 'diskSpace' })
})
