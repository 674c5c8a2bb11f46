/** The senders of all four protocols and of ledger entries. Each send stays with one cluster id, on any side of a fork. */
import { Device } from '../../../../jepsen-like/clients/mqtt-device.ts'
import { assert } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import { utf8 } from '../../../../src/base/bytes.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { parseTransactionId } from '../../../../src/broker/machine/index.ts'
import { encodeAppendBody } from '../../../../src/broker/machine/ledger/append-codec.ts'
import { textMessage, verdictOf } from '../../../support/clients/amqp-client.ts'
import { withConnection } from '../clients/amqp-connection.ts'
import type { Cluster } from '../member/cluster.ts'
import { plainMessage } from '../conditions/new-messages.ts'
import type { Service } from '../member/member.ts'
import { fitsClassicBatch, keyOf, type NewMessage, type Protocol, sendTo } from '../clients/messages.ts'
import type { Host } from '../member/host.ts'
import { BULK, idOf, JOBS, LEDGER, MQTT_NAME, TOPIC } from './topics.ts'
import type { World } from './world.ts'

const { NORMAL, FIFO, DELAY, TRANSACTION } = TOPIC_TYPES

/** Calls the leader of one cluster id. */
type Call = <T>(run: (service: Service) => Promise<T>) => Promise<{ readonly value: T } | undefined>

export class Senders {
  /** The sender of each acknowledged message, commit or ledger entry, by `idOf`. */
  readonly owed = new Map<string, string>()
  /** Whether the producer commits, by key. */
  readonly transactions = new Map<string, boolean>()
  readonly recalled = new Set<string>()
  /** The keys of the messages for devices. */
  readonly addressed = new Set<string>()
  isSending = false
  /** While true, large messages make retention pass a member that is away. */
  isFlooding = false
  readonly #world: World
  readonly #first: Cluster
  readonly #prng: Prng

  constructor(world: World, prng: Prng) {
    this.#world = world
    this.#first = world.first
    this.#prng = prng
  }

  start(): void {
    const world = this.#world
    world.checkTransaction = (host, id, stored) =>
      this.#first.spawn(this.#end(this.#callerOf(host), keyOf(stored), id))
    this.#repeat((leader) => this.#produce(leader, 'grpc'))
    this.#repeat((leader) => this.#produce(leader, 'classic'))
    if (world.has('outage')) this.#repeat((leader) => this.#flood(leader))
    if (world.has('mqtt')) this.#repeat((leader) => this.#publish(leader))
    if (world.has('amqp')) this.#repeat((leader) => this.#transfer(leader))
    if (world.has('ledger')) this.#repeat((leader) => this.#append(leader))
  }

  /** Sends a few plain messages to a leader, once. */
  async sendPlain(leader: Host, topic: string, bodyBytes = 10): Promise<void> {
    const messages = this.#newKeys(4).map((key) => ({ ...plainMessage(key), bodyBytes }))
    const send = this.#sendOf('grpc', topic, messages)
    if (await this.#callerOf(leader)(({ broker }) => sendTo(broker, send)))
      for (const { key } of messages) this.owed.set(idOf({ topic, key }), 'grpc')
  }

  /** A send to a member that is cut off waits for its timeout, so the next one does not wait for it. */
  #repeat(send: (leader: Host) => Promise<void>): void {
    const [cluster, prng] = [this.#first, this.#prng]
    const repeat = async (): Promise<void> => {
      for (;;) {
        await cluster.sleep(prng.below(this.isFlooding ? 400 : 900))
        const leaders = this.#world.hosts.filter(({ isLeading }) => isLeading)
        if (!this.isSending || leaders.length === 0) continue
        const sending = send(prng.pick(leaders))
        cluster.spawn(sending)
        await Promise.race([sending, cluster.sleep(1500)])
      }
    }
    cluster.spawn(repeat())
  }

  async #flood(leader: Host): Promise<void> {
    if (this.isFlooding) await Promise.all([1, 2].map(() => this.sendPlain(leader, BULK, 10_000)))
  }

