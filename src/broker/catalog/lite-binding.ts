/** Binds a consumer group to its parent topic before its first use (RocketMQ: lite.bind.topic). */
import type { Creation } from '../../base/access/creation.ts'
import { BrokerError } from '../../base/errors.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { firstTopicOf, MESSAGE_TYPE_LITE } from '../machine/catalog/topics.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, TopicView } from '../machine/view.ts'

export interface GroupChange {
  readonly name: string
  readonly liteBindTopic?: string
}

/** Runs a change within its user's shares of a missing group, and of the subscription and positions of a new binding. */
export function withinGroupShares(
  view: MachineView,
  { name, liteBindTopic = '' }: GroupChange,
  within: (creation: Creation, run: () => Promise<void>) => Promise<void>,
  run: () => Promise<void>,
): Promise<void> {
  const group = { type: 'Group', name } as const
  const topic = view.topic(liteBindTopic)
  if (topic === undefined || view.group(name)?.topics.includes(topic.id) === true) return within(group, run)
  return within(group, () => within({ ...group, positionCount: topic.queueCount, subscribes: true }, run))
}

/** The parent topic of a group that reads lite topics. */
export function parentTopicOf(view: MachineView, group: GroupView): TopicView | undefined {
  const topic = firstTopicOf(group.topics, (id) => view.topicById(id))
  return topic?.messageType === MESSAGE_TYPE_LITE ? topic : undefined
}

/** Returns the topic if it can be a parent topic. Throws TOPIC_NOT_FOUND or ILLEGAL_TOPIC. */
export function requireParentTopic<Topic extends { readonly messageType: number }>(
  name: string,
  topic: Topic | undefined,
): Topic {
  if (topic === undefined) {
    const remedy = `create it first: dledger-cli topic create ${shellWord(name)} --type LITE`
    throw new BrokerError('TOPIC_NOT_FOUND', `lite.bind.topic: topic "${name}" does not exist; ${remedy}`)
  }
  if (topic.messageType === MESSAGE_TYPE_LITE) return topic
  throw new BrokerError('ILLEGAL_TOPIC', `lite.bind.topic: topic "${name}" is not of type LITE`)
}

/**
 * Refuses a binding that `apply` would refuse, so that the request changes no other setting either. Throws as
 * `requireParentTopic`, or ILLEGAL_GROUP.
 */
export function requireBindable(view: MachineView, name: string, topicName: string): TopicView {
  const topic = requireParentTopic(topicName, view.topic(topicName))
  const group = view.group(name)
  const first = group && firstTopicOf(group.topics, (id) => view.topicById(id))
  const refusal = (reason: string): BrokerError =>
    new BrokerError('ILLEGAL_GROUP', `lite.bind.topic: consumer group "${name}" ${reason}`)
  if (view.amqp.reserves(name)) throw refusal('belongs to JMS')
  if (group?.classic?.isClassic === true) throw refusal('has classic consumers')
  if (first !== undefined && first.id !== topic.id)
    throw refusal('reads another topic; to give up its positions there, use "subscription delete"')
  return topic
}
