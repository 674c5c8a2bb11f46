/** The producers of the service ring, one for each topic, and the record of the messages that the group owes its consumers. */
import type { OwedMessage } from '../../../jepsen-like/checkers/conservation.ts'
import { assert } from '../../../src/base/assert.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type { SendResult } from '../../../src/broker/leader-port.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
} from '../../../src/broker/machine/catalog/topics.ts'
import { parseTransactionId } from '../../../src/broker/machine/transaction/transaction-id.ts'
import { WALL_START_MS } from '../member-clock.ts'
import { LANES, POISON_TOPIC, RECREATED_TOPIC, type TopicPlan, TOPICS } from './catalog.ts'
import type { Cluster } from './cluster.ts'
import { encodeMessage, keyOf, messageKey, type NewMessage } from './messages.ts'

/** The longest delay, and the longest time for which a transaction stays open. It is longer than the log is kept. */
export const DELAY_MS_MAX = 70_000
const DELAYS_MS = [1000, 1000, 3000, 10_000, 25_000, 40_000, DELAY_MS_MAX]
const FLOOD = { everyMs: 500, sizes: [3000] }
/** Well within the deduplication window. */
const REPEAT_WITHIN_MS = 30_000

/** What a producer decided about a half message. */
interface Transaction {
  readonly topic: string
  readonly sentMs: number
  readonly commits: boolean
  /** Checks before this time get no answer. */
  readonly decidedMs: number
  /** When it was first asked to end. */
  endedMs?: number
}

export class Producers {
  /** Acknowledged messages and acknowledged commits, by key. */
  readonly owed = new Map<string, OwedMessage>()
  /** The due times of delayed messages, in true time since the start. */
  readonly dueMs = new Map<string, number>()
  /** The offsets that sends were acknowledged with. */
  readonly offsets = new Map<string, number>()
  /** While false, nothing new is sent. */
  isSending = true
  /** When the newest send that was acknowledged had been invoked. */
  lastSentMs = 0
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #transactions = new Map<string, Transaction>()
  #serial = 0

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
    cluster.checkTransaction = (id, stored) => {
      cluster.spawn(this.#end(keyOf(stored), id))
      return true
    }
  }

  start(): void {
    const floods = this.#cluster.settings.faults.has('deadLetterFlood')
    for (const topic of TOPICS) {
      this.#cluster.spawn(this.#run(floods && topic === POISON_TOPIC ? { ...topic, ...FLOOD } : topic))
    }
  }

  /** Whether a consumer may see the message: false for a half message that was never asked to commit. */
  isVisible(key: string): boolean {
    const transaction = this.#transactions.get(key)
    return transaction === undefined || (transaction.commits && transaction.endedMs !== undefined)
  }

  async #run(topic: TopicPlan): Promise<void> {
    for (;;) {
      await this.#cluster.sleep(this.#prng.below(2 * topic.everyMs))
      if (this.isSending) await this.#produce(topic)
    }
  }

  async #produce(topic: TopicPlan): Promise<void> {
    const sentMs = this.#cluster.nowMs
    const messages = Array.from({ length: this.#prng.below(topic.countMax + 1, 1) }, () => this.#draw(topic))
    const results = await this.#send(topic, messages)
    if (results === undefined) return
    this.lastSentMs = Math.max(this.lastSentMs, sentMs)
    messages.forEach(({ key }, at) => this.#acknowledged(key, topic.name, sentMs, results[at]))
    if (topic === RECREATED_TOPIC || !this.#prng.chance(0.1)) return
    const repeats = await this.#send(topic, messages)
    if (repeats === undefined || this.#cluster.nowMs - sentMs > REPEAT_WITHIN_MS) return
    repeats.forEach((repeat, at) => {
      const first = results[at]
      const isSame =
        repeat.repeated && repeat.offset === first?.offset && repeat.timer?.id === first.timer?.id
      assert(isSame, 'a repeated send is answered with the place of the first', { first, repeat })
    })
  }

  #draw({ name, messageType, sizes }: TopicPlan): NewMessage {
    const prng = this.#prng
    const { nowMs } = this.#cluster
    const key = messageKey(++this.#serial)
    const hasLane = messageType === MESSAGE_TYPE_FIFO || messageType === MESSAGE_TYPE_LITE
    const message = {
      key,
      messageType,
      bodyBytes: prng.pick(sizes),
      lane: hasLane ? prng.pick(LANES) : undefined,
    }
    if (messageType === MESSAGE_TYPE_DELAY) {
      const dueMs = Math.floor(nowMs) + prng.pick(DELAYS_MS)
      this.dueMs.set(key, dueMs)
      return { ...message, value: WALL_START_MS + dueMs }
    }
    if (messageType === MESSAGE_TYPE_TRANSACTION) {
      const decidedMs = nowMs + (prng.chance(0.7) ? 0 : prng.pick(DELAYS_MS))
      this.#transactions.set(key, { topic: name, sentMs: nowMs, commits: prng.chance(0.85), decidedMs })
    }
    return { ...message, value: messageType === MESSAGE_TYPE_PRIORITY ? prng.below(2) : 0 }
  }

  async #send(topic: TopicPlan, messages: readonly NewMessage[]): Promise<readonly SendResult[] | undefined> {
    const answer = await this.#cluster.call(({ broker }) => {
      const stored = messages.map((message) => encodeMessage(message, broker.storeTime()))
      return broker.operations.send({
        topic: topic.name,
        count: stored.length,
        messageTypes: new Set([topic.messageType]),
        ...(topic.messageType === MESSAGE_TYPE_LITE && { liteTopics: new Set(LANES) }),
        messages: stored,
        bytes: stored.reduce((sum, { length }) => sum + length, 0),
      })
    })
    return answer?.value
  }

  #acknowledged(key: string, topic: string, sentMs: number, result: SendResult | undefined): void {
    assert(result !== undefined, 'each message of a send has a result', { key })
    if (result.transactionId !== undefined) return this.#cluster.spawn(this.#end(key, result.transactionId))
    const { nowMs } = this.#cluster
    const dueMs = this.dueMs.get(key)
    if (dueMs === undefined) this.offsets.set(key, result.offset)
    const times =
      dueMs === undefined ? { owedMs: nowMs } : { availableMs: dueMs, owedMs: Math.max(nowMs, dueMs) }
    this.owed.set(key, { key, topic, sentMs, ...times })
  }

  /** Ends a transaction if its outcome is decided. If the call fails, the broker's next check leads here again. */
  async #end(key: string, transactionId: string): Promise<void> {
    const cluster = this.#cluster
    const transaction = this.#transactions.get(key)
    const id = parseTransactionId(transactionId)
    assert(transaction !== undefined && id !== undefined, 'a transaction is one of its producer', { key })
    if (cluster.nowMs < transaction.decidedMs) return
    const { topic, sentMs, commits } = transaction
    transaction.endedMs ??= cluster.nowMs
    const resolution = commits ? 'commit' : 'rollback'
    const answer = await cluster.call(({ broker }) =>
      broker.operations.endTransaction({ topic, id, resolution }),
    )
    if (answer === undefined || !commits || this.owed.has(key)) return
    this.owed.set(key, { key, topic, sentMs, availableMs: transaction.endedMs, owedMs: cluster.nowMs })
  }
}
