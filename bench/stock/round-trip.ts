/**
 * A round trip on all of loopback, in a network namespace that ends with the benchmark. It does not use netem, which the kernels of
 * many small VMs lack: `tc` redirects each packet to a TUN device, and `delay-line.c` returns it after half of the round trip.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readlinkSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { runTool } from '../../harness/java.ts'
import { killHard, projectFolder, track } from '../../harness/processes.ts'
import { median } from '../support/report.ts'

const DEVICE = 'delay'
/** Loopback's default of 65,536 is above the largest MTU of a TUN device. */
const MTU = 65_535
const QUEUE_PACKETS = 10_000
const ECHOES = 200
/** The environment variable that names the network namespace in which the benchmark was started. */
const OUTER_NAMESPACE = 'DLEDGER_BENCH_OUTER_NAMESPACE'

export interface Delay {
  /** The median round trip of one byte over TCP, without load. */
  readonly measuredMs: number
  /** Of the delay line. */
  readonly pid: number
  /** Drops the packets that are on their way, which TCP then repeats. */
  close(): Promise<void>
}

/** Delays every IPv4 packet on loopback until `close`. The program is compiled into `folder`. */
export async function startDelay(roundTripMs: number, folder: string): Promise<Delay> {
  if (!isInOwnNamespace()) throw new Error("a delay needs the benchmark's own network namespace")
  const program = join(folder, 'delay-line')
  await runTool('cc', ['-O2', '-o', program, join(projectFolder(), 'bench', 'stock', 'delay-line.c')])
  const args = [DEVICE, String(Math.round(500 * roundTripMs))]
  const line = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  track(line)
  const { done } = await createInterface(line.stdout)[Symbol.asyncIterator]().next()
  if (done === true) throw new Error('the delay line did not start')
  // Linux otherwise drops loopback addresses that arrive on another device.
  for (const key of ['route_localnet', 'accept_local'])
    writeFileSync(`/proc/sys/net/ipv4/conf/${DEVICE}/${key}`, '1')
  for (const device of ['all', DEVICE]) writeFileSync(`/proc/sys/net/ipv4/conf/${device}/rp_filter`, '0')
  await run(`ip link set ${DEVICE} up mtu ${MTU} txqueuelen ${QUEUE_PACKETS}`)
  await run('tc qdisc add dev lo clsact')
  await run(
    `tc filter add dev lo egress protocol ip u32 match u32 0 0 action mirred egress redirect dev ${DEVICE}`,
  )
  return {
    measuredMs: await measureRoundTrip(),
    pid: line.pid ?? 0,
    async close() {
      await run('tc qdisc del dev lo clsact')
      await killHard(line)
    },
  }
}

/**
 * Returns in a new network namespace that has only loopback. A process outside calls `download`, runs its own command line again
 * inside, and exits with the result.
 */
export async function enterNamespace(download: () => Promise<unknown>): Promise<void> {
  if (isInOwnNamespace()) return run(`ip link set lo up mtu ${MTU}`)
  if (process.getuid?.() !== 0) throw new Error('--round-trips needs root, to create a network namespace')
  await download()
  // `main.ts` has removed the benchmark's name from the arguments.
  const [main = '', ...options] = process.argv.slice(1)
  const child = spawn('unshare', ['--net', process.execPath, main, 'compare', ...options], {
    stdio: 'inherit',
    env: { ...process.env, [OUTER_NAMESPACE]: currentNamespace() },
  })
  // Unlike the SIGKILL of `track`, SIGTERM lets the child end its servers.
  process.on('exit', () => child.kill('SIGTERM'))
  const [code] = (await once(child, 'exit')) as [number | null]
  process.exit(code ?? 1)
}

function isInOwnNamespace(): boolean {
  const outer = process.env[OUTER_NAMESPACE]
  return outer !== undefined && outer !== currentNamespace()
}

function currentNamespace(): string {
  return readlinkSync('/proc/self/ns/net')
}

async function measureRoundTrip(): Promise<number> {
  const server = createServer({ noDelay: true }, (socket) => socket.on('error', () => undefined).pipe(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const socket = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, noDelay: true })
  const times: number[] = []
  while (times.length < ECHOES) {
    const start = performance.now()
    socket.write('x')
    await once(socket, 'data')
    times.push(performance.now() - start)
  }
  socket.destroy()
  server.close()
  return median(times)
}

function run(command: string): Promise<void> {
  const [program = '', ...args] = command.split(' ')
  return runTool(program, args)
}
