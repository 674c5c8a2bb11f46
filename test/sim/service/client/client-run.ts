/** A seed in which applications use the public client: bursts in a healthy group, then faults, then a drain and the checks. */
import { assert } from '../../../../src/base/assert.ts'
import { nodeId } from '../../../../src/base/brand.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { Cluster } from '../member/cluster.ts'
import { converge } from '../sites/invariants.ts'
import { Workstation } from '../sites/workstation.ts'
import { World } from '../sites/world.ts'
import { Application, type Scene } from './application.ts'
import { DeliveryOracle } from './delivery-oracle.ts'
import { LATE_MS_MAX } from './channel.ts'
import { type Program, runEpisode } from './episodes.ts'
import { EPISODES, LEDGER, QUEUE_COUNT, type Subscription, SUBSCRIPTIONS, TOPICS } from './plan.ts'
import { Producer } from './producer.ts'
import { SendOracle, type Stored } from './send-oracle.ts'
import { storedIn } from './stored.ts'
import { Worker } from './worker.ts'

const PROGRAM_COUNT = 2
const LIMIT_MS = 120_000
const QUOTA_PER_SECOND = 5
/** A burst becomes a few large entries. */
const LOG_SHAPE = { segmentBytes: 1 << 22, recordBytesMax: 2_000_000, writeBytesMax: 4_000_000 }

export class ClientRun {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #world: World
  readonly #scene: Scene
  readonly #subscriptions: readonly Subscription[]
  /** The programs that run. A program that has closed its client is replaced. */
  readonly #programs: (Program & { readonly producer: Producer })[] = []
  readonly #applications: Application[] = []
  /** The actions and stops that have not ended. */
  #taskCount = 0

