/**
 * Node's process, heap, garbage collection and event loop metrics, from `prom-client`. Their monitors start at the first
 * scrape and last as long as the process, also when its member is reopened.
 */
import type { Registry } from 'prom-client'
import type { Collected } from './prometheus.ts'

/** The library's default of 10 ms would wake an idle member a hundred times a second. */
const SAMPLE_MS = 100
/** Node measures the time between two samples, so these include the sampling interval. */
const SAMPLED = /^nodejs_eventloop_lag_(min|max|mean|p\d+)_seconds$/
/** The member's own families have it. It stays registered because its collector also fills the other memory gauges. */
const RESIDENT = 'process_resident_memory_bytes'
/** These walk every client connection, and their totals are gauges with the names of counters. */
const OMITTED = ['handles', 'requests', 'resources'].flatMap((kind) => [
  `nodejs_active_${kind}`,
  `nodejs_active_${kind}_total`,
])

let registry: Promise<Registry> | undefined

/** Reads the metrics. The event loop's delays are those since the previous call. */
export async function processMetrics(): Promise<readonly Collected[]> {
  registry ??= startMonitors()
  const metrics = await (await registry).getMetricsAsJSON()
  return [
    ...metrics
      .filter(({ name }) => name !== RESIDENT)
      .map(({ name, help, type, values }) => ({
        name,
        help,
        type: String(type),
        values: values.map((one) => ({ ...one, value: corrected(name, one.value) })),
      })),
    {
      name: 'nodejs_eventloop_active_seconds_total',
      help: 'Time that the event loop was busy.',
      type: 'counter',
      values: [{ labels: {}, value: performance.eventLoopUtilization().active / 1000 }],
    },
  ]
}

async function startMonitors(): Promise<Registry> {
  const client = await import('prom-client')
  const register = new client.Registry()
  client.collectDefaultMetrics({ register, eventLoopMonitoringPrecision: SAMPLE_MS })
  for (const name of OMITTED) register.removeSingleMetric(name)
  return register
}

/** Without a sample since the previous scrape, Node reports NaN, or 2^63 ns as the minimum. */
function corrected(name: string, value: number): number {
  if (Number.isNaN(value)) return 0
  if (!SAMPLED.test(name)) return value
  return value >= 2 ** 63 / 1e9 ? 0 : Math.max(0, value - SAMPLE_MS / 1000)
}
