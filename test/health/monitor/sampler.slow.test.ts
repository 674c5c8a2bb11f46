/** Samples on a manual clock, and the lag that they report. */
import { expect, test, vi } from 'vitest'
import { Activity } from '../../../src/base/tasks/activity.ts'
import { Journal } from '../../../src/health/monitor/journal.ts'
import { quantile, startSampler } from '../../../src/health/monitor/sampler.ts'
import { SLICE_QUEUES, TotalLag } from '../../../src/health/monitor/total-lag.ts'
import { Histogram } from '../../../src/base/health/metrics.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { countingScheduler } from '../../support/simulated/scheduler.ts'

/** One consumer group that is 3 messages behind in each queue of one topic. Queue 0 is also pulled. */
function catalog(queueCount: number) {
  const queues = Array.from({ length: queueCount }, (_, number) => number)
  const view = {
    appliedIndex: 1,
    reads: 0,
    groups: () => [{ id: 1, name: 'g', topics: [1], subscriptions: { byTopicId: new Map() } }],
    topic: () => undefined,
    topicById: (id: number) => (id === 1 ? { queues } : undefined),
    pullQueues: () => [0],
    pullOffset: () => undefined,
    consumer: () => {
      view.reads++
      return { cursor: 7 }
    },
    queue: () => ({ topicId: 1, minOffset: 0, nextOffset: 10, gaps: [] }),
  }
  return {
    view,
    lag: new TotalLag(view as unknown as ConstructorParameters<typeof TotalLag>[0], countingScheduler()),
  }
}

function setUp(queueCount = 2) {
  const clock = new ManualClock()
  const journal = new Journal('id', clock)
  const member = { messagesIn: 1_000, messagesOut: 0, bytesIn: 0, bytesOut: 0, isLeading: true }
  const [commitMs, fsyncMs] = [new Histogram([10, 20]), new Histogram([10, 20])]
  const { lag } = catalog(queueCount)
  const activity = new Activity(clock)
  const isLeading = (): boolean => member.isLeading
  const stop = startSampler({
    traffic: () => member,
    commitMs,
    fsyncMs,
    isLeading,
    lag,
    journal,
    activity,
    clock,
  })
  return { clock, activity, member, commitMs, stop, samples: () => journal.after(undefined).samples }
}

test('a sample has the rates and percentiles of its own interval, and the lag while the member leads', () => {
  const { clock, member, commitMs, samples, stop } = setUp()
  member.messagesIn += 50
  commitMs.observe(15)
  clock.advance(5_000)
  member.isLeading = false
  clock.advance(5_000)
  expect(samples()).toMatchObject([
    { messagesInPerSecond: 10, commitP50Ms: 15, commitP99Ms: 19.9, fsyncP99Ms: undefined, consumerLag: 6 },
    { timeMs: clock.wall(), messagesInPerSecond: 0, commitP50Ms: undefined, consumerLag: undefined },
  ])
  stop()
  expect(clock.timers).toBe(0)
})

test('a stall leaves a gap, and the next sample has its length and the average rate', () => {
  const { clock, activity, member, samples } = setUp()
  activity.note()
  const mono = clock.mono.bind(clock)
  clock.mono = () => mono() + 19_750
  clock.wallOffsetMs = 19_750
  member.messagesIn += 200
  clock.advance(250)
  expect(samples()).toMatchObject([
    { timeMs: clock.wall(), messagesInPerSecond: 10, eventLoopDelayMs: 19_750 },
  ])
})

test('an idle member probes once a second, and still samples at the end of each interval', () => {
  const { clock, samples } = setUp()
  const timer = vi.spyOn(clock, 'timer')
  clock.advance(10_000)
  expect(timer).toHaveBeenCalledTimes(10)
  clock.wallOffsetMs = 300
  clock.advance(4_700)
  expect(samples().at(-1)).toMatchObject({ timeMs: clock.wall(), eventLoopDelayMs: 0 })
})

test('an idle leader sums the lag of a large catalog at the full rate', () => {
  const { clock, samples } = setUp(10 * SLICE_QUEUES)
  clock.advance(10_000)
  expect(samples().at(-1)?.consumerLag).toBe(30 * SLICE_QUEUES)
})

test('a percentile beyond the last bucket is its bound', () => {
  expect(quantile(0.99, [10, 20], [5, 5, 5], [5, 5, 6])).toBe(20)
})

test('the lag of many queues is summed in slices, and not again until something is applied', () => {
  const { view, lag } = catalog(2.5 * SLICE_QUEUES)
  lag.begin()
  lag.advance()
  expect([view.reads, lag.value]).toEqual([SLICE_QUEUES, undefined])
  for (const _ of [1, 2, 3, 4]) {
    lag.advance()
    lag.begin()
  }
  expect([view.reads, lag.value]).toEqual([2.5 * SLICE_QUEUES, 7.5 * SLICE_QUEUES])
  view.appliedIndex++
  lag.begin()
  lag.advance()
  expect(view.reads).toBe(3.5 * SLICE_QUEUES)
})