  async #produce(leader: Host, protocol: Protocol): Promise<void> {
    const [cluster, prng] = [this.#first, this.#prng]
    const messageType = prng.pick([NORMAL, NORMAL, NORMAL, FIFO, DELAY, TRANSACTION])
    const value = messageType === DELAY ? Math.floor(cluster.clock.wall()) + prng.below(5000, 500) : 0
    const keys = this.#newKeys(fitsClassicBatch(messageType) ? prng.below(4, 1) : 1)
    const [key = ''] = keys
    if (messageType === TRANSACTION) this.transactions.set(key, prng.chance(0.6))
    const isAddressed = this.#world.has('mqtt') && messageType === NORMAL
    if (isAddressed) for (const one of keys) this.addressed.add(one)
    const fields = { messageType, value, bodyBytes: prng.pick([20, 20, 1000]), lane: 'a' }
    const messages = keys.map((one) => ({
      ...plainMessage(one),
      ...fields,
      ...(isAddressed && { mqttName: MQTT_NAME }),
    }))
    const [call, send] = [this.#callerOf(leader), this.#sendOf(protocol, TOPIC, messages)]
    const store = () => call(({ broker }) => sendTo(broker, send))
    if (prng.chance(0.2)) cluster.spawn(store().then(() => undefined))
    const [result] = (await store())?.value ?? []
    if (result === undefined) return
    const { transactionId, timer } = result
    if (transactionId !== undefined) {
      if (prng.chance(0.7)) await this.#end(call, key, transactionId)
    } else if (timer !== undefined && prng.chance(0.3)) {
      const request = { requestKey: cluster.newRequestKey(), topic: TOPIC, timer }
      const answer = await call(({ broker }) =>
        broker.operations.recall({ ...request, topicId: broker.machine.topic(TOPIC)?.id ?? 0 }),
      )
      if (answer !== undefined) this.recalled.add(key)
    } else for (const one of keys) this.#owe(TOPIC, one, timer === undefined ? protocol : 'delayed')
  }

  async #end(call: Call, key: string, transactionId: string): Promise<void> {
    const id = parseTransactionId(transactionId)
    assert(id !== undefined, 'a transaction id is valid')
    const resolution = this.transactions.get(key) === true ? 'commit' : 'rollback'
    const answer = await call(({ broker }) =>
      broker.operations.endTransaction({ topic: TOPIC, id, resolution }),
    )
    if (answer !== undefined && resolution === 'commit') this.#owe(TOPIC, key, 'committed')
  }

  async #publish(leader: Host): Promise<void> {
    const key = this.#first.accounts.newKey()
    const { mqtt, place } = this.#world.socketsOf(this.#neighbourOf(leader))
    const device = new Device(mqtt, {
      clientId: key,
      version: 5,
      expirySeconds: 0,
      record: ({ type }) => void (type === 'acknowledged' && this.#owe(TOPIC, key, 'MQTT')),
    })
    device.place = place
    this.addressed.add(key)
    if (!(await device.connect())) return
    await Promise.race([device.publish({ key, name: MQTT_NAME, qos: 2 }), device.ended()])
    await device.leave('reset')
  }

  #transfer(leader: Host): Promise<void> {
    const key = this.#first.accounts.newKey()
    const { amqp: network, place } = this.#world.socketsOf(this.#neighbourOf(leader))
    const context = { cluster: leader.cluster, network, place, prng: this.#prng }
    return withConnection(context, { containerId: key }, async (session) => {
      const link = await session.sender(JOBS)
      if (link.detached !== undefined) return
      if (verdictOf(await link.send(textMessage(`<${key}>`, { messageId: key }))) === 'accepted')
        this.#owe(JOBS, key, 'AMQP')
    })
  }

  /** An append has no key against repeats, so it is tried once. */
  async #append({ cluster, member: { service } }: Host): Promise<void> {
    if (service === null || cluster !== this.#world.groups.at(-1)) return
    const key = this.#first.accounts.newKey()
    const text = utf8(`<${key}>`)
    const body = encodeAppendBody({ expectedLast: null, key: null }, [0, text.length], [text], text.length)
    const request = { type: 'append', ledger: LEDGER, body, byteLength: body.size } as const
    if (await cluster.callOn(service, ({ ledgerLeader }) => ledgerLeader.run(request, 0)))
      this.#owe(LEDGER, key, 'ledger entry')
  }

  #owe(topic: string, key: string, sender: string): void {
    this.owed.set(idOf({ topic, key }), sender)
  }

  #newKeys(length: number): string[] {
    return Array.from({ length }, () => this.#first.accounts.newKey())
  }

  #sendOf(protocol: Protocol, topic: string, messages: readonly NewMessage[]): Parameters<typeof sendTo>[1] {
    return {
      protocol,
      topic,
      queueId: this.#prng.below(2),
      requestKey: this.#first.newRequestKey(),
      messages,
    }
  }

  #callerOf({ cluster, member: { clusterId } }: Host): Call {
    return (run) => this.#world.call(cluster, clusterId, run)
  }

  #neighbourOf({ cluster, site }: Host): Host {
    return this.#prng.pick(this.#world.deployed(cluster, site))
  }
}
