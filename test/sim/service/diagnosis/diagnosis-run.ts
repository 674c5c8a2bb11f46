/** A seed in which consumers of every protocol come, lag and go, while an operator asks why their groups are behind. */
import { Device } from '../../../../jepsen-like/clients/mqtt-device.ts'
import { queueGroupName } from '../../../../src/base/amqp/names.ts'
import { assert } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { MESSAGE_TYPE_LITE } from '../../../../src/broker/machine/catalog/topics.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import {
  type Diagnosis,
  type DiagnosisCalls,
  explainBacklog,
} from '../../../../src/health/diagnosis/explain-backlog.ts'
import type { GroupDescription } from '../../../../src/rpc/generated/admin-types.ts'
import { Application, type Scene } from '../client/application.ts'
import type { Cluster } from '../member/cluster.ts'
import { plainMessage } from '../conditions/new-messages.ts'
import { CONSUMERS, LANES, QUEUE_COUNT } from './diagnosis-consumers.ts'
import { DiagnosisOracle } from './diagnosis-oracle.ts'
import { isMqtt, subjectsOf } from './diagnosis-plan.ts'
import { sendTo } from '../clients/messages.ts'
import { Workstation } from '../sites/workstation.ts'
import { stub } from '../checks/status.ts'
import { Group } from '../member/broker-group.ts'

const HANDLER_MS = [0, 500, 2_000, 45_000]
const QUESTION_EVERY_MS = 400
const FAULTS = ['crash', 'transfer', 'partition'] as const
/** The one bound on liveness. */
const LIMIT_MS = 600_000
const POLL_MS = 5_000

/** A part is undefined if its question was not asked or not answered. */
interface Answers {
  readonly diagnosis: Diagnosis | undefined
  readonly clientCount?: number | undefined
}

export class DiagnosisRun {
  readonly prng: Prng
  readonly #cluster: Cluster
  readonly #group: Group
  readonly #workstation: Workstation
  readonly #scene: Scene
  #oracles: readonly DiagnosisOracle[] = []
  #producer: Application | undefined
  #hasHadFault = false
  #applicationCount = 0
  #endMs = 0

