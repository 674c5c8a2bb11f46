/**
 * The rule of keeping: a message stays until every subscription and forward that is owed it has ended it. The leader plans
 * with this rule, and `apply` enforces it.
 *
 * Which messages a topic must keep is replicated state (`release-mark.ts`), and `apply` checks every deletion against
 * it. If only the leader derived that state, other commands would not know of it, and the kept amount could grow
 * without a send.
 */
import { queueGroupName } from '../../../base/amqp/names.ts'
import { DESTINATION_KINDS } from '../../../base/attributes/topic.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import { WILDCARD_FEED } from '../amqp/amqp-rows.ts'
import { isRetryTopic } from '../catalog/topics.ts'
import { heldOffsets } from '../consume/claims/held-messages.ts'
import { LEGACY_RETENTION } from './legacy.ts'
import type { GroupId, QueueNumber, TopicId } from '../primitives.ts'
import type { MachineState } from '../state.ts'
import type { LegacyReadersView } from '../subscription/legacy-readers.ts'
import type { SubscriptionsView } from '../subscription/subscriptions.ts'
import type { ConsumerView, ForwardView, GroupView, PullOffsetView, QueueView, TopicView } from '../view.ts'
import { ownerGroupOf } from './owner-group.ts'

/** Whether the policy lets a user read a topic from no address at all. */
export type IsBarred = (user: string, topic: string) => boolean

/** The readers for which a topic keeps its messages. Without any, it keeps all of them for the first one. */
export interface KeepingReaders {
  readonly topic: TopicView
  /** The topic whose share of the budget pays. For dead letters and retries it is a topic that their group reads. */
  readonly payer: TopicId
  readonly groups: readonly GroupView[]
  readonly forwards: readonly ForwardView[]
  /** Whether the topic keeps messages for every group, including a new one. False if only the durable subscriptions of an older level do. */
  readonly isForAll: boolean
}

export type TopicReaders = Omit<KeepingReaders, 'payer'>

/** The part of `MachineView` that the rule reads. */
export interface KeepingView extends LegacyReadersView {
  readonly level: number
  readonly amqp: {
    readonly byGroup: ReadonlyMap<GroupId, KeepingSubscription>
    readonly byFeed: ReadonlyMap<number, Iterable<WildcardLink>>
  }
  readonly subscriptions: SubscriptionsView
  groupById(id: GroupId): GroupView | undefined
  group(name: string): GroupView | undefined
  forwards(): Iterable<ForwardView>
  topicById(id: TopicId): TopicView | undefined
  queue(queue: QueueNumber): QueueView | undefined
  liteTopicOf(queue: QueueNumber): object | undefined
  consumer(groupId: GroupId, queue: QueueNumber): ConsumerView | undefined
  pullOffset(groupId: GroupId, queue: QueueNumber): PullOffsetView | undefined
  heldOffsets(groupId: GroupId, queue: QueueNumber): Iterable<QueueOffset>
  redriven(queue: QueueNumber): ReadonlySet<number>
}

interface KeepingSubscription {
  readonly wildcard: object | undefined
  readonly fields: { readonly user: string; readonly keepsUnconsumed?: boolean }
}

interface WildcardLink {
  readonly wildcard: { matches(topic: string): boolean } | undefined
  readonly connection: { readonly fields: { readonly user: string } }
}

interface Readers {
  groupsOf(topic: TopicView): readonly GroupView[]
  topicsOf(group: GroupView): Iterable<TopicId>
  /** False for a subscription without a position, such as a declared one or one from a deleted topic of the same name. */
  hasRead(group: GroupView, topic: TopicView): boolean
}

/** Valid until the state changes. */
export class Keeping {
  readonly #view: KeepingView
  readonly #isBarred: IsBarred
  readonly #found = new Map<TopicId, KeepingReaders | undefined>()
  readonly #keepsForDurable: boolean
  readonly #readers: Readers

  constructor(view: KeepingView, isBarred: IsBarred) {
    this.#view = view
    this.#isBarred = isBarred
    this.#readers = LEGACY_RETENTION[view.level]?.readers?.(view) ?? subscribers(view)
    this.#keepsForDurable =
      LEGACY_RETENTION[view.level]?.keepsForDurable === true && view.amqp.byGroup.size > 0
  }

