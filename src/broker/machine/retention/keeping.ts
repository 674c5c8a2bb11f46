/** The rule that says for whom a topic keeps its unconsumed messages. The leader plans with it, and `apply` enforces it. */
import { queueGroupName } from '../../../base/amqp/names.ts'
import { DESTINATION_KINDS } from '../../../base/attributes/topic.ts'
import { appendTo } from '../../../base/collections.ts'
import { WILDCARD_FEED } from '../amqp/amqp-rows.ts'
import { isDeadLetterTopic } from '../catalog/topics.ts'
import { KEPT_MESSAGES_LEVEL } from '../levels.ts'
import type { GroupId, QueueNumber, TopicId } from '../primitives.ts'
import type { MachineState } from '../state.ts'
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
  /** Whether the topic keeps messages for every group, including a new one. False if only durable subscriptions keep them. */
  readonly isForAll: boolean
}

/** The part of `MachineView` that the rule reads. */
export interface KeepingView {
  readonly level: number
  readonly amqp: {
    readonly byGroup: ReadonlyMap<GroupId, KeepingSubscription>
    readonly byFeed: ReadonlyMap<number, Iterable<WildcardLink>>
  }
  groups(): Iterable<GroupView>
  group(name: string): GroupView | undefined
  forwards(): Iterable<ForwardView>
  topicById(id: TopicId): TopicView | undefined
  queue(queue: QueueNumber): QueueView | undefined
  liteTopicOf(queue: QueueNumber): object | undefined
  consumer(groupId: GroupId, queue: QueueNumber): Pick<ConsumerView, 'cursor'> | undefined
  pullOffset(groupId: GroupId, queue: QueueNumber): PullOffsetView | undefined
  pullQueues(groupId: GroupId): Iterable<QueueNumber>
}

interface KeepingSubscription {
  readonly wildcard: object | undefined
  readonly fields: { readonly user: string; readonly keepsUnconsumed?: boolean }
}

interface WildcardLink {
  readonly wildcard: { matches(topic: string): boolean } | undefined
  readonly connection: { readonly fields: { readonly user: string } }
}

/** Valid until the state changes. The first question that needs the readers of a topic visits every group. */
export class Keeping {
  readonly #view: KeepingView
  readonly #isBarred: IsBarred
  readonly #found = new Map<TopicId, KeepingReaders | undefined>()
  readonly #hasDurable: boolean
  #readers: Map<TopicId, GroupView[]> | undefined

  constructor(view: KeepingView, isBarred: IsBarred) {
    this.#view = view
    this.#isBarred = isBarred
    this.#hasDurable = view.amqp.byGroup.size > 0
  }

