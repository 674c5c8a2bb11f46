import { expect, test } from 'vitest'
import { COMMIT_HOLD_MS, HeldCommits } from '../../../src/broker/classic/held-commits.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

test('each interval proposes its highest commit, until an interval has none', () => {
  const clock = new ManualClock()
  const commits = new HeldCommits(clock)
  const proposed: number[] = []
  const hold = (offset: number): boolean =>
    commits.hold('q', { offset, propose: () => void proposed.push(offset) })
  expect([1, 3, 2].map(hold)).toEqual([false, true, true])
  clock.advance(COMMIT_HOLD_MS)
  expect([4, 5].map(hold)).toEqual([true, true])
  expect(proposed).toEqual([3])
  clock.advance(COMMIT_HOLD_MS)
  expect(proposed).toEqual([3, 5])
  clock.advance(COMMIT_HOLD_MS)
  expect(clock.timers).toBe(0)
  expect(hold(6)).toBe(false)
})
