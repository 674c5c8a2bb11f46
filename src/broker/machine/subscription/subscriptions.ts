/**
 * The record of who reads a topic. Start positions, keeping, lag and loss all read it.
 *
 * A subscription belongs to a consumer group and a topic's name. While this broker group has no topic of that name, the
 * subscription is *dormant*. Rule: a group has a subscription to every topic in which it has a position, except its own
 * retry topics.
 *
 * Subscription row, keyed by u32 group id and text16 topic name: u8 version, then its layout in `LAYOUTS`.
 */
import { assert, broken } from '../../../base/assert.ts'
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { BytesError, Reader, type Writer } from '../../../base/bytes.ts'
import {
  FLAG,
  type Layout,
  TEXT,
  U32,
  U64,
  choice,
  decoded,
  implied,
  list32,
  optional,
  struct,
} from '../../../base/encoding/layout.ts'
import { START_KINDS } from '../catalog/catalog-codec.ts'
import { MILLIS, OFFSET } from '../codec/fields.ts'
import { isLiteQueue } from '../lite/lite-queue-id.ts'
import type { GroupId, QueueNumber, TopicId } from '../primitives.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import {
  ROW_VERSION,
  SUBSCRIPTION_CREATIONS_VERSION,
  SUBSCRIPTION_PROGRESS_VERSION,
  TABLE_SUBSCRIPTION,
  startKey,
} from '../rows/tables.ts'
import { type Creation, CREATIONS, DEFAULT_KEEP, KEEP_SETTING, type KeepSetting } from './creations.ts'
import {
  FILTER_LANGUAGES,
  type FilterText,
  NO_FILTER,
  type SubscriptionStart,
} from './subscription-commands.ts'

export interface SubscriptionFields {
  /** 0 while the subscription is dormant. */
  topicId: TopicId
  start: SubscriptionStart
  /** An operator has declared `earliest` or a time, which then holds in every broker group. */
  isDeclared: boolean
  /**
   * The start in each queue, by queue id. A queue beyond the list starts at 0. `undefined` until the leader has searched
   * the queues, and the topic keeps all its messages for the subscription meanwhile.
   */
  offsets: readonly QueueOffset[] | undefined
  /** The queues in which an operator has reset the group, and which `start.ts` leaves alone. */
  resetQueueIds: readonly number[]
  filter: FilterText
  createdAt: Millis
  /** The first use in this broker group; 0 without one. */
  firstUsedAt: Millis
  /** The latest use here, or of the original when it was copied; 0 without one. */
  usedAt: Millis
  /** When the group last finished a message here (`progress.ts`); 0 if it never has. */
  progressedAt: number
  /** Rule: from `CREATIONS_LEVEL` on there is at least one, and they are in the order of their ids. */
  creations: readonly Creation[]
  /** In some broker group, an operator has declared the subscription, or the group has had a position. */
  isLasting: boolean
  keep: KeepSetting
  /** By queue id, how far the group has pulled, while it has stored no offset in the topic. Only keeping reads it. */
  readOffsets: readonly QueueOffset[]
}

export const SUBSCRIPTION_START: Layout<SubscriptionStart> = struct({
  from: choice(START_KINDS),
  time: MILLIS,
})
export const FILTER_TEXT: Layout<FilterText> = struct({
  language: choice(FILTER_LANGUAGES),
  expression: TEXT,
})

