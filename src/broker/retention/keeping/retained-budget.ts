/**
 * Admission of data that retention always keeps: kept messages, pending delayed messages, open transactions, ledger entries,
 * and the wills and retained messages of MQTT. Their quota is half of the retention size. Their rows name no user, so each
 * topic and ledger has a share (`fair-share.ts`). An owner with an overrun (`overruns.ts`) is refused.
 */
import { type Demand, fitsShare } from '../../../base/access/fair-share.ts'
import { assert } from '../../../base/assert.ts'
import { BrokerError } from '../../../base/errors.ts'
import { OPEN_TRANSACTION_BYTES_MAX, OPEN_TRANSACTIONS_MAX, TIMERS_MAX } from '../../../base/limits.ts'
import type { SendRequest } from '../../leader-port.ts'
import { chargedBytesOf } from '../../ledger/snapshot-quota.ts'
import type { LedgerView } from '../../machine/ledger/view.ts'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../../machine/index.ts'
import type { TopicId } from '../../machine/primitives.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import { ownerGroupOf } from '../../machine/retention/owner-group.ts'
import { requirePendingMemory } from '../../memory-budgets.ts'
import type { TopicView } from '../../machine/view.ts'
import type { KeptBytes } from './kept-bytes.ts'
import { QuotaAccount, type QuotaOwner } from './quota-account.ts'

type LiveSend = Pick<SendRequest, 'messageTypes' | 'count' | 'bytes'>

/** What a send or an append adds. */
type Growth = Readonly<Record<'timers' | 'halves' | 'bytes', number>>

/** Whether the disk is short of space because of a topic's overdue messages, whose holders do not yield. */
type FillsDisk = (topicId: TopicId) => boolean

/** An owner whose sends the quota refuses. */
export interface RefusedOwner {
  readonly owner: QuotaOwner
  readonly bytes: number
  /** 0 if the owner has only used up its share. */
  readonly overrunBytes: number
}

/** What status, metrics and previews read of a `RetainedBudget`. */
export type RetainedBudgetState = Pick<RetainedBudget, 'kept' | 'account' | 'quotaBytes' | 'refused'>

export class RetainedBudget {
  readonly kept: KeptBytes
  readonly account: QuotaAccount
  readonly #view: MachineView
  readonly #bytesMax: () => number
  readonly #fillsDisk: FillsDisk
  /** The totals of the sends in progress. They count towards every share. Rule: all are 0 without such sends. */
  #timers = 0
  #halves = 0
  #bytes = 0
  #runningCount = 0
  /** The size of the last send of each topic, if the quota refused it. A share rarely ends at exactly 0 bytes. */
  readonly #refusedBytes = new Map<QuotaOwner, number>()

  /** `bytesMax`: half of the retention size. */
  constructor(view: MachineView, bytesMax: () => number, kept: KeptBytes, fillsDisk: FillsDisk) {
    this.#fillsDisk = fillsDisk
    this.kept = kept
    this.#view = view
    this.#bytesMax = bytesMax
    this.account = new QuotaAccount(view, kept, bytesMax)
  }

  get quotaBytes(): number {
    return this.#bytesMax()
  }

  /** Runs a send. Throws LIMIT_REACHED for delayed and half messages beyond the share of the topic. */
  admit<T>(topicId: TopicId, { messageTypes, count, bytes }: LiveSend, send: () => Promise<T>): Promise<T> {
    const timers = messageTypes.has(MESSAGE_TYPE_DELAY) ? count : 0
    const halves = messageTypes.has(MESSAGE_TYPE_TRANSACTION) ? count : 0
    return timers + halves === 0 ? send() : this.#admitPending(topicId, { timers, halves, bytes }, send)
  }

