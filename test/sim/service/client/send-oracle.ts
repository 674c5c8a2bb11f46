/** Compares what sends, transactions and appends have reported with what the broker groups finally store. */
import { assert, broken } from '../../../../src/base/assert.ts'
import { DEDUPE_MS } from '../../../../src/base/limits.ts'
import { DledgerError, type Outcome } from '../../../../src/client/api/dledger-error.ts'
import type { Cluster } from '../member/cluster.ts'
import type { LEDGER, Topic } from './plan.ts'

export interface Send {
  readonly topic: Topic | typeof LEDGER
  /** Each message or entry has a key of its own. */
  readonly keys: readonly string[]
  readonly messageGroup?: string | undefined
  /** The client that sends to the message group. */
  readonly sender?: object
  /** The client or the broker must refuse the send. */
  readonly isBad?: boolean
  /** The send starts and ends before the first fault. */
  readonly isInHealthyGroup?: boolean
}

export interface Stored {
  readonly key: string
  readonly topic: string
  readonly brokerGroup: string
  readonly offset: number
}

interface Tracked extends Send {
  readonly startMs: number
  endMs: number
  outcome: Outcome | 'succeeded'
  offsets: readonly number[]
  /** Of a transaction. */
  resolution?: 'commit' | 'rollback'
  wasChecked?: boolean
}

export class SendOracle {
  readonly #cluster: Cluster
  readonly #sends: Tracked[] = []
  readonly #byKey = new Map<string, Tracked>()
  #keyCount = 0

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  newKeys(count: number): string[] {
    return Array.from({ length: count }, () => `<m${++this.#keyCount}>`)
  }

  sendOf(key: string): Readonly<Tracked> {
    return this.#byKey.get(key) ?? broken('every message was sent', { key })
  }

  /** `call` resolves with the offsets that it reports, if any. Resolves with whether the call has succeeded. */
  async track(send: Send, call: () => Promise<readonly number[]>): Promise<boolean> {
    const cluster = this.#cluster
    const { topic, keys, isBad = false, isInHealthyGroup = false } = send
    const tracked: Tracked = { ...send, startMs: cluster.nowMs, endMs: 0, outcome: 'unknown', offsets: [] }
    this.#sends.push(tracked)
    for (const key of keys) this.#byKey.set(key, tracked)
    try {
      tracked.offsets = await call()
      tracked.outcome = 'succeeded'
    } catch (error) {
      if (!(error instanceof DledgerError)) throw error
      const { code, message, outcome } = error
      const facts = { topic, keys, code, message }
      assert(
        isBad || ['UNAVAILABLE', 'BUSY', 'CANCELLED', 'CLOSED'].includes(code),
        'a good send is not refused',
        facts,
      )
      const isAtQuota = topic === 'metered' && code === 'BUSY' && cluster.settings.faults.has('quotas')
      assert(!isInHealthyGroup || isBad || isAtQuota, 'in a healthy group, a burst never fails', facts)
      cluster.tally.add(`reached: send fails with ${code} and the outcome ${outcome}`)
      tracked.outcome = outcome
    }
    tracked.endMs = cluster.nowMs
    assert(!isBad || tracked.outcome !== 'succeeded', 'a bad send fails', { topic, keys })
    return tracked.outcome === 'succeeded'
  }

  /** Records the application's decision about a transaction. */
  resolve(key: string, resolution: 'commit' | 'rollback'): void {
    Object.assign(this.sendOf(key), { resolution })
  }

  /** Answers a check of the broker, which proves that the half message is stored. */
  answerCheck(key: string): 'commit' | 'rollback' | 'unknown' {
    this.#cluster.tally.add('reached: transaction checked')
    return Object.assign(this.sendOf(key), { wasChecked: true }).resolution ?? 'unknown'
  }

  /** `stored` has every queue in the order of its offsets, after all timers and transactions have ended. */
  judge(stored: readonly Stored[]): void {
    const copies = new Map<string, Stored[]>()
    for (const copy of stored) {
      assert(this.sendOf(copy.key).topic === copy.topic, 'a message is stored in its topic', { ...copy })
      copies.getOrInsertComputed(copy.key, () => []).push(copy)
    }
    for (const send of this.#sends)
      judgeSend(
        send,
        send.keys.map((key) => copies.get(key) ?? []),
      )
    const latestStartMs = new Map<string, number>()
    for (const { key } of stored) {
      const { messageGroup, startMs, endMs, outcome } = this.sendOf(key)
      if (messageGroup === undefined) continue
      const beforeMs = latestStartMs.get(messageGroup) ?? 0
      assert(outcome !== 'succeeded' || endMs >= beforeMs, 'awaited sends are stored in order', { key })
      latestStartMs.set(messageGroup, Math.max(beforeMs, startMs))
    }
    for (const [sender, own] of Map.groupBy(stored, ({ key }) => this.sendOf(key).sender)) {
      if (sender !== undefined) this.#judgeCallOrder(own)
    }
    this.#cluster.tally.add('reached: message stored', stored.length)
  }

  /** Keys are numbered in the order of the calls. A repeat beyond the deduplication window may come later. */
  #judgeCallOrder(stored: readonly Stored[]): void {
    const latest = new Map<string, number>()
    for (const key of new Set(stored.map((copy) => copy.key))) {
      const { messageGroup, outcome } = this.sendOf(key)
      if (messageGroup === undefined || outcome !== 'succeeded') continue
      const number = Number(key.slice(2, -1))
      assert(
        number > (latest.get(messageGroup) ?? 0),
        "a client's sends are stored in the order of its calls",
        { key },
      )
      latest.set(messageGroup, number)
    }
  }
}

/** `copies` has the stored copies of each message of the send. */
function judgeSend(send: Tracked, copies: readonly (readonly Stored[])[]): void {
  const { topic, outcome, offsets, resolution } = send
  const [first = []] = copies
  const facts = { ...send, copies: copies.slice(0, 3) }
  assert(
    copies.every(({ length }) => length === first.length),
    'a batch is stored all or none',
    facts,
  )
  assert(
    outcome !== 'none' || (first.length === 0 && send.wasChecked !== true),
    'the outcome none means not stored',
    facts,
  )
  assert(send.isBad !== true || first.length === 0, 'a bad send is not stored', facts)
  if (resolution === 'rollback')
    return assert(first.length === 0, 'a rolled back message is invisible', facts)
  assert(outcome !== 'succeeded' || first.length > 0, 'a send that succeeded is stored', facts)
  // After a fault, a second broker group may store an unordered message again.
  const mayMove = send.messageGroup === undefined && send.isInHealthyGroup !== true
  const copiesMax = mayMove ? new Set(first.map(({ brokerGroup }) => brokerGroup)).size : 1
  assert(first.length <= copiesMax || send.endMs - send.startMs > DEDUPE_MS, 'a send is stored once', facts)
  if (topic === 'reminders') return
  for (const [at, offset] of offsets.entries())
    assert(copies[at]?.some((copy) => copy.offset === offset) === true, 'a send gets its own result', facts)
}
