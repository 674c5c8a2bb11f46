import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { clockWithDeferredTimers } from '../../src/base/deferred-timers.ts'
import type { Clock } from '../../src/base/ports.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'

test('calls in progress share one timer, and leave none behind', () => {
  const manual = new ManualClock()
  const clock = clockWithDeferredTimers(manual)
  const cancels = Array.from({ length: 100 }, () => clock.timer(2_500, () => expect.unreachable()))
  expect(manual.timers).toBe(1)
  for (const cancel of cancels) cancel()
  expect(manual.timers).toBe(0)
})

test('timers run at the same times as on the plain clock, whenever they are cancelled', async () => {
  const step = fc.record({
    ms: fc.nat(2_000),
    cancels: fc.array(fc.nat(20), { maxLength: 2 }),
    pause: fc.nat(400),
  })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const runTimes = (wrap: (clock: Clock) => Clock): number[][] => {
        const manual = new ManualClock()
        const clock = wrap(manual)
        const times = steps.map((): number[] => [])
        const timers: (() => void)[] = []
        for (const [i, { ms, cancels, pause }] of steps.entries()) {
          timers.push(clock.timer(ms, () => times[i]?.push(manual.mono())))
          for (const other of cancels) timers[other]?.()
          manual.advance(pause)
        }
        manual.advance(2_000)
        expect(manual.timers).toBe(0)
        return times
      }
      expect(runTimes(clockWithDeferredTimers)).toEqual(runTimes((clock) => clock))
    }),
    { seed: 1, numRuns: 200 },
  )
})
