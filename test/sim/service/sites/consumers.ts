/**
 * A consumer of each protocol. Each keeps its offsets, receipts or session through every failover, stays at the former site
 * for a while, and must in the end have received every message that the surviving branch stores for it.
 */
import { Device } from '../../../../jepsen-like/clients/mqtt-device.ts'
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { ACCEPTED } from '../../../support/clients/amqp-client.ts'
import { withConnection } from '../clients/amqp-connection.ts'
import { classicMember } from '../clients/classic-session.ts'
import type { Cluster } from '../member/cluster.ts'
import { GrpcClient } from '../clients/grpc-client.ts'
import { keyOf, keysIn } from '../clients/messages.ts'
import type { StoredMessage } from './history.ts'
import type { Host } from '../member/host.ts'
import { JOBS, MQTT_NAME, TOPIC } from './topics.ts'
import type { Branch, World } from './world.ts'

/** It covers the leases of the connections that a lost site held. */
const DRAIN_LIMIT_MS = 60_000
const CLASSIC_GROUP = 'pulling'
const PEER = '10.0.0.1:4000'

interface Reader {
  readonly name: string
  readonly isOwed: (message: StoredMessage) => boolean
  readonly received: Set<string>
  /** The number of messages that the broker reports as lost to retention. */
  readonly countedLost?: () => number
  branch: Branch
}

export class Consumers {
  readonly #world: World
  readonly #first: Cluster
  readonly #prng: Prng
  readonly #addressed: ReadonlySet<string>
  readonly #readers: Reader[] = []
  #isDraining = false

  constructor(world: World, prng: Prng, addressed: ReadonlySet<string>) {
    this.#world = world
    this.#first = world.first
    this.#prng = prng
    this.#addressed = addressed
  }

  /** Resolves when every consumer is subscribed. */
  async start(): Promise<void> {
    const world = this.#world
    await Promise.all([
      world.has('grpc') && this.#startGrpc(),
      world.has('classic') && this.#startClassic(),
      world.has('mqtt') && this.#startDevice('online'),
      world.has('mqtt') && this.#startDevice('offline'),
    ])
    if (world.has('amqp')) this.#startAmqp()
  }

  async drain(stored: readonly StoredMessage[]): Promise<void> {
    const cluster = this.#first
    const endMs = cluster.nowMs + DRAIN_LIMIT_MS
    this.#isDraining = true
    for (const { name, isOwed, received, countedLost } of this.#readers) {
      const owed = stored.filter(isOwed).map(({ key }) => key)
      for (;;) {
        const skipped = owed.filter((key) => !received.has(key))
        if (skipped.length <= (countedLost?.() ?? 0)) break
        assert(cluster.nowMs < endMs, 'no consumer skips a message', { name, skipped })
        await cluster.sleep(200)
      }
      cluster.tally.add(`reached: message received by the ${name}`, received.size)
    }
  }

