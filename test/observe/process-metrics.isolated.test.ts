import { expect, test } from 'vitest'
import { Activity } from '../../src/base/tasks/activity.ts'
import { LoopDelay } from '../../src/observe/loop-delay.ts'
import { processMetrics } from '../../src/observe/process-metrics.ts'
import { exposition } from '../../src/observe/prometheus.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'
import { Page } from '../support/metrics-page.ts'

test('process metrics are plausible before the first event loop sample, and repeat no series of the member', async () => {
  const clock = new ManualClock()
  const delay = new LoopDelay(clock, new Activity(clock))
  await processMetrics(delay.take())
  const page = new Page(await exposition(await processMetrics(delay.take()), { peer_id: '1' }))
  expect(page.series.filter(({ value }) => !Number.isFinite(value) || value < 0)).toEqual([])
  expect(page.series.filter(({ labels }) => labels['peer_id'] !== '1')).toEqual([])
  expect(page.sum('nodejs_eventloop_lag_min_seconds')).toBeLessThan(process.uptime())
  expect(page.sum('nodejs_heap_size_used_bytes')).toBeGreaterThan(0)
  expect(page.text).toContain('# TYPE nodejs_gc_duration_seconds histogram')
  expect(page.text).not.toMatch(/process_resident_memory_bytes|nodejs_active_/)
})

test('the measured delays replace those of the library', async () => {
  const delays = new Map([['nodejs_eventloop_lag_p99_seconds', 0.25]])
  const page = new Page(await exposition(await processMetrics(delays), {}))
  expect(page.sum('nodejs_eventloop_lag_p99_seconds')).toBe(0.25)
})
