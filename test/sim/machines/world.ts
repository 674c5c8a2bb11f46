/** Virtual machines that can be cloned and reverted. Each runs a whole member, with the production peer transport. */
import { broken } from '../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { nodeId, type NodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { type BrokerConfig, CONFIG_DEFAULTS } from '../../../src/config/config.ts'
import { MetaStore } from '../../../src/dledger/log/files/meta-store.ts'
import { LogStore } from '../../../src/dledger/log/log-store.ts'
import { IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import { Rebuilds } from '../../../src/dledger/tables/rebuilds.ts'
import type { MemberParts } from '../../../src/member/assemble.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { MemberClock } from '../node/member-clock.ts'
import { Scheduler } from '../shared/scheduler.ts'
import { DataDirectory } from '../service/member/data-directory.ts'
import type { Service } from '../service/member/member.ts'
import { LOG_SHAPE } from '../service/settings.ts'
import { openProcess } from '../service/member/process.ts'
import { SocketNetwork } from '../service/member/sockets.ts'
import { stub } from '../service/checks/status.ts'

const GROUP = 'machines'
const WAIT_MS_MAX = 20_000
const SYNC_US_MAX = 3_000
const ignore = (): void => undefined

export class World {
  readonly scheduler = new Scheduler()
  readonly prng: Prng
  readonly network: SocketNetwork
  readonly members: Machine[]
  /** The addresses that no packet reaches or leaves. */
  readonly isolated = new Set<string>()
  /** The addresses that cannot reach each other. */
  cut: readonly string[] = []
  /** Each write creates a topic. These are the acknowledged ones. */
  readonly acknowledged: string[] = []
  config: Partial<BrokerConfig> = {}
  #serial = 0

  private constructor(seed: number, count: number) {
    this.prng = new Prng(seed)
    const isLinked = (from: string, to: string): boolean =>
      !this.isolated.has(from) &&
      !this.isolated.has(to) &&
      !(this.cut.includes(from) && this.cut.includes(to))
    this.network = new SocketNetwork({
      scheduler: this.scheduler,
      prng: this.prng.split(),
      linkUs: 2_000,
      isLinked,
    })
    this.members = Array.from(
      { length: count },
      (_, at) => new Machine(this, nodeId(at + 1), `vm${at + 1}.invalid:1`),
    )
  }

  /** A new group whose members have never run. */
  static async install(seed: number, count = 3): Promise<World> {
    const world = new World(seed, count)
    for (const machine of world.members) await machine.install()
    return world
  }

  static async start(seed: number, count = 3, config: World['config'] = {}): Promise<World> {
    const world = await World.install(seed, count)
    world.config = config
    for (const machine of world.members) machine.start()
    await world.write(1)
    await world.healthy()
    return world
  }

  get leader(): Machine | undefined {
    return this.members.find(({ service }) => service?.broker.log.leading)
  }

  /** Boots a copy of the machine's disk at a new address. */
  clone(original: Machine): Machine {
    const clone = new Machine(this, original.id, `clone${++this.#serial}.invalid:1`)
    clone.revert(original.snapshot())
    clone.start()
    return clone
  }

  async addStandby(): Promise<Machine> {
    const { changes, broker } = (this.leader ?? broken('the group has a leader')).parts
    await this.until('the newest level is active', () => broker.machine.level === NEWEST_LEVEL)
    for (const { id } of this.members)
      await this.finish(changes.update({ id, peer: '', client: `vm${id}.invalid:2`, site: 'east' }))
    const id = nodeId(this.members.length + 1)
    const standby = new Machine(this, id, `vm${id}.invalid:1`)
    this.members.push(standby)
    await standby.install([])
    standby.start()
    const { address } = standby
    await this.finish(
      changes.add({
        id,
        peer: address,
        client: `vm${id}.invalid:2`,
        replaces: 0,
        listens: false,
        site: 'west',
        standby: true,
      }),
    )
    await this.healthy()
    return standby
  }

  async finish<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false
    void Promise.allSettled([work]).then(() => (isDone = true))
    await this.until('the operation ends', () => isDone)
    return work
  }

  run(ms: number): Promise<void> {
    return this.scheduler.runTo(this.scheduler.now + ms * 1000)
  }

  async until(rule: string, holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += 20) {
      if (waitedMs > WAIT_MS_MAX)
        broken(rule, { members: this.members.map(({ service }) => service?.broker.log.status) })
      await this.run(20)
    }
  }

  async write(count: number): Promise<void> {
    const goal = this.acknowledged.length + count
    await this.until('the group acknowledges writes', () => {
      if (this.acknowledged.length >= goal) return true
      const name = `t${++this.#serial}`
      this.leader?.service?.admin.createTopic(name, TOPIC_TYPES.MIXED, 1).then(
        () => this.acknowledged.push(name),
        (error: unknown) => error instanceof BrokerError || this.scheduler.fail(error),
      )
      return false
    })
  }

  healthy(): Promise<void> {
    return this.until('every member takes part without doubt, and has every acknowledged write', () =>
      this.members.every((machine) => {
        const log = machine.service?.broker.log
        if (log === undefined || log.role.leader !== this.leader?.id || log.status.doubtTerm !== null)
          return false
        const isConnected = this.members.every(
          ({ id }) => id === machine.id || machine.parts.link.transport.connected(id, 'call'),
        )
        return isConnected && this.acknowledged.every((name) => machine.has(name))
      }),
    )
  }
}

