/** The producers of the service ring, one per topic, and the record of the messages that must be delivered. */
import type { OwedMessage } from '../../../../jepsen-like/checkers/conservation.ts'
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { positionToken } from '../../../../src/broker/classic/message-token.ts'
import type { SendResult } from '../../../../src/broker/leader-port.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
  TOPIC_TYPE_MIXED,
} from '../../../../src/broker/machine/catalog/topics.ts'
import { parseTransactionId } from '../../../../src/broker/machine/transaction/transaction-id.ts'
import { WALL_START_MS } from '../../node/member-clock.ts'
import { LANES, POISON_TOPIC, RECREATED_TOPIC, type TopicPlan, TOPICS } from './catalog.ts'
import type { Cluster } from '../member/cluster.ts'
import {
  fitsClassicBatch,
  messageKey,
  type NewMessage,
  type NewSend,
  ODD_TEXTS,
  type Protocol,
  sendTo,
} from './messages.ts'

/** The maximum delay, and the maximum time that a transaction stays open. It exceeds the log's retention. */
export const DELAY_MS_MAX = 70_000
const DELAYS_MS = [1000, 1000, 3000, 10_000, 25_000, 40_000, DELAY_MS_MAX]
const CLASSIC_CHANCE = 0.3
const MIXED_TYPES = [MESSAGE_TYPE_NORMAL, MESSAGE_TYPE_FIFO, MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION]
const FLOOD = { everyMs: 500, sizes: [3000] }
/** Well within the deduplication window. */
const REPEAT_WITHIN_MS = 30_000

/** A producer's decision on a half message. */
interface Transaction {
  readonly protocol: Protocol
  readonly topic: string
  readonly sentMs: number
  readonly commits: boolean
  /** Checks before this time get no answer. */
  readonly decidedMs: number
  /** The time of the first request to end the transaction. */
  endedMs?: number
}

