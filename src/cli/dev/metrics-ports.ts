/** Gives a development cluster the default metrics ports if no other program or cluster has them. */
import { createSocket } from 'node:dgram'
import { type DevShape, METRICS_PORT, portsOf } from './dev-plan.ts'
import { portFault } from './port-check.ts'

export interface MetricsChoice {
  readonly shape: DevShape
  /** Lets another cluster use the ports. */
  release(): void
}

/**
 * Adds metrics ports from `first` on to a shape that has none, if they are free. The members bind them only later, and
 * again after each restart, so the cluster reserves them against other clusters by holding the UDP port `first`.
 */
export async function withDefaultMetrics(shape: DevShape, first = METRICS_PORT): Promise<MetricsChoice> {
  const unchanged = { shape, release: (): void => undefined }
  const wanted = Array.from({ length: shape.nodes * (shape.groups ?? 1) }, (_, n) => first + n)
  if (shape.metricsPort !== undefined || portsOf(shape).some(({ port }) => wanted.includes(port)))
    return unchanged
  const reservation = createSocket('udp4').unref()
  const isReserved = await new Promise<boolean>((resolve) => {
    reservation.on('error', () => resolve(false))
    reservation.bind({ port: first, address: '127.0.0.1', exclusive: true }, () => resolve(true))
  })
  if (isReserved && (await Promise.all(wanted.map(portFault))).every((fault) => fault === undefined)) {
    return { shape: { ...shape, metricsPort: first }, release: () => void reservation.close() }
  }
  reservation.close()
  return unchanged
}