const NONE: readonly never[] = []
const FIRST_FIELDS = {
  topicId: U32,
  start: SUBSCRIPTION_START,
  isDeclared: FLAG,
  offsets: optional(list32(OFFSET)),
  resetQueueIds: list32(U32),
  filter: FILTER_TEXT,
  createdAt: MILLIS,
  firstUsedAt: MILLIS,
  usedAt: MILLIS,
}
const CREATION_FIELDS = {
  ...FIRST_FIELDS,
  creations: CREATIONS,
  isLasting: FLAG,
  keep: KEEP_SETTING,
  readOffsets: list32(OFFSET),
}
const LAYOUTS = {
  first: struct<SubscriptionFields>({
    ...FIRST_FIELDS,
    creations: implied(NONE),
    isLasting: implied(false),
    keep: implied(DEFAULT_KEEP),
    readOffsets: implied(NONE),
    progressedAt: implied(0),
  }),
  withCreations: struct<SubscriptionFields>({ ...CREATION_FIELDS, progressedAt: implied(0) }),
  withProgress: struct<SubscriptionFields>({ ...CREATION_FIELDS, progressedAt: U64 }),
}

/** The fields that other broker groups are told about. */
const SHARED_FIELDS = ['start', 'creations', 'isLasting', 'keep'] as const
const CREATION_BYTES = 64
/** `usedAt` advances in steps of at least this, so that a busy subscription's row is rarely written. */
const USE_RESOLUTION_MS = 60_000
/** The estimated memory of a subscription without its name, offsets and filter. */
export const SUBSCRIPTION_BYTES = 600

export interface SubscriptionView {
  readonly groupId: GroupId
  readonly topic: string
  readonly fields: Readonly<SubscriptionFields>
  /** `undefined` while the start is not fixed, and in a lite topic, where each client chooses its start. */
  startIn(queue: { readonly queue: QueueNumber; readonly queueId: number }): QueueOffset | undefined
  /** How far a group that never commits has pulled; 0 for any other. */
  readOffsetIn(queue: { readonly queue: QueueNumber; readonly queueId: number }): number
  /** Where a group without a position has yet to read: its start, or behind its recorded pulls. */
  unreadFrom(queue: { readonly queue: QueueNumber; readonly queueId: number }): number
}

export class TopicSubscription extends Row implements SubscriptionView {
  readonly groupId: GroupId
  readonly topic: string
  /** Changed only by `Subscriptions`. */
  readonly fields: Readonly<SubscriptionFields>

  constructor(groupId: GroupId, topic: string, fields: SubscriptionFields) {
    super()
    this.groupId = groupId
    this.topic = topic
    this.fields = fields
  }

  startIn(queue: { readonly queue: QueueNumber; readonly queueId: number }): QueueOffset | undefined {
    const { offsets } = this.fields
    if (offsets === undefined || isLiteQueue(queue)) return undefined
    return offsets[queue.queueId] ?? (0 as QueueOffset)
  }

  unreadFrom(queue: { readonly queue: QueueNumber; readonly queueId: number }): number {
    return Math.max(this.startIn(queue) ?? 0, this.readOffsetIn(queue))
  }

  readOffsetIn(queue: { readonly queue: QueueNumber; readonly queueId: number }): number {
    return isLiteQueue(queue) ? 0 : (this.fields.readOffsets[queue.queueId] ?? 0)
  }

  wasReset(queueId: number): boolean {
    return this.fields.resetQueueIds.includes(queueId)
  }

  get memoryBytes(): number {
    const { offsets = [], resetQueueIds, readOffsets, creations, filter } = this.fields
    return (
      SUBSCRIPTION_BYTES +
      this.topic.length +
      8 * (offsets.length + resetQueueIds.length + readOffsets.length) +
      CREATION_BYTES * Math.max(0, creations.length - 1) +
      2 * filter.expression.length
    )
  }

  override sizeHint(): number {
    const { offsets = [], resetQueueIds, readOffsets, creations, filter } = this.fields
    const listBytes =
      8 * (offsets.length + readOffsets.length) + 4 * resetQueueIds.length + 17 * creations.length
    return 85 + this.topic.length + listBytes + filter.expression.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_SUBSCRIPTION).uint32(this.groupId).text16(this.topic)
  }

  override writeValue(into: Writer): void {
    if (this.fields.creations.length === 0) LAYOUTS.first.write(into.uint8(ROW_VERSION), this.fields)
    else if (this.fields.progressedAt === 0)
      LAYOUTS.withCreations.write(into.uint8(SUBSCRIPTION_CREATIONS_VERSION), this.fields)
    else LAYOUTS.withProgress.write(into.uint8(SUBSCRIPTION_PROGRESS_VERSION), this.fields)
  }
}

