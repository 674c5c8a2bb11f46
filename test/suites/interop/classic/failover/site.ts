/**
 * The network of one row: a bridge with a host for each member, and the resolver or the load balancer. Clients and the
 * name server run on the bridge's own address. Nothing has a route to anywhere else.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ConfigKeys } from '../../../../../harness/group.ts'
import type { MemberPlace } from '../../../../../harness/member.ts'
import { killHard, projectFolder, track } from '../../../../../harness/processes.ts'
import { eventually } from '../driver/checks.ts'
import type { SetUp } from './rows.ts'

/** The members have the addresses of the manual's HAProxy configuration. */
export const hostOf = (id: number): string => `10.0.0.${id}`
export const CLIENT_HOST = '10.0.0.50'
export const REMOTING_PORT = 10_911
const IDS = [1, 2, 3]
const FLOATING_ADDRESS = '10.0.0.100/24'
const NAME = 'broker-a.mq.test'

const HOOK = `#!/bin/sh -e
case $1 in
  take) ip address replace "$2" dev "$3" && { arping -q -U -c 1 -I "$3" "\${2%/*}" & } ;;
  release) ip address flush dev "$3" to "\${2%/*}" ;;
esac
`

export class Site {
  readonly places: readonly MemberPlace[] = IDS.map((id) => ({
    endpoint: `${hostOf(id)}:8081`,
    peerAddress: `${hostOf(id)}:40911`,
    prefix: ['ip', 'netns', 'exec', `host${id}`],
  }))
  readonly #setUp: SetUp
  readonly #folder: string
  #resolver: ChildProcess | undefined

  /** Call it only in the first process of new network, mount and PID namespaces. */
  constructor(setUp: SetUp, folder: string) {
    if (process.pid !== 1) throw new Error('a row runs only in namespaces of its own')
    this.#setUp = setUp
    this.#folder = folder
    execFileSync('mount', ['-t', 'tmpfs', 'none', '/run'])
    execFileSync('mount', [
      '--bind',
      this.#write('resolv.conf', `nameserver ${CLIENT_HOST}\n`),
      '/etc/resolv.conf',
    ])
    ip('link set lo up')
    // Without a fixed MAC address, the bridge changes its own when a port is removed.
    ip('link add lan address 02:00:00:00:00:50 up type bridge')
    ip(`address add ${CLIENT_HOST}/24 dev lan`)
    for (const id of IDS) {
      ip(`netns add host${id}`)
      ip(`link add port${id} up master lan type veth peer name eth0 netns host${id}`)
      ip(`-n host${id} address add ${hostOf(id)}/24 dev eth0`)
      for (const device of ['lo', 'eth0']) ip(`-n host${id} link set ${device} up`)
    }
  }

  /** The keys of the `remoting` section that choose the set-up. */
  remotingKeys(): ConfigKeys {
    if (this.#setUp === 'haproxy') return { stableAddress: `${CLIENT_HOST}:${REMOTING_PORT}` }
    if (this.#setUp === 'name') return { failover: { name: NAME } }
    if (this.#setUp === 'address') return { failover: { address: FLOATING_ADDRESS } }
    return { failover: { address: FLOATING_ADDRESS, interface: 'eth0', hook: this.#write('hook', HOOK) } }
  }

  /** Has the resolver or the load balancer direct new connections to one member. */
  async directTo(id: number): Promise<void> {
    if (this.#setUp === 'name') await this.#startResolver([id])
    if (this.#setUp !== 'haproxy') return
    const manual = readFileSync(join(projectFolder(), 'docs/operating/classic-failover.md'), 'utf8')
    const lines = (/```haproxy\n([^`]*)```/.exec(manual)?.[1] ?? '').replace('leastconn', 'first').split('\n')
    const isOther = (line: string): boolean => /^\s*server /.test(line) && !line.includes(hostOf(id))
    const config = [...lines.filter((line) => !isOther(line)), ...lines.filter(isOther), ''].join('\n')
    this.#start('haproxy', ['-db', '-f', this.#write('haproxy.cfg', config)])
  }

  /** Lets the resolver use every member, once the clients are connected. */
  async directToAll(): Promise<void> {
    if (this.#setUp === 'name') await this.#startResolver(IDS)
  }

  /** Takes a host off the bridge. Its own link stays up, so it notices nothing but silence. */
  silence(id: number): void {
    ip(`link set port${id} nomaster`)
  }

  /** Unbound with default timers and caches. The stub zone for the root replaces its root hints, and is never asked. */
  async #startResolver(ids: readonly number[]): Promise<void> {
    if (this.#resolver !== undefined) await killHard(this.#resolver)
    const config = `server:
  interface: ${CLIENT_HOST}
  access-control: 10.0.0.0/24 allow
  do-ip6: no
  username: ""
  chroot: ""
  pidfile: ""
  directory: "${this.#folder}"
  use-syslog: no
  local-zone: "." refuse
  local-zone: "${NAME}." transparent
stub-zone:
  name: "."
  stub-addr: 127.0.0.1
stub-zone:
  name: "${NAME}."
${ids.map((id) => `  stub-addr: ${hostOf(id)}\n`).join('')}`
    this.#resolver = this.#start('unbound', ['-d', '-c', this.#write('unbound.conf', config)])
    const resolver = new Resolver({ timeout: 500, tries: 1 })
    resolver.setServers([CLIENT_HOST])
    const answers = new Set<string>()
    await eventually(async () => {
      for (let n = 0; n < 10; n++) for (const address of await resolver.resolve4(NAME)) answers.add(address)
      if (answers.size < ids.length) throw new Error(`the resolver answers only ${[...answers].join(', ')}`)
    })
  }

  #start(program: string, args: readonly string[]): ChildProcess {
    const log = openSync(join(this.#folder, `${program}.log`), 'a')
    const child = spawn(program, args, { stdio: ['ignore', log, log] })
    closeSync(log)
    return track(child)
  }

  #write(name: string, text: string): string {
    const file = join(this.#folder, name)
    writeFileSync(file, text, { mode: 0o755 })
    return file
  }
}

function ip(command: string): void {
  execFileSync('ip', command.split(' '))
}
