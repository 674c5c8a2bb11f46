/**
 * Admission of data that retention always keeps: kept messages, pending delayed messages, open transactions, ledger entries,
 * and the wills and retained messages of MQTT. They can use half of the retention size, less what moved messages use of the
 * guaranteed move budget. Their rows name no user, so each topic and ledger has a share (`fair-share.ts`).
 */
import { type Demand, fitsShare } from '../../base/access/fair-share.ts'
import { BrokerError } from '../../base/errors.ts'
import { OPEN_TRANSACTION_BYTES_MAX, OPEN_TRANSACTIONS_MAX, TIMERS_MAX } from '../../base/limits.ts'
import type { SendRequest } from '../leader-port.ts'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../machine/index.ts'
import type { TopicId } from '../machine/primitives.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { requirePendingMemory } from '../memory-budgets.ts'
import type { TopicView } from '../machine/view.ts'
import type { KeptBytes } from './kept-bytes.ts'

type LiveSend = Pick<SendRequest, 'messageTypes' | 'count' | 'bytes'>

/** What a send or an append adds. */
type Growth = Readonly<Record<'timers' | 'halves' | 'bytes', number>>

export class RetainedBudget {
  readonly kept: KeptBytes
  readonly #view: MachineView
  readonly #bytesMax: () => number
  /** The totals of the sends in progress. They count towards every share. */
  #timers = 0
  #halves = 0
  #bytes = 0

  /** `bytesMax`: half of the retention size. */
  constructor(view: MachineView, bytesMax: () => number, kept: KeptBytes) {
    this.kept = kept
    this.#view = view
    this.#bytesMax = bytesMax
  }

  /** Runs a send. Throws LIMIT_REACHED for delayed and half messages beyond the share of the topic. */
  admit<T>(topicId: TopicId, { messageTypes, count, bytes }: LiveSend, send: () => Promise<T>): Promise<T> {
    const timers = messageTypes.has(MESSAGE_TYPE_DELAY) ? count : 0
    const halves = messageTypes.has(MESSAGE_TYPE_TRANSACTION) ? count : 0
    if (timers + halves === 0) return send()
    const growth = { timers, halves, bytes }
    this.require(topicId, growth)
    return this.#run(growth, send)
  }

  /** Charges a send to a topic that keeps its messages. Beyond the share of the topic, returns LIMIT_REACHED instead. */
  tryKeep(topic: TopicView, bytes: number): BrokerError | undefined {
    const { kept } = this
    if (!kept.isCharged(topic)) return undefined
    const demand = this.demandOf(bytes)
    const pendingBytes = this.#view.timerBytesByTopic.get(topic.id) ?? 0
    const fits = fitsShare(demand, (kept.byTopic.get(topic.id) ?? 0) + pendingBytes)
    if (demand.total + bytes > demand.capacity / 2) kept.refresh()
    if (fits) {
      kept.add(topic.id, bytes)
      return undefined
    }
    const slowest = kept.slowestGroupOf(topic.id)
    const cause = slowest === undefined ? '' : `; consumer group ${slowest} is furthest behind`
    const text = `topic ${topic.name} keeps ${this.kept.byTopic.get(topic.id) ?? 0} bytes of messages and dead letters, and has no share left of the ${Math.floor(this.#bytesMax())} bytes for retained data: consume or purge them (dead letters are in %DLQ%GROUP), or raise retention.bytes${cause}`
    return new BrokerError('LIMIT_REACHED', text)
  }

  /** As `tryKeep`, but throws the refusal. Delayed and half messages are left to `admit`, so that they count once. */
  keep(topic: TopicView, { messageTypes, bytes }: LiveSend): void {
    if (messageTypes.has(MESSAGE_TYPE_DELAY) || messageTypes.has(MESSAGE_TYPE_TRANSACTION)) return
    const refusal = this.tryKeep(topic, bytes)
    if (refusal !== undefined) throw refusal
  }

  /** Runs an append to a ledger that holds `heldBytes`. Throws LIMIT_REACHED beyond the share of the ledger. */
  async admitEntries<T>(heldBytes: number, bytes: number, append: () => Promise<T>): Promise<T> {
    requirePendingMemory(this.#view, { ledgerBytes: heldBytes })
    this.#requireBytes('ledger', heldBytes, bytes)
    return this.#run({ timers: 0, halves: 0, bytes }, append)
  }

  /** A request for this many more bytes of the budget. */
  demandOf(growth: number): Required<Demand> {
    const pinnedBytes = this.#view.pinnedBytes + this.kept.total
    const movedBytes = Math.max(0, this.#view.movedBytes - this.kept.total)
    const bytesMax = this.#bytesMax()
    // Only the guaranteed move budget, an eighth of the retention size, counts: a stuck group must not block all senders.
    const reservedBytes = Math.min(movedBytes, bytesMax / 4)
    return { capacity: bytesMax, total: pinnedBytes + reservedBytes + this.#bytes, growth }
  }

  /** Throws LIMIT_REACHED unless the growth fits the shares of the topic. */
  require(topicId: TopicId, { timers, halves, bytes }: Growth): void {
    const view = this.#view
    const halfBytes = view.transactionBytesByTopic.get(topicId) ?? 0
    if (timers > 0) {
      const demand = { capacity: TIMERS_MAX, total: view.timers.count, growth: this.#timers + timers }
      if (!fitsShare(demand, view.timersByTopic.get(topicId) ?? 0))
        refuse(`at most ${TIMERS_MAX} delayed messages can wait`, 'topic')
    }
    if (halves > 0) {
      const all = view.transactionCounts
      const count = { capacity: OPEN_TRANSACTIONS_MAX, total: all.open, growth: this.#halves + halves }
      const size = { capacity: OPEN_TRANSACTION_BYTES_MAX, total: all.bytes, growth: this.#bytes + bytes }
      if (!fitsShare(count, view.transactionsByTopic.get(topicId) ?? 0) || !fitsShare(size, halfBytes))
        refuse(`at most ${count.capacity} transactions with ${size.capacity} bytes can be open`, 'topic')
    }
    requirePendingMemory(view, { topicId })
    const keptBytes = this.kept.byTopic.get(topicId) ?? 0
    this.#requireBytes('topic', keptBytes + halfBytes + (view.timerBytesByTopic.get(topicId) ?? 0), bytes)
  }

  #requireBytes(owner: 'topic' | 'ledger', heldBytes: number, bytes: number): void {
    if (fitsShare(this.demandOf(bytes), heldBytes + this.#bytes)) return
    const text = `delayed messages, open transactions, ledger entries and other retained data may not take more than half of the retention size, ${this.#bytesMax()} bytes`
    refuse(text, owner)
  }

  async #run<T>(growth: Growth, send: () => Promise<T>): Promise<T> {
    this.#count(growth, 1)
    try {
      return await send()
    } finally {
      this.#count(growth, -1)
    }
  }

  #count({ timers, halves, bytes }: Growth, sign: number): void {
    this.#timers += sign * timers
    this.#halves += sign * halves
    this.#bytes += sign * bytes
  }
}

function refuse(limit: string, owner: 'topic' | 'ledger'): never {
  throw new BrokerError('LIMIT_REACHED', `${limit}, and this ${owner} has no share left`)
}
