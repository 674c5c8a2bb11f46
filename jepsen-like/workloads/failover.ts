/** Producers of all four protocols send to one queue through site failovers, and classic consumers keep their offsets. */
import { runCli } from '../../harness/clients/cli.ts'
import { eventually, sleep } from '../../harness/wait.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { checkSiteLoss } from '../checkers/site-loss.ts'
import { createTopic } from '../clients/admin.ts'
import { ClassicClient, type ClassicQueue } from '../clients/classic.ts'
import { newMessageId, TYPES } from '../clients/light.ts'
import { AmqpSender, MqttSender } from '../clients/single-sends.ts'
import { ownName } from '../own-name.ts'
import { HANG_MS, type Judgement } from '../verdict.ts'
import { SocketNetwork } from './mqtt.ts'
import { type Process, Workers } from './workers.ts'
import type { ForkObserver, RunningWorkload, StreamSetting, Workload, WorkloadSetting } from './workload.ts'

const TOPIC = ownName('failover')
const PROTOCOLS = ['grpc', 'classic', 'mqtt', 'amqp'] as const
/** Each side of a fork acknowledges at least this many messages of each protocol. */
const SENDS_MIN = 5
const ROUTE_MS = 1_000
const PULL_BATCH = 32

export const FAILOVER: Workload = {
  name: 'failover',
  about: 'all four protocols send; a site failover loses exactly what site return saves',
  isClassic: true,
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    const { addresses, classic, streams } = setting
    if (classic === undefined || streams === undefined) throw new Error('failover needs all four protocols')
    await createTopic(addresses[0] ?? '', TOPIC, TYPES.normal, 1)
    const producer = new ClassicClient(TOPIC, ownName('producers'))
    const route = async (): Promise<ClassicQueue> => {
      const [queue] = await producer.route(classic.nameServer)
      if (queue === undefined) throw new Error(`the route of ${TOPIC} has no queue`)
      return queue
    }
    return new FailoverRun(setting, streams, { producer, route, queue: await eventually(route, HANG_MS) })
  },
}

interface ClassicSide {
  readonly producer: ClassicClient
  readonly route: () => Promise<ClassicQueue>
  queue: ClassicQueue
}

/** A consumer group of one. Like a running push consumer, it keeps its offset in memory and commits it blindly. */
interface Reader {
  readonly name: string
  readonly client: ClassicClient
  readonly keys: Set<string>
  offset: number
}

class FailoverRun implements RunningWorkload, ForkObserver {
  readonly fork: ForkObserver = this
  readonly #workers: Workers
  readonly #classic: ClassicSide
  /** The late reader pauses at a fork until its offset names another message. The prompt one never pauses. */
  readonly #late: Reader
  readonly #readers: readonly Reader[]
  readonly #acknowledged: string[] = []
  readonly #uncertain: string[] = []
  readonly #files: string[] = []
  #savedCount = 0
  #paused: Reader | undefined
  /** The queue offset of the last acknowledged classic send. */
  #lastOffset = 0
  #judgement: Judgement = { judge: 'site loss', verdict: 'unknown', details: ['the topic was not read'] }

  constructor(setting: WorkloadSetting, streams: StreamSetting, classic: ClassicSide) {
    const workers = new Workers(setting)
    this.#workers = workers
    this.#classic = classic
    this.#late = this.#newReader('late')
    this.#readers = [this.#late, this.#newReader('prompt')]
    workers.owned(classic.producer)
    workers.receives(1, () => this.#refresh())
    for (const reader of this.#readers) workers.receives(1, (_, process) => this.#consume(reader, process))
    const light = workers.light(0)
    const mqtt = new MqttSender(workers.owned(new SocketNetwork(streams)))
    const amqpEndpoints = streams.members().map(({ amqpEndpoint }) => amqpEndpoint)
    const amqp = workers.owned(new AmqpSender(amqpEndpoints, TOPIC))
    this.#produce('grpc', (key) => light.send(TOPIC, { key, messageId: newMessageId() }))
    this.#produce('mqtt', (key) => mqtt.send(TOPIC, key))
    this.#produce('amqp', (key) => amqp.send(key))
    this.#produce('classic', async (key) => {
      this.#lastOffset = await classic.producer.send(classic.queue, key)
    })
  }

  async diverge(): Promise<void> {
    await this.#everyProtocolSends()
    await this.#readersCatchUp()
    this.#paused = this.#late
  }

