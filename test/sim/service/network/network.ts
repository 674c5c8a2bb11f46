/** A seed in which the network of one broker group half works, in one way after another. */
import { assert, broken } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import { nodeId } from '../../../../src/base/brand.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { unready } from '../../../../src/member/report.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Host } from '../member/host.ts'
import { checkHealthy, converge } from '../sites/invariants.ts'
import { Workstation } from '../sites/workstation.ts'
import { World } from '../sites/world.ts'
import { MEMBER_FAULTS, type MemberFault } from './plan.ts'
import { Producers, SENT_BYTES_PER_SECOND, TOPIC } from './producers.ts'
import { RemoteProducer } from './remote-producer.ts'
import { type Defect, Tcp } from './tcp.ts'

const RESUME_MS_MAX = 5000
/** Less than a repaired link takes to count as sound, plus an election. */
const BACK_TO_BACK_MS_MAX = 4000
/** A fault lasts for two such phases. In the second, the group has adapted. */
const PHASE_MS = 10_000
/** The time in which a member that keeps hearing the leader learns of its bad link. */
const READY_MS_MAX = RESUME_MS_MAX
const PROBE_MS = 20
const LIMIT_MS = 90_000
/** The sends that have waited during a fault arrive together, and become one large entry. */
const LOG_SHAPE = { segmentBytes: 1 << 22, recordBytesMax: 2_000_000, writeBytesMax: 4_000_000 }

export class NetworkRun {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #tcp: Tcp
  readonly #world: World
  readonly #workstation: Workstation
  readonly #producers: Producers

  constructor(cluster: Cluster) {
    const { scheduler, settings, members } = cluster
    this.#cluster = cluster
    this.#prng = new Prng(settings.seed + 17)
    this.#tcp = new Tcp(scheduler, this.#prng.split(), settings.linkUs)
    this.#world = new World(cluster, { east: members.length, west: 0, stories: [] }, this.#prng.split())
    this.#world.network.openFlows = (from, to) => this.#tcp.open(from, to)
    this.#workstation = new Workstation(this.#world)
    this.#producers = new Producers(cluster)
    cluster.watch = () => undefined
  }

  async run(): Promise<void> {
    const { faults } = this.#cluster.settings
    await this.#episode('founding', () => this.#found())
    if (faults.has('slowEverywhere')) await this.#episode('slowEverywhere', () => this.#slowEverywhere())
    for (const fault of MEMBER_FAULTS) {
      for (const place of ['atLeader', 'atFollower'] as const) {
        if (!faults.has(fault) || !faults.has(place)) continue
        const followers = this.#world.hosts.filter(({ isLeading }) => !isLeading)
        const victim = place === 'atLeader' ? this.#leader : this.#prng.pick(followers)
        await this.#episode(`${fault} ${place}`, () => this.#strike(fault, victim))
      }
      if (faults.has(fault) && faults.has('atClients'))
        await this.#episode(`${fault} atClients`, () => this.#strikeClientPort(fault))
    }
    if (faults.has('backToBack')) await this.#episode('backToBack', () => this.#backToBack())
    await this.#producers.drain(this.#leader)
  }