/** One group's subscriptions. Derived. */
export class GroupSubscriptions {
  readonly byTopicId = new Map<TopicId, TopicSubscription>()
  readonly dormant = new Set<TopicSubscription>()
  memoryBytes = 0

  get size(): number {
    return this.byTopicId.size + this.dormant.size
  }

  all(): TopicSubscription[] {
    return [...this.byTopicId.values(), ...this.dormant]
  }
}

export interface GroupSubscriptionsView {
  readonly byTopicId: ReadonlyMap<TopicId, SubscriptionView>
  readonly dormant: ReadonlySet<SubscriptionView>
  readonly size: number
  all(): readonly SubscriptionView[]
}

/** The order of every iteration differs between members. */
export interface SubscriptionsView {
  readonly count: number
  find(groupId: GroupId, topic: string): SubscriptionView | undefined
  ofTopic(topic: string): Iterable<SubscriptionView>
  /** The topic names that have a subscription. */
  topics(): Iterable<string>
  /** For caches: equal values on one member mean that the topic has the same subscribers, with the same shared fields. */
  revisionOf(topic: string): number
}

type Subscribers = ReadonlyMap<GroupId, { readonly subscriptions: GroupSubscriptions }>

/** All subscriptions. It maintains their rows, and the index that each group has of its own. */
export class Subscriptions implements SubscriptionsView {
  readonly #rows: RowTracker
  readonly #groups: Subscribers
  readonly #byTopic = new Map<string, Map<GroupId, TopicSubscription>>()
  readonly #revisions = new Map<string, number>()
  #changes = 0
  #count = 0

  constructor(rows: RowTracker, groups: Subscribers) {
    this.#rows = rows
    this.#groups = groups
  }

  get count(): number {
    return this.#count
  }

  find(groupId: GroupId, topic: string): TopicSubscription | undefined {
    return this.#byTopic.get(topic)?.get(groupId)
  }

  ofTopic(topic: string): Iterable<TopicSubscription> {
    return this.#byTopic.get(topic)?.values() ?? []
  }

  topics(): Iterable<string> {
    return this.#byTopic.keys()
  }

  revisionOf(topic: string): number {
    return this.#revisions.get(topic) ?? 0
  }

  /** Adds a dormant subscription. */
  create(groupId: GroupId, topic: string, start: SubscriptionStart, createdAt: Millis): TopicSubscription {
    const never = 0 as Millis
    const fields = {
      topicId: 0,
      start,
      isDeclared: false,
      offsets: undefined,
      resetQueueIds: NONE,
      filter: NO_FILTER,
      createdAt,
      firstUsedAt: never,
      usedAt: never,
      progressedAt: 0,
      creations: NONE,
      isLasting: false,
      keep: DEFAULT_KEEP,
      readOffsets: NONE,
    }
    const subscription = new TopicSubscription(groupId, topic, fields)
    this.#add(subscription)
    this.#rows.touch(subscription)
    return subscription
  }

  update(subscription: TopicSubscription, changes: Partial<SubscriptionFields>): void {
    assert(!subscription.gone, 'a changed subscription exists')
    const own = this.#ofGroup(subscription)
    const moves = changes.topicId !== undefined
    own.memoryBytes -= subscription.memoryBytes
    if (moves) unlist(own, subscription)
    Object.assign(subscription.fields, changes)
    if (moves) enlist(own, subscription)
    if (SHARED_FIELDS.some((key) => key in changes)) this.#revise(subscription.topic)
    own.memoryBytes += subscription.memoryBytes
    this.#rows.touch(subscription)
  }

