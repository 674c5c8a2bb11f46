/** Gives the clients of the five protocols one interface: a session that sends to a topic and consumes it. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { Agent } from 'node:https'
import { connect as connectMqtt } from 'mqtt'
import rhea, { type Delivery, type EventContext } from 'rhea'
import { sleep } from '../../../harness/wait.ts'
import { ClassicClient, type ClassicQueue } from '../../../jepsen-like/clients/classic.ts'
import { type Client, connect, type Credentials } from '../../../src/client/index.ts'
import { requestText } from './https.ts'
import { WAIT_MS_MAX } from './run.ts'
import { GROUPS, type Member } from './site.ts'

export interface Session {
  /** Also the name of the consumer group. */
  readonly topic: string
  readonly addresses: Member['addresses']
  readonly user: Credentials
  readonly caPath: string
  /** Aborts when the session ends. */
  readonly signal: AbortSignal
  readonly deliver: (body: string) => void
  /** Ends the session. */
  readonly fail: (error: unknown) => void
}

/** Resolves when the broker has acknowledged the message. */
export type Send = (body: string, id: number) => Promise<unknown>
export type Protocol = (session: Session) => Send | Promise<Send>

interface GrpcOptions {
  readonly delayMs?: number
  /** The consumer ignores earlier deliveries of each message. */
  readonly attemptMin?: number
  readonly isConsuming?: () => boolean
  /** Returns the consumer group of the session. */
  readonly subscribe?: (client: Client, topic: string) => Promise<string>
}

export function grpc({
  delayMs,
  attemptMin = 1,
  isConsuming = () => true,
  subscribe,
}: GrpcOptions = {}): Protocol {
  return async (session) => {
    const { topic } = session
    const client = await connectClient(session)
    const group = (await subscribe?.(client, topic)) ?? topic
    const consumer = client.consumer({ topic, group, invisibleMs: 10_000 })
    poll(session, async () => {
      if (!isConsuming()) return sleep(1_000)
      const messages = (await consumer.receive({ batchSize: 32 })).filter(
        ({ attempt }) => attempt >= attemptMin,
      )
      for (const message of messages) session.deliver(message.text())
      await Promise.all(messages.map((message) => message.ack()))
    })
    return (body, id) => client.send(topic, { body, keys: [`key-${id}`], delayMs })
  }
}

/** Each session subscribes a new group, early enough for every message that is under way, and deletes the earlier groups. */
export function changingSubscriptions(): Protocol {
  const groups = new Set<string>()
  return grpc({
    async subscribe({ admin }, topic) {
      const [earlier, group] = [[...groups], `${topic}-${randomUUID()}`]
      groups.add(group)
      await admin.createSubscription(group, topic, { from: new Date(Date.now() - WAIT_MS_MAX) })
      for (const old of earlier) {
        await admin.deleteSubscription(old, topic)
        await admin.deleteGroup(old)
        groups.delete(old)
      }
      return group
    },
  })
}

export async function classic(session: Session): Promise<Send> {
  const { topic, addresses, user, caPath, signal } = session
  const client = new ClassicClient(topic, topic, { user, tls: { ca: readFileSync(caPath) } })
  atEnd(session, () => client.close())
  const queues = await client.route(addresses.nameServer)
  if (new Set(queues.map(({ brokerName }) => brokerName)).size < GROUPS.length)
    throw new Error('the route lacks a broker group')
  for (const queue of queues) {
    signal.throwIfAborted()
    let offset = await client.storedOffset(queue)
    poll(session, () => client.heartbeat(queue.address).then(() => sleep(30_000)))
    poll(session, async () => {
      const { messages, nextOffset } = await client.pull(queue, offset)
      for (const { key: body } of messages) session.deliver(body)
      // A call of a closed client would open a connection that nothing closes.
      if (nextOffset !== offset && !signal.aborted) await client.commit(queue, nextOffset)
      offset = nextOffset
    })
  }
  return (body, id) => client.send(queues[id % queues.length] as ClassicQueue, body)
}

