/**
 * The topics and consumer groups that stand for AMQP addresses and JMS subscriptions, and the addresses of temporaries.
 * Rule: `apply` depends on these names, so a change needs a new format level.
 */
import { utf8 } from '../bytes.ts'
import { sha256Hex } from '../encoding/sha256.ts'
import { GROUP_NAME_LENGTH_MAX, NAME_BYTES_MAX, TOPIC_NAME_LENGTH_MAX } from '../limits.ts'
import { TOPIC_NAME } from '../text/request-rules.ts'

export const QUEUE_GROUP_PREFIX = 'JMS_QUEUE_'
const SUBSCRIPTION_GROUP_PREFIX = 'JMS_SUB_'
const TEMPORARY_PREFIX = '$temporary/'
/** 128 bits, so that no client can choose a name that collides with another client's. */
const HASH_DIGITS = 32

/**
 * A legal topic name stands for itself. In any other address, each byte outside `A-Z a-z 0-9 _ - %` becomes `|XX`. A
 * name that is too long ends in a hash. The result can still be empty or reserved: see `checkTopic`.
 */
export function topicOfAddress(address: string): string {
  const name = TOPIC_NAME.pattern.test(address) ? address : address.replace(/[^%\w-]+/g, escaped)
  const isDerived = name.startsWith('%DLQ%') || name.startsWith('%RETRY%')
  return shortened(name, isDerived ? NAME_BYTES_MAX : TOPIC_NAME_LENGTH_MAX)
}

/** An address that `topicOfAddress` maps to the topic, without escapes if there is one. */
export function addressOfTopic(topic: string): string {
  if (!topic.includes('|')) return topic
  try {
    const address = decodeURIComponent(topic.replaceAll('%', '%25').replaceAll('|', '%'))
    return topicOfAddress(address) === topic && !isTemporaryAddress(address) ? address : topic
  } catch (error) {
    if (error instanceof URIError) return topic
    throw error
  }
}

/** The consumer group that reads a topic as a JMS queue. */
export function queueGroupName(topic: string): string {
  return shortened(QUEUE_GROUP_PREFIX + topic, GROUP_NAME_LENGTH_MAX)
}

/** The inverse of `queueGroupName`, unless that has shortened the name. `undefined` for any other group. */
export function topicOfQueueGroup(group: string): string | undefined {
  return group.startsWith(QUEUE_GROUP_PREFIX) ? group.slice(QUEUE_GROUP_PREFIX.length) : undefined
}

/** The consumer group of a named subscription. A global one does not depend on the container id. */
export function subscriptionGroupName(
  key: { readonly name: string; readonly isGlobal: boolean; readonly isDurable: boolean },
  containerId: string,
): string {
  const identity = JSON.stringify([key.name, key.isDurable, key.isGlobal ? null : containerId])
  return SUBSCRIPTION_GROUP_PREFIX + hashOf(identity)
}

/** Whether the name is one of `queueGroupName` or `subscriptionGroupName`. */
export function isJmsGroup(name: string): boolean {
  return name.startsWith(QUEUE_GROUP_PREFIX) || name.startsWith(SUBSCRIPTION_GROUP_PREFIX)
}

/** The topics of the default dead letter queues of Artemis and ActiveMQ. */
export const COMMON_DEAD_LETTER_QUEUES: readonly string[] = ['DLQ', 'ActiveMQ.DLQ'].map(topicOfAddress)

/** Whether the common dead letter queues deliver a topic's messages. Their own dead letters are excluded, or they would loop. */
export function isCommonDeadLetterSource(topic: string): boolean {
  if (!topic.startsWith('%DLQ%')) return false
  const group = topic.slice('%DLQ%'.length)
  return isJmsGroup(group) && !COMMON_DEAD_LETTER_QUEUES.includes(topicOfQueueGroup(group) ?? '')
}

/** The incarnation is the random one of the owner's member, so an id that is reused after a restore gives a new address. */
export function temporaryAddress(id: number, incarnation: number): string {
  return `${TEMPORARY_PREFIX}${incarnation}/${id}`
}

/** Such an address never names a topic, even if it is malformed. */
export function isTemporaryAddress(address: string): boolean {
  return address.startsWith(TEMPORARY_PREFIX)
}

function escaped(text: string): string {
  return Array.from(utf8(text), (byte) => `|${byte.toString(16).toUpperCase().padStart(2, '0')}`).join('')
}

function shortened(name: string, lengthMax: number): string {
  return name.length <= lengthMax ? name : `${name.slice(0, lengthMax - HASH_DIGITS - 1)}-${hashOf(name)}`
}

function hashOf(text: string): string {
  return sha256Hex(utf8(text)).slice(0, HASH_DIGITS)
}
