/**
 * The export call of OpenTelemetry: accepted and dropped. One official client only starts with its metrics
 * on, and sends them to the address that its settings name, which is ours.
 */
import type { Method } from '../../rpc/service.ts'

/** The full path of the method. */
export const METRICS_EXPORT_PATH = '/opentelemetry.proto.collector.metrics.v1.MetricsService/Export'

/** `ExportMetricsServiceResponse` without a partial failure. */
const ACCEPTED = new Uint8Array(0)

/** The method: answers every export with an empty response. */
export function metricsExportMethod(): Method {
  return {
    type: 'unary',
    path: METRICS_EXPORT_PATH,
    handle: () => Promise.resolve(ACCEPTED),
  }
}