export function http(session: Session): Send {
  const { topic, addresses, user, caPath, signal } = session
  const agent = new Agent({ keepAlive: true, ca: readFileSync(caPath) })
  atEnd(session, () => agent.destroy())
  const post = async (path: string, body = '', headers = {}): Promise<string> => {
    signal.throwIfAborted()
    const options = { method: 'POST', agent, headers, auth: `${user.accessKey}:${user.secretKey}` }
    return requestText(`https://${addresses.client}/v1/topics/${topic}/${path}`, options, body)
  }
  poll(session, async () => {
    const answer = await post(`groups/${topic}/receive?max=32&wait=10&invisible=10`)
    const { messages } = JSON.parse(answer) as { messages: { body: string; receipt: string }[] }
    for (const { body } of messages) session.deliver(body)
    const receipts = messages.map(({ receipt }) => receipt)
    if (receipts.length > 0) await post(`groups/${topic}/ack`, JSON.stringify({ receipts }))
  })
  return (body, id) => post(`messages?key=key-${id}`, body, { 'Idempotency-Key': `${topic}-${id}` })
}

/** The subscriber resumes one persistent session. Each publisher has a new client id, and each message a new name. */
export async function mqtt(session: Session): Promise<Send> {
  const { topic, addresses, user, caPath } = session
  const open = (clientId: string, clean: boolean) => {
    const client = connectMqtt(`mqtts://${addresses.mqtt}`, {
      clientId,
      clean,
      protocolVersion: 5,
      properties: { sessionExpiryInterval: clean ? 30 : 3_600 },
      reconnectPeriod: 0,
      username: user.accessKey,
      password: user.secretKey,
      ca: readFileSync(caPath),
    })
    atEnd(session, () => client.end(true))
    return client
      .on('error', session.fail)
      .on('close', () => session.fail(new Error('the connection closed')))
  }
  const publisher = open(randomUUID(), true)
  const subscriber = open(topic, false).on('message', (_, body) => session.deliver(body.toString()))
  await subscriber.subscribeAsync(`${topic}/#`, { qos: 1 })
  return (body, id) => publisher.publishAsync(`${topic}/${id}`, body, { qos: id % 2 === 0 ? 1 : 2 })
}

export async function amqp(session: Session): Promise<Send> {
  const { topic, addresses, user, caPath, signal } = session
  const { hostname: host, port } = new URL(`amqps://${addresses.amqp}`)
  const container = rhea.create_container({ id: randomUUID() }).on('error', session.fail)
  for (const event of [
    'disconnected',
    'connection_close',
    'sender_close',
    'receiver_close',
    'rejected',
    'released',
  ]) {
    container.on(event, ({ error, sender, receiver, delivery }: EventContext) => {
      const cause = error ?? sender?.error ?? receiver?.error ?? delivery?.remote_state
      session.fail(new Error(`${event}: ${JSON.stringify(cause)}`))
    })
  }
  const connection = container.connect({
    transport: 'tls',
    host,
    port: Number(port),
    // By default rhea sends the host as the server name, and Node 26 throws if that is an IP address.
    servername: '',
    ca: readFileSync(caPath),
    username: user.accessKey,
    password: user.secretKey,
    reconnect: false,
  })
  atEnd(session, () => connection.close())
  connection
    .open_receiver(topic)
    .on('message', ({ message }: EventContext) => session.deliver(String(message?.body)))
  const waiting = new WeakMap<Delivery, () => void>()
  const sender = connection.open_sender(topic)
  sender.on('accepted', ({ delivery }: EventContext) => delivery && waiting.get(delivery)?.())
  await once(sender, 'sendable', { signal })
  return (body, id) =>
    new Promise<void>((resolve) =>
      waiting.set(sender.send({ body, message_id: `${topic}-${id}`, durable: true }), resolve),
    )
}

export async function connectClient(session: Session): Promise<Client> {
  const { addresses, user, caPath } = session
  const client = await connect({ endpoints: addresses.client, credentials: user, tls: { caPath } })
  atEnd(session, () => void client.close())
  return client
}

export function atEnd({ signal }: Session, close: () => void): void {
  if (signal.aborted) close()
  else signal.addEventListener('abort', () => close())
}

/** Repeats `step` in the background until the session ends. */
export function poll({ signal, fail }: Session, step: () => Promise<void>): void {
  const loop = async (): Promise<void> => {
    while (!signal.aborted) await step()
  }
  loop().catch(fail)
}