export class Producers {
  /** Acknowledged messages and acknowledged commits, by key. */
  readonly owed = new Map<string, OwedMessage>()
  /** The due times of delayed messages, in true time since the start. */
  readonly dueMs = new Map<string, number>()
  /** The offsets that sends were acknowledged with. */
  readonly offsets = new Map<string, number>()
  /** The message group or lite topic of each acknowledged message that has an order. */
  readonly lanes = new Map<string, string>()
  /** While false, nothing new is sent. */
  isSending = true
  /** The invocation time of the latest acknowledged send. */
  lastSentMs = 0
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #transactions = new Map<string, Transaction>()
  readonly #recalled = new Set<string>()
  #serial = 0

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
  }

  start(): void {
    const floods = this.#cluster.settings.faults.has('deadLetterFlood')
    for (const topic of TOPICS) {
      this.#cluster.spawn(this.#run(floods && topic === POISON_TOPIC ? { ...topic, ...FLOOD } : topic))
    }
  }

  hasTransaction(key: string): boolean {
    return this.#transactions.has(key)
  }

  /** Answers the broker's check of a transaction. Returns whether the producer was reached. */
  checkTransaction(key: string, id: string): boolean {
    const isReached = this.#prng.chance(0.9)
    if (isReached) this.#cluster.spawn(this.#end(key, id))
    return isReached
  }

  /** Whether a consumer may see the message: false after a recall, and for a half message until its commit is requested. */
  isVisible(key: string): boolean {
    if (this.#recalled.has(key)) return false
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
    const cluster = this.#cluster
    const sentMs = cluster.nowMs
    const send = this.#drawSend(topic)
    const results = (await cluster.call(({ broker }) => sendTo(broker, send)))?.value
    if (results === undefined) return
    this.lastSentMs = Math.max(this.lastSentMs, sentMs)
    send.messages.forEach(({ key }, at) => this.#acknowledged(key, topic.name, sentMs, results[at]))
    for (const { key, messageType, lane } of send.messages)
      if (messageType === MESSAGE_TYPE_FIFO || messageType === MESSAGE_TYPE_LITE) this.lanes.set(key, lane)
    if (topic === RECREATED_TOPIC) return
    if (this.#prng.chance(0.1)) return this.#repeat(send, results, sentMs)
    if (this.#prng.chance(0.1)) await this.#recall(send, results)
  }

  async #repeat(send: NewSend, results: readonly SendResult[], sentMs: number): Promise<void> {
    const repeats = (await this.#cluster.call(({ broker }) => sendTo(broker, send)))?.value
    if (repeats === undefined || this.#cluster.nowMs - sentMs > REPEAT_WITHIN_MS) return
    repeats.forEach((repeat, at) => {
      const first = results[at]
      const isSame =
        repeat.repeated && repeat.offset === first?.offset && repeat.timer?.id === first.timer?.id
      assert(isSame, 'a repeated send returns the original offset', { first, repeat })
    })
  }

  /** Recalls the first message of a send, if it is delayed. Whatever the outcome, its delivery is no longer required. */
  async #recall({ protocol, topic, messages }: NewSend, results: readonly SendResult[]): Promise<void> {
    const [key, timer] = [messages[0]?.key, results[0]?.timer]
    if (key === undefined || timer === undefined) return
    this.owed.delete(key)
    const requestKey = this.#cluster.newRequestKey()
    const answer = await this.#cluster.call(({ broker }) => {
      const request = { requestKey, topic, topicId: broker.machine.topic(topic)?.id ?? 0, timer }
      return (protocol === 'grpc' ? broker.operations : broker.classic).recall(request)
    })
    if (answer !== undefined) this.#recalled.add(key)
  }

  /** A classic producer sends any kind of message to any topic but a LITE one. */
  #drawSend(topic: TopicPlan): NewSend {
    const prng = this.#prng
    const isClassic =
      this.#cluster.hasClassicClients &&
      topic.messageType !== MESSAGE_TYPE_LITE &&
      prng.chance(CLASSIC_CHANCE)
    const isAnyType = topic.messageType === TOPIC_TYPE_MIXED || (isClassic && prng.chance(0.5))
    const messageType = isAnyType ? prng.pick(MIXED_TYPES) : topic.messageType
    const isSingle = isClassic ? !fitsClassicBatch(messageType) : messageType === MESSAGE_TYPE_TRANSACTION
    const protocol = isClassic ? 'classic' : 'grpc'
    const length = isSingle ? 1 : prng.below(topic.countMax + 1, 1)
    return {
      protocol,
      topic: topic.name,
      queueId: prng.below(topic.queueCount),
      requestKey: this.#cluster.newRequestKey(),
      messages: Array.from({ length }, () => this.#draw({ ...topic, messageType }, protocol)),
    }
  }

  #draw({ name, messageType, sizes }: TopicPlan, protocol: Protocol): NewMessage {
    const prng = this.#prng
    const { nowMs } = this.#cluster
    const key = messageKey(++this.#serial)
    const [bodyBytes, lane, text] = [prng.pick(sizes), prng.pick(LANES), prng.pick(ODD_TEXTS)]
    const message = { key, id: key, messageType, bodyBytes, lane, text }
    if (messageType === MESSAGE_TYPE_DELAY) {
      const dueMs = Math.floor(nowMs) + prng.pick(DELAYS_MS)
      this.dueMs.set(key, dueMs)
      return { ...message, value: WALL_START_MS + dueMs }
    }
    if (messageType === MESSAGE_TYPE_TRANSACTION) {
      const decidedMs = nowMs + (prng.chance(0.7) ? 0 : prng.pick(DELAYS_MS))
      const commits = prng.chance(0.85)
      this.#transactions.set(key, { protocol, topic: name, sentMs: nowMs, commits, decidedMs })
    }
    return { ...message, value: messageType === MESSAGE_TYPE_PRIORITY ? prng.below(2) : 0 }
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

  /** Ends a transaction if its outcome is decided. If the call fails, the broker's next check retries it. */
  async #end(key: string, transactionId: string): Promise<void> {
    const cluster = this.#cluster
    const transaction = this.#transactions.get(key)
    const id = parseTransactionId(transactionId)
    assert(transaction !== undefined && id !== undefined, 'the producer knows the transaction', { key })
    if (cluster.nowMs < transaction.decidedMs) return
    const { protocol, topic, sentMs, commits } = transaction
    transaction.endedMs ??= cluster.nowMs
    const resolution = commits ? 'commit' : 'rollback'
    const answer = await cluster.call(({ broker }) =>
      protocol === 'grpc'
        ? broker.operations.endTransaction({ topic, id, resolution })
        : broker.classic.endTransaction(positionToken(id.transaction), resolution),
    )
    if (answer === undefined || !commits || this.owed.has(key)) return
    this.owed.set(key, { key, topic, sentMs, availableMs: transaction.endedMs, owedMs: cluster.nowMs })
  }
}
