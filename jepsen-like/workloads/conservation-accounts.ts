/** Tracks the messages owed and delivered to each consumer group in the conservation workloads, and checks them. */
import { checkConservation, type Delivery, type OwedMessage, type Period } from '../checkers/conservation.ts'
import { type Inspection, removalsOf } from '../checkers/expiry.ts'
import { type Judgement, worstVerdict } from '../verdict.ts'
import { describeCases } from './judges.ts'
import type { OwnLog } from './workload.ts'

const JUDGED_MIN = 50
/** The least share of `retention.bytes` that the log has in a run. The ballast, the tables and the index have the rest. */
const LOG_SHARE = 3 / 4

/** One consumer group on one topic. Each group of these workloads has one topic. */
export class Account {
  readonly group: string
  readonly topic: string
  /** The messages that the group processed. The value is true if the message came from its dead-letter queue. */
  readonly processed = new Map<string, boolean>()
  /** Messages known to be in flight, parked or dead-lettered. Retention must move them up, whatever the log's size. */
  readonly held = new Set<string>()

  constructor(group: string, topic: string) {
    this.group = group
    this.topic = topic
  }
}

export class Accounts {
  readonly #log: OwnLog
  readonly #inspections: readonly Inspection[]
  readonly #accounts: Account[] = []
  readonly #messages: OwedMessage[] = []

  /** `inspections` grows during the run. */
  constructor(log: OwnLog, inspections: readonly Inspection[]) {
    this.#log = log
    this.#inspections = inspections
  }

  open(group: string, topic: string): Account {
    const account = new Account(group, topic)
    this.#accounts.push(account)
    return account
  }

  /** The message is owed to every group of its topic. */
  owe(message: OwedMessage): void {
    this.#messages.push(message)
  }

  /** The number of outstanding deliveries, excluding messages that retention was allowed to delete. */
  get missing(): number {
    const expired = new Set(this.#removals().map(({ key }) => key))
    return this.#accounts.reduce((sum, { topic, processed, held }) => {
      const isMissing = ({ key, topic: its }: OwedMessage): boolean =>
        its === topic && !processed.has(key) && (held.has(key) || !expired.has(key))
      return sum + this.#messages.filter(isMissing).length
    }, 0)
  }

  /** `drains` holds the period, if any, in which all groups consumed until no more messages arrived. */
  judge(judge: string, drains: readonly Period[]): Judgement {
    const removals = this.#removals()
    const { retentionBytes, retentionMs } = this.#log
    const rules = { retentionMs, retentionBytes: LOG_SHARE * retentionBytes, clockErrorMs: 0, judgedMin: 0 }
    const found = this.#accounts.map(({ group, topic, processed, held }) => {
      const deliveries = [...processed].map(([key, deadLetter]): Delivery => ({ key, group, deadLetter }))
      const history = {
        messages: this.#messages,
        subscriptions: [{ group, topic, drains }],
        deliveries,
        removals: removals.filter(({ key }) => !held.has(key)),
      }
      return checkConservation(history, rules)
    })
    const sum = (field: 'delivered' | 'deadLettered' | 'expired' | 'undrained'): number =>
      found.reduce((total, one) => total + one[field], 0)
    const losses = this.#accounts.flatMap(({ group, held }, n) =>
      describeCases(
        `acknowledged messages lost to ${group}`,
        (found[n]?.lost ?? []).map(({ key }) => `${key} (${held.has(key) ? 'held' : 'not expired'})`),
      ),
    )
    const counts = `${sum('delivered')} delivered, ${sum('deadLettered')} dead-lettered, ${sum('expired')} expired, ${sum('undrained')} not drained`
    const verdict = worstVerdict([
      ...found.map((one) => one.verdict),
      sum('delivered') >= JUDGED_MIN || 'unknown',
    ])
    return { judge, verdict, details: [...losses, counts] }
  }

  #removals(): ReturnType<typeof removalsOf> {
    return removalsOf(this.#messages, this.#inspections, this.#log.segmentBytes)
  }
}
