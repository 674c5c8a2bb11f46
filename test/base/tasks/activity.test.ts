import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Activity, BUSY_FOR_MS } from '../../../src/base/tasks/activity.ts'
import { aligned } from '../../../src/base/tasks/repeat.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

/** One running sampler for each of `busyPausesMs`, and the times of its rounds. */
function setUp(...busyPausesMs: number[]) {
  const clock = new ManualClock()
  const activity = new Activity(clock)
  const samplers = busyPausesMs.map((busyMs) => {
    const times: number[] = []
    const rounds = activity.sampler(
      { busyMs, idleMs: aligned(clock, 5_000) },
      () => void times.push(clock.mono()),
    )
    rounds.start()
    return { busyMs, times, rounds }
  })
  return { clock, activity, samplers }
}

test('a sampler has its full rate from the first work until the member is no longer busy', () => {
  const { clock, activity, samplers } = setUp(BUSY_FOR_MS / 2)
  clock.advance(10_500)
  activity.note()
  clock.advance(10_000)
  expect(samplers[0]?.times).toEqual([5_000, 10_000, 11_500, 12_500, 15_000, 20_000])
})

test('every sampler has a round within its busy pause of any work', async () => {
  const gaps = fc.array(fc.oneof(fc.nat(50), fc.nat(8_000)), { maxLength: 30 })
  await fc.assert(
    fc.property(gaps, (gapsMs) => {
      const { clock, activity, samplers } = setUp(25, 250, 1_000)
      const notes = gapsMs.map((ms) => {
        clock.advance(ms)
        activity.note()
        return clock.mono()
      })
      clock.advance(1_000)
      for (const { busyMs, times } of samplers) {
        expect(
          notes.filter((noted) => !times.some((time) => time > noted && time <= noted + busyMs)),
        ).toEqual([])
      }
    }),
  )
})

test('work does not start a stopped sampler', () => {
  const { clock, activity, samplers } = setUp(25)
  samplers[0]?.rounds.stop()
  activity.note()
  expect(clock.timers).toBe(0)
})

test('work during a round leaves it current, and shortens the next pause', async () => {
  const clock = new ManualClock()
  const activity = new Activity(clock)
  const results: boolean[] = []
  const rounds = activity.sampler({ busyMs: 25, idleMs: () => 5_000 }, async (_lateMs, isCurrent) => {
    await Promise.resolve()
    activity.note()
    results.push(isCurrent())
  })
  rounds.start()
  for (const ms of [5_000, 25]) {
    clock.advance(ms)
    await settle()
  }
  expect(results).toEqual([true, true])
})
