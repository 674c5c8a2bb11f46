/** A group that somebody else runs, on hosts of the file that the fault scripts read: only its network is broken. */
import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { adminOf } from '../bench/admin.ts'
import { sleep } from '../bench/children.ts'
import { Cluster, type Member, SlowStart } from '../bench/cluster.ts'
import { splitEndpoint } from '../src/config/config.ts'

const ANSWER_MS_MAX = 60_000
const POLL_MS = 200
const TRY_NETEM = 'exec unshare -n tc qdisc add dev lo root netem delay 1ms'

/** A line of the file that names a member: `ADDRESS:PORT COMMAND...`. */
interface Host {
  readonly endpoint: string
  readonly command: string
}

/** Asks each member of the file who it is and waits until all of them are well. Nobody can start or end them from here. */
export async function remoteCluster(nodesFile: string): Promise<Cluster> {
  const hosts = hostsIn(readFileSync(nodesFile, 'utf8'))
  const members = await Promise.all(
    hosts.map(async (host): Promise<Member> => {
      const id = await idAt(host.endpoint)
      return { id, clientAddress: host.endpoint, peerAddress: '', logFile: '', process: watched(host) }
    }),
  )
  const cannot = (): never => {
    throw new Error('members on other hosts are not started from here')
  }
  const cluster = new Cluster(members, {
    start: cannot,
    succeed: cannot,
    refound: cannot,
    configFileOf: cannot,
  })
  await cluster.healthy()
  return cluster
}

/** Who the member at an address says that it is. Rejects with `SlowStart` when nobody answers there for a while. */
async function idAt(endpoint: string): Promise<number> {
  const end = performance.now() + ANSWER_MS_MAX
  while (performance.now() < end) {
    const status = await adminOf(endpoint).describeMember()
    if (status !== undefined) return status.id
    await sleep(POLL_MS)
  }
  throw new SlowStart(`no member answers at ${endpoint}`)
}

/**
 * Whether the kernel of every member's host can delay and lose packets (netem). Tried there, in a network namespace that is
 * gone at once.
 */
export async function haveNetem(nodesFile: string): Promise<boolean> {
  const hosts = hostsIn(readFileSync(nodesFile, 'utf8'))
  return (await Promise.all(hosts.map(({ command }) => succeedsAt(command, TRY_NETEM)))).every(Boolean)
}

/** Runs a line of shell where `command` leads. */
function succeedsAt(command: string, line: string): Promise<boolean> {
  const child = spawn('sh', ['-c', `exec ${command} sh -s`], { stdio: ['pipe', 'ignore', 'ignore'] })
  child.stdin.on('error', () => undefined)
  child.stdin.end(`${line}\n`)
  return new Promise((resolve) => child.once('exit', (code) => resolve(code === 0)))
}

/** The members that the file names; hosts of clients have no port. */
export function hostsIn(text: string): readonly Host[] {
  return text.split('\n').flatMap((line) => {
    const [endpoint = '', ...command] = line.trim().split(/\s+/)
    return /^[\d.]+:\d+$/.test(endpoint) ? [{ endpoint, command: command.join(' ') }] : []
  })
}

/**
 * A process here that ends when nobody listens on the member's port any more. What runs on the host waits for the end of its
 * input meanwhile, and so is gone with the connection, however that ends.
 */
function watched({ endpoint, command }: Host): ChildProcess {
  const { port } = splitEndpoint(endpoint) ?? { port: 0 }
  const child = spawn('sh', ['-c', `exec ${command} sh -s`], { stdio: ['pipe', 'ignore', 'ignore'] })
  child.stdin.on('error', () => undefined)
  child.stdin.write(watchScript(port))
  return child
}

/** One line of shell: it ends when nobody listens on the port, or with its input. */
export function watchScript(port: number): string {
  const listens = `ss -ltnH 'sport = :${port}' | grep -q .`
  return `{ while ${listens}; do sleep 1; done; kill $$; } & cat >/dev/null 2>&1; kill $!; exit\n`
}
