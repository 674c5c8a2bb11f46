/** The data and traffic of an online shop, so that every page of the console has something to show. */
import { newMessageId } from '../../../../harness/clients/raw-client.ts'
import { sleep } from '../../../../harness/wait.ts'
import type { Client, Message } from '../../../../src/client/index.ts'
import { MessageType } from '../../../../src/rpc/generated/apache-enums.ts'
import type { TestCluster } from './cluster.ts'

const TOPICS = [
  { name: 'orders', queueCount: 8 },
  { name: 'payments', queueCount: 4, messageType: MessageType.FIFO },
  { name: 'page-views', queueCount: 8 },
  { name: 'inventory-updates', queueCount: 4 },
  { name: 'emails', queueCount: 2 },
  { name: 'cart-reminders', queueCount: 2, messageType: MessageType.DELAY },
  { name: 'refunds', queueCount: 2, messageType: MessageType.TRANSACTION },
]
const GROUPS = [
  { name: 'billing' },
  { name: 'shipping' },
  { name: 'analytics' },
  { name: 'accounting', fifo: true },
  { name: 'mailer', attemptsMax: 1 },
]
const REGIONS = ['eu-west', 'us-east', 'ap-south']
const DEAD_LETTERS = 6
const TICK_MS = 200

export interface Demo {
  /** A message in `orders` with the key `order-1000`, which `billing` has acknowledged. */
  readonly messageId: string
}

/**
 * Creates the topics and groups above, 40 orders, dead letters of `mailer`, pending delayed messages, open
 * transactions and the ledger `audit-log`.
 */
export async function seedDemo(cluster: TestCluster): Promise<Demo> {
  await Promise.all(TOPICS.map((topic) => cluster.call('dledger.v1.Admin/CreateTopic', topic)))
  await Promise.all(
    GROUPS.map((group) => cluster.call('dledger.v1.Admin/CreateGroup', { ...group, start: 'earliest' })),
  )
  const client = await cluster.client({ clientId: 'checkout@web-1' })
  const first = await client.send('orders', order(0))
  const [delivered] = await client.consumer({ topic: 'orders', group: 'billing' }).receive({ waitMs: 20_000 })
  await delivered?.ack()
  await Promise.all(times(39, (n) => client.send('orders', order(n + 1))))
  await Promise.all(times(12, (n) => client.send('payments', payment(n))))
  await Promise.all(
    times(8, (n) =>
      client.send('cart-reminders', {
        body: JSON.stringify({ cart: `cart-${310 + n}`, items: 1 + (n % 4) }),
        keys: [`cart-${310 + n}`],
        delayMs: (n + 1) * 45 * 60_000,
      }),
    ),
  )
  await client.send('inventory-updates', { body: Buffer.from('0a07534b552d34313210ff011801', 'hex') })
  await seedDeadLetters(client)
  await Promise.all(times(3, (n) => openTransaction(cluster, n)))
  const ledger = client.ledger('audit-log')
  await ledger.create()
  await ledger.append(times(30, (n) => JSON.stringify({ action: 'price.changed', sku: `SKU-${400 + n}` })))
  return { messageId: first.messageId }
}

/** Sends and consumes on a seeded cluster until the returned function is called. `analytics` falls behind. */
export async function startTraffic(cluster: TestCluster): Promise<() => Promise<void>> {
  const stop = new AbortController()
  const { signal } = stop
  const producer = await cluster.client({ clientId: 'checkout@web-2' })
  const produce = async (): Promise<void> => {
    for (let tick = 0; !signal.aborted; tick++) {
      const count = 6 + Math.round(3 * Math.sin(tick / 25) + Math.sin(tick / 7))
      const orders = times(count, (n) => order(40 + tick * 10 + n))
      const views = times(count * 3, (n) => ({ body: `GET /products/SKU-${400 + ((tick + n) % 90)}` }))
      await producer.sendBatch('orders', orders, { signal })
      await producer.sendBatch('page-views', views, { signal })
      await producer.send('payments', payment(12 + tick), { signal })
      await sleep(TICK_MS)
    }
  }
  const consume = async (topic: string, group: string, pauseMs: number): Promise<void> => {
    const client = await cluster.client({ clientId: `${group}@worker-1` })
    const consumer = client.consumer({ topic, group })
    while (!signal.aborted) {
      const messages = await consumer.receive({ batchSize: 32, signal })
      await Promise.all(messages.map((message) => message.ack()))
      await sleep(pauseMs)
    }
  }
  const loops = [
    produce(),
    consume('orders', 'billing', TICK_MS),
    consume('orders', 'shipping', TICK_MS),
    consume('payments', 'accounting', TICK_MS),
    consume('page-views', 'analytics', 3 * TICK_MS),
  ].map((loop) =>
    loop.catch((error: unknown) => {
      if (!signal.aborted) throw error
    }),
  )
  return async () => {
    stop.abort()
    await Promise.all(loops)
  }
}

/** `mailer` allows one attempt, so a message that it returns becomes a dead letter. */
async function seedDeadLetters(client: Client): Promise<void> {
  const emails = times(DEAD_LETTERS, (n) => ({
    body: JSON.stringify({
      to: `customer${n}@example.com`,
      subject: n % 2 ? '您的订单已发货' : 'Your receipt',
    }),
    tag: n % 2 ? 'shipped' : 'receipt',
    keys: [`order-${1000 + n}`],
  }))
  await client.sendBatch('emails', emails)
  const consumer = client.consumer({ topic: 'emails', group: 'mailer' })
  for (let returned = 0; returned < DEAD_LETTERS;) {
    const messages = await consumer.receive({ batchSize: 32 })
    await Promise.all(messages.map((message) => message.changeInvisible(0)))
    returned += messages.length
  }
}

export async function openTransaction(
  cluster: TestCluster,
  n: number,
  topic = 'refunds',
  key = `refund-${70 + n}`,
): Promise<void> {
  const message = {
    topic: { name: topic },
    body: Buffer.from(JSON.stringify({ order: `order-${1000 + n}`, amount: 19.9 })),
    systemProperties: {
      messageId: newMessageId(),
      messageType: MessageType.TRANSACTION,
      keys: [key],
      bodyEncoding: 1,
      bornHost: 'web-1',
      bornTimestamp: { seconds: Math.floor(Date.now() / 1000) },
    },
  }
  await cluster.call('apache.rocketmq.v2.MessagingService/SendMessage', { messages: [message] })
}

function order(n: number): Message {
  const id = `order-${1000 + n}`
  const items = times(1 + (n % 3), (item) => ({
    sku: `SKU-${400 + ((n * 7 + item) % 90)}`,
    quantity: 1 + item,
  }))
  return {
    body: JSON.stringify({ id, customer: `customer-${(n * 13) % 200}`, items, total: 20 + ((n * 37) % 180) }),
    tag: n % 4 === 3 ? 'cancelled' : 'created',
    keys: [id],
    properties: { region: REGIONS[n % REGIONS.length] ?? '' },
  }
}

function payment(n: number): Message {
  const account = `account-${n % 20}`
  return { body: JSON.stringify({ account, cents: 500 + ((n * 731) % 9000) }), messageGroup: account }
}

function times<T>(count: number, make: (n: number) => T): T[] {
  return Array.from({ length: count }, (_, n) => make(n))
}
