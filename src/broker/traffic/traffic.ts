/**
 * Message traffic by topic and by subscription (a consumer group on a topic), counted so that the sum over the members of
 * a broker group has each event once:
 *
 * - A change of the replicated state is counted when it is applied, by the process that created the entry as leader. That
 *   holds even if it has stepped down since, and a replay after a restart counts nothing.
 * - A delivery is counted by the leader that reads the message for the consumer.
 * - An expired message is counted when the consumer's position has passed it, never for a tentative plan.
 *
 * At most `labelSetsMax` topics and as many subscriptions have their own counters. The rest share the overflow counters.
 *
 * What a killed leader counted after its last scrape is lost, and a delivery whose reply is lost counts twice.
 */
import type { LogIndex } from '../../base/brand.ts'
import type { DropReason } from '../delivery/verdict.ts'
import { isRetryTopic, RETRY_PREFIX } from '../machine/catalog/topics.ts'
import type { GroupId, QueueNumber, TopicId } from '../machine/commands.ts'
import type { MachineObserver } from '../machine/observer.ts'
import type { Resolution } from '../machine/transaction/transaction-commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicView } from '../machine/view.ts'
import { topicOf } from '../queue/stored-field.ts'
import { SubscriptionCounts, TopicCounts } from './counts.ts'

/** Everything that this member has counted, including the traffic of deleted topics and groups. Never decreases. */
export interface TrafficTotals {
  messagesIn: number
  bytesIn: number
  messagesOut: number
  bytesOut: number
  deadLetters: number
}

export interface TrafficOptions {
  readonly view: MachineView
  /** The term of an entry that is being applied. */
  readonly termOf: (index: LogIndex) => number
  readonly labelSetsMax: number
}

interface Delivered {
  readonly stored: Uint8Array
  /** Only a claimed message has an attempt and a receipt. */
  readonly attempt?: number
  readonly receipt?: { readonly queue: QueueNumber }
}

export class Traffic implements MachineObserver {
  readonly totals: TrafficTotals = { messagesIn: 0, bytesIn: 0, messagesOut: 0, bytesOut: 0, deadLetters: 0 }
  readonly otherTopics = new TopicCounts()
  readonly otherSubscriptions = new SubscriptionCounts()
  /** How many updates went to the overflow counters. */
  readonly overflows = { topic: 0, subscription: 0 }
  /** Messages that were not delivered because their time to live had expired. */
  expiredMessages = 0
  readonly #options: TrafficOptions
  readonly #topics = new Map<TopicId, TopicCounts>()
  readonly #subscriptions = new Map<GroupId, Map<TopicId, SubscriptionCounts>>()
  #subscriptionCount = 0
  /** The terms in which this process led and of which entries may still be applied, in ascending order. */
  readonly #ledTerms: number[] = []
  #mayHoldDeleted = false

  constructor(options: TrafficOptions) {
    this.#options = options
  }

  get labelSetsMax(): number {
    return this.#options.labelSetsMax
  }

  /** The counters of existing topics. */
  topics(): ReadonlyMap<TopicId, TopicCounts> {
    this.#dropDeleted()
    return this.#topics
  }

  /** The counters of existing groups on existing topics. */
  subscriptions(): ReadonlyMap<GroupId, ReadonlyMap<TopicId, SubscriptionCounts>> {
    this.#dropDeleted()
    return this.#subscriptions
  }

