/** The hosts of all broker groups at two sites, and the network between them. */
import { broken } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { WALL_START_MS } from '../../node/member-clock.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Service } from '../member/member.ts'
import { History } from './history.ts'
import { holdersOf, type SiteHolders } from '../member/holders.ts'
import { Host, type Site } from '../member/host.ts'
import type { SiteFeature, SitePlan } from './plan.ts'
import { openProcess } from '../member/process.ts'
import { SocketNetwork, type Stack } from '../member/sockets.ts'

/** Epochs count the seconds since 2026. */
const WALL_OFFSET_MS = Date.UTC(2026, 5) - WALL_START_MS
const ATTEMPTS_MAX = 3

/** The cluster id of each group. */
export type Branch = ReadonlyMap<Cluster, string>

export class World {
  /** The first group also stands for the run, and is elected as the home group because its name is first. */
  readonly first: Cluster
  readonly groups: readonly Cluster[]
  readonly hosts: readonly Host[]
  readonly network: SocketNetwork
  /** The clusters of the latest consented failover. */
  latest: Branch
  /** While true, `latest` is about to be superseded. */
  isFailingOver = false
  areSitesCut = false
  checkTransaction: (host: Host, id: string, stored: Uint8Array) => void = () => undefined
  readonly #byPeer: ReadonlyMap<string, Host>
  readonly #cuts = new Map<Host, Set<Host>>()
  readonly #holders: ReadonlyMap<Cluster, SiteHolders>
  readonly #histories = new Map<string, History>()

  constructor(first: Cluster, { east }: SitePlan, prng: Prng) {
    const { settings, scheduler } = first
    this.first = first
    const groupCount = settings.delivery?.levels.length ?? (this.has('secondGroup') ? 2 : 1)
    const names = ['tandem', 'third'].slice(0, groupCount - 1)
    this.groups = [first, ...names.map((name) => first.groupWith(name, { seed: prng.uint32() }))]
    this.hosts = this.groups.flatMap((cluster) =>
      cluster.members.map((member, at) => new Host(cluster, member, at <= east ? 'east' : 'west')),
    )
    this.#byPeer = new Map(this.hosts.map((host) => [host.peer, host]))
    this.latest = new Map(this.groups.map((cluster) => [cluster, cluster.group]))
    const isLinked = (from: string, to: string): boolean => this.isLinked(this.atPeer(from), this.atPeer(to))
    this.network = new SocketNetwork({ scheduler, prng: prng.split(), linkUs: settings.linkUs, isLinked })
    this.#holders = new Map(this.groups.map((cluster) => [cluster, holdersOf(cluster, prng)]))
    for (const cluster of this.groups) this.#wire(cluster)
  }

  has(feature: SiteFeature): boolean {
    return this.first.settings.faults.has(feature)
  }

  /** The deployed hosts, of one group or one site if that is given. */
  deployed(cluster?: Cluster, site?: Site): Host[] {
    return this.hosts.filter(
      (host) =>
        host.isDeployed && host.cluster === (cluster ?? host.cluster) && host.site === (site ?? host.site),
    )
  }

  /** The running members of a branch. */
  runningIn(branch: Branch): Host[] {
    return this.hosts.filter(({ cluster, member }) => member.isUp && member.clusterId === branch.get(cluster))
  }

  leaderOf(cluster: Cluster, clusterId = this.latest.get(cluster)): Host | undefined {
    return this.hosts.find((host) => host.isLeading && host.member.clusterId === clusterId)
  }

  /** Calls the leader of one cluster id, a few times if necessary. */
  async call<T>(
    cluster: Cluster,
    clusterId: string | undefined,
    run: (service: Service) => Promise<T>,
    attemptsMax = ATTEMPTS_MAX,
  ): Promise<{ readonly value: T } | undefined> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const leader = this.leaderOf(cluster, clusterId)
      const service = leader?.member.service
      const answer = service && (await Promise.race([cluster.callOn(service, run), leader.stopped]))
      if (answer) return answer
      await cluster.sleep(300)
    }
    return undefined
  }

  /** The sockets of a host's group, and the place of the host among them. */
  socketsOf({ cluster, member }: Host): SiteHolders & { readonly place: number } {
    return { ...(this.#holders.get(cluster) ?? broken('a group has holders')), place: member.id - 1 }
  }

  atPeer(address: string): Host {
    return this.#byPeer.get(address) ?? broken('a member dials a simulated host', { address })
  }

  isLinked(one: Host, other: Host): boolean {
    if (one.isOff || other.isOff || (this.areSitesCut && one.site !== other.site)) return false
    return this.#cuts.get(one)?.has(other) !== true && this.#cuts.get(other)?.has(one) !== true
  }

  cut(some: readonly Host[], others: readonly Host[]): void {
    for (const one of some) this.#cuts.set(one, new Set([...(this.#cuts.get(one) ?? []), ...others]))
  }

  /** Ends the cuts of single hosts. */
  heal(): void {
    this.#cuts.clear()
  }

  /** Runs a fault of all groups. */
  during(fault: string, run: () => Promise<void>): Promise<void> {
    const inOthers = this.groups
      .slice(1)
      .reduce((inner, other) => () => other.during(`${fault} of a second group`, inner), run)
    return this.first.during(fault, inOthers)
  }

  historyOf(clusterId: string): History {
    return this.#histories.get(clusterId) ?? broken('a cluster id comes from a failover', { clusterId })
  }

  /** Records a failover, whose source has applied the entries of `formerId` up to `index`. Only the first call counts. */
  forked(clusterId: string, formerId: string, index: number): void {
    if (!this.#histories.has(clusterId))
      this.#histories.set(clusterId, this.historyOf(formerId).forkAt(index))
  }

  #wire(cluster: Cluster): void {
    const hosts = this.hosts.filter((host) => host.cluster === cluster)
    const stacks = new Map<Host, Stack>()
    this.#histories.set(cluster.group, new History())
    cluster.clock.wallOffsetMs = WALL_OFFSET_MS
    cluster.watch = ({ clusterId }, { machine }) => this.historyOf(clusterId).watch(machine)
    cluster.openService = (member, ports) => {
      const host = hosts[member.id - 1] ?? broken('a member has a host')
      const sockets = this.network.stackAt(host.peer)
      stacks.set(host, sockets)
      return openProcess(host, ports, {
        sockets,
        checkTransaction: (id, stored) => this.checkTransaction(host, id, stored),
      })
    }
    for (const host of hosts) {
      host.member.setWallOffset(WALL_OFFSET_MS)
      host.member.stopListeners.push(() => stacks.get(host)?.close())
    }
  }
}
