import { expect, test, vi } from 'vitest'
import { EMPTY_ROUNDS_PAUSE_MS, EmptyRounds } from '../../../../src/broker/consume/receive/empty-rounds.ts'
import { ManualClock } from '../../../support/simulated/manual-clock.ts'

test('empty rounds that do not follow each other set no timer', () => {
  const clock = new ManualClock()
  const rounds = new EmptyRounds(clock)
  for (const isEmpty of [true, false, true, false, false]) rounds.ended(isEmpty, vi.fn())
  expect([rounds.isPaused, clock.timers]).toEqual([false, 0])
})

test('the second empty round starts one pause, which later rounds neither extend nor end', () => {
  const clock = new ManualClock()
  const rounds = new EmptyRounds(clock)
  const resume = vi.fn(() => rounds.isPaused)
  rounds.ended(true, resume)
  rounds.ended(true, resume)
  clock.advance(EMPTY_ROUNDS_PAUSE_MS - 1)
  rounds.ended(true, resume)
  rounds.ended(false, resume)
  expect([rounds.isPaused, resume.mock.calls.length]).toEqual([true, 0])
  clock.advance(1)
  expect(resume).toHaveBeenCalledOnce()
  expect(resume).toHaveReturnedWith(false)
  expect(clock.timers).toBe(0)
})

test('one more empty round after a pause starts the next', () => {
  const clock = new ManualClock()
  const rounds = new EmptyRounds(clock)
  rounds.ended(true, vi.fn())
  rounds.ended(true, vi.fn())
  clock.advance(EMPTY_ROUNDS_PAUSE_MS)
  rounds.ended(true, vi.fn())
  expect(rounds.isPaused).toBe(true)
})
