/** The processes of a run on several broker groups: two joined groups, room for a third, and a name server. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Group } from '../../harness/group.ts'
import { joinGroups } from '../../harness/joined-groups.ts'
import { loopbackPlaces, type MemberPlace } from '../../harness/member.ts'
import { NameServerProcess } from '../../harness/name-server.ts'
import { serverPorts } from '../../harness/ports.ts'
import { programOf, projectFolder } from '../../harness/processes.ts'
import { restoreFromBackup } from '../cluster/backup-restore.ts'
import { hostOf, runScript } from '../scripts.ts'

/** The groups that clients connect to. They stay for the whole run. */
export const FIRST_GROUPS = ['broker-a', 'broker-b'] as const
export const ADDED_GROUP = 'broker-c'
const NAMES: readonly string[] = [...FIRST_GROUPS, ADDED_GROUP]

/** The hosts that a run needs: one for each member, and the last one for the name server. */
export function hostCountOf(members: number): number {
  return NAMES.length * members + 1
}

interface TopologyPlace {
  /** `undefined`: on loopback. */
  readonly members: readonly MemberPlace[] | undefined
  readonly nodesFile: string
  readonly folder: string
  readonly options: { readonly members: number; readonly build: string }
}

export class Topology {
  /** The groups of the cluster, by name. */
  readonly groups = new Map<string, Group>()
  readonly #run: TopologyPlace
  readonly #hosts: readonly MemberPlace[]
  readonly #nameServer: NameServerProcess
  #restores = 0

  private constructor(run: TopologyPlace, hosts: readonly MemberPlace[]) {
    const host = hosts.at(-1)
    if (host === undefined) throw new Error('the run has no hosts')
    this.#run = run
    this.#hosts = hosts
    this.#nameServer = new NameServerProcess(host.endpoint, run.folder, {
      program: this.#program,
      prefix: host.prefix,
    })
    this.#nameServer.start()
  }

  static async start(run: TopologyPlace): Promise<Topology> {
    const topology = new Topology(
      run,
      run.members ?? (await loopbackPlaces(hostCountOf(run.options.members))),
    )
    await topology.add(FIRST_GROUPS)
    return topology
  }

  /** The members of the first groups, interleaved so that a client's next address is in the other group. */
  get clientAddresses(): string[] {
    return Array.from({ length: this.#run.options.members }, (_, n) =>
      FIRST_GROUPS.flatMap((name) => this.group(name).endpoints[n] ?? []),
    ).flat()
  }

  /** The member that administrative calls go to. */
  get adminAddress(): string {
    return this.clientAddresses[0] ?? ''
  }

  group(name: string): Group {
    const group = this.groups.get(name)
    if (group === undefined) throw new Error(`${name} is not in the cluster`)
    return group
  }

  /** Starts groups and joins them to the cluster. */
  async add(names: readonly string[]): Promise<void> {
    const { folder, options } = this.#run
    const start = async (name: string): Promise<Group> => {
      const first = NAMES.indexOf(name) * options.members
      const places = this.#hosts.slice(first, first + options.members)
      const [hosts, ports] = [places.map(hostOf), await serverPorts(options.members)]
      return Group.start({
        places,
        folder: join(folder, name),
        config: { group: name, bootstrap: name, nameServers: [this.nameServerAddress] },
        memberConfig: (id) => ({ remoting: { listen: `${hosts[id - 1]}:${ports[id - 1]}` } }),
        program: this.#program,
      })
    }
    const started = await Promise.all(names.map(async (name) => [name, await start(name)] as const))
    for (const [name, group] of started) this.groups.set(name, group)
    await joinGroups([...this.groups.values()])
  }

  /** Kills the groups and replaces their directories by restored backups. `rejoin` starts them. */
  async restore(names: readonly string[]): Promise<string> {
    const round = ++this.#restores
    const restoreOne = async (name: string): Promise<string> =>
      `${name} ${await restoreFromBackup(this.group(name), `${name}-restored-${round}`)}`
    return (await Promise.all(names.map(restoreOne))).join(', ')
  }

  /** Starts restored groups, and brings them back into the cluster as docs/operating/recovery.md describes. */
  async rejoin(names: readonly string[]): Promise<void> {
    await Promise.all(names.map((name) => this.group(name).startAll()))
    await joinGroups([...this.groups.values()])
  }

  /** Restores and rejoins every group. */
  async restoreAll(): Promise<string> {
    const names = [...this.groups.keys()]
    const about = await this.restore(names)
    await this.rejoin(names)
    return about
  }

  /** Drops all packets between a group and the other groups. Clients and the name server reach both sides. */
  async partitionGroup(name: string): Promise<void> {
    // `split` separates the hosts that its file lists, so this file omits the name server.
    const { nodesFile } = this.#run
    const lines = readFileSync(nodesFile, 'utf8').split('\n')
    const file = `${nodesFile}-members`
    writeFileSync(file, lines.filter((line) => !line.startsWith(`${this.nameServerAddress} `)).join('\n'))
    await runScript(file, 'split', ...this.group(name).members.map(hostOf))
  }

  /** Drops all packets between the name server and every member. */
  async partitionNameServer(): Promise<void> {
    await runScript(this.#run.nodesFile, 'split', hostOf({ endpoint: this.nameServerAddress }))
  }

  async heal(): Promise<void> {
    await runScript(this.#run.nodesFile, 'heal')
  }

  /** Waits until every group has a leader that all its members follow. Rejects if a member has exited. */
  async healthy(): Promise<void> {
    await Promise.all([...this.groups.values()].map((group) => group.healthy()))
  }

  async close(): Promise<void> {
    await this.#nameServer.kill()
    await Promise.all([...this.groups.values()].map((group) => group.close()))
  }

  get nameServerAddress(): string {
    return this.#nameServer.address
  }

  get #program(): string {
    return programOf(this.#run.options.build || projectFolder())
  }
}
