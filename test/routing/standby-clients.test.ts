import { expect, test } from 'vitest'
import { standbyDismissal } from '../../src/routing/standby-clients.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'

test('clients are dismissed once after each demotion, when DNS caches have expired', () => {
  const clock = new ManualClock()
  const state = { isStandby: false, count: 0 }
  const dismissal = standbyDismissal(
    clock,
    () => state.isStandby,
    () => state.count++,
  )
  dismissal.start()
  expect(clock.timers).toBe(0)
  const after = (seconds: number, isStandby: boolean): number => {
    state.isStandby = isStandby
    dismissal.wake()
    for (let n = 0; n < seconds; n++) clock.advance(1_000)
    return state.count
  }
  expect([after(99, false), after(30, true), after(99, true), after(9, false), after(45, true)]).toEqual([
    0, 0, 1, 1, 2,
  ])
  after(5, false)
  expect(clock.timers).toBe(0)
})
