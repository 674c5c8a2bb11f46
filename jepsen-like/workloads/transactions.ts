/** Transactions that the public client commits, rolls back or leaves open for its checker. */
import { BrokerError } from '../../src/base/errors.ts'
import type { Resolution } from '../../src/client/index.ts'
import { asSends, seenTooSoon } from '../checkers/transactions.ts'
import { createTopic } from '../clients/admin.ts'
import { asBrokerError } from '../clients/application.ts'
import { newMessageId } from '../clients/light.ts'
import type { Fate, History, HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Consumers, INVISIBLE_MS } from './consumers.ts'
import { Workers } from './workers.ts'
import { judgeQueue, type MoreFindings, describeCases } from './judges.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

const TOPIC = ownName('transactions')
const GROUP = ownName('transactions-readers')
const TRANSACTION = 4
const SENDERS = 6
const RECEIVERS = 2
const BATCH = 32
const SHARE = 0.1
/** Used in rotation. A transaction that waits for a check occupies a slot in memory until then. */
export const FATES: readonly Fate[] = [
  'commit',
  'rollback',
  'commit',
  'check-commit',
  'commit',
  'check-rollback',
]
const ACKNOWLEDGED_MIN = 30

export const TRANSACTIONS: Workload = {
  name: 'transactions',
  about: 'half messages that are committed, rolled back, or asked about',
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    const { addresses } = setting
    await createTopic(addresses[0] ?? '', TOPIC, TRANSACTION)
    const run = new TransactionsRun(setting)
    await run.startProducers()
    return run
  },
}

class TransactionsRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #consumers: Consumers
  readonly #fates = new Map<string, Fate>()
  #drained = false

  constructor(setting: WorkloadSetting) {
    this.#workers = new Workers(setting)
    this.#consumers = new Consumers(this.#workers, {
      topic: TOPIC,
      group: GROUP,
      count: RECEIVERS,
      batch: BATCH,
    })
  }

  async startProducers(): Promise<void> {
    const clients = await this.#workers.applications(SENDERS)
    const producers = await Promise.all(
      clients.map((client) =>
        client.transactionalProducer({ topic: TOPIC, checker: (half) => this.#check(half.text()) }),
      ),
    )
    this.#workers.sends(SENDERS, this.#workers.setting.rate * SHARE, async (n, process, round) => {
      const producer = producers[n]
      const fate = FATES[(n + round) % FATES.length] ?? 'commit'
      const key = `t${n}-${round}`
      const message = { body: key, messageId: newMessageId() }
      this.#fates.set(key, fate)
      if (producer === undefined) return
      const half = await this.#workers.withRetries(process, { f: 'half', key, fate }, async () => ({
        id: message.messageId,
        transaction: await producer.begin(message).catch(asBrokerError),
      }))
      if (half instanceof BrokerError) return
      if (fate === 'check-commit') this.#consumers.expect(key)
      if (fate.startsWith('check')) return
      const commit = fate === 'commit'
      const end = { f: 'end', key, commit } as const
      const ended = await this.#workers.withRetries(process, end, async () => {
        await half.transaction[commit ? 'commit' : 'rollback']().catch(asBrokerError)
        return {}
      })
      if (commit && !(ended instanceof BrokerError)) this.#consumers.expect(key)
    })
  }

  #check(key: string): Resolution {
    return answerOf(this.#workers.setting.history, this.#workers.process().number, key, this.#fates.get(key))
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    this.#drained = await this.#workers.drain(() => this.#consumers.missing)
  }

  async end(): Promise<void> {
    await this.#workers.end()
  }

  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    const rules = { invisibleMs: INVISIBLE_MS, acknowledgedMin: ACKNOWLEDGED_MIN, drained: this.#drained }
    const more = transactionFindings(events)
    return [judgeQueue('transactions', asSends(events), rules, { ...more, wasBusy })]
  }
}

/** Answers a transaction check and records it in the history. */
export function answerOf(history: History, process: number, key: string, fate?: Fate): Resolution {
  const commit = fate?.endsWith('rollback') === false
  history.ok(process, history.invoke(process, { f: 'check', key, commit }))
  return commit ? 'commit' : 'rollback'
}

/** The messages delivered before their commit, and the number of checks. */
export function transactionFindings(events: readonly HistoryEvent[]): MoreFindings {
  const checks = events.filter((event) => event.t === 'invoke' && event.v.f === 'check').length
  return {
    bad: describeCases('half messages seen', seenTooSoon(events)),
    notes: [`${checks} checks were answered`],
  }
}