  /** This process has become the leader of a term. */
  elected(term: number): void {
    if (this.#ledTerms.at(-1) !== term) this.#ledTerms.push(term)
  }

  catalogChanged(): void {
    this.#mayHoldDeleted = true
  }

  observes(index: LogIndex): boolean {
    const terms = this.#ledTerms
    if (terms.length === 0) return false
    const term = this.#options.termOf(index)
    while ((terms[0] ?? term) < term) terms.shift()
    return terms[0] === term
  }

  stored(topicId: TopicId, messageType: number, bytes: number): void {
    this.totals.messagesIn++
    this.totals.bytesIn += bytes
    this.#topic(topicId).addMessage(messageType, bytes)
  }

  timerAdded(topicId: TopicId, delayMs: number): void {
    this.#topic(topicId).addTimer(delayMs)
  }

  timerFired(topicId: TopicId): void {
    this.#topic(topicId).timersFired++
  }

  transactionEnded(topicId: TopicId, resolution: Resolution, openMs: number): void {
    this.#topic(topicId).addTransaction(resolution === 'commit', openMs)
  }

  deadLettered(groupId: GroupId, source: TopicId | Uint8Array): void {
    const { view } = this.#options
    const topic = typeof source === 'number' ? view.topicById(source) : view.topic(topicOf(source) ?? '')
    this.totals.deadLetters++
    this.#subscription(groupId, topic && subscribedTopic(view, topic).id).deadLetters++
  }

  sentBack(groupId: GroupId, stored: Uint8Array): void {
    this.#subscription(groupId, this.#options.view.topic(topicOf(stored) ?? '')?.id).sentBack++
  }

  /** Counts a reply to a consumer of `topicId`. Broadcasting consumers, tools and AMQP subscribers may have no group. */
  delivered(groupId: GroupId | undefined, topicId: TopicId, messages: readonly Delivered[]): void {
    const { view } = this.#options
    const topic = view.topicById(topicId)
    if (messages.length === 0 || topic === undefined) return
    const counts = this.#subscription(groupId, subscribedTopic(view, topic).id)
    const isRetry = isRetryTopic(topic.name)
    const retryQueue = view.retryTopic(groupId ?? 0, topicId)?.queues[0] ?? -1
    for (const { stored, attempt = 1, receipt } of messages) {
      const volume = isRetry || attempt > 1 || receipt?.queue === retryQueue ? counts.retried : counts.first
      volume.messages++
      volume.bytes += stored.byteLength
      this.totals.messagesOut++
      this.totals.bytesOut += stored.byteLength
    }
  }

  /** Counts messages that were consumed without a delivery. Only expiry has a counter here. */
  dropped(reason: DropReason, count: number): void {
    if (reason === 'expired') this.expiredMessages += count
  }

  #topic(topicId: TopicId): TopicCounts {
    const known = this.#topics.get(topicId)
    if (known !== undefined) return known
    const { labelSetsMax } = this.#options
    if (this.#topics.size >= labelSetsMax) this.#dropDeleted()
    if (this.#topics.size >= labelSetsMax) {
      this.overflows.topic++
      return this.otherTopics
    }
    const counts = new TopicCounts()
    this.#topics.set(topicId, counts)
    return counts
  }

  #subscription(groupId: GroupId | undefined, topicId: TopicId | undefined): SubscriptionCounts {
    if (groupId === undefined || topicId === undefined) return this.otherSubscriptions
    const known = this.#subscriptions.get(groupId)?.get(topicId)
    if (known !== undefined) return known
    const { labelSetsMax } = this.#options
    if (this.#subscriptionCount >= labelSetsMax) this.#dropDeleted()
    if (this.#subscriptionCount >= labelSetsMax) {
      this.overflows.subscription++
      return this.otherSubscriptions
    }
    const counts = new SubscriptionCounts()
    const ofGroup = this.#subscriptions.get(groupId) ?? new Map<TopicId, SubscriptionCounts>()
    this.#subscriptions.set(groupId, ofGroup.set(topicId, counts))
    this.#subscriptionCount++
    return counts
  }

  /** Runs only when the counters are read or full, so that creating many topics does not walk them each time. */
  #dropDeleted(): void {
    if (!this.#mayHoldDeleted) return
    this.#mayHoldDeleted = false
    const { view } = this.#options
    for (const id of this.#topics.keys()) if (view.topicById(id) === undefined) this.#topics.delete(id)
    for (const [groupId, ofGroup] of this.#subscriptions) {
      const isDeleted = view.groupById(groupId) === undefined
      for (const id of ofGroup.keys()) {
        if (!isDeleted && view.topicById(id) !== undefined) continue
        ofGroup.delete(id)
        this.#subscriptionCount--
      }
      if (ofGroup.size === 0) this.#subscriptions.delete(groupId)
    }
  }
}

/** For `%RETRY%group+topic`, the topic whose messages it holds. Any other topic is itself. */
export function subscribedTopic(view: MachineView, topic: TopicView): TopicView {
  const at = topic.name.startsWith(RETRY_PREFIX) ? topic.name.indexOf('+') : -1
  return (at < 0 ? undefined : view.topic(topic.name.slice(at + 1))) ?? topic
}
