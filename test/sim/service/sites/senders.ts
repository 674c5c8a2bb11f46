/** The senders of all four protocols. Each send stays with one cluster id, so only one side of a fork can store it. */
import { Device } from '../../../../jepsen-like/clients/mqtt-device.ts'
import { assert } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { parseTransactionId } from '../../../../src/broker/machine/index.ts'
import { textMessage, verdictOf } from '../../../support/amqp-client.ts'
import { withConnection } from '../amqp-connection.ts'
import type { Cluster } from '../cluster.ts'
import { plainMessage } from '../conditions/new-messages.ts'
import type { Service } from '../member.ts'
import { fitsClassicBatch, keyOf, type Protocol, sendTo } from '../messages.ts'
import { TOPIC } from './history.ts'

const { NORMAL, FIFO, DELAY, TRANSACTION } = TOPIC_TYPES
const ATTEMPTS_MAX = 3

export class Senders {
  /** The sender of each acknowledged message or commit, by key. */
  readonly owed = new Map<string, string>()
  /** Whether the producer commits, by key. */
  readonly transactions = new Map<string, boolean>()
  readonly recalled = new Set<string>()
  isSending = true
  /** While true, bodies are large, so that retention passes a member that is away. */
  isFlooding = false
  readonly #cluster: Cluster
  readonly #prng: Prng

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
  }

  start(): void {
    const cluster = this.#cluster
    cluster.checkTransaction = (_, id, stored) => {
      // A transaction id is a log position, which means another transaction on the other side of a fork.
      const sides = new Set(cluster.members.flatMap(({ isUp, clusterId }) => (isUp ? clusterId : [])))
      if (sides.size === 1) cluster.spawn(this.#end([...sides].join(), keyOf(stored), id))
      return sides.size === 1
    }
    const producers = (['grpc', 'classic'] as const).map((protocol) => () => this.#produce(protocol))
    for (const send of [...producers, () => this.#publish(), () => this.#transfer()])
      cluster.spawn(this.#repeat(send))
  }

  /** A send to a dead member waits for its timeout, so the next one does not wait for it. */
  async #repeat(send: () => Promise<void>): Promise<void> {
    for (;;) {
      await this.#cluster.sleep(this.#prng.below(600))
      if (!this.isSending) continue
      const sending = send()
      this.#cluster.spawn(sending)
      await Promise.race([sending, this.#cluster.sleep(1500)])
    }
  }

  async #produce(protocol: Protocol): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    if (cluster.leaders.length === 0) return
    const { clusterId } = prng.pick(cluster.leaders)
    const messageType = prng.pick([NORMAL, NORMAL, FIFO, DELAY, TRANSACTION])
    const value = messageType === DELAY ? Math.floor(cluster.clock.wall()) + prng.below(5000, 500) : 0
    const bodyBytes = this.isFlooding ? 10_000 : prng.pick([20, 3000])
    const keys = Array.from({ length: fitsClassicBatch(messageType) ? prng.below(4, 1) : 1 }, () =>
      cluster.accounts.newKey(),
    )
    const [key = ''] = keys
    if (messageType === TRANSACTION) this.transactions.set(key, prng.chance(0.6))
    const messages = keys.map((one) => ({ ...plainMessage(one), messageType, value, bodyBytes, lane: 'a' }))
    const send = {
      protocol,
      topic: TOPIC,
      queueId: prng.below(2),
      requestKey: cluster.newRequestKey(),
      messages,
    }
    const call = () => this.#call(clusterId, ({ broker }) => sendTo(broker, send))
    if (prng.chance(0.2)) cluster.spawn(call().then(() => undefined))
    const [result] = (await call())?.value ?? []
    if (result === undefined) return
    const { transactionId, timer } = result
    if (transactionId !== undefined) {
      if (prng.chance(0.7)) await this.#end(clusterId, key, transactionId)
    } else if (timer !== undefined && prng.chance(0.3)) {
      const request = { requestKey: cluster.newRequestKey(), topic: TOPIC, timer }
      const answer = await this.#call(clusterId, ({ broker }) =>
        broker.operations.recall({ ...request, topicId: broker.machine.topic(TOPIC)?.id ?? 0 }),
      )
      if (answer !== undefined) this.recalled.add(key)
    } else for (const one of keys) this.owed.set(one, timer === undefined ? protocol : 'delayed')
  }

  async #end(clusterId: string, key: string, transactionId: string): Promise<void> {
    const id = parseTransactionId(transactionId)
    assert(id !== undefined, 'a transaction id is valid')
    const resolution = this.transactions.get(key) === true ? 'commit' : 'rollback'
    const answer = await this.#call(clusterId, ({ broker }) =>
      broker.operations.endTransaction({ topic: TOPIC, id, resolution }),
    )
    if (answer !== undefined && resolution === 'commit') this.owed.set(key, 'committed')
  }

  async #call<T>(
    clusterId: string,
    run: (service: Service) => Promise<T>,
  ): Promise<{ readonly value: T } | undefined> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const service = this.#cluster.leaders.find((one) => one.clusterId === clusterId)?.service
      const answer = service && (await this.#cluster.callOn(service, run))
      if (answer) return answer
      await this.#cluster.sleep(300)
    }
    return undefined
  }

  async #publish(): Promise<void> {
    const { accounts, holders, members } = this.#cluster
    const key = accounts.newKey()
    const device = new Device(holders.mqtt, {
      clientId: key,
      version: 5,
      expirySeconds: 0,
      record: ({ type }) => void (type === 'acknowledged' && this.owed.set(key, 'MQTT')),
    })
    device.place = this.#prng.below(members.length)
    if (!(await device.connect())) return
    await Promise.race([device.publish({ key, name: `${TOPIC}/1`, qos: 2 }), device.ended()])
    await device.leave('reset')
  }

  #transfer(): Promise<void> {
    const cluster = this.#cluster
    const key = cluster.accounts.newKey()
    return withConnection(
      { cluster, network: cluster.holders.amqp, prng: this.#prng },
      { containerId: key },
      async (session) => {
        const link = await session.sender(TOPIC)
        if (link.detached !== undefined) return
        if (verdictOf(await link.send(textMessage(`<${key}>`, { messageId: key }))) === 'accepted')
          this.owed.set(key, 'AMQP')
      },
    )
  }
}
