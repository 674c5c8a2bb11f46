/**
 * The condition `restarts`: senders of every protocol that keep their state only in memory, and reuse their ids after a
 * restart. None of them repeats a send, so each acknowledgement must stand for a newly stored message.
 */
import { Device } from '../../../../jepsen-like/clients/mqtt-device.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { type ClientLink, textMessage, verdictOf } from '../../../support/clients/amqp-client.ts'
import { type AmqpConnection, type AmqpContext, withConnection } from '../clients/amqp-connection.ts'
import type { Cluster } from '../member/cluster.ts'
import { keysIn, type Protocol, sendTo } from '../clients/messages.ts'
import type { Condition } from './condition.ts'
import { plainMessage, produce } from './new-messages.ts'

const [READINGS, JOBS] = ['meters', 'jobs']
/** Outside its episode, a client is switched off for up to this long. */
const OFF_MS_MAX = 30_000
const BOOTS_PER_EPISODE = 8
const EPISODE_LIMIT_MS = 120_000
const TRIES = 4

export class ClientRestarts implements Condition {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #amqp: AmqpContext
  /** Each runs one life of a client. The number is that of the lives which follow without a pause. */
  readonly #clients = new Map<() => Promise<void>, number>()
  /** The last body of each id. */
  readonly #readings = new Map<string, string>()
  #bootCount = 0
  #isRunning = true

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
    this.#amqp = { cluster, network: cluster.holders.amqp, prng }
    const protocols: Protocol[] = cluster.hasClassicClients ? ['grpc', 'classic'] : ['grpc']
    for (const protocol of protocols) this.#clients.set(() => this.#producer(protocol), 0)
    for (const client of [() => this.#device(), () => this.#sender(), () => this.#worker()])
      this.#clients.set(client, 0)
  }

  async start(): Promise<void> {
    for (const topic of [READINGS, JOBS]) await this.#cluster.operator.createTopic(topic)
    for (const client of this.#clients.keys()) this.#cluster.spawn(this.#run(client))
  }

  /** Every client restarts several times in a row. */
  async episode(): Promise<void> {
    await produce(this.#cluster, JOBS)
    for (const client of this.#clients.keys()) this.#clients.set(client, BOOTS_PER_EPISODE)
    const isOver = (): boolean => [...this.#clients.values()].every((boots) => boots === 0)
    await this.#cluster.until('clients that restart are served', EPISODE_LIMIT_MS, isOver)
  }

  async drain(): Promise<void> {
    this.#isRunning = false
  }

  async #run(client: () => Promise<void>): Promise<void> {
    const cluster = this.#cluster
    while (this.#isRunning) {
      await client()
      this.#clients.set(client, Math.max(0, (this.#clients.get(client) ?? 0) - 1))
      const endMs = cluster.nowMs + this.#prng.below(OFF_MS_MAX)
      do await cluster.sleep(300)
      while (cluster.nowMs < endMs && this.#clients.get(client) === 0)
    }
  }

  /** A reading is often equal to the one that had its id before the restart. */
  #reading(id: string): string {
    const key =
      (this.#prng.chance(0.5) ? this.#readings.get(id) : undefined) ?? this.#cluster.accounts.newKey()
    this.#readings.set(id, key)
    return key
  }

  /** Message ids count from 1. Only a property distinguishes equal readings of two lives. */
  async #producer(protocol: Protocol): Promise<void> {
    const cluster = this.#cluster
    const text = `boot ${++this.#bootCount}`
    for (const id of [`${protocol}1`, `${protocol}2`]) {
      const key = this.#reading(id)
      const messages = [{ ...plainMessage(key), id, text }]
      const send = { protocol, topic: READINGS, queueId: 0, requestKey: cluster.newRequestKey(), messages }
      const acknowledged = cluster.accounts.sending(key, `a restarting ${protocol} producer`)
      if (await cluster.call(({ broker }) => sendTo(broker, send))) acknowledged()
    }
  }

  /** The session is persistent and packet ids count from 1. The device can lose power between a PUBREC and its PUBREL. */
  async #device(): Promise<void> {
    const { accounts, holders } = this.#cluster
    const prng = this.#prng
    const unanswered = new Map<string, () => void>()
    const device: Device = new Device(holders.mqtt, {
      clientId: 'meter',
      version: prng.pick([4, 5] as const),
      expirySeconds: 3600,
      record: (fact) => {
        if (fact.type !== 'acknowledged') return
        unanswered.get(fact.key)?.()
        if (prng.chance(0.4)) void device.leave(prng.pick(['silently', 'reset'] as const))
      },
    })
    device.place = prng.below(3)
    if (!(await device.connect())) return
    const publishes = [1, 2, 3].map((packetId) => {
      const key = this.#reading(`packet${packetId}`)
      unanswered.set(key, accounts.sending(key, 'a restarting MQTT device'))
      return device.publish({ key, name: `${READINGS}/1`, qos: prng.pick([1, 2, 2, 2] as const) })
    })
    await Promise.race([Promise.all(publishes), device.ended()])
    await device.leave('reset')
  }

  /** As `#producer`. The sender receives nothing, so its sends could be resends after a failover. */
  #sender(): Promise<void> {
    return withConnection(this.#amqp, { containerId: 'meter' }, async (session) => {
      const link = await session.sender(READINGS)
      if (link.detached === undefined) await this.#transfer(link, this.#reading('amqp'), ++this.#bootCount)
    })
  }

  /** The worker submits one job whose message id is the same in each life, and then takes jobs. */
  #worker(): Promise<void> {
    return withConnection(this.#amqp, { containerId: 'worker' }, async (session, connection) => {
      const [sender, receiver] = [await session.sender(JOBS), await session.receiver(JOBS)]
      if (sender.detached !== undefined || receiver.detached !== undefined) return
      await this.#transfer(sender, this.#cluster.accounts.newKey(), 0)
      await this.#work(connection, sender, receiver)
    })
  }

  /** A failed job is sent back with its id and body, and usually with a higher counter. The counters end with the worker. */
  async #work(connection: AmqpConnection, sender: ClientLink, receiver: ClientLink): Promise<void> {
    const tries = new Map<string, number>()
    for (;;) {
      receiver.flow(1)
      await connection.poll(500, () => receiver.messages.length > 0)
      const job = receiver.messages.shift()
      if (job === undefined) return
      const [key = ''] = keysIn(job.bytes)
      const count = (tries.get(key) ?? 0) + Number(this.#prng.chance(0.8))
      tries.set(key, count)
      if (count < TRIES && !(await this.#transfer(sender, key, count))) return
      if (this.#prng.chance(0.15)) return
      receiver.session.settle(job.id)
    }
  }

  async #transfer(sender: ClientLink, key: string, counter: number): Promise<boolean> {
    const acknowledged = this.#cluster.accounts.sending(key, 'a restarting AMQP client')
    const message = textMessage(`<${key}>`, { messageId: 'ID:1', properties: { counter: String(counter) } })
    const isAccepted = verdictOf(await sender.send(message)) === 'accepted'
    if (isAccepted) acknowledged()
    return isAccepted
  }
}
