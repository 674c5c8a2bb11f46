/** The clients of the service ring, the checks on each delivery, and the conservation check over their history. */
import {
  checkConservation,
  type ConservationFindings,
  type OwedMessage,
  type Period,
  type Removal,
  type Subscription,
} from '../../../../jepsen-like/checkers/conservation.ts'
import { assert } from '../../../../src/base/assert.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { LOG_SHARE_MIN } from '../../../../src/broker/retention/space/size-limit.ts'
import { AmqpClients } from './amqp-clients.ts'
import { GROUPS, LITE_TOPIC, POISON_TOPIC, RECREATED_TOPIC, hasLanes } from './catalog.ts'
import type { Cluster } from '../member/cluster.ts'
import { Consumer } from './consumer.ts'
import { Explorer } from './explorer.ts'
import { LedgerClient } from './ledger-client.ts'
import { LogInspector } from '../checks/log-inspector.ts'
import { halfOf, keyOf } from './messages.ts'
import { MqttClients } from './mqtt-clients.ts'
import { DELAY_MS_MAX, Producers } from './producers.ts'
import type { Received } from './session.ts'
import { HOUR_MS, LOG_SHAPE } from '../settings.ts'
import { TraceClient } from './trace-client.ts'

/** The maximum difference between log time and true time while a majority of the clocks is correct. */
const CLOCK_ERROR_MS = 2000
const DRAIN_LIMIT_MS = 180_000

export class Clients {
  readonly producers: Producers
  readonly ledger: LedgerClient
  readonly inspector: LogInspector
  readonly explorer: Explorer
  readonly traces: TraceClient
  readonly mqtt: MqttClients | undefined
  readonly amqp: AmqpClients | undefined
  /** Periods in which all clocks were wrong. A delayed message pending during one may be delivered at any time. */
  readonly wrongClocks: Period[] = []
  /** Messages of the recreated topic that were sent before this time were deleted with it. */
  recreatedMs = 0
  readonly #cluster: Cluster
  readonly #consumers: readonly Consumer[]

