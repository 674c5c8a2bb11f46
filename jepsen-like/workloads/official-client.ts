/** Wrappers around the official Node client for tests with real processes. */
import { type BaseClientOptions, Producer, SimpleConsumer } from 'rocketmq-client-nodejs'
import { sleep } from '../../harness/wait.ts'
import { hadNoConnection } from '../clients/failover.ts'
import { omitIpServerNames } from '../clients/ip-server-name.ts'
import { History } from '../history.ts'
import { workloadNamespace, workloadSecurity } from '../security.ts'

/** The first logical process numbers of the receive loops and of their acks in the history. */
const CONSUMER_PROCESS = 1_000_000
const ACK_PROCESS = 2_000_000

const SILENT = { info() {}, warn() {}, error() {}, debug() {}, close() {} }

/** A message as a consumer received it. */
export interface Delivered {
  readonly body: string
  readonly attempt: number
  readonly messageId: string
  readonly at: number
}

/** apache.rocketmq.v2.TransactionResolution. */
export const UNKNOWN = 0
export const COMMIT = 1
export const ROLLBACK = 2

/** `check` answers the broker's transaction checks, given the body of the half message. */
export async function startProducer(
  endpoint: string,
  topic: string,
  check: (body: string) => number = () => UNKNOWN,
): Promise<Producer> {
  const checker = {
    check: (message: { readonly body: Buffer }) => Promise.resolve(check(message.body.toString())),
  }
  const options = { ...connectionTo(endpoint), topics: [topic], checker, logger: SILENT }
  const producer = new Producer(options as unknown as ConstructorParameters<typeof Producer>[0])
  await producer.startup()
  return producer
}

/** Receives and acks until stopped, and retries after errors as an application would. */
export class DrainingConsumer {
  readonly delivered: Delivered[] = []
  readonly #bodies = new Set<string>()
  readonly #consumer: SimpleConsumer
  readonly #invisibleMs: number
  readonly #history: History
  #running = true
  #acks = 0
  #loop: Promise<void> = Promise.resolve()

  private constructor(consumer: SimpleConsumer, invisibleMs: number, history: History) {
    this.#consumer = consumer
    this.#invisibleMs = invisibleMs
    this.#history = history
  }

  static async start(
    endpoint: string,
    topic: string,
    group: string,
    invisibleMs = 15_000,
    history = new History(() => performance.now()),
  ): Promise<DrainingConsumer> {
    const consumer = new SimpleConsumer({
      ...connectionTo(endpoint),
      consumerGroup: group,
      subscriptions: new Map([[topic, '*']]),
      awaitDuration: 5_000,
      logger: SILENT,
    })
    await consumer.startup()
    const draining = new DrainingConsumer(consumer, invisibleMs, history)
    const loops = [1, 2, 3, 4].map((loop) => draining.#run(CONSUMER_PROCESS + loop))
    draining.#loop = Promise.all(loops).then(() => undefined)
    return draining
  }

  /** The distinct bodies received so far. */
  bodies(): ReadonlySet<string> {
    return this.#bodies
  }

  async #run(process: number): Promise<void> {
    while (this.#running) {
      const ref = this.#history.invoke(process, { f: 'receive' })
      try {
        const messages = await this.#consumer.receive(32, this.#invisibleMs)
        const at = Date.now()
        const seen = messages.map((message) => ({
          key: message.body.toString(),
          attempt: message.deliveryAttempt ?? 0,
        }))
        this.#history.ok(process, ref, { seen })
        for (const [n, { key, attempt }] of seen.entries()) {
          this.#bodies.add(key)
          this.delivered.push({ body: key, attempt, messageId: messages[n]?.messageId ?? '', at })
        }
        await Promise.all(messages.map((message) => this.#ack(message)))
      } catch (error) {
        this.#history.info(process, ref, String(error))
        await sleep(100)
      }
    }
  }

  async #ack(message: Parameters<SimpleConsumer['ack']>[0]): Promise<void> {
    const key = message.body.toString()
    const end = Date.now() + this.#invisibleMs
    while (Date.now() < end) {
      const process = ACK_PROCESS + this.#acks++
      const ref = this.#history.invoke(process, { f: 'ack', key, attempt: message.deliveryAttempt ?? 0 })
      try {
        await this.#consumer.ack(message)
        this.#history.ok(process, ref)
        return
      } catch (error) {
        // The library does not retry this call, so without a connection it had no effect.
        this.#history[hadNoConnection(error) ? 'fail' : 'info'](process, ref, String(error))
        await sleep(100)
      }
    }
  }

  async stop(): Promise<void> {
    this.#running = false
    await this.#loop
    await this.#consumer.shutdown().catch(() => undefined)
  }
}

function connectionTo(endpoint: string): BaseClientOptions {
  const { credentials, tls } = workloadSecurity(endpoint)
  if (tls !== undefined) omitIpServerNames()
  return {
    endpoints: endpoint,
    namespace: workloadNamespace(),
    sslEnabled: tls !== undefined,
    ...(credentials && {
      sessionCredentials: { accessKey: credentials.accessKey, accessSecret: credentials.secretKey },
    }),
  }
}

/** Waits until `holds`; throws after `msMax`. */
export async function until(
  what: string,
  msMax: number,
  holds: () => boolean | Promise<boolean>,
): Promise<void> {
  const end = Date.now() + msMax
  while (!(await holds())) {
    if (Date.now() > end) throw new Error(`waited in vain until ${what}`)
    await sleep(25)
  }
}
