/**
 * Retry topics, through which a group receives redriven dead letters (RocketMQ: `%RETRY%`). A group has one for each
 * source topic and reads its queue together with that topic's queues. No other group reads it.
 */
import { TOPICS_MAX } from '../../../../base/limits.ts'
import { Consumer } from '../consumer.ts'
import type { Group } from '../../catalog/groups.ts'
import { addTopic, removeTopic } from '../../catalog/topic-lifecycle.ts'
import type { MachineState } from '../../state.ts'
import { isRetryTopic, MESSAGE_TYPE_NORMAL, RETRY_PREFIX, type Topic } from '../../catalog/topics.ts'

/** Separates the group name from the topic name. Neither may contain it, so each pair has a unique name. */
const SEPARATOR = '+'

/** Returns or creates the group's retry topic for `topic`; `undefined` if the topic limit is reached. */
export function retryTopic(state: MachineState, group: Group, topic: Topic): Topic | undefined {
  const known = state.topics.byId.get(group.retryTopics.get(topic.id) ?? 0)
  if (known !== undefined) return known
  if (state.topics.byId.size >= TOPICS_MAX) return undefined
  const made = addTopic(state, retryTopicName(group.name, topic.name), MESSAGE_TYPE_NORMAL, 1)
  group.retryTopics.set(topic.id, made.id)
  group.topics = [...group.topics, made.id]
  state.rows.touch(group)
  for (const queue of made.queueList) {
    const consumer = new Consumer(group, queue, queue.minOffset)
    group.consumers.set(queue.queue, consumer)
    state.rows.touch(consumer)
  }
  return made
}

/** Links all groups to their retry topics by name, after loading. */
export function findRetryTopics(state: MachineState): void {
  for (const topic of state.topics.byId.values()) {
    if (!isRetryTopic(topic.name)) continue
    const [groupName = '', topicName] = topic.name.slice(RETRY_PREFIX.length).split(SEPARATOR)
    const group = state.groups.named(groupName)
    const of = topicName === undefined ? undefined : state.topics.named(topicName)
    if (group !== undefined && of !== undefined) group.retryTopics.set(of.id, topic.id)
  }
}

/** Deletes the retry topics of a group that is being deleted. */
export function endRetryTopics(state: MachineState, group: Group): void {
  for (const id of group.retryTopics.values()) remove(state, id)
  group.retryTopics.clear()
}

/** Deletes all retry topics of a topic that is being deleted. If it is a retry topic itself, unlinks it. */
export function endRetryTopicsOf(state: MachineState, topic: Topic): void {
  for (const group of state.groups.byId.values()) {
    for (const [of, id] of group.retryTopics) {
      if (of !== topic.id && id !== topic.id) continue
      group.retryTopics.delete(of)
      if (of === topic.id) remove(state, id)
    }
  }
}

function remove(state: MachineState, id: number): void {
  const topic = state.topics.byId.get(id)
  if (topic !== undefined) removeTopic(state, topic)
}

export function retryTopicName(group: string, topic: string): string {
  return `${RETRY_PREFIX}${group}${SEPARATOR}${topic}`
}
