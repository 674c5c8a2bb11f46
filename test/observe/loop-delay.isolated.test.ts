import { expect, test, vi } from 'vitest'
import { Activity } from '../../src/base/tasks/activity.ts'
import { LoopDelay } from '../../src/observe/loop-delay.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'

function setUp() {
  const clock = new ManualClock()
  const activity = new Activity(clock)
  return { clock, activity, delay: new LoopDelay(clock, activity) }
}

test('sampling begins with the first scrape, is ten times as frequent under load, and ends with the member', () => {
  const { clock, activity, delay } = setUp()
  expect(clock.timers).toBe(0)
  delay.take()
  const timer = vi.spyOn(clock, 'timer')
  clock.advance(5_000)
  expect(timer).toHaveBeenCalledTimes(5)
  activity.note()
  timer.mockClear()
  clock.advance(1_000)
  expect(timer).toHaveBeenCalledTimes(10)
  delay.close()
  delay.take()
  expect(clock.timers).toBe(0)
})

test('a scrape has the delays since the previous one, in seconds', () => {
  const { clock, delay } = setUp()
  delay.take()
  clock.advance(2_000)
  const mono = clock.mono.bind(clock)
  clock.mono = () => mono() + 3_000
  clock.advance(1_000)
  const delays = delay.take()
  expect(delays.get('nodejs_eventloop_lag_max_seconds')).toBeCloseTo(3, 1)
  expect(delays.get('nodejs_eventloop_lag_mean_seconds')).toBeCloseTo(1, 1)
  expect(delays.get('nodejs_eventloop_lag_p50_seconds')).toBeCloseTo(0)
  expect([...delay.take().values()]).toEqual([0, 0, 0, 0, 0, 0, 0])
})
