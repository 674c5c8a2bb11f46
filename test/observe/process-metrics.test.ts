import { expect, test } from 'vitest'
import { processMetrics } from '../../src/observe/process-metrics.ts'
import { exposition } from '../../src/observe/prometheus.ts'
import { Page } from '../support/metrics-page.ts'

test('process metrics are plausible before the first event loop sample, and repeat no series of the member', async () => {
  await processMetrics()
  const page = new Page(await exposition(await processMetrics(), { peer_id: '1' }))
  expect(page.series.filter(({ value }) => !Number.isFinite(value) || value < 0)).toEqual([])
  expect(page.series.filter(({ labels }) => labels['peer_id'] !== '1')).toEqual([])
  expect(page.sum('nodejs_eventloop_lag_min_seconds')).toBeLessThan(process.uptime())
  expect(page.sum('nodejs_heap_size_used_bytes')).toBeGreaterThan(0)
  expect(page.text).toContain('# TYPE nodejs_gc_duration_seconds histogram')
  expect(page.text).not.toMatch(/process_resident_memory_bytes|nodejs_active_/)
})