export class Machine {
  readonly id: NodeId
  readonly address: string
  /** `undefined` if the hypervisor offers no generation. */
  generation: number | undefined
  service: Service | undefined
  readonly #world: World
  #directory = new DataDirectory()
  #end: () => void = ignore

  constructor(world: World, id: NodeId, address: string) {
    this.#world = world
    this.id = id
    this.address = address
  }

  get parts(): MemberParts {
    return this.service?.parts ?? broken('the member runs')
  }

  get reportsRollback(): boolean {
    return this.parts.facts().warnings.some(({ code }) => code === 'rolled-back')
  }

  has(topic: string): boolean {
    return this.parts.broker.machine.topic(topic) !== undefined
  }

  async install(members = this.#world.members.map(({ id }) => id)): Promise<void> {
    const { disk } = this.#directory
    const [clock, logger] = [new MemberClock(this.#world.scheduler, 1), new QuietLogger()]
    await (await MetaStore.open(disk, { create: true }, logger)).close()
    await (await LogStore.open(disk, { ...LOG_SHAPE, clock, create: true }, logger)).close()
    await IdentityStore.create(
      disk,
      { clusterId: GROUP, group: GROUP, memberId: this.id, members },
      `folder-${this.id}`,
    )
  }

  snapshot(): DataDirectory {
    return this.#directory.afterStop(null)
  }

  /** Leaves the machine stopped. */
  revert(snapshot: DataDirectory): void {
    this.stop()
    this.#directory = snapshot.afterStop(null)
    if (this.generation !== undefined) this.generation++
  }

  stop(losesPower = false): void {
    this.#end()
    this.#end = ignore
    this.service = undefined
    this.#directory = this.#directory.afterStop(losesPower ? this.#world.prng : null)
  }

  restart(losesPower = false): void {
    this.stop(losesPower)
    this.start()
  }

  start(): void {
    const { scheduler, network, prng, config } = this.#world
    const clock = new MemberClock(scheduler, 1)
    const sockets = network.stackAt(this.address)
    let isOver = false
    this.#end = () => {
      isOver = true
      clock.end()
      sockets.close()
    }
    this.#directory.disk.hook = async ({ kind }) => {
      if (kind === 'sync')
        await new Promise<void>((resolve) => clock.timer(prng.below(SYNC_US_MAX) / 1000, resolve))
    }
    const failed = (error: unknown): void => scheduler.fail(error)
    const schedule = (run: () => void): void => void clock.timer(0, run)
    const ports = {
      clock,
      prng: prng.split(),
      rebuilds: new Rebuilds(),
      isOver: () => isOver,
      schedule,
      failed,
      snapshotReceived: () => schedule(() => this.restart()),
    }
    const vmGeneration = this.generation === undefined ? undefined : async () => String(this.generation)
    openProcess(stub(this.#host(failed)), ports, {
      sockets,
      checkTransaction: ignore,
      vmGeneration,
      config,
    }).then((service) => isOver || (this.service = service), failed)
  }

  /** What `openProcess` reads of a host, without the checks of the sites ring. */
  #host(failed: (error: unknown) => void): object {
    const settings = { retention: CONFIG_DEFAULTS.retention, tailCacheBytesMax: 1 << 20 }
    const observers = { watch: ignore, watchdog: { watch: ignore }, note: ignore, disturbed: ignore }
    return {
      id: this.id,
      name: this.address,
      peer: this.address,
      client: this.address,
      listed: this.#world.members.map(({ id, address }) => ({ id, peer: address, client: address })),
      logger: new QuietLogger(),
      member: { directory: this.#directory, heapBytes: 0 },
      cluster: {
        ...observers,
        group: GROUP,
        levelMax: NEWEST_LEVEL,
        settings,
        spawn: (task: Promise<unknown>) => task.catch(failed),
      },
    }
  }
}
