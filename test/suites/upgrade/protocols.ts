/** A producer and a consumer of each protocol. Each uses the member that it is given, and never fails over. */
import type { IClientOptions } from 'mqtt'
import { GROUP_NAME } from '../../../harness/group.ts'
import type { Member } from '../../../harness/member.ts'
import { ClassicClient, type ClassicQueue } from '../../../jepsen-like/clients/classic.ts'
import { MessagingClient } from '../../../src/client/tools/messaging.ts'
import { connectAmqp } from '../integration/protocols/amqp-client.ts'
import { connectDevice } from '../../support/clients/mqtt-device.ts'

const WAIT_SECONDS = 2
const INVISIBLE_SECONDS = 10
const BATCH_MAX = 32

/** Messages enter at one member and leave at another. `name` names the topic and the consumer group. */
export interface Route {
  readonly name: string
  readonly from: Member
  readonly to: Member
  /** Registers the closing of a connection. */
  readonly defer: (close: () => unknown) => void
  readonly onMessage: (text: string) => void
}

export interface Clients {
  /** Resolves when the broker has acknowledged the message. */
  send(text: string): Promise<unknown>
  /** Receives and acknowledges one batch. Absent if the broker pushes messages. */
  poll?(): Promise<void>
  /** Resolves when a connection is lost that the clients do not open again. */
  readonly lost?: Promise<unknown>
}

export interface Protocol {
  readonly name: string
  connect(route: Route): Clients | Promise<Clients>
}

export const PROTOCOLS: readonly Protocol[] = [
  { name: 'grpc', connect: grpcClients },
  { name: 'classic', connect: classicClients },
  { name: 'mqtt', connect: mqttClients },
  { name: 'amqp', connect: amqpClients },
  { name: 'http', connect: httpClients },
]

export function classicQueueAt({ endpoint }: Member): ClassicQueue {
  return { brokerName: GROUP_NAME, queueId: 0, address: endpoint, isWritable: true }
}

/** A receipt handle is acknowledged at the other member, which may run the other version. */
function grpcClients({ name, from, to, defer, onMessage }: Route): Clients {
  const [producer, consumer] = [new MessagingClient([from.endpoint]), new MessagingClient([to.endpoint])]
  defer(() => Promise.all([producer.close(), consumer.close()]))
  const times = { waitMs: WAIT_SECONDS * 1_000, invisibleMs: INVISIBLE_SECONDS * 1_000 }
  return {
    send: (text) => producer.send(name, [{ body: Buffer.from(text) }]),
    async poll() {
      const deliveries = await consumer.receive({
        topic: name,
        group: name,
        messagesMax: BATCH_MAX,
        ...times,
      })
      for (const { body } of deliveries) onMessage(Buffer.from(body).toString())
      if (deliveries.length > 0) await producer.acknowledge(name, name, deliveries)
    },
  }
}

function classicClients({ name, from, to, defer, onMessage }: Route): Clients {
  const client = new ClassicClient(name, name)
  defer(() => client.close())
  const queue = classicQueueAt(to)
  return {
    send: (text) => client.send(classicQueueAt(from), text),
    async poll() {
      const { messages, nextOffset } = await client.pull(queue, await client.storedOffset(queue))
      for (const { key } of messages) onMessage(key)
      await client.commit(queue, nextOffset)
    },
  }
}

async function mqttClients({ name, from, to, defer, onMessage }: Route): Promise<Clients> {
  const losses: Promise<void>[] = []
  const connect = async (member: Member, role: string): ReturnType<typeof connectDevice> => {
    const device = await connectDevice(member, `${name}-${role}`, resumingSession(onMessage))
    defer(() => device.end(true))
    losses.push(new Promise((resolve) => device.once('close', resolve)))
    return device
  }
  const subscriber = await connect(to, 'subscriber')
  await subscriber.subscribeAsync(`${name}/data`, { qos: 1 })
  const publisher = await connect(from, 'publisher')
  return {
    send: (text) => publisher.publishAsync(`${name}/data`, text, { qos: 1 }),
    lost: Promise.race(losses),
  }
}

/** Options of MQTT.js. A session's backlog can arrive before a caller could add a listener to the connected client. */
export function resumingSession(onMessage: (text: string) => void): IClientOptions {
  return {
    clean: false,
    customHandleAcks(_name, payload, _packet, acknowledge) {
      onMessage(payload.toString())
      acknowledge(0)
    },
  }
}

async function amqpClients({ name, from, to, defer, onMessage }: Route): Promise<Clients> {
  const consumer = await connectAmqp(to.amqpEndpoint)
  defer(() => consumer.close())
  const producer = await connectAmqp(from.amqpEndpoint)
  defer(() => producer.close())
  await consumer.receive({ address: name, capabilities: ['queue'] }, (body) => onMessage(String(body)))
  return {
    send: (body) => producer.send(name, { body, durable: true }),
    lost: Promise.race([consumer.ended, producer.ended]),
  }
}

/** As with gRPC, a receipt is acknowledged at the other member. */
function httpClients({ name, from, to, onMessage }: Route): Clients {
  const post = async ({ endpoint }: Member, path: string, body = '', headers = {}): Promise<unknown> => {
    const response = await fetch(`http://${endpoint}/v1/topics/${name}/${path}`, {
      method: 'POST',
      body,
      headers,
    })
    const text = await response.text()
    // The refusal of a single receipt has the status 200.
    if (!response.ok || text.includes('"error":')) throw new Error(`${path}: ${response.status} ${text}`)
    return JSON.parse(text)
  }
  return {
    send: (text) => post(from, 'messages', text, { 'Idempotency-Key': text }),
    async poll() {
      const path = `groups/${name}/receive?max=${BATCH_MAX}&wait=${WAIT_SECONDS}&invisible=${INVISIBLE_SECONDS}`
      const { messages } = (await post(to, path)) as { messages: { body: string; receipt: string }[] }
      for (const { body } of messages) onMessage(body)
      const receipts = messages.map(({ receipt }) => receipt)
      if (receipts.length > 0) await post(from, `groups/${name}/ack`, JSON.stringify({ receipts }))
    },
  }
}