  constructor(cluster: Cluster) {
    const prng = new Prng(cluster.settings.seed + 23)
    const network = { cluster, prng: prng.split(), silent: new Set(), earlier: new Set(), mishapChance: 0 }
    this.#cluster = cluster
    this.prng = prng
    this.#group = new Group(cluster, prng.split())
    this.#workstation = new Workstation(this.#group.world)
    this.#scene = stub({
      cluster,
      network: { ...network, onReceiveResponse: () => undefined },
      hosts: this.#group.hosts,
      phase: 'healthy',
    })
  }

  get producer(): Application {
    return (this.#producer ??= this.#newApplication())
  }

  async run(): Promise<void> {
    const cluster = this.#cluster
    const { faults, faultMs } = cluster.settings
    const reach = (name: string): void => cluster.tally.add(`reached: ${name}`)
    const groupCount = this.#group.world.groups.length
    const oracles = subjectsOf(cluster.settings).map((one) => new DiagnosisOracle(one, reach, groupCount))
    await this.start(oracles)
    this.#endMs = cluster.nowMs + faultMs
    const sleep = (ms: number): Promise<void> =>
      cluster.sleep(Math.max(0, Math.min(ms, this.#endMs - cluster.nowMs)))
    const loads = oracles.map((oracle) => {
      const rounds = [
        this.#repeat(25_000, (prng) => this.produce(oracle, prng.pick([1, 2, 15]), prng)),
        this.#repeat(50_000, (prng) =>
          this.consume(oracle, sleep(prng.below(70_000, 5_000)), prng.pick(HANDLER_MS)),
        ),
      ]
      if (faults.has('pauses') && !isMqtt(oracle.subject.protocol))
        rounds.push(this.#repeat(300_000, (prng) => this.pause(oracle, () => sleep(prng.below(60_000)))))
      return { oracle, rounds }
    })
    const drawn = FAULTS.filter((one) => faults.has(one))
    const healed = this.#repeat(120_000, async (prng) => {
      if (drawn.length > 0) await this.disturb(prng.pick(drawn), prng)
    })
    for (let count = 0; count < 2; count++)
      cluster.spawn(this.#repeat(4 * QUESTION_EVERY_MS, (prng) => this.ask(prng.pick(oracles), prng)))
    await Promise.all(
      loads.map(({ oracle, rounds }) => Promise.all([healed, ...rounds]).then(() => this.#drain(oracle))),
    )
  }

  /** Founds the broker groups, and creates the subjects. */
  async start(oracles: readonly DiagnosisOracle[]): Promise<void> {
    const { world } = this.#group
    const others = world.groups.slice(1).map((other) => new Group(other, this.prng.split(), world))
    await Promise.all([this.#group, ...others].map((group) => group.found(NEWEST_LEVEL)))
    if (others.length > 0) await this.#workstation.join('east')
    this.#oracles = oracles
    for (const oracle of oracles) await this.#declare(oracle, this.producer)
    for (const oracle of oracles) await this.#limit(oracle)
  }

  /** After the load and the faults, the lag becomes right, and then a quick consumer is listed and empties the group. */
  async #drain(oracle: DiagnosisOracle): Promise<void> {
    const until = async (
      property: string,
      holds: (diagnosis: Diagnosis, isListed: boolean) => boolean,
    ): Promise<void> => {
      for (;;) {
        const { diagnosis, clientCount } = await this.ask(oracle, this.prng)
        if (diagnosis?.warnings.length === 0 && holds(diagnosis, clientCount !== 0)) return
        assert(this.#cluster.nowMs < this.#endMs + LIMIT_MS, property, {
          ...oracle.subject,
          diagnosis,
          clientCount,
        })
        await this.#cluster.sleep(POLL_MS)
      }
    }
    await until('the lag follows sends and acknowledgements', ({ lag }) => oracle.isSettled(lag))
    const drained = until(
      'a quick consumer ends the lag and every cause',
      ({ lag, findings }, isListed) =>
        lag === 0 && isListed && findings.every(({ cause }) => cause === 'none'),
    )
    await Promise.all([drained, this.consume(oracle, drained, 0)])
  }

  /** Runs rounds with random pauses until the load ends. */
  async #repeat(pauseMsMax: number, round: (prng: Prng) => Promise<unknown>): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.prng.split()]
    for (let ms = prng.below(pauseMsMax); cluster.nowMs + ms < this.#endMs; ms = prng.below(pauseMsMax, 1)) {
      await cluster.sleep(ms)
      await round(prng)
    }
    await cluster.sleep(Math.max(0, this.#endMs - cluster.nowMs))
  }

  #newApplication(): Application {
    return new Application(this.#scene, this.#applicationCount++, this.prng.split())
  }

  async #declare(oracle: DiagnosisOracle, { client }: Application): Promise<void> {
    const { name, topic, type, protocol } = oracle.subject
    if (isMqtt(protocol) || protocol === 'amqp') {
      const request = { name: topic, queueCount: QUEUE_COUNT, brokerGroups: [this.#cluster.group] }
      await this.#group.rpc('Admin', 'CreateTopic', request)
      return this.consume(oracle, this.#cluster.sleep(1_000), 0)
    }
    if (type === 'LITE') {
      await this.#group.rpc('Admin', 'CreateTopic', { name: topic, messageType: MESSAGE_TYPE_LITE })
      await client.admin.createGroup(name, { attemptsMax: 1000 })
      return this.consume(oracle, this.#cluster.sleep(1_000), 0)
    }
    await client.admin.createTopic(topic, { type, queues: QUEUE_COUNT })
    await client.admin.createGroup(name, { fifo: type === 'FIFO', attemptsMax: 1000 })
    await client.admin.createSubscription(name, topic, { from: 'earliest' })
  }

  async #limit(oracle: DiagnosisOracle): Promise<void> {
    const { limits, type } = oracle.subject
    if (limits.deliveryRateMax + limits.inFlightMax === 0) return
    const request = { name: groupOf(oracle), attemptsMax: 1000, fifo: type === 'FIFO', ...limits }
    await this.#group.rpc('Admin', 'UpdateGroup', request)
  }

  async produce(oracle: DiagnosisOracle, count: number, prng: Prng): Promise<void> {
    const application = this.producer
    const { topic, type, protocol } = oracle.subject
    const keys = Array.from({ length: count }, () => this.#cluster.accounts.newKey())
    if (isMqtt(protocol)) return this.#publish(oracle, keys, prng)
    if (type === 'LITE') return this.#sendLite(oracle, keys, prng.pick(LANES))
    if (type === 'TRANSACTION') return this.#transact(oracle, keys, prng)
    const send = async (key: string): Promise<void> => {
      const message = {
        body: `<${key}>`,
        messageGroup: type === 'FIFO' ? prng.pick(LANES) : undefined,
        delayMs: type === 'DELAY' ? prng.pick([1_000, 40_000]) : undefined,
        priority: type === 'PRIORITY' ? prng.below(QUEUE_COUNT) : undefined,
      }
      const stored = oracle.sending(key)
      if (await application.attempt(() => application.client.send(topic, message))) stored()
    }
    await Promise.all(keys.map(send))
  }

  async #sendLite(oracle: DiagnosisOracle, keys: readonly string[], lane: string): Promise<void> {
    const messages = keys.map((key) => ({ ...plainMessage(key), messageType: MESSAGE_TYPE_LITE, lane }))
    const requestKey = this.#cluster.newRequestKey()
    const send = { protocol: 'grpc', topic: oracle.subject.topic, queueId: 0, requestKey, messages } as const
    const reports = keys.map((key) => oracle.sending(key))
    await this.#group.call('send', ({ broker }) => sendTo(broker, send))
    for (const stored of reports) stored()
  }

  /** An open or rolled back transaction is no part of the lag. */
  async #transact(oracle: DiagnosisOracle, keys: readonly string[], prng: Prng): Promise<void> {
    const application = this.#newApplication()
    const options = { topic: oracle.subject.topic, checker: () => 'unknown' as const }
    const producer = await application.attempt(() => application.client.transactionalProducer(options))
    const transact = async (key: string): Promise<void> => {
      const transaction = await application.attempt(async () => producer?.begin({ body: `<${key}>` }))
      if (transaction === undefined) return
      await application.process.sleep(prng.below(5_000))
      if (prng.chance(0.3)) return application.attempt(() => transaction.rollback())
      const committed = oracle.sending(key)
      await application.attempt(() => transaction.commit().then(committed))
    }
    await Promise.all(keys.map(transact))
    await application.client.close()
  }

  async #publish(oracle: DiagnosisOracle, keys: readonly string[], prng: Prng): Promise<void> {
    const { topic } = oracle.subject
    const { mqtt, place } = this.#group.world.socketsOf(prng.pick(this.#group.hosts))
    const device = new Device(mqtt, {
      clientId: topic,
      version: 5,
      expirySeconds: 0,
      record: () => undefined,
    })
    device.place = place
    if (!(await device.connect())) return
    for (const key of keys) {
      if (!device.isConnected) break
      const stored = oracle.sending(key)
      await Promise.race([device.publish({ key, name: `${topic}/a`, qos: 1 }).then(stored), device.ended()])
    }
    await device.leave('disconnect')
  }

  async consume(oracle: DiagnosisOracle, until: Promise<void>, handlerMs: number): Promise<void> {
    const { protocol } = oracle.subject
    const [application, stop] = [this.#newApplication(), new AbortController()]
    this.#cluster.note(`a ${protocol} consumer starts, with handlers of ${handlerMs} ms`)
    this.#cluster.spawn(until.then(oracle.begin('consumer')).then(() => stop.abort()))
    await CONSUMERS[protocol]({ world: this.#group.world, oracle, application, handlerMs, stop: stop.signal })
    await application.client.close()
  }

  async pause(oracle: DiagnosisOracle, meanwhile: () => Promise<void>): Promise<void> {
    const cluster = this.#cluster
    const update = async (paused: boolean): Promise<void> => {
      const request = {
        name: groupOf(oracle),
        attemptsMax: 1000,
        fifo: oracle.subject.type === 'FIFO',
        paused,
      }
      for (let attempts = 0; ; attempts++) {
        if (await this.#group.rpc('Admin', 'UpdateGroup', request).catch(unanswered)) return
        assert(attempts < 100, 'a group can be paused and resumed', request)
        await cluster.sleep(500)
      }
    }
    const resumed = oracle.begin('possiblePause')
    await update(true)
    const resuming = oracle.begin('certainPause')
    await meanwhile()
    resuming()
    await update(false)
    resumed()
  }

  async disturb(fault: (typeof FAULTS)[number], prng: Prng): Promise<void> {
    const [cluster, group] = [this.#cluster, this.#group]
    const endings = this.#oracles.map((oracle) => oracle.begin('fault'))
    this.#hasHadFault = true
    if (fault === 'partition') {
      const alone = prng.pick(group.hosts)
      await cluster.during(fault, async () => {
        group.world.cut(
          [alone],
          group.hosts.filter((host) => host !== alone),
        )
        await cluster.sleep(prng.below(15_000, 2_000))
        group.world.heal()
        await group.converge()
      })
    } else await group.disturb(fault, async () => undefined)
    for (const end of endings) end()
  }

  /** Asks any member, as `group why`, `group describe` and `client list` do. */
  async ask(oracle: DiagnosisOracle, prng: Prng): Promise<Answers> {
    const hosts = [prng.pick(this.#group.world.hosts)]
    const call = (service: string, name: string) => (request: object) =>
      this.#workstation.call(hosts, service, name, request)
    const calls: DiagnosisCalls = stub({
      InspectGroup: call('Admin', 'InspectGroup'),
      List: call('Clients', 'List'),
      BrowseMessages: call('Query', 'BrowseMessages'),
      ListFilters: call('Mqtt', 'ListFilters'),
      ListSessions: call('Mqtt', 'ListSessions'),
      GetSession: call('Mqtt', 'GetSession'),
    })
    const put = async <T>(
      question: () => Promise<T>,
      judge: (asked: number, answer: T) => void,
    ): Promise<T | undefined> => {
      const asked = oracle.ask()
      const answer = await question().catch((error: unknown) => {
        if (!this.#hasHadFault) throw error
        return unanswered(error)
      })
      if (answer !== undefined) judge(asked, answer)
      return answer
    }
    const { name, protocol } = oracle.subject
    const diagnosis = await put<Diagnosis>(() => explainBacklog(calls, name), oracle.judge.bind(oracle))
    if (isMqtt(protocol)) return { diagnosis }
    const group = groupOf(oracle)
    await put<GroupDescription>(
      () => stub(call('Admin', 'DescribeGroup')({ name: group })),
      (asked, { summary, coverage }) => oracle.judgeLag(asked, summary?.lag ?? 0, !coverage?.missing.length),
    )
    // The simulated members have no classic front end, which would list these clients.
    if (protocol === 'classic' || protocol === 'pop') return { diagnosis }
    const list = await put(
      () => calls.List({ group }),
      (asked, { clients }) => oracle.judgeClientCount(asked, clients.length),
    )
    return { diagnosis, clientCount: list?.clients.length }
  }
}

function groupOf({ subject: { name, protocol } }: DiagnosisOracle): string {
  return protocol === 'amqp' ? queueGroupName(name) : name
}

/** A member may fail to answer, but it may not deny that the subject exists. */
function unanswered(error: unknown): undefined {
  if (!(error instanceof BrokerError) || error.code.endsWith('NOT_FOUND')) throw error
  return undefined
}
