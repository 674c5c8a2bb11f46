/**
 * An end-to-end order pipeline: a shop takes orders with transactions, a warehouse ships paid orders, and bookkeeping
 * records the shipments. Each step is a message, acked only after it is processed. Some sellers never end their
 * transaction, so the broker checks it. At the end the paid, shipped and booked orders must be the same.
 */
import type { Producer } from 'rocketmq-client-nodejs'
import { BrokerError } from '../../src/base/errors.ts'
import { Shop } from '../checkers/shop.ts'
import { createTopic } from '../clients/admin.ts'
import { type LightClient, newMessageId } from '../clients/light.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { INVISIBLE_MS } from './consumers.ts'
import { Workers, type Process } from './workers.ts'
import { describeCases } from './judges.ts'
import { COMMIT, ROLLBACK, startProducer } from './official-client.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

const ORDERS = ownName('orders')
const SHIPMENTS = ownName('shipments')
const STORE = ownName('store')
const BOOKKEEPING = ownName('bookkeeping')
const NORMAL = 1
const TRANSACTION = 4
const SELLERS = 6
const WORKERS = 3
const BATCH = 16
const WAIT_MS = 1_000
const SHARE = 0.2
/** One order in `REFUSED` is declined, and for one in `SILENT` the seller never ends the transaction. */
const REFUSED = 5
const SILENT = 7
const PAID_MIN = 30

export const SHOP: Workload = {
  name: 'shop',
  about: 'orders are paid, shipped and booked, each hand-over a message: the sums must be equal',
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    const address = setting.addresses[0] ?? ''
    await createTopic(address, ORDERS, TRANSACTION)
    await createTopic(address, SHIPMENTS, NORMAL)
    const run = new ShopRun(setting)
    await run.open()
    return run
  },
}

class ShopRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #shop = new Shop()
  readonly #producers: Producer[] = []
  /** The message id of each order's shipment, which is reused for every resend. */
  readonly #shipments = new Map<string, string>()
  #drained = false

  constructor(setting: WorkloadSetting) {
    this.#workers = new Workers(setting)
  }

  async open(): Promise<void> {
    const { addresses, rate } = this.#workers.setting
    const check = (order: string): number => (this.#shop.decide(order, false) ? COMMIT : ROLLBACK)
    for (const address of addresses) this.#producers.push(await startProducer(address, ORDERS, check))
    this.#consume(ORDERS, STORE, async (order, client) => {
      this.#shop.ship(order)
      const messageId = this.#shipments.get(order) ?? newMessageId()
      this.#shipments.set(order, messageId)
      await client.send(SHIPMENTS, { key: order, messageId })
    })
    this.#consume(SHIPMENTS, BOOKKEEPING, (order) => {
      this.#shop.book(order)
      return Promise.resolve()
    })
    const clients = Array.from({ length: SELLERS }, (_, n) => this.#workers.light(n))
    this.#workers.sends(SELLERS, rate * SHARE, async (n, process, round) => {
      const client = clients[n]
      if (client !== undefined) await this.#sell(client, process, n + round * SELLERS)
    })
  }

  /** Sends the half message, takes the payment, and then ends the transaction. */
  async #sell(client: LightClient, process: Process, number: number): Promise<void> {
    const order = `order-${number}:${1 + (number % 97)}`
    const message = { key: order, messageId: newMessageId(), type: 'transaction' } as const
    const half = await this.#workers.withRetries(process, { f: 'half', key: order, fate: 'commit' }, () =>
      client.send(ORDERS, message),
    )
    if (half instanceof BrokerError) return
    const commit = this.#shop.decide(order, number % REFUSED !== 0)
    if (number % SILENT === 0) return
    await this.#workers.withRetries(process, { f: 'end', key: order, commit }, async () => {
      await client.end(ORDERS, message, half.transactionId, commit)
      return {}
    })
  }

  /** Acks each message only after `work` succeeds, so that it is otherwise redelivered. */
  #consume(topic: string, group: string, work: (order: string, client: LightClient) => Promise<void>): void {
    const clients = Array.from({ length: WORKERS }, (_, n) => this.#workers.light(n))
    this.#workers.receives(WORKERS, async (n) => {
      const client = clients[n]
      if (client === undefined) return false
      try {
        const taken = await client.receive(topic, group, BATCH, WAIT_MS, INVISIBLE_MS)
        for (const message of taken) {
          await work(message.key, client)
          await client.acknowledge(topic, group, [message])
        }
        return true
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        return false
      }
    })
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    this.#drained = await this.#workers.drain(() => this.#shop.open)
  }

  async end(): Promise<void> {
    await this.#workers.end()
    for (const producer of this.#producers) await producer.shutdown().catch(() => undefined)
  }

  judge(): readonly Judgement[] {
    const { orders, paid, shipped, booked, income, revenue, lost, fromNowhere } = this.#shop.balance()
    const books = `${orders} orders: ${paid} paid, ${shipped} shipped, ${booked} booked; ${income} taken, ${revenue} in the books`
    const bad = [
      ...describeCases('paid orders were lost on their way', this.#drained ? lost : []),
      ...describeCases('orders were shipped or booked that nobody paid', fromNowhere),
    ]
    if (bad.length > 0) return [{ judge: 'shop', verdict: false, details: [books, ...bad] }]
    const isEnough = this.#drained && paid >= PAID_MIN
    return [{ judge: 'shop', verdict: isEnough || 'unknown', details: [books] }]
  }
}