  constructor(cluster: Cluster) {
    const { settings, members } = cluster
    const prng = new Prng(settings.seed + 19)
    const world = new World(cluster, { east: members.length, west: 0, stories: [] }, prng.split())
    const hosts = world.hosts.filter((host) => host.cluster === cluster)
    const deliveries = new DeliveryOracle()
    const network = {
      cluster,
      prng: prng.split(),
      silent: new Set<never>(),
      mishapChance: 0,
      onReceiveResponse: deliveries.handedOut,
    }
    const sends = new SendOracle(cluster)
    this.#cluster = cluster
    this.#prng = prng
    this.#world = world
    this.#scene = {
      cluster,
      network,
      hosts,
      sends,
      deliveries,
      appendedIndex: 0,
      entries: [],
      phase: 'healthy',
    }
    this.#subscriptions = SUBSCRIPTIONS.filter(
      ({ topic, isIterated }) =>
        (!isIterated || settings.faults.has('iterators')) &&
        (topic !== 'payments' || settings.faults.has('transactions')),
    )
    for (const group of world.groups) group.watch = () => undefined
  }

  async run(): Promise<void> {
    const [cluster, scene, prng] = [this.#cluster, this.#scene, this.#prng]
    const { faults, faultMs } = cluster.settings
    await this.#world.during('founding', () => this.#found())
    const operator = this.#newApplication()
    await this.#declare(operator)
    for (let at = 0; at < PROGRAM_COUNT; at++) this.#start(at)
    const count = faults.has('largeBursts') ? prng.below(5_000, 2_000) : prng.below(300, 50)
    for (const [at, { producer }] of this.#programs.entries())
      this.#spawn(producer.burst(at === 0 ? count : 50))
    await this.#untilSettled()

    scene.phase = 'faulty'
    for (let at = 0; at < PROGRAM_COUNT; at++) this.#spawn(this.#drive(at))
    const episodes = EPISODES.filter((episode) => faults.has(episode))
    for (const endMs = cluster.nowMs + faultMs; cluster.nowMs < endMs;) {
      await cluster.sleep(prng.below(5_000))
      if (episodes.length === 0) continue
      await runEpisode(prng.pick(episodes), { scene, world: this.#world, prng, programs: this.#programs })
    }
    scene.phase = 'healed'
    // A late request can still be stored.
    await Promise.all([this.#untilSettled(), cluster.sleep(faults.has('lostCalls') ? LATE_MS_MAX : 0)])
    await this.#drain(operator)
    await this.#judge(operator)
  }

  async #found(): Promise<void> {
    const world = this.#world
    for (const cluster of world.groups) {
      const hosts = world.hosts.filter((host) => host.cluster === cluster)
      const founders = hosts.map(({ peer, client }, at) => ({ id: nodeId(at + 1), peer, client }))
      for (const [at, host] of hosts.entries()) {
        const setShape = (): void => void (host.member.directory.shape = LOG_SHAPE)
        setShape()
        host.member.stopListeners.push(setShape)
        await host.install(nodeId(at + 1), cluster.group, founders)
      }
      for (const host of hosts) host.start()
    }
    await this.#cluster.until('a new group activates the newest level', LIMIT_MS, () =>
      world.hosts.every(({ parts }) => parts?.broker.machine.level === NEWEST_LEVEL),
    )
    if (world.groups.length > 1) await new Workstation(world).join('east')
  }

  async #declare({ client }: Application): Promise<void> {
    const { settings, operator } = this.#cluster
    for (const [name, type] of Object.entries(TOPICS))
      await client.admin.createTopic(name, { type, queues: QUEUE_COUNT })
    for (const { group, topic } of this.#subscriptions) {
      await client.admin.createGroup(group, {
        fifo: TOPICS[topic] === 'FIFO' && settings.seed % 2 === 0,
        attemptsMax: 1000,
        backoffMs: [100, 2_000],
      })
      await client.admin.createSubscription(group, topic, { from: 'earliest' })
    }
    await client.ledger(LEDGER).create()
    if (settings.faults.has('quotas'))
      await operator.set('quota.messagesPerSecond', QUOTA_PER_SECOND, 'metered')
  }

  #newApplication(): Application {
    const application = new Application(this.#scene, this.#applications.length, this.#prng.split())
    this.#applications.push(application)
    return application
  }

  #start(at: number): void {
    const application = this.#newApplication()
    const producer = new Producer(application)
    const workers = this.#subscriptions.map((subscription) => new Worker(application, subscription))
    const restartWorkers = (): void => {
      for (const worker of workers.splice(0)) this.#spawn(worker.stop())
      workers.push(...this.#subscriptions.map((subscription) => new Worker(application, subscription)))
    }
    const stopWorkers = async (): Promise<void> =>
      void (await Promise.all(workers.map((worker) => worker.stop())))
    this.#programs[at] = { application, producer, restartWorkers, stopWorkers }
    this.#spawn(producer.start())
  }

  /** Until the faults end, starts the actions of one program, and replaces the program after its close. */
  async #drive(at: number): Promise<void> {
    for (
      let isNew = true, program = this.#programs[at];
      program !== undefined;
      program = this.#programs[at]
    ) {
      const { application, producer } = program
      const { prng, process } = application
      if (application.isClosing) {
        this.#spawn(application.close().then(program.stopWorkers))
        this.#start(at)
        isNew = true
        continue
      }
      if (this.#scene.phase !== 'faulty') return
      this.#spawn(producer.act())
      if (application.draws('aborts', 0.02)) program.restartWorkers()
      if (application.draws('closes', isNew ? 0.3 : 0.04))
        application.closeAfter(prng.pick([0, prng.below(10), prng.below(200)]))
      isNew = false
      await process.sleep(prng.below(1_500))
    }
  }

  #spawn(task: Promise<void>): void {
    this.#taskCount++
    this.#cluster.spawn(task.finally(() => this.#taskCount--))
  }

  #untilSettled(): Promise<void> {
    return this.#cluster.until('every call settles', LIMIT_MS, () => this.#taskCount === 0)
  }

  /** The programs that have lived through the faults must consume everything. */
  async #drain({ client }: Application): Promise<void> {
    const cluster = this.#cluster
    await converge(this.#world)
    const endMs = cluster.nowMs + LIMIT_MS
    for (const { group } of this.#subscriptions) {
      for (let lag = 1; lag > 0; await cluster.sleep(lag > 0 ? 1_000 : 0)) {
        lag = await client.admin.lag(group)
        assert(lag === 0 || cluster.nowMs < endMs, 'once faults end, every message is acknowledged', {
          group,
          lag,
        })
      }
    }
  }

  async #judge({ client }: Application): Promise<void> {
    const { sends, deliveries, entries } = this.#scene
    const ledger: Stored[] = []
    for await (const entry of client.ledger(LEDGER).read())
      ledger.push({ key: entry.text(), topic: LEDGER, brokerGroup: '', offset: entry.index })
    for (const { key, offset } of entries)
      assert(ledger[offset - 1]?.key === key, 'a read yields the stored entries', { key, offset })
    await Promise.all(this.#applications.map((application) => application.close()))
    await Promise.all(this.#programs.map(({ stopWorkers }) => stopWorkers()))
    const stored = (await Promise.all(this.#world.groups.map(storedIn))).flat()
    sends.judge([...stored, ...ledger])
    for (const subscription of this.#subscriptions) deliveries.judge(subscription, stored, sends)
  }
}
