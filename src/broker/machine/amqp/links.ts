/** Attaches and detaches the links on which clients receive. */
import { assert } from '../../../base/assert.ts'
import {
  CONSUMERS_PER_CONNECTION_MAX,
  NAME_BYTES_MAX,
  SELECTOR_BYTES_MAX,
} from '../../../base/amqp/amqp-limits.ts'
import { isTemporaryAddress, queueGroupName, topicOfAddress } from '../../../base/amqp/names.ts'
import { utf8 } from '../../../base/bytes.ts'
import { isRetryTopic, MESSAGE_TYPE_LITE } from '../catalog/topics.ts'
import { noteReceiver } from '../catalog/destinations.ts'
import type { MachineState } from '../state.ts'
import { isWildcardSource, matchingQueues } from './addresses.ts'
import { type Connection, Link, type LinkFields, Subscription } from './amqp-rows.ts'
import { collectExisting } from './common-dead-letters.ts'
import { readingGroup } from './jms-groups.ts'
import {
  type Detach,
  DONE,
  type Refused,
  refusedAs,
  type Result,
  type Source,
  type SubscriptionKey,
} from './operations.ts'
import { BEING_CHANGED, endSubscription, findSubscription, isDeletable, subscribe } from './subscriptions.ts'
import { tableRefusal } from './table-limits.ts'
import { NO_TEMPORARY, trimTemporary } from './temporaries.ts'

type Target = Partial<Omit<LinkFields, 'connection' | 'source'>>

export function attach(state: MachineState, connection: Connection, source: Source): Result {
  const target =
    sourceRefusal(source) ??
    limitRefusal(state, connection) ??
    (isTemporaryAddress(source.address) ? temporaryTarget : topicTarget)(state, connection, source)
  return 'refusal' in target ? target : addLink(state, connection, source, target)
}

export function lookup(state: MachineState, connection: Connection, key: SubscriptionKey): Result {
  const found = limitRefusal(state, connection) ?? findSubscription(state, connection, key)
  if (found === undefined) return refusedAs('notFound', 'the subscription does not exist')
  if (!(found instanceof Subscription)) return found
  return addLink(state, connection, found.fields.source, { ...targetOf(found), isLookup: true })
}

export function detach(state: MachineState, connection: Connection, operation: Detach): Result {
  const link = state.amqp.links.get(operation.link)
  if (link?.connection !== connection) return DONE
  const subscription = state.amqp.subscriptions.get(link.fields.subscription)
  endLink(state, link)
  if (!operation.unsubscribes || subscription?.isDurable !== true) return DONE
  if (subscription.isActive) return refusedAs('inUse', 'the subscription has an active consumer')
  if (!isDeletable(state, subscription)) return BEING_CHANGED
  endSubscription(state, subscription)
  return DONE
}

export function endLink(state: MachineState, link: Link): void {
  const { amqp } = state
  amqp.removeLink(link)
  const temporary = amqp.temporaries.get(link.fields.temporary)
  if (temporary !== undefined) trimTemporary(state, temporary)
  const subscription = amqp.subscriptions.get(link.fields.subscription)
  if (subscription?.isAbandoned === true && isDeletable(state, subscription))
    endSubscription(state, subscription)
}

function sourceRefusal({ address, mode, subscription, selector }: Source): Refused | undefined {
  if ((mode === 'subscription') !== (subscription !== undefined))
    return refusedAs('invalid', 'only a subscription has a name, and it must have one')
  if ([address, subscription?.name ?? ''].some((name) => utf8(name).length > NAME_BYTES_MAX))
    return refusedAs('invalid', `an address or a subscription name has at most ${NAME_BYTES_MAX} bytes`)
  if (utf8(selector).length > SELECTOR_BYTES_MAX)
    return refusedAs('invalid', `a selector has at most ${SELECTOR_BYTES_MAX} bytes`)
  return undefined
}

function limitRefusal(state: MachineState, { links, fields }: Connection): Refused | undefined {
  if (links.size >= CONSUMERS_PER_CONNECTION_MAX)
    return refusedAs('limit', `a connection has at most ${CONSUMERS_PER_CONNECTION_MAX} links`)
  return tableRefusal(state, 'links', fields)
}

function temporaryTarget({ amqp }: MachineState, connection: Connection, source: Source): Target | Refused {
  const temporary = amqp.byAddress.get(source.address)
  if (temporary === undefined) return NO_TEMPORARY
  if (temporary.connection !== connection)
    return refusedAs('notAllowed', 'only the connection that created a temporary destination can read it')
  if (source.mode === 'subscription')
    return refusedAs('notAllowed', 'a temporary destination has no durable or shared subscriptions')
  const { kind } = temporary.fields
  if ((kind === 'topic') !== (source.mode === 'topic'))
    return refusedAs('invalid', `the destination is a temporary ${kind}`)
  return { temporary: temporary.id }
}

function topicTarget(state: MachineState, connection: Connection, source: Source): Target | Refused {
  const topic = state.topics.named(topicOfAddress(source.address))
  if (topic === undefined && !isWildcardSource(state.level, source))
    return refusedAs('notFound', `destination ${source.address} does not exist`)
  if (topic !== undefined && (topic.messageType === MESSAGE_TYPE_LITE || isRetryTopic(topic.name)))
    return refusedAs('notAllowed', `topic ${topic.name} is a LITE or retry topic, which AMQP cannot read`)
  if (source.subscription !== undefined) {
    const subscription = subscribe(state, connection, source, source.subscription, topic)
    return subscription instanceof Subscription ? targetOf(subscription) : subscription
  }
  if (topic === undefined || source.mode === 'topic') return { topicId: topic?.id ?? 0 }
  const groupId = readingGroup(state, queueGroupName(topic.name), 'earliest', topic)
  if (typeof groupId === 'number') collectExisting(state, topic)
  return typeof groupId === 'number' ? { topicId: topic.id, groupId } : groupId
}

function targetOf({ id, fields: { topicId, groupId } }: Subscription): Target {
  return { topicId, groupId, subscription: id }
}

function addLink(state: MachineState, connection: Connection, source: Source, target: Target): Result {
  const { amqp, topics } = state
  const { topicId = 0, groupId = 0, temporary = 0, subscription = 0, isLookup = false } = target
  const fields = { connection: connection.id, source, topicId, groupId, temporary, subscription, isLookup }
  assert(!connection.gone, 'only an open connection attaches a link')
  assert(
    isLookup || source.isShared || amqp.subscriptions.get(subscription)?.isActive !== true,
    'an unshared subscription has one consumer',
  )
  const link = new Link(amqp.takeId(), fields, connection)
  amqp.addLink(link)
  state.rows.touch(link)
  const topic = topics.byId.get(topicId)
  if (topic !== undefined) noteReceiver(state, topic, source.mode)
  const own = amqp.temporaries.get(temporary)?.queue
  const queues = own === undefined ? (topic?.queueList ?? []) : [own]
  const cursor =
    source.mode === 'topic'
      ? [...queues, ...matchingQueues(state, link)].map(({ queue, nextOffset }) => ({
          queue,
          offset: nextOffset,
        }))
      : []
  return { type: 'attached', link: link.id, source, cursor }
}
