/**
 * Asks producers for the outcome of open transactions, on the leader (RocketMQ: check back). A check that reached a
 * producer is recorded in the log; after the last one the transaction is parked. While no producer of a topic is
 * reachable, its transactions wait and no check is counted. A classic transaction is checked with its own producer
 * group, so if that is unreachable, only that transaction is deferred.
 */
import { millis, type Millis } from '../../base/brand.ts'
import type { BrokerContext } from '../context.ts'
import type { GroupDiskSpace } from '../retention/space/group-disk-space.ts'
import type { TopicId } from '../machine/commands.ts'
import { encodeCommand, encodeTransactionId } from '../machine/index.ts'
import type { TransactionCheck, TransactionNumber } from '../machine/transaction/transaction-commands.ts'
import { LeaderJob } from '../leader-job.ts'
import type { TransactionView } from '../machine/view.ts'
import type { GroupSettings } from '../settings/group-settings.ts'

const CHECK_INTERVAL_MS = 500
/** Checks per topic and round, and concurrent checks. */
const CHECKS_PER_ROUND_MAX = 256
const CHECKS_AT_ONCE_MAX = 16
/** A topic with no reachable producer is skipped for this long. */
const UNREACHABLE_SKIP_MS = 2_000
/** A classic transaction whose producer group could not be reached is checked again after this long. */
const DEFERRED_MS = 10_000
/** While checks are pending, log time advances at least this often, so that a new leader resumes from there. */
const ADVANCE_EVERY_MS = 5_000

/** Transactions wait indefinitely for a producer. After this long, the operator is warned. */
const UNCHECKED_WARN_MS = 60_000
/** A check that is overdue for this long makes the group unhealthy. */
const UNCHECKED_FAULT_MS = 3_600_000

/** A transaction whose next check has reached no producer. */
interface Unasked extends Pick<TransactionView, 'transaction' | 'checks'> {
  readonly sinceMono: number
  misses: number
}

/** Routes checks to producers, whichever member they are connected to. */
export interface CheckRelay {
  /**
   * Hands a check to one live producer of the topic, or of the producer group that a classic message names.
   * False when none could be reached. Does not throw.
   */
  check(topic: string, transactionId: string, stored: Uint8Array): Promise<boolean>
}

export interface TransactionCheckerOptions
  extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'clock' | 'now' | 'logger'> {
  readonly settings: Pick<GroupSettings, 'value'>
  readonly relay: CheckRelay
  readonly space: Pick<GroupDiskSpace, 'isReserveExhausted'>
}

export class TransactionChecker extends LeaderJob {
  readonly #options: TransactionCheckerOptions
  /** The monotonic time until which each topic is skipped. */
  readonly #unreached = new Map<TopicId, number>()
  /** One example for each topic. `misses` counts the topic's checks that have reached no producer since then. */
  readonly #unasked = new Map<TopicId, Unasked>()

  constructor(options: TransactionCheckerOptions) {
    super({
      ...options,
      name: 'transaction_checks',
      phrase: 'transactions could not be checked',
      everyMs: CHECK_INTERVAL_MS,
      isDue: () => {
        const { open, parked } = options.view.transactionCounts
        return open > parked || this.#unasked.size > 0
      },
      round: () => this.#round(),
    })
    this.#options = options
  }

  override start(): void {
    this.#unreached.clear()
    this.#unasked.clear()
    super.start()
  }

