/** The checks that the settings of topics and consumer groups impose on requests. Pure. */
import { BrokerError } from '../../base/errors.ts'
import {
  acceptedTypes,
  firstTopicOf,
  isDeadLetterTopic,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_TRANSACTION,
  messageTypeName,
  PERMISSION_READ,
  PERMISSION_READ_WRITE,
  PERMISSION_WRITE,
} from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, TopicView } from '../machine/view.ts'

/** Whether a topic is open for receiving. */
export function isReadable(topic: Pick<TopicView, 'permission'>): boolean {
  return isOpenFor(topic, PERMISSION_READ)
}

/** Whether a topic is open for sending. */
export function isWritable(topic: Pick<TopicView, 'permission'>): boolean {
  return isOpenFor(topic, PERMISSION_WRITE)
}

/** Throws FORBIDDEN for a topic that is closed for receiving. */
export function requireReadable(topic: TopicView): void {
  if (!isReadable(topic)) throw closed(topic, 'receiving')
}

/** Why a group gets no messages of a topic now, by any protocol. */
export function deliveryRefusal(group: GroupView | undefined, topic: TopicView): BrokerError | undefined {
  if (!isReadable(topic)) return closed(topic, 'receiving')
  return group?.policy.paused === true
    ? new BrokerError('FORBIDDEN', `consumer group ${group.name} is paused`)
    : undefined
}

/** Why a static topic gets no ordinary copy in another broker group. */
export function staticTopicText(name: string): string {
  return `topic ${name} is static, and Java 5.x consumers read only its logical queues: add a broker group with mqadmin updateStaticTopic`
}

/** Throws FORBIDDEN for a topic that is closed for sending. */
export function requireWritable(topic: TopicView): void {
  if (!isWritable(topic)) throw closed(topic, 'sending')
}

function isOpenFor({ permission }: Pick<TopicView, 'permission'>, wanted: number): boolean {
  return permission === wanted || permission === PERMISSION_READ_WRITE
}

function closed({ name }: TopicView, what: string): BrokerError {
  return new BrokerError('FORBIDDEN', `topic ${name} is closed for ${what}`)
}

/**
 * A topic accepts messages of its type. A dead letter topic accepts every type except half messages, because its
 * messages never wait for a transaction. Throws WRONG_MESSAGE_TYPE.
 */
export function requireTypes(topic: TopicView, messageTypes: ReadonlySet<number>): void {
  const accepted = acceptedTypes(topic.messageType)
  const takesAll = isDeadLetterTopic(topic.name)
  for (const type of messageTypes) {
    if (accepted.includes(type) || (takesAll && type !== MESSAGE_TYPE_TRANSACTION)) continue
    const names = accepted.map(messageTypeName).join(', ')
    const text = `the message is of type ${messageTypeName(type)}, topic ${topic.name} takes ${names}`
    throw new BrokerError('WRONG_MESSAGE_TYPE', text)
  }
}

/** Whether a group reads lite topics; `undefined` for one that is not known or has read nothing. */
export function readsLite(view: MachineView, group: string): boolean | undefined {
  const topic = firstTopicOf(view.group(group)?.topics ?? [], (id) => view.topicById(id))
  return topic && topic.messageType === MESSAGE_TYPE_LITE
}
