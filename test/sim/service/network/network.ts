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
import { judgeReport, judgeStrike, type Probe, type Strike } from './oracle.ts'
import { MEMBER_FAULTS, type MemberFault } from './plan.ts'
import { Producers, SENT_BYTES_PER_SECOND, TOPIC } from './producers.ts'
import { RemoteProducer } from './remote-producer.ts'
import { type Defect, Tcp } from './tcp.ts'

export const BOTH_WAYS = ['in', 'out'] as const
export const PROBE_MS = 20
/** A fault lasts for at least two such phases. */
const PHASE_MS = 10_000
/** The one bound on liveness. */
const LIMIT_MS = 300_000
/** The sends that have waited during a fault arrive together, and become one large entry. */
const LOG_SHAPE = { segmentBytes: 1 << 22, recordBytesMax: 2_000_000, writeBytesMax: 4_000_000 }

type Direction = (typeof BOTH_WAYS)[number]

/** The steps return their durations, which only script.ts judges. */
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
    await this.episode('founding', () => this.found())
    if (faults.has('slowEverywhere')) await this.episode('slowEverywhere', () => this.#slowEverywhere())
    for (const fault of MEMBER_FAULTS) {
      for (const place of ['atLeader', 'atFollower'] as const) {
        if (!faults.has(fault) || !faults.has(place)) continue
        const directions = this.#prng.pick([BOTH_WAYS, BOTH_WAYS, ['in'], ['out']] as const)
        await this.episode(`${fault} ${place}`, () =>
          this.strike(fault, place, directions, this.#drawDefect(fault)),
        )
      }
      if (faults.has(fault) && faults.has('atClients'))
        await this.episode(`${fault} atClients`, () => this.strikeClientPort(this.#drawDefect(fault)))
    }
    if (faults.has('backToBack')) await this.episode('backToBack', () => this.backToBack())
    await this.drain()
  }

  drain(): Promise<void> {
    return this.#producers.drain(this.#leader)
  }

  get #leader(): Host {
    return this.#world.leaderOf(this.#cluster) ?? broken('the group has a leader')
  }

  get #term(): number {
    return Math.max(...this.#world.hosts.map(({ member }) => member.server.role.term))
  }

  /** Returns the time from the repair to the recovery. */
  async episode(name: string, run: () => Promise<unknown>): Promise<number> {
    const [cluster, world] = [this.#cluster, this.#world]
    let repairMs = 0
    await cluster.during(name, async () => {
      await run()
      repairMs = cluster.nowMs
      this.#tcp.heal()
      await cluster.until('every probation ends, and the preferred member leads again', LIMIT_MS, () =>
        world.hosts.every(
          ({ id, parts, isLeading }) =>
            parts?.probation.verdicts === undefined &&
            (isLeading || cluster.settings.priorities?.has(id) !== true),
        ),
      )
      await checkHealthy(world, this.#workstation)
      await converge(world)
    })
    return cluster.nowMs - repairMs
  }

  async found(): Promise<void> {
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
    for (const { peer } of hosts) this.#impair(peer, { bytesPerSecond })
    await this.#producers.send(hosts, 3 * PHASE_MS)
    assert(this.#term === term, 'a uniformly slow group keeps its leader', { bytesPerSecond })
  }

  /**
   * Keeps the defect until the group has adapted: in one phase, sends through each entry succeed without an election, and a
   * defect that must be noticed is reported. Returns the longest pause of the sends in each phase.
   */
  async strike(
    fault: MemberFault,
    place: 'atLeader' | 'atFollower',
    directions: readonly Direction[],
    defect: Defect | undefined,
  ): Promise<Strike & { readonly pausesMs: readonly number[] }> {
    const [cluster, { hosts }] = [this.#cluster, this.#world]
    const victim =
      place === 'atLeader' ? this.#leader : this.#prng.pick(hosts.filter((one) => !one.isLeading))
    const entries = hosts.filter((host) => host !== victim).slice(this.#prng.below(2))
    // A follower sends too little to notice a lack of outgoing bandwidth.
    const isNoticed = fault === 'blackHole' || (fault === 'trickle' && directions[0] === 'in')
    const [probes, pausesMs]: [Probe[], number[]] = [[this.#probe(victim)], []]
    const facts = { fault, victim: victim.name, directions, ...defect, pausesMs }
    const strike = { ...facts, isLasting: defect !== undefined, isNoticed, probes }
    cluster.note(`strike: ${JSON.stringify(facts)}`)
    this.#impair(victim.peer, defect, directions)
    for (let isAdapted = false; !isAdapted;) {
      assert(pausesMs.length * PHASE_MS < LIMIT_MS, 'a group adapts while two members can talk', facts)
      const [term, first] = [this.#term, probes.length]
      const sending = this.#producers.send(entries, PHASE_MS)
      for (let ms = 0; ms < PHASE_MS; ms += PROBE_MS)
        probes.push(await cluster.sleep(PROBE_MS).then(() => this.#probe(victim)))
      const pauseMs = await sending
      judgeStrike(strike)
      isAdapted = pausesMs.push(pauseMs) > 1 && pauseMs < PHASE_MS && this.#term === term
      if (!isAdapted || !isNoticed) continue
      const [report = broken('status reports the group')] = await this.#workstation.status()
      isAdapted = judgeReport(victim.id, report) && probes.slice(first).some(({ isReady }) => !isReady)
    }
    return strike
  }

  /** The leader's link fails just as that of a follower is repaired, while the follower is still on probation. Returns the longest pause. */
  async backToBack(): Promise<number> {
    const leader = this.#leader
    const followers = this.#world.hosts.filter((host) => host !== leader)
    this.#impair(this.#prng.pick(followers).peer, { bytesPerSecond: SENT_BYTES_PER_SECOND * 0.05 })
    await this.#producers.send([leader], PHASE_MS)
    this.#tcp.heal()
    this.#impair(leader.peer, { segmentBytesMax: 512 })
    return this.#producers.send(followers, PHASE_MS)
  }

  /** Every send must succeed. Returns the duration of the slowest. */
  async strikeClientPort(defect: Defect | undefined): Promise<number> {
    const cluster = this.#cluster
    const producer = new RemoteProducer(cluster, this.#tcp, this.#world.hosts, this.#producers)
    await producer.send()
    this.#impair(producer.address, defect)
    let longestMs = 0
    for (let count = 0; count < 5; count++) {
      const startMs = cluster.nowMs
      await producer.send()
      longestMs = Math.max(longestMs, cluster.nowMs - startMs)
    }
    return longestMs
  }

  /** Without a defect, stalls one connection. */
  #impair(address: string, defect: Defect | undefined, directions: readonly Direction[] = BOTH_WAYS): void {
    if (defect === undefined) this.#tcp.stallOne(address)
    else for (const direction of directions) this.#tcp.impair(address, direction, defect)
  }

  #probe({ id, isLeading, parts = broken('the member runs') }: Host): Probe {
    const leader = isLeading ? undefined : this.#world.leaderOf(this.#cluster)
    return {
      term: this.#term,
      isLeading,
      isReady: unready(parts) === undefined,
      isOnProbation: leader?.parts?.probation.isOnProbation(id) === true,
      hasVerdict: leader !== undefined && parts.link.transport.links.isBlamedBy(leader.id),
    }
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