  /** For operators: the topics with a transaction about which this leader has long been unable to ask any producer. */
  unaskedTopics(): string[] {
    const { view, clock } = this.#options
    return [...this.#unasked]
      .filter(([, { sinceMono }]) => clock.mono() - sinceMono >= UNCHECKED_WARN_MS)
      .flatMap(([topicId]) => view.topicById(topicId)?.name ?? [])
  }

  /** The topics with a check that is long overdue. A classic check never is, because it is deferred. */
  overdueTopics(): string[] {
    const { view, now } = this.#options
    return [...view.checkTimes()]
      .filter(([, dueAt]) => dueAt + UNCHECKED_FAULT_MS <= now())
      .flatMap(([topicId]) => view.topicById(topicId)?.name ?? [])
  }

  async #round(): Promise<void> {
    const { view, log, space, now, clock } = this.#options
    for (const [topicId, { transaction, checks }] of this.#unasked) {
      const current = view.transaction(transaction)
      if (current?.checks !== checks || current.parked) this.#unasked.delete(topicId)
    }
    const { open, parked } = view.transactionCounts
    // A check that cannot be recorded would be repeated immediately.
    if (!log.leading || space.isReserveExhausted || open === parked) return
    const time = now()
    const items: TransactionCheck[] = []
    for (const [topicId, dueAt] of Array.from(view.checkTimes())) {
      if (dueAt > time || clock.mono() < (this.#unreached.get(topicId) ?? 0)) continue
      this.#unreached.delete(topicId)
      if (!(await this.#checkTopic(topicId, time, items)))
        this.#unreached.set(topicId, clock.mono() + UNREACHABLE_SKIP_MS)
    }
    if (items.length > 0) await log.propose(encodeCommand({ type: 'checkTransactions', items }))
    else if (time - view.now >= ADVANCE_EVERY_MS) await log.propose(encodeCommand({ type: 'advance' }))
  }

  /** False when a producer was needed and none could be reached. */
  async #checkTopic(topicId: TopicId, time: Millis, items: TransactionCheck[]): Promise<boolean> {
    const { view, settings, logger } = this.#options
    const checksMax = settings.value('transactions.checksMax')
    const topic = view.topicById(topicId)
    if (topic === undefined) return true
    const { name } = topic
    const due = view.dueTransactions(topicId, time, CHECKS_PER_ROUND_MAX)
    const unparked = due.filter(({ checks }) => checks < checksMax)
    const toAsk = unparked.filter(({ queueId }) => queueId === undefined)
    for (const { transaction, checks } of due) {
      if (checks < checksMax) continue
      items.push({ transaction, checks, nextAt: null })
      const id = encodeTransactionId({ topicId, transaction })
      logger.warn({ topic: name, transactionId: id, checks }, 'transaction parked after its last check')
    }
    const nextAt = millis(time + settings.value('transactions.checkIntervalMs'))
    const classic = unparked.filter(({ queueId }) => queueId !== undefined)
    if (classic.length > 0) await this.#checkClassic(name, classic, nextAt, items)
    // A producer that has not declared the topic is found only by its own transaction, so the probes take turns.
    toAsk.push(...toAsk.splice(0, (this.#unasked.get(topicId)?.misses ?? 0) % Math.max(1, toAsk.length)))
    for (let start = 0; start < toAsk.length;) {
      // A single check probes for a producer first, because its half message is sent to every member that is asked.
      const some = toAsk.slice(start, start === 0 ? 1 : start + CHECKS_AT_ONCE_MAX)
      start += some.length
      const reached = await Promise.all(some.map((open) => this.#check(name, open)))
      for (const [i, { transaction, checks }] of some.entries()) {
        if (reached[i] === true) items.push({ transaction, checks, nextAt })
      }
      if (reached.includes(false)) return false
    }
    return true
  }

  async #checkClassic(
    topic: string,
    due: readonly TransactionView[],
    nextAt: Millis,
    items: TransactionCheck[],
  ): Promise<void> {
    const { log, now, settings } = this.#options
    const transactions: TransactionNumber[] = []
    for (let start = 0; start < due.length; start += CHECKS_AT_ONCE_MAX) {
      const some = due.slice(start, start + CHECKS_AT_ONCE_MAX)
      const reached = await Promise.all(some.map((open) => this.#check(topic, open)))
      for (const [i, { transaction, checks }] of some.entries()) {
        if (reached[i] === true) items.push({ transaction, checks, nextAt })
        else transactions.push(transaction)
      }
    }
    if (transactions.length === 0) return
    const deferredTo = millis(now() + Math.min(DEFERRED_MS, settings.value('transactions.checkIntervalMs')))
    await log.propose(encodeCommand({ type: 'deferChecks', nextAt: deferredTo, transactions }))
  }

  async #check(topic: string, { topicId, transaction }: TransactionView): Promise<boolean> {
    const { view, reader, relay, clock } = this.#options
    const open = view.transaction(transaction)
    if (open === undefined) return true
    const { position, size, tagHash } = open
    // A copy, because the log may reuse its buffer while other members are queried.
    const stored = new Uint8Array(await reader.message({ position, size, tagHash }))
    if (await relay.check(topic, encodeTransactionId({ topicId, transaction }), stored)) return true
    const unasked = this.#unasked.get(topicId) ?? {
      transaction,
      checks: open.checks,
      sinceMono: clock.mono(),
      misses: 0,
    }
    unasked.misses++
    this.#unasked.set(topicId, unasked)
    return false
  }
}
