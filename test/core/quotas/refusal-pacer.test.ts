/** The delay of quota refusals, on a manual clock. */
import { expect, test } from 'vitest'
import {
  DELAY_MS_MAX,
  DELAYED_BYTES_MAX,
  DELAYED_MAX,
  RefusalPacer,
  REMAINING_MS_MIN,
} from '../../../src/core/quotas/refusal-pacer.ts'
import { CALLS_PER_CONNECTION_MAX } from '../../../src/rpc/transport/transport.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

test('refusals are released together, when the first has waited for the whole delay', async () => {
  const clock = new ManualClock()
  const pacer = new RefusalPacer(clock)
  let released = 0
  void pacer.delay(1, Infinity)?.then(() => released++)
  clock.advance(DELAY_MS_MAX - 1)
  void pacer.delay(1, Infinity)?.then(() => released++)
  await settle()
  expect(released).toBe(0)
  clock.advance(1)
  await settle()
  expect(released).toBe(2)
})

test('a call near its deadline is refused at once', () => {
  const clock = new ManualClock()
  const pacer = new RefusalPacer(clock)
  expect(pacer.delay(1, clock.mono() + REMAINING_MS_MIN - 1)).toBeUndefined()
  expect(pacer.delay(1, clock.mono() + REMAINING_MS_MIN)).toBeDefined()
})

test('delayed refusals take a bounded part of a connection and of memory, in every period', () => {
  const clock = new ManualClock()
  const pacer = new RefusalPacer(clock)
  const delayed = (bytes: number): number =>
    Array.from({ length: CALLS_PER_CONNECTION_MAX }).filter(() => pacer.delay(bytes, Infinity) !== undefined)
      .length
  expect(DELAYED_MAX).toBeLessThanOrEqual(CALLS_PER_CONNECTION_MAX / 4)
  expect(delayed(1)).toBe(DELAYED_MAX)
  clock.advance(DELAY_MS_MAX)
  expect(delayed(DELAYED_BYTES_MAX / 4)).toBe(4)
})
