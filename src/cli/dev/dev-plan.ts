/** What the development cluster consists of: processes, ports, files. Pure. */
import { UsageError } from '../exit-codes.ts'

const HOST = '127.0.0.1'
const PORT_MAX = 65_535
/** The members share one certificate, in this folder below that of the cluster. */
export const TLS_FOLDER = 'tls'
/** The credentials of the super user of `--auth`, in the directory of the cluster. */
export const USER_FILE = 'admin.yaml'

/** RocketMQ's port for Prometheus. */
export const METRICS_PORT = 5557

/** The options of `dev` that decide what runs. */
export interface DevShape {
  readonly nodes: number
  readonly port: number
  readonly namesrvPort: number
  readonly peerPort: number
  /** The metrics port of the first member. Absent: the members have no metrics listener. */
  readonly metricsPort?: number
  /** The members enforce access control. They still accept plaintext. */
  readonly hasAuth?: true
}

/** One process of the cluster. */
export interface DevProcess {
  /** For people: `member 1`, `name server`. */
  readonly name: string
  /** For files: `member-1`, `namesrv`. */
  readonly file: string
  readonly command: 'broker' | 'namesrv'
  /** Its configuration, to be written as YAML. */
  readonly config: Readonly<Record<string, unknown>>
}

/** A port that must be free, and the flag that moves it. */
export interface NeededPort {
  readonly port: number
  readonly flag: string
  readonly what: string
}

/** Where clients connect, in the order of the members' ids. */
export function clientEndpoints(shape: DevShape): string[] {
  return memberIds(shape).map((id) => `${HOST}:${shape.port + id - 1}`)
}

/** Where `/metrics`, `/livez` and `/readyz` are served, in the order of the members' ids; empty if nowhere. */
export function metricsEndpoints(shape: DevShape): string[] {
  const { metricsPort } = shape
  return metricsPort === undefined ? [] : memberIds(shape).map((id) => `${HOST}:${metricsPort + id - 1}`)
}

export function namesrvEndpoint(shape: DevShape): string {
  return `${HOST}:${shape.namesrvPort}`
}

/** The processes to start, the name server first. `bootstrap` is set at the first start only. */
export function processesOf(shape: DevShape, bootstrap: string | undefined): DevProcess[] {
  const members = memberIds(shape).map((id) => ({
    id,
    client: `${HOST}:${shape.port + id - 1}`,
    peer: `${HOST}:${shape.peerPort + id - 1}`,
  }))
  const tls = { cert: `${TLS_FOLDER}/server.crt`, key: `${TLS_FOLDER}/server.key` }
  const namesrv: DevProcess = {
    name: 'name server',
    file: 'namesrv',
    command: 'namesrv',
    config: { listen: namesrvEndpoint(shape), ...(shape.hasAuth ? { tls } : {}) },
  }
  const metrics = metricsEndpoints(shape)
  const brokers = members.map(
    ({ id }): DevProcess => ({
      name: `member ${id}`,
      file: `member-${id}`,
      command: 'broker',
      config: {
        cluster: 'dev',
        group: 'broker-0',
        id,
        data: `member-${id}`,
        members,
        ...(metrics.length === 0 ? {} : { listen: { metrics: metrics[id - 1] } }),
        nameServers: [namesrvEndpoint(shape)],
        tls,
        ...(shape.hasAuth ? { auth: { mode: 'enforce', firstUserFile: USER_FILE } } : {}),
        ...(bootstrap === undefined ? {} : { bootstrap }),
      },
    }),
  )
  return [namesrv, ...brokers]
}

/** All ports, each with its flag. Throws `BrokerError` BAD_REQUEST when they overlap or are no ports. */
export function portsOf(shape: DevShape): NeededPort[] {
  const ids = memberIds(shape)
  const { metricsPort } = shape
  const ports = [
    { port: shape.namesrvPort, flag: '--namesrv-port', what: 'the name server' },
    ...ids.map((id) => ({ port: shape.port + id - 1, flag: '--port', what: `clients of member ${id}` })),
    ...ids.map((id) => ({
      port: shape.peerPort + id - 1,
      flag: '--peer-port',
      what: `peers of member ${id}`,
    })),
    ...(metricsPort === undefined
      ? []
      : ids.map((id) => ({
          port: metricsPort + id - 1,
          flag: '--metrics-port',
          what: `metrics of member ${id}`,
        }))),
  ]
  for (const [at, { port, flag, what }] of ports.entries()) {
    if (port > PORT_MAX) throw new UsageError(`${flag}: ${port} for ${what} is beyond ${PORT_MAX}`)
    const other = ports.slice(0, at).find((one) => one.port === port)
    if (other === undefined) continue
    throw new UsageError(
      `port ${port} is asked for twice: by ${other.what} (${other.flag}) and ${what} (${flag})`,
    )
  }
  return ports
}

function memberIds(shape: DevShape): number[] {
  return Array.from({ length: shape.nodes }, (_, n) => n + 1)
}
