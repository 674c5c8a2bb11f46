/**
 * Lite topics and their subscriptions. A lite topic is an additional, named queue of a topic of type LITE, separate
 * from the queues that the topic lists. It is created by the first send or subscription, and deleted when it is empty
 * and has no subscribers. A subscription lists the lite topics that one client of a group reads.
 *
 * Lite topic row: u8 version, u64 created at, name; in version 2 then u64 idle since.
 * Subscription row: u8 version, u32 topic id, u64 version of the client, u64 renewed at, u32 count, u32 queue each.
 */
import type { Millis } from '../../../base/brand.ts'
import { utf8, type Writer } from '../../../base/bytes.ts'
import { hash64 } from '../../../base/encoding/hash64.ts'
import type { ClientHash, GroupId, QueueNumber, TopicId } from '../primitives.ts'
import type { Queue } from '../queue/consume-queue.ts'
import type { Consumer } from '../consume/consumer.ts'
import { Row } from '../rows/rows.ts'
import {
  LITE_IDLE_VERSION,
  ROW_VERSION,
  startKey,
  TABLE_LITE_SUBSCRIPTION,
  TABLE_LITE_TOPIC,
} from '../rows/tables.ts'
import type { LiteSubscriptionView, LiteTopicView } from '../view.ts'

/** The lookup key of a lite topic in its parent: 53 bits of the hash that its messages carry. */
export function liteKey(hashHigh: number, hashLow: number): number {
  return hashHigh * 2 ** 21 + (hashLow >>> 11)
}

/** The `liteKey` of a name. */
export function liteKeyOf(name: string): number {
  const hash = hash64(utf8(name))
  return liteKey(Number(hash >> 32n), Number(hash & 0xffff_ffffn))
}

export class LiteTopic extends Row implements LiteTopicView {
  readonly name: string
  readonly source: Queue
  readonly createdAt: Millis
  /** When it last had a subscriber or a message, or else its creation time. Meaningful only while it has neither. */
  idleSince: Millis
  /** The groups' positions in it. */
  readonly positions = new Map<GroupId, Consumer>()
  /** The subscriptions that include it. */
  readonly readers = new Set<LiteSubscription>()

  constructor(name: string, source: Queue, createdAt: Millis) {
    super()
    this.name = name
    this.source = source
    this.createdAt = createdAt
    this.idleSince = createdAt
  }

  get queue(): QueueNumber {
    return this.source.queue
  }

  get topicId(): TopicId {
    return this.source.topicId
  }

  get subscribers(): number {
    return this.readers.size
  }

  override sizeHint(): number {
    return 29 + this.name.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_LITE_TOPIC).uint32(this.topicId).uint32(this.queue)
  }

  override writeValue(into: Writer): void {
    const wasUsed = this.idleSince > this.createdAt
    into
      .uint8(wasUsed ? LITE_IDLE_VERSION : ROW_VERSION)
      .uint64(this.createdAt)
      .text16(this.name)
    if (wasUsed) into.uint64(this.idleSince)
  }
}

/** The lite topics that one client of a group subscribes to. */
export class LiteSubscription extends Row implements LiteSubscriptionView {
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly client: ClientHash
  queues: ReadonlySet<QueueNumber> = new Set()
  version = 0
  renewedAt = 0 as Millis

  constructor(groupId: GroupId, topicId: TopicId, client: ClientHash) {
    super()
    this.groupId = groupId
    this.topicId = topicId
    this.client = client
  }

  override sizeHint(): number {
    return 39 + 4 * this.queues.size
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_LITE_SUBSCRIPTION).uint32(this.groupId).raw(this.client)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint32(this.topicId).uint64(this.version).uint64(this.renewedAt)
    into.uint32(this.queues.size)
    for (const queue of this.queues) into.uint32(queue)
  }
}

/** The binding of a wildcard group to its parent. Derived. */
export interface WildcardBinding {
  readonly topicId: TopicId
  /** The number of lite topics in which the group has a position. */
  positions: number
}

