/** Three NATS servers on loopback with JetStream streams of three replicas, which sync every write. */
import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { serverPorts } from '../../harness/ports.ts'
import { killHard, track } from '../../harness/processes.ts'
import { eventually } from '../../harness/wait.ts'
import { openNats } from './nats-connection.ts'

const NODES = 3
const REQUEST_MS_MAX = 1_000

interface StreamInfo {
  readonly error?: { readonly description: string }
  readonly cluster?: {
    readonly leader?: string
    readonly replicas?: readonly { readonly current: boolean }[]
  }
}

export interface NatsServers {
  readonly name: string
  readonly folder: string
  readonly ports: readonly number[]
  /** Empty without MQTT. */
  readonly mqttAddresses: readonly string[]
  readonly pids: readonly number[]
  close(): Promise<void>
}

export async function createStream({ ports: [first = 0] }: NatsServers, name: string): Promise<void> {
  const stream = { name, subjects: [name], num_replicas: NODES, storage: 'file' }
  await eventually(() => request(first, `STREAM.CREATE.${name}`, JSON.stringify(stream)))
}

/** Waits until the stream or consumer that `call` describes has a leader with current replicas. */
export function leaderPort({ ports, folder }: NatsServers, call: string): Promise<number> {
  return eventually(async () => {
    const { leader = '', replicas = [] } = (await request(ports[0] ?? 0, call, '')).cluster ?? {}
    const port = ports.find((_, node) => leader === `n${node}`)
    if (port !== undefined && replicas.filter(({ current }) => current).length === NODES - 1) return port
    throw new Error(`${call} shows no leader with current replicas: see the logs in ${folder}`)
  })
}

/** Does not wait for them. With `hasMqtt`, they keep MQTT's sessions and messages in streams of three replicas. */
export async function startNatsServers(
  program: string,
  folder: string,
  hasMqtt: boolean,
): Promise<NatsServers> {
  const version = versionOf(program)
  const [ports, routePorts] = [await serverPorts(NODES), await serverPorts(NODES)]
  const mqttAddresses = (await serverPorts(hasMqtt ? NODES : 0)).map((port) => `127.0.0.1:${port}`)
  mkdirSync(folder, { recursive: true })
  const servers = ports.map((port, node) => {
    const file = join(folder, `n${node}.conf`)
    const routes = routePorts.map((other) => `nats://127.0.0.1:${other}`)
    const config = {
      server_name: `n${node}`,
      listen: `127.0.0.1:${port}`,
      log_file: join(folder, `n${node}.log`),
      jetstream: { store_dir: join(folder, `n${node}`), sync_interval: 'always' },
      cluster: { name: 'bench', listen: `127.0.0.1:${routePorts[node]}`, routes },
      mqtt: hasMqtt ? { listen: mqttAddresses[node], stream_replicas: NODES } : undefined,
    }
    writeFileSync(file, JSON.stringify(config, undefined, 1))
    return track(spawn(program, ['-c', file], { stdio: ['ignore', 'ignore', 'inherit'] }))
  })
  return {
    name: `NATS JetStream ${version}`,
    folder,
    ports,
    mqttAddresses,
    pids: servers.map((server) => server.pid ?? 0),
    close: async () => void (await Promise.all(servers.map(killHard))),
  }
}

function versionOf(program: string): string {
  try {
    return /\d[\w.-]*/.exec(execFileSync(program, ['--version'], { encoding: 'utf8' }))?.[0] ?? ''
  } catch (error) {
    throw new Error(`cannot run ${program}: put nats-server on the PATH, or give --nats FILE`, {
      cause: error,
    })
  }
}

/** One call of the JetStream API on a new connection. */
export async function request(
  port: number,
  call: string,
  body: string,
  msMax = REQUEST_MS_MAX,
): Promise<StreamInfo> {
  const subject = `$JS.API.${call}`
  const text = await new Promise<string>((resolve, reject) => {
    const { socket, inbox } = openNats(port, (_token, payload) => {
      resolve(payload)
      socket.destroy()
    })
    socket.on('error', reject).on('close', () => reject(new Error(`no response to ${subject}`)))
    socket.setTimeout(msMax, () => socket.destroy())
    socket.write(`PUB ${subject} ${inbox}.0 ${body.length}\r\n${body}\r\n`)
  })
  const info = JSON.parse(text) as StreamInfo
  if (info.error !== undefined) throw new Error(`${subject}: ${info.error.description}`)
  return info
}
