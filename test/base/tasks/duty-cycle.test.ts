import { expect, test } from 'vitest'
import { DutyCycle } from '../../../src/base/tasks/duty-cycle.ts'

test('only consecutive slow runs lengthen the pause, and one fast run ends that', () => {
  const cycle = new DutyCycle(500)
  const pausesMs = [30_000, 1, 20, 30, 10, 1].map((durationMs) => cycle.pauseMsAfter(durationMs))
  expect(pausesMs).toEqual([500, 500, 500, 2_000, 1_000, 500])
})
