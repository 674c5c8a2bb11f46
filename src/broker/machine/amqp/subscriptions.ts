/** Durable and shared subscriptions (Jakarta Messaging 3.1, section 8.3). */
import { isTopicQueue } from '../../../base/amqp/address.ts'
import { assert } from '../../../base/assert.ts'
import { subscriptionGroupName } from '../../../base/amqp/names.ts'
import { TOPICS_MAX } from '../../../base/limits.ts'
import { deleteGroup } from '../catalog/catalog-commands.ts'
import type { Topic } from '../catalog/topics.ts'
import { JMS_LINK_SELECTORS_LEVEL, KEPT_MESSAGES_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import { followTopic, matchingTopics } from './addresses.ts'
import { type Connection, Subscription, SUBSCRIPTIONS } from './amqp-rows.ts'
import { keepOrigin, originRefusal } from './dead-letter-origins.ts'
import { readingGroup } from './jms-groups.ts'
import { type Refused, refusedAs, type Source, type SubscriptionKey } from './operations.ts'
import { tableRefusal } from './table-limits.ts'

export const BEING_CHANGED = refusedAs(
  'unavailable',
  'a topic or a consumer group is being deleted or reset; try again',
)

/** The subscription for a new link. An inactive one with another topic, selector or `noLocal` is replaced. A wildcard has no `topic`. */
export function subscribe(
  state: MachineState,
  connection: Connection,
  linkSource: Source,
  key: SubscriptionKey,
  topic: Topic | undefined,
): Subscription | Refused {
  // In the queue of a topic, a selector belongs to its link.
  const source =
    state.level >= JMS_LINK_SELECTORS_LEVEL && isTopicQueue(key)
      ? { ...linkSource, selector: '' }
      : linkSource
  const known = findSubscription(state, connection, key)
  if (known === undefined)
    return (
      limitRefusal(state, connection) ??
      originRefusal(state, connection, key) ??
      create(state, connection, source, key, topic)
    )
  if (!(known instanceof Subscription)) return known
  const { isShared, selector, noLocal } = known.fields.source
  if (isShared !== source.isShared)
    return refusedAs('notAllowed', `subscription ${key.name} exists and is ${isShared ? '' : 'not '}shared`)
  const isSameTopic =
    topic === undefined ? known.fields.source.address === source.address : known.fields.topicId === topic.id
  const isSame = isSameTopic && selector === source.selector && noLocal === source.noLocal
  if (known.isActive && !isShared)
    return refusedAs('inUse', `subscription ${key.name} has an active consumer`)
  if (known.isActive && !isSame)
    return refusedAs('inUse', `subscription ${key.name} is active with another topic or selector`)
  if (isSame && !known.isAbandoned && readsItsTopic(state, known)) return known
  if (!isDeletable(state, known)) return BEING_CHANGED
  endSubscription(state, known)
  return create(state, connection, source, key, topic)
}

/** Finds a subscription by its name. Returns a refusal if the subscription belongs to another user. */
export function findSubscription(
  { amqp, groups }: MachineState,
  { fields: { containerId, user } }: Connection,
  key: SubscriptionKey,
): Subscription | Refused | undefined {
  const found = amqp.byGroup.get(groups.named(subscriptionGroupName(key, containerId))?.id ?? 0)
  const owner = found?.fields.user ?? ''
  if (user === '' || owner === '' || user === owner) return found
  return refusedAs('otherUser', `subscription ${key.name} belongs to another user`)
}

/**
 * Whether the subscription can be deleted now. Its consumer group and retry topic are deleted with it, and a running bulk
 * operation may need either until its last step.
 */
export function isDeletable({ bulk, groups }: MachineState, { fields }: Subscription): boolean {
  if (bulk === undefined) return true
  const { command } = bulk
  if (command.type === 'deleteTopic') return false
  if (command.type === 'resetOffsets') return command.groupId !== fields.groupId
  return groups.named(command.type === 'deleteGroup' ? command.name : command.group)?.id !== fields.groupId
}

/** Deletes a subscription with its links and its consumer group. The dead letters stay. */
export function endSubscription(state: MachineState, subscription: Subscription): void {
  assert(isDeletable(state, subscription), 'no bulk operation needs the group of a deleted subscription')
  state.amqp.removeSubscription(subscription)
  keepOrigin(state, subscription)
  const group = state.groups.byId.get(subscription.fields.groupId)
  if (group !== undefined) deleteGroup(state, { type: 'deleteGroup', name: group.name })
}

export function readsItsTopic(
  { groups }: MachineState,
  { fields }: { readonly fields: { readonly groupId: number; readonly topicId: number } },
): boolean {
  if (fields.topicId === 0) return groups.byId.has(fields.groupId)
  return groups.byId.get(fields.groupId)?.topics.includes(fields.topicId) === true
}

function limitRefusal(state: MachineState, { fields }: Connection): Refused | undefined {
  const { topics } = state
  const refusal = tableRefusal(state, 'subscriptions', fields)
  if (refusal !== undefined) return refusal
  // Each subscription can leave a dead letter topic behind.
  return topics.byId.size >= TOPICS_MAX ? refusedAs('limit', 'there are too many topics') : undefined
}

function create(
  state: MachineState,
  connection: Connection,
  source: Source,
  key: SubscriptionKey,
  topic: Topic | undefined,
): Subscription | Refused {
  const { containerId, user } = connection.fields
  const groupId = readingGroup(state, subscriptionGroupName(key, containerId), 'latest', topic)
  if (typeof groupId !== 'number') return groupId
  assert(!state.amqp.byGroup.has(groupId), 'a consumer group backs one subscription')
  const subscription = new Subscription(SUBSCRIPTIONS, state.amqp.takeId(), {
    containerId: key.isGlobal ? '' : containerId,
    source,
    user,
    topicId: topic?.id ?? 0,
    groupId,
    createdAt: state.now,
    keepsUnconsumed: key.isDurable && state.level >= KEPT_MESSAGES_LEVEL,
  })
  state.amqp.addSubscription(subscription)
  state.rows.touch(subscription)
  for (const match of matchingTopics(state, subscription.wildcard)) followTopic(state, subscription, match)
  return subscription
}
