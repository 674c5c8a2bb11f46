/** Finds the topics whose messages outlast the retention of the log, and the consumer groups that they wait for. Pure. */
import { largestOf } from '../../base/access/fair-share.ts'
import { queueGroupName } from '../../base/amqp/names.ts'
import { DESTINATION_KINDS } from '../../base/attributes/topic.ts'
import { WILDCARD_FEED } from '../machine/amqp/amqp-rows.ts'
import { isDeadLetterTopic } from '../machine/catalog/topics.ts'
import type { TopicId } from '../machine/commands.ts'
import { KEPT_MESSAGES_LEVEL } from '../machine/levels.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { ownerGroupOf } from '../machine/retention/needed-messages.ts'
import type { GroupView, QueueView, TopicView } from '../machine/view.ts'

/** Whether the policy lets a user read a topic from no address at all. */
export type IsBarred = (user: string, topic: string) => boolean

/** Why a topic keeps messages. */
export interface Keepers {
  readonly topic: TopicView
  /** The topic whose share of the budget pays. For dead letters and retries it is a topic that their group reads. */
  readonly payer: TopicId
  /** 0 unless the topic's retention is longer than that of the log. */
  readonly longerMs: number
  /** An empty list waits for a first group. `undefined` if only the time keeps messages. */
  readonly groups: readonly GroupView[] | undefined
}

/** Only the topics that keep messages. Visits every topic and subscription, and every group if a topic waits for one. */
export function keepersByTopic(
  view: MachineView,
  logRetentionMs: number,
  isBarred: IsBarred,
): ReadonlyMap<TopicId, Keepers> {
  const found = new Map<TopicId, Keepers>()
  if (view.level < KEPT_MESSAGES_LEVEL) return found
  const topics = [...view.topics()]
  const isDurable = ({ id }: GroupView): boolean => view.amqp.byGroup.get(id)?.fields.keepsUnconsumed === true
  const mayWait = view.amqp.subscriptions.size > 0 || topics.some((topic) => topic.keepUnconsumed)
  const readers = new Map<TopicId, GroupView[]>()
  const payers = new Map<string | undefined, TopicId>()
  for (const group of mayWait ? view.groups() : []) {
    for (const id of topicsReadBy(view, group)) {
      if (isBarredWildcard(view, group, id, isBarred)) continue
      if (readers.get(id)?.push(group) === undefined) readers.set(id, [group])
      const isKept = isDurable(group) || view.topicById(id)?.keepUnconsumed === true
      if (isKept && !payers.has(group.name)) payers.set(group.name, id)
    }
  }
  for (const topic of topics) {
    const source = payers.get(ownerGroupOf(topic.name))
    const all = readers.get(topic.id) ?? []
    const durable = all.some(isDurable) ? all.filter(isDurable) : undefined
    const implied = source === undefined ? durable : all
    // A retention time that the operator has set ends the keeping that only clients have asked for.
    const unlessTimed = topic.retentionMs === 0 ? implied : undefined
    const groups =
      topic.keepUnconsumed && !hasOnlyOtherReaders(view, topic, all, isBarred) ? all : unlessTimed
    const longerMs = topic.retentionMs > logRetentionMs ? topic.retentionMs : 0
    if (groups !== undefined || longerMs > 0)
      found.set(topic.id, { topic, payer: source ?? topic.id, longerMs, groups })
  }
  return found
}

/** The first offset that a group has yet to receive. A dead letter needs only one reader. */
export function undeliveredFrom(view: MachineView, { topic, groups }: Keepers, queue: QueueView): number {
  if (groups === undefined) return queue.nextOffset
  const pick = isDeadLetterTopic(topic.name) && !topic.keepUnconsumed ? Math.max : Math.min
  // A group reads all queues of a topic, but only the lite topics in which it has a position.
  const unread = view.liteTopicOf(queue.queue) === undefined ? queue.minOffset : undefined
  let from: number | undefined
  for (const group of groups) {
    const cursor = group.isPulled(topic.id) ? undefined : view.consumer(group.id, queue.queue)?.cursor
    const offset = cursor ?? view.pullOffset(group.id, queue.queue)?.offset ?? unread
    if (offset !== undefined) from = pick(from ?? offset, offset)
  }
  return Math.min(queue.nextOffset, Math.max(queue.minOffset, from ?? 0))
}

/** The group with the most undelivered messages, if any has one. */
export function slowestGroup(view: MachineView, keepers: Keepers): GroupView | undefined {
  const queues = keepers.topic.queues.flatMap((queue) => view.queue(queue) ?? [])
  return largestOf(keepers.groups ?? [], (group) => {
    const alone = { ...keepers, groups: [group] }
    return queues.reduce((sum, queue) => sum + queue.nextOffset - undeliveredFrom(view, alone, queue), 0)
  })
}

/** The group of a wildcard joins every matching topic, but never consumes one that its user may not read. */
function isBarredWildcard(view: MachineView, group: GroupView, id: TopicId, isBarred: IsBarred): boolean {
  const subscription = view.amqp.byGroup.get(group.id)
  if (subscription?.wildcard === undefined) return false
  const name = view.topicById(id)?.name ?? ''
  return ownerGroupOf(name) === undefined && isBarred(subscription.fields.user, name)
}

/** Wildcards and other protocols do not decide a destination's kind, but show that no queue consumer need ever come. */
function hasOnlyOtherReaders(
  view: MachineView,
  { name, destination }: TopicView,
  groups: readonly GroupView[],
  isBarred: IsBarred,
): boolean {
  if (destination !== DESTINATION_KINDS.undecided) return false
  if (groups.some((group) => group.name !== queueGroupName(name))) return true
  for (const { wildcard, connection } of view.amqp.byFeed.get(WILDCARD_FEED) ?? [])
    if (wildcard?.matches(name) === true && !isBarred(connection.fields.user, name)) return true
  return false
}

/** A classic group counts from its first stored offset, because a broadcasting one never stores any. */
function topicsReadBy(view: MachineView, group: GroupView): ReadonlySet<TopicId> {
  const ids = new Set(group.topics.filter((id) => !group.isPulled(id)))
  for (const queue of view.pullQueues(group.id)) ids.add(view.queue(queue)?.topicId ?? 0)
  return ids
}