  get #leader(): Host {
    return this.#world.leaderOf(this.#cluster) ?? broken('the group has a leader')
  }

  get #term(): number {
    return Math.max(...this.#world.hosts.map(({ member }) => member.server.role.term))
  }

  #episode(name: string, run: () => Promise<void>): Promise<void> {
    const [cluster, world] = [this.#cluster, this.#world]
    return cluster.during(name, async () => {
      await run()
      this.#tcp.heal()
      await checkHealthy(world, this.#workstation)
      await cluster.until('every probation ends, and the preferred member leads again', LIMIT_MS, () =>
        world.hosts.every(
          ({ id, parts, isLeading }) =>
            parts?.probation.verdicts === undefined &&
            (isLeading || cluster.settings.priorities?.has(id) !== true),
        ),
      )
      await converge(world)
    })
  }

  async #found(): Promise<void> {
    const { hosts } = this.#world
    for (const { member } of hosts) member.directory.shape = LOG_SHAPE
    const founders = hosts.map(({ peer, client }, at) => ({ id: nodeId(at + 1), peer, client }))
    for (const [at, host] of hosts.entries())
      await host.install(nodeId(at + 1), this.#cluster.group, founders)
    for (const host of hosts) host.start()
    await checkHealthy(this.#world, this.#workstation)
    const topic = { name: TOPIC, messageType: TOPIC_TYPES.NORMAL, queueCount: 2 }
    await this.#workstation.call(hosts, 'Admin', 'CreateTopic', topic)
  }

  /** Every interface is too slow for the load, so no other leader would do better. A round trip stays below 375 ms. */
  async #slowEverywhere(): Promise<void> {
    const [{ hosts }, term] = [this.#world, this.#term]
    const bytesPerSecond = SENT_BYTES_PER_SECOND * this.#prng.pick([1, 1.25, 1.5])
    for (const { peer } of hosts)
      for (const direction of ['in', 'out'] as const) this.#tcp.impair(peer, direction, { bytesPerSecond })
    await this.#producers.send(hosts, 3 * PHASE_MS)
    assert(this.#term === term, 'a uniformly slow group keeps its leader', { bytesPerSecond })
  }

  async #strike(fault: MemberFault, victim: Host): Promise<void> {
    const others = this.#world.hosts.filter((host) => host !== victim)
    const entries = others.slice(this.#prng.below(2))
    const [wasLeading, termBefore] = [victim.isLeading, this.#term]
    const directions = this.#prng.pick([['in', 'out'], ['in', 'out'], ['in'], ['out']] as const)
    const defect = this.#drawDefect(fault)
    const facts = { fault, victim: victim.name, wasLeading, directions, ...defect }
    if (defect === undefined) this.#tcp.stallOne(victim.peer)
    else for (const direction of directions) this.#tcp.impair(victim.peer, direction, defect)

    const pausing = this.#producers.send(entries, 2 * PHASE_MS)
    await this.#cluster.sleep(PHASE_MS)
    const term = this.#term
    // A follower sends too little to notice a lack of outgoing bandwidth.
    const isNoticed = fault === 'blackHole' || (fault === 'trickle' && directions[0] === 'in')
    const [pauseMs] = await Promise.all([pausing, isNoticed && this.#watchReadiness(victim, facts)])
    assert(pauseMs <= RESUME_MS_MAX, 'sends resume while two members can talk', { ...facts, pauseMs })
    assert(this.#term === term, 'the leadership stays away from a bad link', facts)
    assert(wasLeading || term === termBefore, 'the link of a follower causes no election', facts)
    if (isNoticed) await this.#checkReport(victim)
  }

  /**
   * Probes a member for one phase. Only the leader can tell a bad link from a slow group, and its verdict must cross that link.
   * Until the verdict arrives, a single heartbeat makes the member ready for a moment.
   */
  async #watchReadiness(victim: Host, facts: object): Promise<void> {
    const cluster = this.#cluster
    const parts = victim.parts ?? broken('the member runs')
    const endMs = cluster.nowMs + PHASE_MS
    let [unreadyMs, hasVerdict] = [cluster.nowMs, false]
    for (; cluster.nowMs < endMs; await cluster.sleep(PROBE_MS)) {
      const leader = this.#world.leaderOf(cluster)
      hasVerdict ||= leader !== undefined && parts.link.transport.links.isBlamedBy(leader.id)
      if (unready(parts) !== undefined) unreadyMs = cluster.nowMs
      else assert(!hasVerdict, 'a member that has learned of its bad link is not ready again', facts)
      assert(
        cluster.nowMs - unreadyMs <= READY_MS_MAX,
        'a member behind a bad link does not stay ready',
        facts,
      )
    }
  }

  /** The leader's link fails just as that of a follower is repaired, while the follower is still on probation. */
  async #backToBack(): Promise<void> {
    const leader = this.#leader
    const followers = this.#world.hosts.filter((host) => host !== leader)
    const impair = ({ peer }: Host, defect: Defect): void => {
      for (const direction of ['in', 'out'] as const) this.#tcp.impair(peer, direction, defect)
    }
    impair(this.#prng.pick(followers), { bytesPerSecond: SENT_BYTES_PER_SECOND * 0.05 })
    await this.#producers.send([leader], PHASE_MS)
    this.#tcp.heal()
    impair(leader, { segmentBytesMax: 512 })
    const pauseMs = await this.#producers.send(followers, PHASE_MS)
    assert(pauseMs <= BACK_TO_BACK_MS_MAX, 'a repaired link is an alternative at once', { pauseMs })
  }

  async #strikeClientPort(fault: MemberFault): Promise<void> {
    const cluster = this.#cluster
    const producer = new RemoteProducer(cluster, this.#tcp, this.#world.hosts, this.#producers)
    await producer.send()
    const defect = this.#drawDefect(fault)
    if (defect === undefined) this.#tcp.stallOne(producer.address)
    else for (const direction of ['in', 'out'] as const) this.#tcp.impair(producer.address, direction, defect)
    for (let count = 0; count < 5; count++) {
      const startMs = cluster.nowMs
      await producer.send()
      assert(cluster.nowMs - startMs <= RESUME_MS_MAX, 'a client leaves a bad link', { fault, ...defect })
    }
  }

  async #checkReport({ id }: Host): Promise<void> {
    const [{ verdict, margin, findings, reasons } = broken('status reports the group')] =
      await this.#workstation.status()
    const links = findings.flatMap((one) => {
      if (one.code === 'link-down') return one.peerIds.map((peerId) => [one.memberId, peerId])
      return one.code === 'link-impaired' ? [[one.memberId, one.peerId]] : []
    })
    assert(verdict === 'degraded' && margin === 0, 'status counts no member behind a bad link', { reasons })
    const isNamed = links.length > 0 && links.every((ends) => ends.includes(id))
    assert(isNamed, 'status names the bad links, and no other', { reasons })
  }

  #drawDefect(fault: MemberFault): Defect | undefined {
    return {
      blackHole: { segmentBytesMax: this.#prng.pick([512, 1348]) },
      heavyLoss: { lossChance: this.#prng.pick([0.4, 0.5, 0.7]) },
      trickle: { bytesPerSecond: SENT_BYTES_PER_SECOND * this.#prng.pick([0.05, 0.2, 0.5]) },
      stalledConnection: undefined,
    }[fault]
  }
}
