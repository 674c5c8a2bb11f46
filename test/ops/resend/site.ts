/** A broker group with a topic for each kind of message. All messages have one id, so only their positions tell equal ones apart. */
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { encodeCommand, encodeSendToQueue, parseTransactionId } from '../../../src/broker/machine/index.ts'
import { headerOf } from '../../../src/broker/restore/restored-message.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { AmqpWorld, settleOf } from '../../broker/support/amqp-world.ts'
import {
  groupRequest,
  LONG_TICKS,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import { persistent, SimMqtt } from '../../support/simulated/sim-mqtt.ts'
import { branchOf, SimCluster } from '../../support/simulated/sim-resend.ts'

const REQUESTS = codecOf('apache.rocketmq.v2.SendMessageRequest')
const SEGMENT_BYTES = 1 << 17
export const SMALL = {
  segmentBytes: SEGMENT_BYTES,
  retention: { hours: 1_000, bytes: 3 * SEGMENT_BYTES, awayBytes: 0 },
}
/** `copies` gets the messages of `forwarded`. */
export const TOPICS = [
  'plain',
  'chosen',
  'fifo',
  'priority',
  'lite',
  'delayed',
  'committed',
  'forwarded',
  'copies',
  'mqtt',
  'jms',
]
const SYSTEM = {
  fifo: { messageType: TOPIC_TYPES.FIFO, messageGroup: 'key' },
  priority: { messageType: TOPIC_TYPES.PRIORITY, priority: 1 },
  lite: { messageType: TOPIC_TYPES.LITE, liteTopic: 'key' },
  committed: { messageType: TOPIC_TYPES.TRANSACTION },
}
let clients = 0

export class Site {
  readonly sim: SimBroker
  readonly cluster: SimCluster
  readonly mqtt: SimMqtt
  /** When all delayed messages are due. */
  readonly dueMs: number
  readonly #options: SimBrokerOptions

  private constructor(sim: SimBroker, options: SimBrokerOptions, dueMs: number) {
    this.sim = sim
    this.cluster = new SimCluster({ a: sim })
    this.mqtt = new SimMqtt(sim)
    this.mqtt.addHolder({ member: `group/${++clients}` })
    this.dueMs = dueMs
    this.#options = options
  }

  static async start(options: SimBrokerOptions = {}, delayMs = 60_000): Promise<Site> {
    const sim = await SimBroker.start({ ...LONG_TICKS, ...options })
    const site = new Site(
      sim,
      { ...LONG_TICKS, ...options },
      Math.ceil(sim.broker.now() / 1_000) * 1_000 + delayMs,
    )
    await site.#elected()
    for (const name of [...TOPICS, 'filler'])
      await sim.finish(sim.admin.createTopic(name, SYSTEM[name]?.messageType ?? TOPIC_TYPES.MIXED, 1))
    await site.propose({
      type: 'startForward',
      from: site.idOf('forwarded'),
      to: site.idOf('copies'),
      start: 'earliest',
    })
    await site.cluster.call('Ledger', 'CreateLedger', { name: 'ledger' })
    return site
  }

  async branch(options: SimBrokerOptions = {}, laterMs = 5_000): Promise<Site> {
    const site = new Site(
      await branchOf(this.sim, { ...this.#options, ...options }, laterMs),
      this.#options,
      this.dueMs,
    )
    await site.#elected()
    return site
  }

  idOf(topic: string): number {
    return this.sim.broker.machine.topic(topic).id
  }

  propose(command: object) {
    return this.sim.finish(this.sim.broker.log.propose(encodeCommand(command)))
  }

  /** `kind` is a topic, `ledger`, or `recalled` or `rolledBack` for a message that its producer withdraws. */
  async write(kind: string, body: string): Promise<unknown> {
    if (kind === 'ledger')
      return this.cluster.call('Ledger', 'Append', { ledger: kind, entries: [Buffer.from(body)] })
    if (kind === 'recalled') return this.recall(await this.send('delayed', body))
    if (kind === 'committed' || kind === 'rolledBack')
      return this.end(await this.send('committed', body), kind === 'committed' ? 'commit' : 'rollback')
    if (kind === 'mqtt') {
      const device = await this.mqtt.connect({ clientId: 'publisher' })
      await device.publish('mqtt/1', body, { qos: 1 })
      return device.disconnect()
    }
    if (kind !== 'jms') return this.send(kind, body)
    const amqp = AmqpWorld.on(this.sim, `g/${++clients}`)
    return amqp.send(await amqp.open(), [{ body, message_id: 'ID:1' }], 'jms')
  }

  /** By default from a new client, so that deduplication stores an equal message again. */
  async send(topic: string, body: string, client = `client-${++clients}`, userProperties = {}) {
    const { broker } = this.sim
    const delay = { messageType: TOPIC_TYPES.DELAY, deliveryTimestamp: { seconds: this.dueMs / 1_000 } }
    const systemProperties = {
      messageId: 'ID',
      messageType: 1,
      bodyEncoding: 1,
      ...(topic === 'delayed' ? delay : SYSTEM[topic]),
    }
    const encoded = REQUESTS.encode({
      messages: [{ topic: { name: topic }, systemProperties, userProperties, body: Buffer.from(body) }],
    })
    const request = cutSendRequest(encoded, client, broker.now())
    if (topic === 'chosen')
      return this.sim.finish(broker.log.propose(encodeSendToQueue(this.idOf(topic), 0, request)))
    return (await this.sim.finish(broker.operations.send(request)))[0]
  }

  recall({ timer }): Promise<void> {
    const request = { requestKey: requestKey(), topic: 'delayed', topicId: this.idOf('delayed'), timer }
    return this.sim.finish(this.sim.broker.operations.recall(request))
  }

  end({ transactionId }, resolution: string): Promise<void> {
    return this.sim.finish(
      this.sim.broker.operations.endTransaction({
        topic: 'committed',
        id: parseTransactionId(transactionId),
        resolution,
      }),
    )
  }

  async addGroup(group: string, topic: string, attemptsMax = 9): Promise<void> {
    await this.sim.finish(
      this.sim.admin.createGroup({
        ...groupRequest(group, 'latest', 0, attemptsMax),
        fifo: topic === 'fifo',
      }),
    )
    await this.sim.finish(this.sim.broker.operations.contact(group, [topic], 'client'))
  }

  /** Receives without acknowledging. */
  async receive(group: string, topic: string): Promise<string[]> {
    const messages = await this.sim.finish(this.sim.receive({ group, topic, invisibleMs: 1_000 }), 50)
    return messages.map(({ stored }) => bodyOf(stored))
  }

  /** Connects a persistent MQTT client, subscribes, takes what is waiting, and disconnects. */
  async visitMqtt(clientId: string, filter = 'mqtt/#'): Promise<string[]> {
    const device = await this.mqtt.connect(persistent(clientId))
    await device.subscribe(filter, { qos: 1 })
    await this.sim.run(500, 25)
    await device.disconnect()
    await this.sim.run(50)
    return device.payloads
  }

  /** The same for a durable JMS subscription. */
  async visitJms(name: string): Promise<readonly string[]> {
    const amqp = AmqpWorld.on(this.sim, `g/${++clients}`)
    const consumer = await amqp.attach({
      address: 'jms',
      mode: 'subscription',
      subscription: { name, isGlobal: true, isDurable: true },
    })
    const { bodies, receipts } = await amqp.drain(consumer)
    await amqp.submit(settleOf(consumer, receipts), { type: 'detach', unsubscribes: false, ...consumer })
    return bodies
  }

  /** The bodies that a topic or the ledger holds. */
  async held(name: string): Promise<string[]> {
    if (name === 'ledger') {
      const { entries } = await this.cluster.call('Ledger', 'ReadPage', { ledger: name })
      return entries.map(({ body }) => Buffer.from(body).toString())
    }
    const { machine, reader } = this.sim.broker
    const queue = machine.liteTopic(this.idOf(name), 'key')?.queue ?? machine.topic(name).queues[0]
    const bodies: string[] = []
    for (let offset = machine.queue(queue).minOffset; offset < machine.queue(queue).nextOffset; offset++)
      bodies.push(bodyOf(await reader.read(queue, offset)))
    return bodies
  }

  async purge(name: string): Promise<void> {
    if (name !== 'ledger') return void (await this.sim.finish(this.sim.broker.retention.purge.run(name)))
    await this.cluster.call('Ledger', 'Trim', {
      ledger: name,
      firstIndex: this.sim.ledgers.ledger(name).nextIndex,
    })
  }

  async fire(): Promise<void> {
    await this.sim.run(Math.max(0, this.dueMs - this.sim.broker.now()) + 2_000, 1_000)
  }

  /** With `SMALL`, makes retention delete the whole present log, and move what is still needed. */
  async turnOver(): Promise<void> {
    const { lastIndex } = this.sim.log
    while (this.sim.log.base.index < lastIndex) {
      for (let n = 0; n < 8; n++) await this.send('filler', ''.padEnd(16_000))
      await this.sim.run(6_000, 500)
    }
    await this.purge('filler')
  }

  async #elected(): Promise<void> {
    while (!this.sim.broker.log.leading) await this.sim.run(250, 250)
    await this.sim.run(50)
  }
}

function bodyOf(stored: Uint8Array): string {
  const { headerBytes, bodyStart, bodyLength } = headerOf(stored)
  return Buffer.from(stored).toString('utf8', headerBytes + bodyStart, headerBytes + bodyStart + bodyLength)
}