  #admitPending<T>(topicId: TopicId, growth: Growth, send: () => Promise<T>): Promise<T> {
    const { halves, bytes } = growth
    this.require(topicId, growth)
    return this.#run(growth, async () => {
      const result = await send()
      // A transaction usually commits, and so stops being pending, before a measurement has seen it.
      if (halves > 0 && this.kept.pays(topicId)) this.kept.add(topicId, bytes)
      return result
    })
  }

  /** Charges a send to a topic that keeps its messages. Beyond the share of the topic, returns LIMIT_REACHED instead. */
  tryKeep(topic: TopicView, bytes: number): BrokerError | undefined {
    const { kept } = this
    if (!kept.isCharged(topic))
      return this.#isOverdueTooLarge(topic) ? this.#overdueRefusal(topic) : undefined
    if (this.#admits(topic.id, this.account.bytesOf(topic.id), bytes)) {
      kept.add(topic.id, bytes)
      return undefined
    }
    const slowest = kept.slowestGroupOf(topic.id)
    const hold = kept.holdOn(topic.id)
    const cause =
      (slowest === undefined ? '' : `; consumer group ${slowest} is furthest behind`) +
      (hold === undefined ? '' : `; consumed messages are not released, because ${hold}`)
    const text = `topic ${topic.name} keeps ${this.kept.byTopic.get(topic.id) ?? 0} bytes of messages and dead letters, and has no share left of the ${Math.floor(this.#bytesMax())} bytes for retained data: consume or purge them (dead letters are in %DLQ%GROUP), delete unused subscriptions or set them to keep nothing (subscription update --no-keep-unconsumed), or raise retention.bytes${cause}`
    return new BrokerError('LIMIT_REACHED', text)
  }

  /** As `tryKeep`, but throws the refusal. Delayed and half messages are left to `admit`, so that they count once. */
  keep(topic: TopicView, { messageTypes, bytes }: LiveSend): void {
    if (messageTypes.has(MESSAGE_TYPE_DELAY) || messageTypes.has(MESSAGE_TYPE_TRANSACTION)) return
    const refusal = this.tryKeep(topic, bytes)
    if (refusal !== undefined) throw refusal
  }

  /** Runs an append to a ledger. Throws LIMIT_REACHED beyond the share of the ledger. */
  async admitEntries<T>(ledger: LedgerView, bytes: number, append: () => Promise<T>): Promise<T> {
    requirePendingMemory(this.#view, { ledgerBytes: chargedBytesOf(ledger) })
    if (!this.#grants(ledger, bytes)) this.#refuseBytes('ledger')
    return this.#run({ timers: 0, halves: 0, bytes }, append)
  }

  /** Stores a chunk of a snapshot that may exceed the share of its ledger (`snapshot-excess.ts`). */
  admitBeyondShare<T>(ledger: LedgerView, bytes: number, save: () => Promise<T>): Promise<T> {
    if (this.#grants(ledger, bytes)) return this.#run({ timers: 0, halves: 0, bytes }, save)
    this.account.excess.begin(ledger)
    return save()
  }

  /** An owner's request for this many more bytes of the quota. An owner with an overrun finds no capacity. */
  demandOf(owner: QuotaOwner, growth: number): Required<Demand> {
    const { account } = this
    const capacity = account.overruns.has(owner) ? 0 : this.#bytesMax()
    return { capacity, total: account.chargedBytes + this.#bytes, growth }
  }

  /** On the leader: the owners with an overrun, and the topics that have used up their share. The largest is first. */
  refused(): RefusedOwner[] {
    const { account } = this
    for (const owner of this.#refusedBytes.keys())
      if (typeof owner === 'number' && this.#view.topicById(owner) === undefined)
        this.#refusedBytes.delete(owner)
    const demand = { capacity: this.#bytesMax(), total: account.chargedBytes }
    return account
      .owners()
      .map((owner) => ({
        owner,
        bytes: account.bytesOf(owner),
        overrunBytes: account.overruns.get(owner) ?? 0,
      }))
      .filter(({ owner, bytes, overrunBytes }) => {
        if (typeof owner === 'string') return overrunBytes > 0
        const topic = this.#view.topicById(owner)
        if (topic !== undefined && this.#isOverdueTooLarge(topic)) return true
        if (topic === undefined || !(this.kept.isCharged(topic) || account.pendingBytesOf(owner) > 0))
          return false
        return (
          overrunBytes > 0 || !fitsShare({ ...demand, growth: this.#refusedBytes.get(owner) ?? 1 }, bytes)
        )
      })
      .sort((one, other) => other.bytes - one.bytes)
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
    if (!this.#admits(topicId, this.account.bytesOf(topicId) + this.#bytes, bytes)) this.#refuseBytes('topic')
  }

  /** Retries are never refused, or a full budget would stop consumers. */
  #isOverdueTooLarge({ id, name }: TopicView): boolean {
    if ((this.kept.byTopic.get(id) ?? 0) === 0 || ownerGroupOf(name) !== undefined) return false
    return this.account.overruns.has(id) || this.#fillsDisk(id)
  }

  #overdueRefusal({ id, name }: TopicView): BrokerError {
    this.kept.refresh()
    const slowest = this.kept.slowestGroupOf(id)
    const cause = slowest === undefined ? '' : `; consumer group ${slowest} is furthest behind`
    const text = `topic ${name} has no room left, because slow readers are still owed ${this.kept.byTopic.get(id) ?? 0} bytes of messages that are past their retention: consume or purge them, set the subscription to keep nothing (subscription update --no-keep-unconsumed), or add space${cause}`
    return new BrokerError('LIMIT_REACHED', text)
  }

  /** Whether the growth and the excess of a ledger fit its share. If so, the excess is charged from now on. */
  #grants(ledger: LedgerView, bytes: number): boolean {
    const { excess } = this.account
    const excessBytes = excess.bytesOf(ledger)
    const fits = this.#admits(
      'ledgers',
      chargedBytesOf(ledger) - excessBytes + this.#bytes,
      excessBytes + bytes,
    )
    if (fits) excess.end(ledger)
    return fits
  }

  #refuseBytes(owner: 'topic' | 'ledger'): never {
    const text = `delayed messages, open transactions, ledger entries and other retained data may not take more than half of the retention size, ${this.#bytesMax()} bytes`
    refuse(text, owner)
  }

  /** Beyond half of the quota the account is measured more often, so that consuming makes room soon. */
  #admits(owner: QuotaOwner, heldBytes: number, bytes: number): boolean {
    assert(bytes >= 0, 'a write has a size')
    const demand = this.demandOf(owner, bytes)
    if (demand.total + bytes > demand.capacity / 2) this.kept.refresh()
    const fits = fitsShare(demand, heldBytes)
    if (fits) this.#refusedBytes.delete(owner)
    else this.#refusedBytes.set(owner, bytes)
    return fits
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
    this.#runningCount += sign
    assert(Math.min(this.#timers, this.#halves, this.#bytes) >= 0, 'a send releases only what it reserved')
    const isEmpty = this.#timers + this.#halves + this.#bytes === 0
    assert(this.#runningCount > 0 || isEmpty, 'only sends in progress hold reservations')
  }
}

function refuse(limit: string, owner: 'topic' | 'ledger'): never {
  throw new BrokerError('LIMIT_REACHED', `${limit}, and this ${owner} has no share left`)
}
