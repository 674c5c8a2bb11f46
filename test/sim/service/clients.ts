/** All clients of the service ring, the checks of single deliveries, and the conservation check over their history. */
import {
  checkConservation,
  type ConservationFindings,
  type OwedMessage,
  type Period,
  type Subscription,
} from '../../../jepsen-like/checkers/conservation.ts'
import { assert } from '../../../src/base/assert.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { ReceivedMessage } from '../../../src/broker/leader-port.ts'
import { GROUPS, LITE_TOPIC, RECREATED_TOPIC } from './catalog.ts'
import type { Cluster } from './cluster.ts'
import { Consumer } from './consumer.ts'
import { LedgerClient } from './ledger-client.ts'
import { LogInspector } from './log-inspector.ts'
import { DELAY_MS_MAX, Producers } from './producers.ts'
import { HOUR_MS } from './settings.ts'

/** How far log time can be from true time while a majority of the clocks is right. */
const CLOCK_ERROR_MS = 2000
const DRAIN_LIMIT_MS = 180_000

export class Clients {
  readonly producers: Producers
  readonly ledger: LedgerClient
  readonly inspector: LogInspector
  /** Periods in which all clocks were wrong. A delayed message that waited during one may come at any time. */
  readonly wrongClocks: Period[] = []
  /** Each long outage, with the grace period after it. */
  readonly gracePeriods: Period[] = []
  /** Messages of the recreated topic that were sent before this time were deleted with it. */
  recreatedMs = 0
  readonly #cluster: Cluster
  readonly #consumers: readonly Consumer[]

  constructor(cluster: Cluster) {
    const prng = new Prng(cluster.settings.seed + 2)
    this.#cluster = cluster
    this.producers = new Producers(cluster, prng.split())
    this.ledger = new LedgerClient(cluster, prng.split())
    this.inspector = new LogInspector(cluster)
    const options = { cluster, inspector: this.inspector, check: this.#check.bind(this) }
    this.#consumers = GROUPS.map((plan) => new Consumer(plan, { ...options, prng: prng.split() }))
  }

  start(): void {
    this.producers.start()
    for (const client of [this.inspector, this.ledger, ...this.#consumers]) this.#cluster.spawn(client.run())
  }

  /** Leaves messages parked in each FIFO group, whose consumer then stays away for a time. */
  async parkMessages(awayMs: number): Promise<void> {
    const ordered = this.#consumers.filter(({ plan }) => plan.fifo === true && plan.topic !== LITE_TOPIC.name)
    await Promise.all(ordered.map((consumer) => consumer.parkAndLeave(awayMs)))
  }

  /** Stops producing, waits for the last delays and transactions, and drains every group, the dead letters last. */
  async drain(): Promise<void> {
    const cluster = this.#cluster
    this.producers.isSending = false
    this.ledger.isAppending = false
    await cluster.sleep(DELAY_MS_MAX / 2)
    for (const consumer of this.#consumers) consumer.finish()
    await cluster.sleep(DELAY_MS_MAX / 2)
    const hasDrained = (sinceMs: number) => (consumer: Consumer) =>
      (consumer.drains.at(-1)?.startMs ?? -1) >= sinceMs
    await cluster.until('every group drains', DRAIN_LIMIT_MS, () =>
      this.#consumers.every((consumer) => hasDrained(this.#lastOwedMs(consumer.plan.topic))(consumer)),
    )
    const readers = this.#consumers.filter(({ plan }) => plan.deadLettersOf !== undefined)
    const isRead = hasDrained(cluster.nowMs)
    await cluster.until('dead letters drain', DRAIN_LIMIT_MS, () => readers.every(isRead))
  }

  /** Accounts for every acknowledged message. */
  judge(): ConservationFindings {
    const { hours, bytes } = this.#cluster.settings.retention
    this.inspector.inspect()
    const messages = [...this.producers.owed.values()].map((message) => this.#located(message))
    const removals = messages.flatMap(({ key, segmentStart }) => {
      const removal = this.inspector.removalOf(segmentStart)
      return removal === undefined ? [] : [{ key, ...removal }]
    })
    const subscribers = this.#consumers.filter(({ plan }) => plan.deadLettersOf === undefined)
    const subscriptions = subscribers.map((consumer) => this.#subscriptionOf(consumer))
    const deliveries = this.#consumers.flatMap((consumer) => consumer.deliveries)
    const limits = { retentionMs: hours * HOUR_MS, ...(bytes !== undefined && { retentionBytes: bytes }) }
    const rules = { ...limits, clockErrorMs: CLOCK_ERROR_MS, judgedMin: 100 }
    return checkConservation(
      { messages, subscriptions, deliveries, removals, gracePeriods: this.gracePeriods },
      rules,
    )
  }

  #lastOwedMs(topic: string): number {
    let lastMs = 0
    for (const message of this.producers.owed.values()) {
      if (message.topic === topic) lastMs = Math.max(lastMs, message.owedMs)
    }
    return lastMs
  }

  /** A message that became deliverable after it was stored expires as if it had been sent then. */
  #located(message: OwedMessage): OwedMessage & { readonly segmentStart: number } {
    const { key, sentMs, availableMs = sentMs } = message
    const stored = this.inspector.segmentOf(key)
    assert(stored !== undefined, 'an acknowledged message was on a disk', { key })
    const isMoved = !this.#wereClocksWrong(sentMs, availableMs)
    const moved = isMoved ? this.inspector.segmentAt(availableMs - CLOCK_ERROR_MS) : 0
    return { ...message, segmentStart: Math.max(stored, moved) }
  }

  #subscriptionOf({ plan, drains, emptyPolls }: Consumer): Subscription {
    const { name: group, topic } = plan
    const fromMs = topic === RECREATED_TOPIC.name ? this.recreatedMs : 0
    // What a group fails is only accounted for when its dead letters have been read too, which is at the end.
    const reader = this.#consumers.find((other) => other.plan.deadLettersOf === group)
    // Each group has its own share of the move budget, and only a flood of its dead letters exceeds it.
    const isFlooded = reader !== undefined && this.#cluster.settings.faults.has('deadLetterFlood')
    // Messages of a lite topic are not parked: they wait in their queue and expire with it.
    return {
      group,
      topic,
      fromMs,
      drains: reader === undefined ? drains : reader.drains.slice(-1),
      emptyPolls: isFlooded || topic === LITE_TOPIC.name ? [] : emptyPolls,
    }
  }

  #wereClocksWrong(fromMs: number, toMs: number): boolean {
    return this.wrongClocks.some(({ startMs, endMs }) => startMs <= toMs && endMs >= fromMs)
  }

  #check(key: string, { offset, deadLetter }: ReceivedMessage): void {
    const { producers } = this
    const { nowMs } = this.#cluster
    assert(producers.isVisible(key), 'only committed transactions are delivered', { key })
    const acknowledged = producers.offsets.get(key) ?? offset
    assert(deadLetter || offset === acknowledged, 'a message keeps its offset', { key, offset, acknowledged })
    const earlyMs = (producers.dueMs.get(key) ?? 0) - nowMs
    const isExcused = this.#wereClocksWrong(producers.owed.get(key)?.sentMs ?? 0, nowMs)
    assert(earlyMs <= CLOCK_ERROR_MS || isExcused, 'a delayed message is not early', { key, earlyMs })
  }
}
