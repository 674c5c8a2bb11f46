/** One broker group on small disks: its time, its faults, and calls to it. */
import { assert, broken } from '../../../../src/base/assert.ts'
import { nodeId } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import type { GroupVerdict } from '../../../../src/health/status/status-facts.ts'
import type { Cluster } from './cluster.ts'
import type { Service } from './member.ts'
import type { Host } from './host.ts'
import { Workstation } from '../sites/workstation.ts'
import { World } from '../sites/world.ts'
import { stub } from '../checks/status.ts'
import { LOG_SHAPE } from '../settings.ts'

export const DISK_BYTES = 32 * LOG_SHAPE.segmentBytes
const LIMIT_MS = 60_000
const POLL_MS = 20

export class Group {
  readonly cluster: Cluster
  readonly world: World
  readonly hosts: readonly Host[]
  readonly #prng: Prng
  readonly #workstation: Workstation
  #roundsStarted = 0
  /** The number of the latest retention round that has ended without an error. */
  #roundEnded = 0

  /** A second broker group takes the `world` of the first. */
  constructor(cluster: Cluster, prng: Prng, world?: World) {
    this.cluster = cluster
    this.#prng = prng
    this.world =
      world ?? new World(cluster, { east: cluster.members.length, west: 0, stories: [] }, prng.split())
    this.hosts = this.world.hosts.filter((host) => host.cluster === cluster)
    this.#workstation = new Workstation(this.world)
    cluster.watch = (_, broker) => this.#countRounds(broker)
  }

  get wallMs(): number {
    return this.cluster.clock.wall()
  }

  get brokers(): Broker[] {
    return this.cluster.members.flatMap(({ service }) => service?.broker ?? [])
  }

  get leader(): Broker {
    return this.#leading ?? broken('the group has a leader')
  }

  async found(level: number): Promise<void> {
    const { hosts } = this
    const founders = hosts.map(({ peer, client }, at) => ({ id: nodeId(at + 1), peer, client }))
    for (const [at, host] of hosts.entries()) {
      host.member.directory.countsStores = true
      host.member.resizeDisk(DISK_BYTES)
      await host.install(nodeId(at + 1), this.cluster.group, founders)
    }
    await this.cluster.during('founding', async () => {
      for (const host of hosts) host.start()
      await this.raiseLevel(level)
    })
  }

