/**
 * The queues `DLQ` and `ActiveMQ.DLQ`. Their consumer groups read the dead letter topics of all JMS groups beside their own
 * topic. No message is copied, so each dead letter keeps the permissions of its origin (`mayRead`).
 */
import {
  COMMON_DEAD_LETTER_QUEUES,
  isCommonDeadLetterSource,
  queueGroupName,
} from '../../../base/amqp/names.ts'
import { isRetryTopic, type Topic } from '../catalog/topics.ts'
import { JMS_COMMON_DEAD_LETTERS_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import type { Link } from './amqp-rows.ts'
import { readingGroup } from './jms-groups.ts'

/** If `queue` is a common dead letter queue, subscribes its group to the dead letter topics that exist. */
export function collectExisting(state: MachineState, queue: Topic): void {
  if (!COMMON_DEAD_LETTER_QUEUES.includes(queue.name)) return
  const sources = [...state.topics.byId.values()].filter(({ name }) => isCommonDeadLetterSource(name))
  for (const topic of sources.sort((one, other) => one.id - other.id)) collect(state, topic)
}

/** Subscribes the existing common dead letter queues to a dead letter topic. */
export function collect(state: MachineState, topic: Topic): void {
  if (state.level < JMS_COMMON_DEAD_LETTERS_LEVEL || !isCommonDeadLetterSource(topic.name)) return
  for (const name of COMMON_DEAD_LETTER_QUEUES.map(queueGroupName)) {
    const isMissing = state.groups.named(name)?.consumers.has(topic.queues[0] ?? 0) === false
    if (isMissing && state.amqp.reserves(name)) readingGroup(state, name, 'earliest', topic)
  }
}

/** Whether the link reads a common dead letter queue, and the other topic of its group has dead letters or redriven ones. */
export function collects({ level, topics }: MachineState, link: Link['fields'], topicId: number): boolean {
  const nameOf = (id: number): string => topics.byId.get(id)?.name ?? ''
  if (level < JMS_COMMON_DEAD_LETTERS_LEVEL || link.subscription !== 0) return false
  if (!COMMON_DEAD_LETTER_QUEUES.includes(nameOf(link.topicId))) return false
  return isCommonDeadLetterSource(nameOf(topicId)) || isRetryTopic(nameOf(topicId))
}