  async reuseOffsets(): Promise<void> {
    await this.#everyProtocolSends()
    await until('the offsets were not reused', () => this.#lastOffset > this.#late.offset)
    this.#paused = undefined
    await this.#readersCatchUp()
  }

  returned({ path, messages }: Parameters<ForkObserver['returned']>[0]): void {
    this.#files.push(path)
    this.#savedCount += messages
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  /** Reads the topic before and after `produce` has sent the files. */
  async drain(): Promise<void> {
    this.#paused = undefined
    const endpoints = this.#workers.setting.addresses.join()
    const kept = await this.#allKeys()
    for (const file of this.#files) await runCli(['produce', '--resend', file, '--endpoints', endpoints])
    const rescued = (await this.#allKeys()).slice(kept.length)
    const end = kept.length + rescued.length
    await this.#workers.drain(() => Math.max(...this.#readers.map(({ offset }) => end - offset)))
    const consumed = new Map(this.#readers.map(({ name, keys }) => [`the ${name} classic consumer`, keys]))
    this.#judgement = checkSiteLoss({
      acknowledged: this.#acknowledged,
      uncertain: this.#uncertain,
      kept,
      rescued,
      savedCount: this.#savedCount,
      consumed,
    })
  }

  end(): Promise<void> {
    return this.#workers.end()
  }

  judge(): readonly Judgement[] {
    return [this.#judgement]
  }

  #produce(protocol: (typeof PROTOCOLS)[number], send: (key: string) => Promise<unknown>): void {
    this.#workers.sends(1, this.#workers.setting.rate / PROTOCOLS.length, async (_, process, round) => {
      const key = `${protocol}-${round}`
      const answer = await this.#workers.once(process, { f: 'send', key }, () => send(key).then(() => ({})))
      if (!(answer instanceof BrokerError)) this.#acknowledged.push(key)
      else if (answer.outcome === 'unknown') this.#uncertain.push(key)
    })
  }

  #newReader(name: string): Reader {
    const client = this.#workers.owned(new ClassicClient(TOPIC, ownName(name)))
    return { name, client, keys: new Set(), offset: 0 }
  }

  async #refresh(): Promise<boolean> {
    const classic = this.#classic
    classic.queue = await classic.route().catch(() => classic.queue)
    const heartbeats = this.#readers.map(({ client }) => client.heartbeat(classic.queue.address))
    await Promise.allSettled([sleep(ROUTE_MS), ...heartbeats])
    return true
  }

  async #consume(reader: Reader, process: Process): Promise<boolean> {
    if (reader === this.#paused) return false
    const { queue } = this.#classic
    await reader.client.commit(queue, reader.offset).catch(() => undefined)
    await this.#workers.once(process, { f: 'pull', from: reader.offset }, async () => {
      const { messages, nextOffset } = await reader.client.pull(queue, reader.offset)
      const seen = messages.map(({ key, offset }) => ({ key: keyOf(key), at: offset, attempt: 0 }))
      for (const { key } of seen) reader.keys.add(key)
      reader.offset = nextOffset
      return { id: `${reader.name} at ${queue.address}`, value: nextOffset, seen }
    })
    return false
  }

  async #everyProtocolSends(): Promise<void> {
    const start = this.#acknowledged.length
    for (const protocol of PROTOCOLS) {
      const count = (): number =>
        this.#acknowledged.slice(start).filter((key) => key.startsWith(protocol)).length
      await until(`the ${protocol} producer did not continue`, () => count() > SENDS_MIN)
    }
  }

  async #readersCatchUp(): Promise<void> {
    const key = this.#acknowledged.at(-1) ?? ''
    for (const { name, keys } of this.#readers)
      await until(`the ${name} consumer did not get ${key}`, () => keys.has(key))
  }

  /** Starts at 0, because the broker moves a new connection's first offset back to the last failover. */
  async #allKeys(): Promise<string[]> {
    const client = this.#workers.light(0)
    const end = await eventually(() => client.lengthOf(TOPIC), HANG_MS)
    const keys: string[] = []
    while (keys.length < end) {
      const offset = keys.length
      const seen = await eventually(
        () => client.pull(TOPIC, ownName('auditors'), offset, PULL_BATCH, ROUTE_MS),
        HANG_MS,
      )
      if (seen.length === 0) throw new Error(`${TOPIC} ends at ${end}, but has no message at ${offset}`)
      keys.push(...seen.map(({ key }) => keyOf(key)))
    }
    return keys
  }
}

/** An MQTT device puts the key in angle brackets. */
function keyOf(body: string): string {
  return body.replace(/^<(.*)>$/, '$1')
}

function until(failure: string, holds: () => boolean): Promise<void> {
  return eventually(() => {
    if (!holds()) throw new Error(`${failure} within ${HANG_MS} ms`)
  }, HANG_MS)
}
