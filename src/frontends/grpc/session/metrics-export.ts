/**
 * Accepts and discards OpenTelemetry metrics exports. One official client starts only with metrics enabled, and sends
 * them to the address in its settings, which is the broker's.
 */
import type { Method } from '../../../rpc/service.ts'

export const METRICS_EXPORT_PATH = '/opentelemetry.proto.collector.metrics.v1.MetricsService/Export'

/** `ExportMetricsServiceResponse` without a partial failure. */
const ACCEPTED = new Uint8Array(0)

/** Answers every export with an empty response. */
export function metricsExportMethod(): Method {
  return {
    type: 'unary',
    path: METRICS_EXPORT_PATH,
    handle: () => Promise.resolve(ACCEPTED),
  }
}
