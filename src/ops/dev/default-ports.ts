/** Gives a development cluster the default metrics, Remoting, MQTT and AMQP ports if no other program or cluster has them. */
import { createSocket } from 'node:dgram'
import { AMQP_DEFAULTS, CONFIG_DEFAULTS, MQTT_DEFAULTS, REMOTING_DEFAULTS } from '../../config/config.ts'
import { type DevShape, METRICS_PORT, portsOf, remotingPortsOf } from './dev-plan.ts'
import { portFault } from './port-check.ts'

export interface PortChoice {
  readonly shape: DevShape
  /** Lets another cluster use the ports. */
  release(): void
}

/** Adds metrics ports from `first` on to a shape that has none, if they are free. */
export function withDefaultMetrics(shape: DevShape, first = METRICS_PORT): Promise<PortChoice> {
  return withOneEach(shape, 'metricsPort', first)
}

/** The same for MQTT ports. */
export function withDefaultMqtt(shape: DevShape, first: number = MQTT_DEFAULTS.port): Promise<PortChoice> {
  return withOneEach(shape, 'mqttPort', first)
}

/** The same for AMQP ports. */
export function withDefaultAmqp(shape: DevShape, first: number = AMQP_DEFAULTS.port): Promise<PortChoice> {
  return withOneEach(shape, 'amqpPort', first)
}

function withOneEach(
  shape: DevShape,
  key: 'metricsPort' | 'mqttPort' | 'amqpPort',
  first: number,
): Promise<PortChoice> {
  if (shape[key] !== undefined) return Promise.resolve(unchanged(shape))
  const wanted = Array.from({ length: shape.nodes * (shape.groups ?? 1) }, (_, n) => first + n)
  return ifFree(shape, { [key]: first }, first, wanted)
}

/**
 * Adds Remoting ports from `first` on to a shape that has none, if they are free. They belong with the default port of
 * the name server: a cluster that was moved to other ports leaves them alone.
 */
export function withDefaultRemoting(
  shape: DevShape,
  first: number = REMOTING_DEFAULTS.port,
): Promise<PortChoice> {
  if (shape.remotingPort !== undefined || shape.namesrvPort !== CONFIG_DEFAULTS.namesrvPort)
    return Promise.resolve(unchanged(shape))
  const wanted = remotingPortsOf(shape, first).map(({ port }) => port)
  return ifFree(shape, { remotingPort: first }, first, wanted)
}

/**
 * The members bind the ports only later, and again after each restart, so the cluster reserves them against other
 * clusters by holding the UDP port `first`.
 */
async function ifFree(
  shape: DevShape,
  added: Partial<DevShape>,
  first: number,
  wanted: readonly number[],
): Promise<PortChoice> {
  if (portsOf(shape).some(({ port }) => wanted.includes(port))) return unchanged(shape)
  const reservation = createSocket('udp4').unref()
  const isReserved = await new Promise<boolean>((resolve) => {
    reservation.on('error', () => resolve(false))
    reservation.bind({ port: first, address: '127.0.0.1', exclusive: true }, () => resolve(true))
  })
  if (isReserved && (await Promise.all(wanted.map(portFault))).every((fault) => fault === undefined)) {
    return { shape: { ...shape, ...added }, release: () => void reservation.close() }
  }
  reservation.close()
  return unchanged(shape)
}

function unchanged(shape: DevShape): PortChoice {
  return { shape, release: () => undefined }
}