const NO_TOPICS: ReadonlyMap<number, LiteTopic> = new Map()

/** All lite topics and subscriptions. */
export class LiteTopics {
  readonly byQueue = new Map<QueueNumber, LiteTopic>()
  readonly #byTopic = new Map<TopicId, Map<number, LiteTopic>>()
  /** By group, then by the `keyText` of the client hash. */
  readonly subscriptions = new Map<GroupId, Map<string, LiteSubscription>>()
  /** The number of positions across all groups. `subscribed` counts the pairs of client and lite topic. */
  positions = 0
  subscribed = 0
  readonly wildcards = new Map<GroupId, WildcardBinding>()

  /** The number of positions that all wildcard groups still lack. */
  get reserved(): number {
    let count = 0
    for (const groupId of this.wildcards.keys()) count += this.lackedBy(groupId)
    return count
  }

  /** The number of lite topics in which a wildcard group has no position yet; 0 for any other group. */
  lackedBy(groupId: GroupId): number {
    const binding = this.wildcards.get(groupId)
    return binding === undefined ? 0 : this.of(binding.topicId).size - binding.positions
  }

  countPosition(groupId: GroupId, change: 1 | -1): void {
    this.positions += change
    const binding = this.wildcards.get(groupId)
    if (binding !== undefined) binding.positions += change
  }

  /** The lite topic with this key (`liteKey`) of a parent. */
  find(topicId: TopicId, key: number): LiteTopic | undefined {
    return this.#byTopic.get(topicId)?.get(key)
  }

  of(topicId: TopicId): ReadonlyMap<number, LiteTopic> {
    return this.#byTopic.get(topicId) ?? NO_TOPICS
  }

  /** The largest number of lite topics in one parent. */
  get mostOfOneParent(): number {
    let most = 0
    for (const { size } of this.#byTopic.values()) most = Math.max(most, size)
    return most
  }

  add(lite: LiteTopic): void {
    const { topicId } = lite
    const topics = this.#byTopic.get(topicId) ?? new Map<number, LiteTopic>()
    this.#byTopic.set(topicId, topics)
    topics.set(liteKeyOf(lite.name), lite)
    this.byQueue.set(lite.queue, lite)
  }

  remove(lite: LiteTopic): void {
    const topics = this.#byTopic.get(lite.topicId)
    topics?.delete(liteKeyOf(lite.name))
    if (topics?.size === 0) this.#byTopic.delete(lite.topicId)
    this.byQueue.delete(lite.queue)
  }

  /** A group's part of `subscribed`. Visits its clients. */
  subscribedBy(groupId: GroupId): number {
    let count = 0
    for (const { queues } of this.subscriptions.get(groupId)?.values() ?? []) count += queues.size
    return count
  }

  subscription(groupId: GroupId, client: string): LiteSubscription | undefined {
    return this.subscriptions.get(groupId)?.get(client)
  }

  /** Adds a subscription that has no lite topics yet. */
  addSubscription(subscription: LiteSubscription, client: string): void {
    const ofGroup = this.subscriptions.get(subscription.groupId) ?? new Map<string, LiteSubscription>()
    this.subscriptions.set(subscription.groupId, ofGroup)
    ofGroup.set(client, subscription)
  }

  removeSubscription({ groupId }: LiteSubscription, client: string): void {
    const ofGroup = this.subscriptions.get(groupId)
    ofGroup?.delete(client)
    if (ofGroup?.size === 0) this.subscriptions.delete(groupId)
  }

  /** Replaces the queues of a subscription. All must belong to existing lite topics. */
  setQueues(subscription: LiteSubscription, queues: ReadonlySet<QueueNumber>): void {
    for (const queue of subscription.queues) {
      if (this.byQueue.get(queue)?.readers.delete(subscription) === true) this.subscribed--
    }
    for (const queue of queues) {
      const lite = this.byQueue.get(queue)
      if (lite === undefined) continue
      lite.readers.add(subscription)
      this.subscribed++
    }
    subscription.queues = queues
  }
}
