import { expect, test } from 'vitest'
import { standbyDismissal } from '../../src/routing/standby-clients.ts'
import { ManualClock } from '../support/manual-clock.ts'

test('clients are dismissed once after each demotion, when DNS caches have expired', () => {
  const clock = new ManualClock()
  const state = { isStandby: false, count: 0 }
  standbyDismissal(
    clock,
    () => state.isStandby,
    () => state.count++,
  ).start()
  const after = (seconds: number, isStandby: boolean): number => {
    state.isStandby = isStandby
    for (let n = 0; n < seconds; n++) clock.advance(1_000)
    return state.count
  }
  expect([after(99, false), after(30, true), after(99, true), after(9, false), after(45, true)]).toEqual([
    0, 0, 1, 1, 2,
  ])
})
