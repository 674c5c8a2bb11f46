/** Creates and ends subscriptions, for every command that does so, and follows the deletion and creation of their topics. */
import { assert } from '../../../base/assert.ts'
import type { Millis } from '../../../base/brand.ts'
import { DELETED_TOPICS_PER_GROUP_MAX } from '../../../base/limits.ts'
import type { Group } from '../catalog/groups.ts'
import { type Topic, isRetryTopic } from '../catalog/topics.ts'
import { endUnread } from '../consume/balance.ts'
import { SUBSCRIPTIONS_LEVEL } from '../levels.ts'
import type { TopicId } from '../primitives.ts'
import { beforeNewReader } from '../retention/first-reader.ts'
import { isOwnRetryTopic } from '../retention/owner-group.ts'
import type { MachineState } from '../state.ts'
import type { SubscriptionStart } from './subscription-commands.ts'
import type { TopicSubscription } from './subscriptions.ts'

/**
 * Returns or creates the subscription of a group that is about to get a position in a topic. `undefined` for the group's own
 * retry topics, and below the level.
 */
export function ensureSubscription(
  state: MachineState,
  group: Group,
  topic: Topic,
  start?: SubscriptionStart,
): TopicSubscription | undefined {
  const known = group.subscriptions.byTopicId.get(topic.id)
  if (known !== undefined || state.level < SUBSCRIPTIONS_LEVEL || isOwnRetryTopic(group.name, topic.name))
    return known
  const { subscriptions } = state
  beforeNewReader(state, topic)
  const subscription =
    subscriptions.find(group.id, topic.name) ??
    subscriptions.create(group.id, topic.name, start ?? startOfGroup(group, topic.id), state.now)
  subscriptions.update(subscription, { topicId: topic.id })
  return subscription
}

/** The start that a group's own policy gives. */
export function startOfGroup({ start, createdAt, startTimes }: Group, topicId: TopicId): SubscriptionStart {
  if (start.from === 'time') return start
  return { from: start.from, time: Math.min(createdAt, startTimes.get(topicId) ?? createdAt) as Millis }
}

/** Call it before the group's positions in the topic are deleted. */
export function removeSubscription(state: MachineState, group: Group, topic: string): void {
  const subscription = state.subscriptions.find(group.id, topic)
  if (subscription === undefined) return
  leaveQueues(state, group, subscription)
  state.subscriptions.remove(subscription)
}

/**
 * Makes a subscription dormant, before its topic is deleted. It will start at the first message of a new topic of that name,
 * because everything there is newer than what the group has consumed. A JMS group may be unable to read such a topic.
 */
export function suspendSubscription(state: MachineState, group: Group, topic: Topic): void {
  const subscription = group.subscriptions.byTopicId.get(topic.id)
  if (subscription === undefined) return
  if (state.amqp.reserves(group.name) || isRetryTopic(topic.name))
    return removeSubscription(state, group, topic.name)
  const { dormant } = group.subscriptions
  if (dormant.size >= DELETED_TOPICS_PER_GROUP_MAX)
    state.subscriptions.remove([...dormant].reduce(lessRecent))
  leaveQueues(state, group, subscription)
  state.subscriptions.update(subscription, { topicId: 0, offsets: [] })
}

/** Attaches the dormant subscriptions to a topic that has just been created. */
export function resumeSubscriptions({ subscriptions, now }: MachineState, topic: Topic): void {
  for (const subscription of subscriptions.ofTopic(topic.name)) {
    const { topicId, start } = subscription.fields
    assert(topicId === 0, 'the subscriptions to a missing topic are dormant')
    const startsLater = start.from === 'time' && start.time > now
    subscriptions.update(subscription, { topicId: topic.id, offsets: startsLater ? undefined : [] })
  }
}

/** A group with a position skips its backlog when that position is deleted. */
function leaveQueues(state: MachineState, group: Group, { fields }: TopicSubscription): void {
  for (const queue of state.topics.byId.get(fields.topicId)?.queueList ?? []) {
    queue.unowned?.forget(state.rows, group.id)
    if (!group.consumers.has(queue.queue) && !group.pullOffsets.has(queue.queue))
      endUnread(state, group, queue, queue.nextOffset, 'skipped')
  }
}

function lessRecent(one: TopicSubscription, other: TopicSubscription): TopicSubscription {
  const timeOf = ({ fields }: TopicSubscription): number => Math.max(fields.createdAt, fields.usedAt)
  if (timeOf(one) !== timeOf(other)) return timeOf(one) < timeOf(other) ? one : other
  return one.topic < other.topic ? one : other
}

/** Violated invariants, as sentences. */
export function subscriptionFaults(state: MachineState, group: Group): string[] {
  if (state.level < SUBSCRIPTIONS_LEVEL) return []
  const faults: string[] = []
  const { byTopicId, dormant } = group.subscriptions
  for (const queue of [...group.consumers.keys(), ...group.pullOffsets.keys()]) {
    const topic = state.topics.byId.get(state.topics.queues.get(queue)?.topicId ?? 0)
    if (topic !== undefined && !byTopicId.has(topic.id) && !isOwnRetryTopic(group.name, topic.name))
      faults.push('a position belongs to a subscription')
  }
  for (const [id, subscription] of byTopicId) {
    const topic = state.topics.byId.get(id)
    if (topic?.name !== subscription.topic) faults.push('a subscription names its topic')
    if (topic?.queueList.some((queue) => (subscription.startIn(queue) ?? 0) > queue.nextOffset))
      faults.push('a subscription does not start past the end')
  }
  for (const { topic } of state.bulk === undefined ? dormant : [])
    if (state.topics.named(topic) !== undefined) faults.push('a dormant subscription has no topic')
  return faults
}