  /** `undefined` unless the topic keeps unconsumed messages. */
  of(topic: TopicView): KeepingReaders | undefined {
    if (!this.#found.has(topic.id)) this.#found.set(topic.id, this.#find(topic))
    return this.#found.get(topic.id)
  }

  /** All groups that read a topic and may do so. */
  groupsOf({ id }: TopicView): readonly GroupView[] {
    if (this.#readers === undefined) {
      this.#readers = new Map()
      for (const group of this.#view.groups())
        for (const read of topicsReadBy(this.#view, group)) appendTo(this.#readers, read, group)
    }
    return (this.#readers.get(id) ?? []).filter((group) => !this.#isBarredWildcard(group, id))
  }

  /** A retention time that the operator has set ends the keeping that only clients have asked for. */
  #find(topic: TopicView): KeepingReaders | undefined {
    if (this.#view.level < KEPT_MESSAGES_LEVEL) return undefined
    const source = this.#sourceOf(topic)
    if (!topic.keepUnconsumed && source === undefined && !this.#hasDurable) return undefined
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
    for (const id of topicsReadBy(this.#view, group)) {
      const isKept = this.#isDurable(group) || this.#view.topicById(id)?.keepUnconsumed === true
      if (isKept && !this.#isBarredWildcard(group, id)) return id
    }
    return undefined
  }

  #isDurable({ id }: GroupView): boolean {
    return this.#view.amqp.byGroup.get(id)?.fields.keepsUnconsumed === true
  }

  /** The group of a wildcard joins every matching topic, but never consumes one that its user may not read. */
  #isBarredWildcard(group: GroupView, id: TopicId): boolean {
    const subscription = this.#view.amqp.byGroup.get(group.id)
    if (subscription?.wildcard === undefined) return false
    const name = this.#view.topicById(id)?.name ?? ''
    return ownerGroupOf(name) === undefined && this.#isBarred(subscription.fields.user, name)
  }

  /** Wildcards, forwards and other protocols do not decide a destination's kind, but show that no queue consumer need come. */
  #hasOnlyOtherReaders({ topic: { name, destination }, groups, forwards }: KeepingReaders): boolean {
    if (destination !== DESTINATION_KINDS.undecided) return false
    if (forwards.length > 0 || groups.some((group) => group.name !== queueGroupName(name))) return true
    for (const { wildcard, connection } of this.#view.amqp.byFeed.get(WILDCARD_FEED) ?? [])
      if (wildcard?.matches(name) === true && !this.#isBarred(connection.fields.user, name)) return true
    return false
  }
}

/** The first offset from `keptFrom` on that a reader has yet to receive. A dead letter needs only one reader. */
export function undeliveredFrom(
  view: KeepingView,
  readers: Pick<KeepingReaders, 'topic' | 'groups' | 'forwards'>,
  queue: QueueView,
): number {
  const { name, keepUnconsumed } = readers.topic
  const pick = isDeadLetterTopic(name) && !keepUnconsumed ? Math.max : Math.min
  let from: number | undefined
  for (const offset of positionsOf(view, readers, queue)) from = pick(from ?? offset, offset)
  return Math.min(queue.nextOffset, Math.max(queue.keptFrom, from ?? 0))
}

/** A group reads all queues of a topic, but only the lite topics in which it has a position. */
export function* positionsOf(
  view: KeepingView,
  { topic, groups, forwards }: Pick<KeepingReaders, 'topic' | 'groups' | 'forwards'>,
  { queue }: QueueView,
): Generator<number> {
  const isLite = view.liteTopicOf(queue) !== undefined
  for (const group of groups) {
    const cursor = group.isPulled(topic.id) ? undefined : view.consumer(group.id, queue)?.cursor
    const stored = view.pullOffset(group.id, queue)?.offset
    if (cursor !== undefined || stored !== undefined || !isLite) yield Math.max(cursor ?? 0, stored ?? 0)
  }
  if (!isLite) for (const forward of forwards) yield forward.place(queue)
}

/** The state as `Keeping` reads it. */
export function keepingViewOf({ level, amqp, groups, topics, lite, forwards }: MachineState): KeepingView {
  return {
    level,
    amqp,
    groups: () => groups.byId.values(),
    group: (name) => groups.named(name),
    forwards: () => forwards.all,
    topicById: (id) => topics.byId.get(id),
    queue: (queue) => topics.queues.get(queue),
    liteTopicOf: (queue) => lite.byQueue.get(queue),
    consumer: (groupId, queue) => groups.consumer(groupId, queue),
    pullOffset: (groupId, queue) => groups.byId.get(groupId)?.pullOffsets.get(queue),
    pullQueues: (groupId) => groups.byId.get(groupId)?.pullOffsets.keys() ?? [],
  }
}

/** A classic group counts from its first stored offset, because a broadcasting one never stores any. */
function topicsReadBy(view: KeepingView, group: GroupView): ReadonlySet<TopicId> {
  const ids = new Set(group.topics.filter((id) => !group.isPulled(id)))
  for (const queue of view.pullQueues(group.id)) ids.add(view.queue(queue)?.topicId ?? 0)
  return ids
}
