/**
 * The dead letters of a subscription outlive it, and the name of their topic is only a hash. A row keeps their user and
 * their source topics for access control, until the dead letter topic is deleted.
 */
import { holdingsAmong, overShare, ownerText } from '../../../base/access/fair-share.ts'
import { subscriptionGroupName, topicOfAddress } from '../../../base/amqp/names.ts'
import { TOPICS_MAX } from '../../../base/limits.ts'
import { DEAD_LETTER_PREFIX } from '../catalog/topics.ts'
import { JMS_DEAD_LETTER_ORIGINS_LEVEL } from '../levels.ts'
import { NumberedRow } from '../rows/numbered-row.ts'
import type { MachineState } from '../state.ts'
import { type Connection, DEAD_LETTER_ORIGINS, type Subscription } from './amqp-rows.ts'
import { type Refused, refusedAs, type SubscriptionKey } from './operations.ts'

/** The number of most recent source topics that a row keeps. A user can move a subscription to another topic any number of times. */
const ORIGIN_TOPICS_MAX = 4

/** Records the user and topic of a subscription that is being deleted, if the subscription has a dead letter topic. */
export function keepOrigin({ amqp, level, rows, topics }: MachineState, { fields }: Subscription): void {
  const { source, containerId, user } = fields
  if (level < JMS_DEAD_LETTER_ORIGINS_LEVEL || source.subscription === undefined) return
  const deadLetters = topics.named(deadLetterName(source.subscription, containerId))
  if (deadLetters === undefined) return
  const origin =
    amqp.deadLetterOrigins.get(deadLetters.id) ??
    new NumberedRow(DEAD_LETTER_ORIGINS, deadLetters.id, { user, topics: [] })
  const topic = topicOfAddress(source.address)
  origin.fields.user ||= user
  origin.fields.topics = [...origin.fields.topics.filter((name) => name !== topic), topic].slice(
    -ORIGIN_TOPICS_MAX,
  )
  amqp.deadLetterOrigins.set(origin.id, origin)
  rows.touch(origin)
}

/**
 * Refuses a new subscription that would inherit another user's dead letters, or whose user has left too many dead letter topics
 * behind.
 */
export function originRefusal(
  { amqp, topics }: MachineState,
  { fields: { containerId, user } }: Connection,
  key: SubscriptionKey,
): Refused | undefined {
  if (user === '' || amqp.deadLetterOrigins.size === 0) return undefined
  const name = deadLetterName(key, containerId)
  const owner = amqp.deadLetterOrigins.get(topics.named(name)?.id ?? 0)?.fields.user
  if (owner === '' || owner === user) return undefined
  if (owner !== undefined)
    return refusedAs(
      'otherUser',
      `subscription ${key.name} belongs to another user until topic ${name} is deleted`,
    )
  const left = holdingsAmong([...amqp.deadLetterOrigins.values()], ({ fields }) => ({
    user: fields.user,
    clientId: '',
  }))
  const over = overShare({ capacity: TOPICS_MAX, total: topics.byId.size }, { user, clientId: '' }, left)
  return (
    over &&
    refusedAs(
      'limit',
      `the dead letters of the ended subscriptions of ${ownerText(over)} have used its share of the topics`,
    )
  )
}

function deadLetterName(key: SubscriptionKey, containerId: string): string {
  return DEAD_LETTER_PREFIX + subscriptionGroupName(key, containerId)
}
