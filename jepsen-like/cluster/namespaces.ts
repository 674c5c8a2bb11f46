/**
 * The network namespaces of a run: one with its own address per member, one for the clients, and one for the bridge
 * between them. The host's own network is untouched. Requires root.
 */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { MemberPlace } from '../../harness/member.ts'
import { OUR_HARDWARE } from './frame-fix.ts'
import { isLeftBy, prefixOf } from './resource-names.ts'
import { endAll, pause } from './processes.ts'

const CLIENT_PORT = 8081
const PEER_PORT = 40911
/** The port of the user-space switch, on the clients' address. */
export const SWITCH_PORT = 4789
const TRIES_MAX = 5
/** Where `ip netns` keeps its names. */
const FOLDER = '/run/netns'

/** The namespace of one member. */
export interface MemberHost extends MemberPlace {
  readonly id: number
  readonly host: string
}

export interface Namespaces {
  readonly members: readonly MemberHost[]
  /** The command prefix that runs a program in the clients' namespace, and that namespace's address. */
  readonly clientPrefix: readonly string[]
  readonly clientHost: string
  /** The text of the file that the fault scripts read (scripts/lib.sh). */
  readonly nodesText: string
}

/** The reason why namespaces are unavailable, or empty if they are available. */
export function noNamespaces(): string {
  if (process.platform !== 'linux') return 'network namespaces need Linux'
  if (process.getuid?.() !== 0) return 'network namespaces need root'
  try {
    ip('netns', 'list')
    return ''
  } catch {
    return 'network namespaces need the program ip (iproute2)'
  }
}

/** Creates this process's namespaces. The caller must call `removeNamespaces`, even if this throws. */
export function makeNamespaces(count: number): Namespaces {
  const own = prefixOf(process.pid)
  const bridge = `${own}sw`
  ip('netns', 'add', bridge)
  ip('-n', bridge, 'link', 'add', 'br0', 'type', 'bridge', 'stp_state', '0')
  ip('-n', bridge, 'link', 'set', 'br0', 'up')
  const members = Array.from({ length: count }, (_, n): MemberHost => {
    const id = n + 1
    const prefix = plug(bridge, `${own}n${id}`, `p${id}`, addressOf(id))
    const host = addressOf(id)
    return { id, host, endpoint: `${host}:${CLIENT_PORT}`, peerAddress: `${host}:${PEER_PORT}`, prefix }
  })
  const clientHost = addressOf(count + 1)
  const clientPrefix = plug(bridge, `${own}c`, 'pc', clientHost)
  tunnel(members, clientHost)
  const lines = members.map(({ endpoint, prefix }) => `${endpoint} ${prefix.join(' ')}`)
  lines.push(`${clientHost} ${clientPrefix.join(' ')}`)
  return { members, clientPrefix, clientHost, nodesText: `${lines.join('\n')}\n` }
}

/** Removes the namespaces created by process `creator`, or by all dead processes, and kills the processes in them. */
export function removeNamespaces(creator?: number): string[] {
  const names = ip('netns', 'list')
    .split('\n')
    .map((line) => line.split(' ')[0] ?? '')
    .filter((name) => isLeftBy(name, creator))
  for (const name of names) endAll(() => about('pids', name).split('\n').filter(Boolean).map(Number))
  for (const name of names) about('del', name)
  return names
}

/** Runs `ip netns VERB NAME`. Returns an empty string if another process removes the namespace concurrently. */
function about(verb: 'pids' | 'del', name: string): string {
  for (let tried = 1; ; tried++) {
    try {
      return ip('netns', verb, name)
    } catch (error) {
      if (!existsSync(join(FOLDER, name))) return ''
      if (tried === TRIES_MAX) throw error
      pause()
    }
  }
}

function addressOf(place: number): string {
  return `198.18.0.${place}`
}

/** Creates a namespace with an interface on the bridge. Returns the command prefix that runs a program in it. */
function plug(bridge: string, name: string, port: string, address: string): readonly string[] {
  ip('netns', 'add', name)
  ip('-n', bridge, 'link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name)
  ip('-n', bridge, 'link', 'set', port, 'master', 'br0', 'up')
  ip('-n', name, 'addr', 'add', `${address}/24`, 'dev', 'eth0')
  ip('-n', name, 'link', 'set', 'eth0', 'up')
  ip('-n', name, 'link', 'set', 'lo', 'up')
  return ['ip', 'netns', 'exec', name]
}

/**
 * Creates the tunnel to the user-space switch (user-switch.ts). Packets routed into `vx0` reach the switch at
 * `switchHost` and leave through the destination's `vx0`. Only the fault scripts add such routes.
 */
function tunnel(places: readonly MemberHost[], switchHost: string): void {
  const hardware = (id: number): string =>
    [...OUR_HARDWARE, 0, id].map((byte) => byte.toString(16).padStart(2, '0')).join(':')
  for (const { id, prefix } of places) {
    const name = prefix.at(-1) ?? ''
    const kind = [
      'type',
      'vxlan',
      'id',
      '77',
      'remote',
      switchHost,
      'dstport',
      String(SWITCH_PORT),
      'nolearning',
    ]
    ip('-n', name, 'link', 'add', 'vx0', 'address', hardware(id), 'mtu', '1450', ...kind, 'dev', 'eth0')
    ip('-n', name, 'link', 'set', 'vx0', 'up')
    for (const other of places.filter((one) => one.id !== id)) {
      const about = ['lladdr', hardware(other.id), 'dev', 'vx0', 'nud', 'permanent']
      ip('-n', name, 'neigh', 'add', other.host, ...about)
    }
  }
}

/** Retries if `ip` was killed by a signal to the process group, such as Ctrl-C. */
function ip(...args: readonly string[]): string {
  for (let tried = 1; ; tried++) {
    try {
      return execFileSync('ip', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
    } catch (error) {
      if ((error as { signal?: string | null }).signal == null || tried === TRIES_MAX) throw error
    }
  }
}