  constructor(cluster: Cluster) {
    const prng = new Prng(cluster.settings.seed + 2)
    this.#cluster = cluster
    this.producers = new Producers(cluster, prng.split())
    this.traces = new TraceClient(cluster, this.producers)
    this.ledger = new LedgerClient(cluster, prng.split())
    this.inspector = new LogInspector(cluster)
    const options = { cluster, inspector: this.inspector, check: this.#check.bind(this) }
    const plans = GROUPS.filter(
      ({ protocol }) => cluster.hasClassicClients || (protocol !== 'classic' && protocol !== 'broadcasting'),
    )
    this.#consumers = plans.map((plan) => new Consumer(plan, { ...options, prng: prng.split() }))
    this.explorer = new Explorer(cluster, prng.split())
    this.mqtt = cluster.settings.faults.has('mqtt') ? new MqttClients(cluster) : undefined
    this.amqp = cluster.settings.faults.has('amqp') ? new AmqpClients(cluster) : undefined
    cluster.checkTransaction = (topic, id, stored) => {
      const key = keyOf(stored)
      return this.producers.hasTransaction(key)
        ? this.producers.checkTransaction(key, id)
        : this.explorer.checkTransaction(topic, id)
    }
  }

  start(): void {
    this.producers.start()
    this.explorer.start()
    this.#cluster.spawn(this.traces.run())
    this.mqtt?.start()
    this.amqp?.start()
    for (const client of [this.inspector, this.ledger, ...this.#consumers]) this.#cluster.spawn(client.run())
  }

  /** Leaves messages parked in the `ordered` group, whose consumer then pauses for `pauseMs`. */
  async parkMessages(pauseMs: number): Promise<void> {
    const ordered = this.#consumers.filter(({ plan }) => plan.name === 'ordered')
    await Promise.all(ordered.map((consumer) => consumer.parkAndLeave(pauseMs)))
  }

  /** Stops producing, waits for the last delays and transactions, and drains every group, the dead letters last. */
  async drain(): Promise<void> {
    const cluster = this.#cluster
    this.producers.isSending = false
    this.ledger.isAppending = false
    this.explorer.isExploring = false
    this.traces.isAsking = false
    this.amqp?.stopSending()
    await this.mqtt?.stopSending()
    await cluster.sleep(DELAY_MS_MAX / 2)
    for (const consumer of this.#consumers) consumer.finish()
    await cluster.sleep(DELAY_MS_MAX / 2)
    const drainAfter = async (sinceMs: number, { plan, drains }: Consumer): Promise<void> =>
      cluster.until(
        `group ${plan.name} drains`,
        DRAIN_LIMIT_MS,
        () => (drains.at(-1)?.startMs ?? -1) >= sinceMs,
      )
    for (const consumer of this.#consumers) await drainAfter(this.#lastOwedMs(consumer.plan.topic), consumer)
    const { nowMs } = cluster
    for (const consumer of this.#consumers) {
      if (consumer.plan.deadLettersOf !== undefined) await drainAfter(nowMs, consumer)
    }
  }

  /** Accounts for every acknowledged message, and counts the expired ones in total and per group. */
  judge(): ConservationFindings & { readonly expiredByGroup: ReadonlyMap<string, number> } {
    const { hours, bytes } = this.#cluster.settings.retention
    this.inspector.inspect()
    for (const consumer of this.#consumers) if (consumer.plan.fifo === true) this.#checkOrder(consumer)
    const messages = [...this.producers.owed.values()].map((message) => this.#located(message))
    const removals = messages.flatMap((message) => this.#removalOf(message) ?? [])
    const subscribers = this.#consumers.filter(({ plan }) => plan.deadLettersOf === undefined)
    const subscriptions = subscribers.map((consumer) => this.#subscriptionOf(consumer))
    const deliveries = this.#consumers.flatMap((consumer) => consumer.deliveries)
    // The other files of the data directory can take the rest of the limit.
    const size = bytes !== undefined && { retentionBytes: LOG_SHARE_MIN * bytes }
    const limits = { retentionMs: hours * HOUR_MS, ...size }
    const rules = { ...limits, clockErrorMs: CLOCK_ERROR_MS, judgedMin: 100 }
    const history = { messages, subscriptions, deliveries, removals }
    // Age alone excuses only the losses of a broadcasting group, which holds nothing.
    const byGroup = subscribers.map((consumer) => {
      const { name, protocol } = consumer.plan
      const ownRules = protocol === 'broadcasting' ? rules : { ...rules, retentionMs: Infinity }
      const own = subscriptions.filter(({ group }) => group === name)
      return { name, ...checkConservation({ ...history, subscriptions: own }, ownRules) }
    })
    return {
      ...checkConservation(history, rules),
      lost: byGroup.flatMap(({ lost }) => lost),
      expiredByGroup: new Map(byGroup.map(({ name, expired }) => [name, expired])),
    }
  }

  /** Each topic has one producer, whose keys ascend. */
  #checkOrder({ plan, deliveries }: Consumer): void {
    const lastKeys = new Map<string, string>()
    for (const key of new Set(deliveries.map((delivery) => delivery.key))) {
      const lane = this.producers.lanes.get(key)
      if (lane === undefined) continue
      const last = lastKeys.get(lane) ?? ''
      assert(last < key, 'a FIFO consumer first gets the messages of a lane in send order', {
        group: plan.name,
        key,
        last,
      })
      lastKeys.set(lane, key)
    }
  }

  #lastOwedMs(topic: string): number {
    let lastMs = 0
    for (const message of this.producers.owed.values()) {
      if (message.topic === topic) lastMs = Math.max(lastMs, message.owedMs)
    }
    return lastMs
  }

  /** Adds the message's segment. A message that became deliverable later expires as if it had been sent at that time. */
  #located(message: OwedMessage): OwedMessage & { readonly segmentStart: number } {
    const { key, sentMs, availableMs = sentMs } = message
    const stored = this.inspector.segmentOf(key)
    assert(stored !== undefined, 'an acknowledged message was on a disk', { key })
    const isMoved = !this.#wereClocksWrong(sentMs, availableMs)
    const moved = isMoved ? this.inspector.segmentAt(availableMs - CLOCK_ERROR_MS) : 0
    return { ...message, segmentStart: Math.max(stored, moved) }
  }

  /**
   * For a message that became deliverable later, only a range of possible segments is known. The size limit is checked
   * against the oldest of them, and the time limit against the newest.
   */
  #removalOf({
    key,
    availableMs,
    owedMs,
    segmentStart,
  }: OwedMessage & { readonly segmentStart: number }): Removal | undefined {
    const { inspector } = this
    const removal = inspector.removalOf(segmentStart)
    if (removal === undefined || availableMs === undefined) return removal && { key, ...removal }
    const newest = inspector.segmentAt(owedMs + CLOCK_ERROR_MS) + LOG_SHAPE.segmentBytes
    const { atMs = this.#cluster.nowMs } = inspector.removalOf(Math.max(segmentStart, newest)) ?? {}
    return { key, atMs, logBytes: removal.logBytes }
  }

  #subscriptionOf({ plan, drains, emptyPolls }: Consumer): Subscription {
    const { name: group, topic } = plan
    const { faults } = this.#cluster.settings
    const fromMs = topic === RECREATED_TOPIC.name ? this.recreatedMs : 0
    // A group's failed messages are accounted for only when its dead letters have been read, in the last drain.
    const reader = this.#consumers.find((other) => other.plan.deadLettersOf === group)
    // Small holders are spared under the size limit, so only a flood of dead letters must yield.
    const isFlooded = topic === POISON_TOPIC.name && faults.has('deadLetterFlood')
    // Messages of a lite topic are not parked: they stay in their queue and expire with it. The same applies to a group
    // with lanes that switches protocols, because it rewinds to its oldest unacknowledged message.
    const expiresWithQueue = topic === LITE_TOPIC.name || (plan.protocol === 'switching' && hasLanes(plan))
    return {
      group,
      topic,
      fromMs,
      selects: (key) => plan.filter === undefined || halfOf(key) === 'even',
      drains: reader === undefined ? drains : reader.drains.slice(-1),
      emptyPolls: isFlooded || expiresWithQueue ? [] : emptyPolls,
    }
  }

  #wereClocksWrong(fromMs: number, toMs: number): boolean {
    return this.wrongClocks.some(({ startMs, endMs }) => startMs <= toMs && endMs >= fromMs)
  }

  #check({ key, offset }: Received): void {
    const { producers } = this
    const { nowMs } = this.#cluster
    assert(producers.isVisible(key), 'neither an uncommitted nor a recalled message is delivered', { key })
    const acknowledged = producers.offsets.get(key) ?? offset
    assert(offset === undefined || offset === acknowledged, 'a message keeps its offset', {
      key,
      offset,
      acknowledged,
    })
    const earlyMs = (producers.dueMs.get(key) ?? 0) - nowMs
    const isExcused = this.#wereClocksWrong(producers.owed.get(key)?.sentMs ?? 0, nowMs)
    assert(earlyMs <= CLOCK_ERROR_MS || isExcused, 'a delayed message is not early', { key, earlyMs })
  }
}