  async raiseLevel(level: number): Promise<void> {
    this.cluster.levelMax = level
    await this.until('the format level rises', () => this.#leading?.machine.level === level)
  }

  /**
   * Skips idle time: the clocks of all groups step forward, and no timer fires for it. Unless the monotonic clocks step too, the group takes it
   * for time without a leader, in which deadlines and deduplication windows do not end.
   */
  async skip(ms: number, isMonotonic: boolean): Promise<void> {
    const { groups, hosts } = this.world
    await this.until('the disks become idle', () => hosts.every(({ member }) => member.isDiskIdle))
    for (const { clock } of groups) clock.wallOffsetMs += ms
    for (const { cluster, member } of hosts) {
      member.directory.index.settle()
      member.setWallOffset(cluster.clock.wallOffsetMs)
      if (isMonotonic && member.service !== null) member.service.clock.monoOffsetMs += ms
    }
    await this.untilCurrent()
  }

  /** Starts the next measurement of the directories and the next retention round at once, and waits until every member has deleted what it freed. */
  async retain(): Promise<void> {
    await Promise.all(this.brokers.map(({ directory }) => directory.measure()))
    const started = this.#roundsStarted
    await this.until('a retention round ends', () => {
      if (this.#roundEnded > started) return true
      this.#leading?.retention.poke()
      return false
    })
    const floor = Math.max(...this.brokers.map(({ machine }) => machine.floor))
    await this.until('every member deletes the segments below the floor', () =>
      this.brokers.every(({ log }) => log.retained.span.start >= floor),
    )
    // The disks are measured once a second, in which a real group writes far less than its reserve.
    await Promise.all(this.brokers.map(({ diskGuard }) => diskGuard.currentSpace()))
    await this.call('room', ({ broker }) => broker.groupSpace.room())
  }

  /** Runs `work` while a member is killed or the leader changes, and waits for the recovery. */
  async disturb(fault: 'crash' | 'powerCut' | 'transfer', work: () => Promise<unknown>): Promise<void> {
    const [{ cluster, hosts }, prng] = [this, this.#prng]
    const leader = this.world.leaderOf(cluster) ?? broken('the group has a leader')
    const other = hosts.length === 1 ? leader : prng.pick(hosts.filter((host) => host !== leader))
    const strike = async (): Promise<void> => {
      await cluster.sleep(prng.below(40))
      if (fault === 'transfer') return void (await this.rpc('Members', 'Transfer', { to: other.id }))
      await this.#restart(prng.pick([[leader], [leader], [other], hosts]), fault === 'powerCut')
    }
    await cluster.during(fault, async () => {
      await Promise.all([work(), strike()])
      await this.converge()
      await this.untilCurrent()
    })
  }

  /** Waits until all members run and have the same state. */
  converge(): Promise<void> {
    return this.until('all members reach the same digest', () => {
      const { brokers } = this
      if (this.#leading === undefined || brokers.length < this.cluster.members.length) return false
      return new Set(brokers.map(({ machine }) => JSON.stringify(machine.digests().applied))).size === 1
    })
  }

  async until(property: string, holds: () => boolean): Promise<void> {
    for (const endMs = this.cluster.nowMs + LIMIT_MS; !holds(); await this.cluster.sleep(POLL_MS))
      assert(this.cluster.nowMs < endMs, property)
  }

  /** Repeats a call to the leader until it succeeds. */
  async call<T>(name: string, run: (service: Service) => Promise<T>): Promise<T> {
    let refusal = 'no leader answers'
    const noteRefusal = (error: unknown): never => {
      if (error instanceof BrokerError) refusal = `${error.code}: ${error.message}`
      throw error
    }
    for (const endMs = this.cluster.nowMs + LIMIT_MS; ;) {
      const answer = await this.world.call(this.cluster, undefined, (one) => run(one).catch(noteRefusal), 1)
      if (answer !== undefined) return answer.value
      assert(this.cluster.nowMs < endMs, 'a call succeeds', { name, refusal })
    }
  }

  /** Calls a method of `dledger.v1`, as the CLI does. */
  async rpc<Response>(service: string, name: string, request: object): Promise<Response> {
    this.cluster.note(`operator: ${name} ${JSON.stringify(request)}`)
    return stub(await this.#workstation.call(this.hosts, service, name, request))
  }

  async status(): Promise<GroupVerdict> {
    const [verdict] = await this.#workstation.status()
    return verdict ?? broken('status reports the group')
  }

  get #leading(): Broker | undefined {
    return this.world.leaderOf(this.cluster)?.parts?.broker
  }

  /** Nothing expires until the leader has noticed a step of the clocks. */
  async untilCurrent(): Promise<void> {
    const { wallMs } = this
    await this.until('log time follows the clocks', () => {
      this.#leading?.time.poke()
      return (this.#leading?.now() ?? 0) >= wallMs - 1000
    })
  }

  async #restart(hosts: readonly Host[], losesPower: boolean): Promise<void> {
    for (const { member } of hosts) member.stop(losesPower)
    await this.cluster.sleep(this.#prng.below(300))
    for (const host of hosts) host.start()
  }

  #countRounds({ retention }: Broker): void {
    const round = retention.deleteExpired.bind(retention)
    retention.deleteExpired = async () => {
      const number = ++this.#roundsStarted
      await round()
      this.#roundEnded = Math.max(this.#roundEnded, number)
    }
  }
}
