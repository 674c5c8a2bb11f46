/** Gives a development cluster the default or random ports that no other program or cluster has. */
import { randomInt } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { BrokerError } from '../../base/errors.ts'
import { AMQP_DEFAULTS, CONFIG_DEFAULTS, MQTT_DEFAULTS, REMOTING_DEFAULTS } from '../../config/config.ts'
import { type DevShape, listPorts, METRICS_PORT, remotingPortsOf } from './dev-plan.ts'
import { portFault } from './port-check.ts'

/** Outside the default range from which the kernel takes the ports of outgoing connections, so a member finds its ports free after a restart. */
const RANDOM_PORTS =
  process.platform === 'linux' ? { start: 61_000, end: 65_535 } : { start: 32_100, end: 40_000 }
const ATTEMPTS_MAX = 200

export const PORT_KEYS = ['port', 'namesrvPort', 'peerPort', 'metricsPort', 'mqttPort', 'amqpPort'] as const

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

/** Replaces the ports of `keys` by a random block of free ports. Throws CONFIG_INVALID if it finds none. */
export async function withFreePorts(
  shape: DevShape,
  keys: readonly (typeof PORT_KEYS)[number][],
): Promise<PortChoice> {
  const members = shape.nodes * (shape.groups ?? 1)
  const length = members * keys.length
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const first = randomInt(RANDOM_PORTS.start, RANDOM_PORTS.end - length)
    const wanted = Array.from({ length }, (_, n) => first + n)
    const added = Object.fromEntries(keys.map((key, at) => [key, first + at * members]))
    const choice = await ifFree(shape, added, wanted, wanted)
    if (choice.shape !== shape) return choice
  }
  throw new BrokerError(
    'CONFIG_INVALID',
    `found no ${length} free ports from ${RANDOM_PORTS.start} to ${RANDOM_PORTS.end}`,
  )
}

function withOneEach(
  shape: DevShape,
  key: 'metricsPort' | 'mqttPort' | 'amqpPort',
  first: number,
): Promise<PortChoice> {
  if (shape[key] !== undefined) return Promise.resolve(unchanged(shape))
  const wanted = Array.from({ length: shape.nodes * (shape.groups ?? 1) }, (_, n) => first + n)
  return ifFree(shape, { [key]: first }, [first], wanted)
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
  return ifFree(shape, { remotingPort: first }, [first], wanted)
}

/**
 * The members bind the ports only later, and again after each restart, so the cluster reserves them against other
 * clusters by holding the UDP ports `held`.
 */
async function ifFree(
  shape: DevShape,
  added: Partial<DevShape>,
  held: readonly number[],
  wanted: readonly number[],
): Promise<PortChoice> {
  if (listPorts(shape).some(({ port }) => wanted.includes(port))) return unchanged(shape)
  const reservations = await Promise.all(held.map(reserve))
  const release = (): void => {
    for (const socket of reservations) socket?.close()
  }
  if (!reservations.includes(undefined)) {
    const faults = await Promise.all(wanted.map((port) => portFault(port, shape.host)))
    if (faults.every((fault) => fault === undefined)) return { shape: { ...shape, ...added }, release }
  }
  release()
  return unchanged(shape)
}

function reserve(port: number): Promise<Socket | undefined> {
  const socket = createSocket('udp4').unref()
  return new Promise((resolve) => {
    socket.on('error', () => socket.close(() => resolve(undefined)))
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => resolve(socket))
  })
}

function unchanged(shape: DevShape): PortChoice {
  return { shape, release: () => undefined }
}
