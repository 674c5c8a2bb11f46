/**
 * How late messages come again that nobody acknowledged, as their receivers see it: from the end of the invisible time
 * until they are received anew, in an idle group of three. The invisible time begins when the leader hands a message out,
 * which no client sees: that is after the message was sent and before it was received, so it is counted from both.
 */
import { MessagingClient } from '../src/client/messaging.ts'
import { sleep } from './children.ts'
import { startCluster } from './cluster.ts'
import { Histogram, type Latencies } from '../src/load/histogram.ts'
import { withOptions } from './options.ts'
import { printAims, printTable, short } from './report.ts'

const MESSAGES = 1_000
/** Messages of one send. */
const TOGETHER = 10
const RECEIVERS = 8
/** The shortest that clients may ask for. */
const INVISIBLE_MS = 10_000
const WAIT_MS = 2_000
const TOPIC = 'bench'

class Redeliveries {
  readonly sinceSent = new Histogram()
  readonly sinceReceived = new Histogram()
  /** When each message was received first. */
  readonly #received = new Map<string, number>()
  #count = 0
  readonly #client: MessagingClient

  constructor(addresses: readonly string[]) {
    this.#client = new MessagingClient(addresses)
  }

  /** Sends all messages within so many seconds. Each says when it was sent. */
  async send(seconds: number): Promise<void> {
    const first = performance.now()
    for (let sent = 0; sent < MESSAGES; sent += TOGETHER) {
      await sleep(Math.max(0, first + (sent * seconds * 1_000) / MESSAGES - performance.now()))
      const body = Buffer.from(String(performance.now()))
      await this.#client.send(
        TOPIC,
        Array.from({ length: TOGETHER }, () => ({ body })),
      )
    }
  }

  /** Receives until each message came twice, and acknowledges only then. */
  async receive(end: number): Promise<void> {
    const request = { topic: TOPIC, group: 'g', messagesMax: 32, waitMs: WAIT_MS, invisibleMs: INVISIBLE_MS }
    while (this.#count < MESSAGES) {
      if (performance.now() > end) throw new Error(`only ${this.#count} of ${MESSAGES} messages came again`)
      const messages = await this.#client.receive(request)
      const now = performance.now()
      const again = messages.filter(({ messageId }) => this.#received.has(messageId))
      for (const { messageId, body } of messages) {
        const before = this.#received.get(messageId)
        if (before === undefined) this.#received.set(messageId, now)
        else {
          this.sinceSent.add(now - Number(Buffer.from(body).toString()) - INVISIBLE_MS)
          this.sinceReceived.add(Math.max(0, now - before - INVISIBLE_MS))
        }
      }
      this.#count += again.length
      if (again.length > 0) await this.#client.acknowledge(TOPIC, request.group, again)
    }
  }

  async close(): Promise<void> {
    await this.#client.close()
  }
}

await withOptions({ seconds: 10, rounds: 1 }, async ({ folder, seconds }) => {
  const cluster = await startCluster(3, folder)
  await cluster.createTopic(TOPIC)
  const redeliveries = new Redeliveries(cluster.addresses())
  const end = performance.now() + seconds * 1_000 + 3 * INVISIBLE_MS
  const receivers = Array.from({ length: RECEIVERS }, () => redeliveries.receive(end))
  await Promise.all([redeliveries.send(seconds), ...receivers])
  await redeliveries.close()
  await cluster.close()
  const { sinceSent, sinceReceived } = redeliveries
  const row = (what: string, { p50, p99, max }: Latencies): string[] => [what, ...[p50, p99, max].map(short)]
  printTable(
    [`${MESSAGES} messages, from the end of the invisible time to received again, ms`, 'p50', 'p99', 'max'],
    [
      row('if it began when they were sent', sinceSent.latencies()),
      row('if it began when they were received', sinceReceived.latencies()),
    ],
  )
  const late = sinceSent.latencies().p99
  printAims([{ what: 'redelivery, lateness, p99', value: late, rule: 'under', bound: 200, unit: 'ms' }])
})
