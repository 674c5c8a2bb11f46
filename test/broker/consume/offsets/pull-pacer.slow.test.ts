import { expect, test } from 'vitest'
import { PULL_HOLD_MS_MAX, PullPacer } from '../../../../src/broker/consume/offsets/pull-pacer.ts'
import { ManualClock, settle } from '../../../support/simulated/manual-clock.ts'

/** The time between the answers to a consumer that pulls all its queues again at once, after each second of `utilizations`. */
async function intervalsMs(queues: number, utilizations: number[]) {
  const clock = new ManualClock()
  let activeMs = 5_000
  const pacer = new PullPacer(clock, () => activeMs)
  const waiting = new Set()
  let intervalMs = 0
  const pull = async (queue: number) => {
    const startMono = clock.mono()
    waiting.add(queue)
    await pacer.admit(startMono)
    intervalMs = clock.mono() - startMono
    waiting.delete(queue)
  }
  const intervals = []
  for (const utilization of utilizations) {
    for (let ms = 0; ms < 1_000; ms++) {
      for (let queue = 0; queue < queues; queue++) if (!waiting.has(queue)) void pull(queue)
      await Promise.resolve()
      activeMs += utilization
      clock.advance(1)
      await settle()
    }
    intervals.push(intervalMs)
  }
  return intervals
}

test('pulls are held only while the leader is busy, and longer the busier it is', async () => {
  expect(await intervalsMs(10, [0.5, 0.625, 1, 0.25])).toEqual([0, expect.toBeOneOf([12, 13]), 20, 0])
})

test('a lone queue is barely delayed, and many queues no longer than the limit', async () => {
  expect(await intervalsMs(1, [1])).toEqual([2])
  expect(await intervalsMs(200, [1])).toEqual([PULL_HOLD_MS_MAX])
})