  /** `undefined` unless the topic keeps unconsumed messages. */
  of(topic: TopicView): KeepingReaders | undefined {
    if (!this.#found.has(topic.id)) this.#found.set(topic.id, this.#find(topic))
    return this.#found.get(topic.id)
  }

  /** All groups that read a topic and may do so, except those whose subscription is set to keep nothing. */
  groupsOf(topic: TopicView): readonly GroupView[] {
    return this.#readers.groupsOf(topic).filter((group) => !this.#isBarredWildcard(group, topic.id))
  }

  /** A retention time that the operator has set on a dead letter or retry topic ends its keeping. */
  #find(topic: TopicView): KeepingReaders | undefined {
    if (LEGACY_RETENTION[this.#view.level]?.omitsKeeping) return undefined
    const source = this.#sourceOf(topic)
    if (!topic.keepUnconsumed && source === undefined && !this.#keepsForDurable) return undefined
    const payer = source ?? topic.id
    const groups = this.groupsOf(topic)
    const forwards = [...this.#view.forwards()].filter(({ from }) => from === topic.id)
    const all = { topic, payer, groups, forwards, isForAll: true }
    if (topic.keepUnconsumed && !this.#hasOnlyOtherReaders(all)) return all
    if (topic.retentionMs > 0) return undefined
    if (source !== undefined) return all
    const durable = groups.filter((group) => this.#isDurable(group))
    return durable.length === 0 ? undefined : { topic, payer, groups: durable, forwards: [], isForAll: false }
  }

  /** For a group's dead letters and retries: a topic that keeps its messages for that group. */
  #sourceOf({ name }: TopicView): TopicId | undefined {
    const owner = ownerGroupOf(name)
    const group = owner === undefined ? undefined : this.#view.group(owner)
    if (group === undefined) return undefined
    for (const id of this.#readers.topicsOf(group)) {
      const isKept = this.#isDurable(group) || this.#view.topicById(id)?.keepUnconsumed === true
      if (isKept && !this.#isBarredWildcard(group, id)) return id
    }
    return undefined
  }

  #isDurable({ id }: GroupView): boolean {
    return this.#keepsForDurable && this.#view.amqp.byGroup.get(id)?.fields.keepsUnconsumed === true
  }

  /** The group of a wildcard joins every matching topic, but never consumes one that its user may not read. */
  #isBarredWildcard(group: GroupView, id: TopicId): boolean {
    const subscription = this.#view.amqp.byGroup.get(group.id)
    if (subscription?.wildcard === undefined) return false
    const name = this.#view.topicById(id)?.name ?? ''
    return ownerGroupOf(name) === undefined && this.#isBarred(subscription.fields.user, name)
  }

  /** Wildcards, forwards and other protocols do not decide a destination's kind, but show that no queue consumer need come. */
  #hasOnlyOtherReaders({ topic, groups, forwards }: KeepingReaders): boolean {
    const { name, destination } = topic
    if (destination !== DESTINATION_KINDS.undecided) return false
    if (
      forwards.length > 0 ||
      groups.some((group) => group.name !== queueGroupName(name) && this.#readers.hasRead(group, topic))
    )
      return true
    for (const { wildcard, connection } of this.#view.amqp.byFeed.get(WILDCARD_FEED) ?? [])
      if (wildcard?.matches(name) === true && !this.#isBarred(connection.fields.user, name)) return true
    return false
  }
}

function subscribers(view: KeepingView): Readers {
  return {
    groupsOf: ({ name }) => {
      const owner = isRetryTopic(name) ? view.group(ownerGroupOf(name) ?? '') : undefined
      const subscribed = Array.from(view.subscriptions.ofTopic(name), ({ groupId, fields }) =>
        fields.keep.keeps ? view.groupById(groupId) : undefined,
      )
      return [owner, ...subscribed].filter((group) => group !== undefined)
    },
    *topicsOf({ subscriptions }) {
      for (const [id, { fields }] of subscriptions.byTopicId) if (fields.keep.keeps) yield id
    },
    hasRead: (group, { id, queues }) =>
      (group.topics.includes(id) && !group.isPulled(id)) ||
      queues.some((queue) => view.pullOffset(group.id, queue) !== undefined),
  }
}

/** The first offset that a topic may still keep for every reader. */
export function firstKept({ keptFrom, unowned }: QueueView): QueueOffset {
  return unowned !== undefined && unowned.start < keptFrom ? unowned.start : keptFrom
}

/**
 * The first offset that a group has yet to receive; `undefined` in a lite topic in which the group has no position. A wildcard
 * group is owed all of such a lite topic until it gets its position.
 */
export function positionOf(view: KeepingView, group: GroupView, source: QueueView): number | undefined {
  const { queue, topicId } = source
  const cursor = group.isPulled(topicId) ? undefined : view.consumer(group.id, queue)?.cursor
  const stored = view.pullOffset(group.id, queue)?.offset
  if (cursor !== undefined || stored !== undefined) return Math.max(cursor ?? 0, stored ?? 0)
  if (view.liteTopicOf(queue) !== undefined) return group.isWildcard ? 0 : undefined
  return group.subscriptions.byTopicId.get(topicId)?.unreadFrom(source) ?? 0
}

/** The state as `Keeping` reads it. */
export function keepingViewOf({
  level,
  amqp,
  groups,
  topics,
  lite,
  forwards,
  subscriptions,
  redriven,
}: MachineState): KeepingView {
  return {
    level,
    amqp,
    subscriptions,
    groupById: (id) => groups.byId.get(id),
    groups: () => groups.byId.values(),
    group: (name) => groups.named(name),
    forwards: () => forwards.all,
    topicById: (id) => topics.byId.get(id),
    queue: (queue) => topics.queues.get(queue),
    liteTopicOf: (queue) => lite.byQueue.get(queue),
    consumer: (groupId, queue) => groups.consumer(groupId, queue)?.view(),
    pullOffset: (groupId, queue) => groups.byId.get(groupId)?.pullOffsets.get(queue),
    heldOffsets: (groupId, queue) => heldOffsets(groups.consumer(groupId, queue)),
    redriven: (queue) => redriven.of(queue),
    pullQueues: (groupId) => groups.byId.get(groupId)?.pullOffsets.keys() ?? [],
  }
}
