/** An externally managed group on the hosts of the fault scripts' nodes file. Only network faults apply to it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { adminOf } from '../harness/clients/admin.ts'
import { runCli } from '../harness/clients/cli.ts'
import { environmentWith, setSecurity } from '../harness/clients/security.ts'
import { Group, GroupTimeout } from '../harness/group.ts'
import { Member } from '../harness/member.ts'
import { sleep } from '../harness/wait.ts'
import { resolveSecurity } from '../src/ops/clients/security.ts'
import { splitEndpoint } from '../src/config/config.ts'

const ANSWER_MS_MAX = 60_000
const POLL_MS = 200
const PROFILE = /^[{ ]*"?(?:endpoints|secretKey)"?:(?!\d)/m
const TRY_NETEM = 'exec unshare -n tc qdisc add dev lo root netem delay 1ms'

/** A line of the file that names a member: `HOST:PORT[,PORT...] COMMAND...`. */
interface Host {
  readonly endpoint: string
  readonly command: string
}

/** A member that somebody else started. Its `process` stands in for the remote one. */
class RemoteMember extends Member {
  constructor(id: number, host: Host) {
    super(id, { endpoint: host.endpoint, peerAddress: '', prefix: [] }, '', '')
    this.process = watched(host)
  }

  override start(): never {
    throw new Error('members on other hosts are not started from here')
  }
}

/**
 * Reads `--nodes`, which is a file of hosts, a profile or the directory of `init`. Returns the text of a file of hosts,
 * and the environment with which the run reaches the members.
 */
export async function readNodes(
  path: string,
): Promise<{ readonly text: string; readonly environment: NodeJS.ProcessEnv }> {
  const isProfile = statSync(path).isDirectory() || PROFILE.test(readFileSync(path, 'utf8'))
  const profile = isProfile ? path : process.env['DLEDGER_PROFILE']
  const security = await resolveSecurity(isProfile ? { profile: path } : {}, process.env)
  return {
    text: isProfile
      ? await runCli(['drill', '--print-hosts', '--profile', path])
      : readFileSync(path, 'utf8'),
    environment: {
      ...environmentWith(security),
      DLEDGER_PROFILE: profile && resolve(profile),
      // The official client has no option for a CA.
      ...(security.tls?.caPath !== undefined && { GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: security.tls.caPath }),
    },
  }
}

/** Queries each listed member's id and waits until the group is healthy. The run cannot start or stop the members. */
export async function remoteCluster(nodesFile: string): Promise<Group> {
  const hosts = hostsIn(readFileSync(nodesFile, 'utf8'))
  const { credentials, tls } = await resolveSecurity({}, process.env)
  for (const { endpoint } of hosts) setSecurity(endpoint, { credentials, tls })
  const members = await Promise.all(
    hosts.map(async (host) => new RemoteMember(await idAt(host.endpoint), host)),
  )
  const cluster = new Group(members, { folder: '' })
  await cluster.healthy()
  return cluster
}

/** The id of the member at an address. Rejects with `GroupTimeout` if it does not answer in time. */
async function idAt(endpoint: string): Promise<number> {
  const end = performance.now() + ANSWER_MS_MAX
  while (performance.now() < end) {
    const status = await adminOf(endpoint).describeMember()
    if (status !== undefined) return status.id
    await sleep(POLL_MS)
  }
  throw new GroupTimeout(`no member answers at ${endpoint}`)
}

/** Whether every member's host supports netem (packet delay and loss), tested in a temporary network namespace. */
export async function haveNetem(nodesFile: string): Promise<boolean> {
  const hosts = hostsIn(readFileSync(nodesFile, 'utf8'))
  return (await Promise.all(hosts.map(({ command }) => succeedsAt(command, TRY_NETEM)))).every(Boolean)
}

/** Runs a shell line on the host that the prefix `command` reaches. */
function succeedsAt(command: string, line: string): Promise<boolean> {
  const child = spawn('sh', ['-c', `exec ${command} sh -s`], { stdio: ['pipe', 'ignore', 'ignore'] })
  child.stdin.on('error', () => undefined)
  child.stdin.end(`${line}\n`)
  return new Promise((done) => child.once('exit', (code) => done(code === 0)))
}

/** The members that the file lists. Lines without a port are client hosts. */
export function hostsIn(text: string): readonly Host[] {
  return text.split('\n').flatMap((line) => {
    const [addresses = '', ...command] = line.trim().split(/\s+/)
    const [endpoint = ''] = addresses.split(',')
    const isMember = !endpoint.startsWith('#') && splitEndpoint(endpoint) !== undefined
    return isMember ? [{ endpoint, command: command.join(' ') }] : []
  })
}

/**
 * A local process that exits when the member's port has no listener. The remote script also waits for the end of its
 * input, so it exits whenever the connection ends.
 */
function watched({ endpoint, command }: Host): ChildProcess {
  const { port } = splitEndpoint(endpoint) ?? { port: 0 }
  const child = spawn('sh', ['-c', `exec ${command} sh -s`], { stdio: ['pipe', 'ignore', 'ignore'] })
  child.stdin.on('error', () => undefined)
  child.stdin.write(watchScript(port))
  return child
}

/** A shell line that exits when the port has no listener or its input ends. */
export function watchScript(port: number): string {
  const listens = `ss -ltnH 'sport = :${port}' | grep -q .`
  return `{ while ${listens}; do sleep 1; done; kill $$; } & cat >/dev/null 2>&1; kill $!; exit\n`
}