  markUsed(subscription: TopicSubscription | undefined, now: Millis): void {
    if (subscription === undefined) return
    const { firstUsedAt, usedAt } = subscription.fields
    if (usedAt === 0 || now - usedAt >= USE_RESOLUTION_MS)
      this.update(subscription, { firstUsedAt: firstUsedAt === 0 ? now : firstUsedAt, usedAt: now })
  }

  markReset(subscription: TopicSubscription | undefined, queueId: number): void {
    if (subscription === undefined || subscription.wasReset(queueId)) return
    this.update(subscription, { resetQueueIds: [...subscription.fields.resetQueueIds, queueId] })
  }

  /** Log time was set back to `now`. A start time that a user chose stays. */
  limitTimes(subscription: TopicSubscription, now: Millis): void {
    for (const key of ['createdAt', 'firstUsedAt', 'usedAt'] as const)
      if (subscription.fields[key] > now) this.update(subscription, { [key]: now })
    const { from, time } = subscription.fields.start
    if (from !== 'time' && time > now) this.update(subscription, { start: { from, time: now } })
  }

  remove(subscription: TopicSubscription): void {
    assert(
      this.find(subscription.groupId, subscription.topic) === subscription,
      'a removed subscription exists',
    )
    const own = this.#ofGroup(subscription)
    unlist(own, subscription)
    own.memoryBytes -= subscription.memoryBytes
    const ofTopic = this.#byTopic.get(subscription.topic)
    ofTopic?.delete(subscription.groupId)
    if (ofTopic?.size === 0) this.#byTopic.delete(subscription.topic)
    this.#count--
    this.#revise(subscription.topic)
    // The group may subscribe again before the deletion is written.
    this.#rows.expectKeysAgain()
    this.#rows.remove(subscription)
  }

  /** Loads a row. All groups must be loaded. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    const reader = new Reader(key, 2)
    const later = value[0] === SUBSCRIPTION_CREATIONS_VERSION ? LAYOUTS.withCreations : LAYOUTS.withProgress
    const fields = decoded(value[0] === ROW_VERSION ? LAYOUTS.first : later, value, 1)
    const subscription = new TopicSubscription(reader.uint32(), reader.text16(), fields)
    reader.end()
    if (!this.#groups.has(subscription.groupId))
      throw new BytesError('a subscription refers to a missing consumer group')
    if (this.find(subscription.groupId, subscription.topic) !== undefined)
      throw new BytesError('a subscription is stored twice')
    this.#add(subscription)
    this.#rows.restore(subscription, key, value)
  }

  #add(subscription: TopicSubscription): void {
    const { groupId, topic } = subscription
    assert(this.find(groupId, topic) === undefined, 'a group subscribes to a topic once')
    const own = this.#ofGroup(subscription)
    this.#byTopic.getOrInsertComputed(topic, () => new Map()).set(groupId, subscription)
    enlist(own, subscription)
    own.memoryBytes += subscription.memoryBytes
    this.#count++
    this.#revise(topic)
  }

  #revise(topic: string): void {
    if (this.#byTopic.has(topic)) this.#revisions.set(topic, ++this.#changes)
    else this.#revisions.delete(topic)
  }

  #ofGroup({ groupId }: TopicSubscription): GroupSubscriptions {
    return this.#groups.get(groupId)?.subscriptions ?? broken('a subscription has a group', { groupId })
  }
}

function enlist(own: GroupSubscriptions, subscription: TopicSubscription): void {
  if (subscription.fields.topicId === 0) own.dormant.add(subscription)
  else own.byTopicId.set(subscription.fields.topicId, subscription)
}

function unlist(own: GroupSubscriptions, subscription: TopicSubscription): void {
  if (subscription.fields.topicId === 0) own.dormant.delete(subscription)
  else own.byTopicId.delete(subscription.fields.topicId)
}