  /** Acknowledges each batch in the next round, which may be at another site. */
  async #startGrpc(): Promise<void> {
    const reader = this.#newReader('gRPC consumer', ({ topic }) => topic === TOPIC)
    const client = new GrpcClient(this.#first)
    for (const { operator } of this.#world.groups)
      await operator.run('the first receive', ({ broker }) =>
        broker.operations.contact(TOPIC, [TOPIC], 'client'),
      )
    let held: Awaited<ReturnType<GrpcClient['receive']>> = []
    this.#repeat(reader, 1500, async () => {
      const host = this.#pickHost(reader)
      if (host === undefined) return
      await Promise.race([client.acknowledge(host.member, TOPIC, held), host.stopped])
      held = (await Promise.race([client.receive(host.member, TOPIC), host.stopped])) ?? []
      for (const key of held.flatMap(({ body }) => keysIn(body))) reader.received.add(key)
    })
  }

  async #startClassic(): Promise<void> {
    const reader = this.#newReader('classic consumer', ({ topic }) => topic === TOPIC)
    const subscription = { topic: TOPIC, expressionType: 'TAG', expression: '*', version: 1 }
    for (const cluster of this.#world.groups) {
      await cluster.operator.run('the first heartbeat', async ({ broker: { classic } }) => {
        await classic.register(CLASSIC_GROUP, classicMember('client', false), [subscription])
        for (const queueId of [0, 1]) await classic.commitOffset(this.#commitOf(queueId, 0))
      })
      for (const queueId of [0, 1]) this.#pullQueue(reader, cluster, queueId)
    }
  }

  /** As the Java client, it pulls ahead of what it has processed and committed, and drops that when it is moved. */
  #pullQueue(reader: Reader, cluster: Cluster, queueId: number): void {
    const [world, prng] = [this.#world, this.#prng]
    const queue = { topic: TOPIC, queueId, group: CLASSIC_GROUP, peer: PEER }
    const request = { ...queue, messagesMax: 32, filter: parseFilter('tag', '*') }
    const lagMs = prng.pick([0, 5000, 10_000, 10_000])
    let held: { readonly offset: number; readonly key: string; readonly dueMs: number }[] = []
    let [offset, committed, pausedUntilMs, branch] = [0, 0, 0, reader.branch]
    this.#repeat(reader, 1500, async () => {
      // Flow control pauses the pulls, and not the commits.
      if (branch !== reader.branch) pausedUntilMs = cluster.nowMs + prng.below(5000)
      branch = reader.branch
      const isDue = ({ dueMs }: (typeof held)[number]): boolean => this.#isDraining || dueMs <= cluster.nowMs
      for (const { key } of held.filter(isDue)) reader.received.add(key)
      held = held.filter((message) => !isDue(message))
      const done = Math.min(offset, ...held.map((message) => message.offset))
      if (done !== committed) {
        const commit = this.#commitOf(queueId, done)
        if (
          await world.call(
            cluster,
            branch.get(cluster),
            ({ broker }) => broker.classic.commitOffset(commit),
            1,
          )
        )
          committed = done
      }
      if (cluster.nowMs < pausedUntilMs) return
      const answer = await world.call(cluster, branch.get(cluster), ({ broker, clock }) =>
        broker.classic.pull({ ...request, offset, pollUntilMono: clock.mono(), signal: new Aborter() }),
      )
      if (answer === undefined) return
      const { status, messages, nextOffset } = answer.value
      const dueMs = cluster.nowMs + lagMs
      offset = nextOffset
      if (status !== 'read') held = []
      held.push(...messages.map((message) => ({ offset: message.offset, key: keyOf(message.stored), dueMs })))
    })
  }

  #commitOf(queueId: number, offset: number) {
    return {
      topic: TOPIC,
      queueId,
      group: CLASSIC_GROUP,
      peer: PEER,
      offset,
      requestKey: this.#first.newRequestKey(),
    }
  }

  /** The offline device connects again only for the drain. */
  async #startDevice(clientId: 'online' | 'offline'): Promise<void> {
    const world = this.#world
    const countedLost = (): number =>
      world.leaderOf(this.#first)?.parts?.broker.machine.mqtt.byClientId.get(clientId)?.fields.lost ?? 0
    const isOwed = ({ key }: StoredMessage): boolean => this.#addressed.has(key)
    const reader = this.#newReader(`${clientId} device`, isOwed, countedLost)
    const visit = async (stay: (device: Device) => Promise<unknown>): Promise<unknown> => {
      const host = this.#pickHost(reader)
      if (host === undefined) return false
      const { mqtt, place } = world.socketsOf(host)
      const device = new Device(mqtt, { clientId, version: 5, expirySeconds: 3600, record: () => undefined })
      device.place = place
      device.onMessage = ({ key }) => reader.received.add(key.replace(/>.*/, ''))
      const result = (await device.connect()) && (await Promise.race([stay(device), device.ended()]))
      await device.leave(this.#prng.pick(['disconnect', 'reset']))
      return result
    }
    for (let attempts = 0; (await visit((device) => device.subscribe(MQTT_NAME, 1))) !== true; attempts++) {
      assert(attempts < 20, 'a device subscribes')
      await this.#first.sleep(300)
    }
    this.#repeat(reader, 1500, async () => {
      if (clientId === 'online' || this.#isDraining)
        await visit(() => this.#first.sleep(this.#prng.below(4000)))
    })
  }

  #startAmqp(): void {
    const reader = this.#newReader('JMS consumer', ({ topic }) => topic === JOBS)
    this.#repeat(reader, 1000, async () => {
      const host = this.#pickHost(reader)
      if (host === undefined) return
      const { amqp: network, place } = this.#world.socketsOf(host)
      const context = { cluster: host.cluster, network, place, prng: this.#prng }
      const visit = withConnection(context, { containerId: 'worker' }, async (session, connection) => {
        const link = await session.receiver({ address: JOBS, capabilities: ['queue'] }, { name: JOBS })
        if (link.detached !== undefined) return
        link.flow(100)
        for (let polls = 0; polls < 5; polls++) {
          await connection.poll(500, () => link.messages.length > 0)
          for (const { id, text } of link.messages.splice(0)) {
            reader.received.add(text.slice(1, -1))
            session.settle(id, id, ACCEPTED)
          }
        }
      })
      this.#first.spawn(visit)
      await Promise.race([visit, this.#first.sleep(5000)])
    })
  }

  #newReader(name: string, isOwed: Reader['isOwed'], countedLost?: () => number): Reader {
    const reader = { name, isOwed, countedLost, received: new Set<string>(), branch: this.#world.latest }
    this.#readers.push(reader)
    return reader
  }

  /** A consumer never returns to a branch that it has left, as the manual requires. */
  #repeat(reader: Reader, pauseMsMax: number, round: () => Promise<void>): void {
    const repeat = async (): Promise<void> => {
      for (;;) {
        await this.#first.sleep(this.#prng.below(this.#isDraining ? 300 : pauseMsMax, 1))
        if (this.#isDraining || this.#prng.chance(0.3)) reader.branch = this.#world.latest
        await round()
      }
    }
    this.#first.spawn(repeat())
  }

  #pickHost({ branch }: Reader): Host | undefined {
    const hosts = this.#world.runningIn(branch).filter(({ isStandby }) => !isStandby)
    return hosts.length === 0 ? undefined : this.#prng.pick(hosts)
  }
}
