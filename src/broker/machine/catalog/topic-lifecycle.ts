/** Creates and removes topics, for every command that does so. */
import { topicCreated } from '../classic/subscriptions.ts'
import { removePlacement } from '../cluster/placements.ts'
import type { TopicId } from '../commands.ts'
import { Queue } from '../queue/consume-queue.ts'
import { endForwardsOf } from '../forward/forward.ts'
import { removeSubscription, resumeSubscriptions, suspendSubscription } from '../subscription/lifecycle.ts'
import type { Group } from './groups.ts'
import { endConsumer } from '../consume/claims/claim-ownership.ts'
import { SUBSCRIPTIONS_LEVEL } from '../levels.ts'
import { endLitePositions, endLiteTopic, liteTopicsOfGroup } from '../lite/lite-cursors.ts'
import { forgetAllMoved } from '../retention/move-up.ts'
import { forgetPullOffset } from '../consume/offsets/pull-offset-commands.ts'
import type { MachineState } from '../state.ts'
import { legacyRememberTopic } from './legacy-starts.ts'
import { DEAD_LETTER_PREFIX, isRetryTopic, MESSAGE_TYPE_LITE, MESSAGE_TYPE_NORMAL, Topic } from './topics.ts'
import { forgetTransactions } from '../transaction/transactions.ts'

/** Returns or creates a group's dead letter topic. The limit on groups also bounds the number of these topics. */
export function deadLetterTopic(state: MachineState, group: Group): Topic {
  const name = DEAD_LETTER_PREFIX + group.name
  return state.topics.named(name) ?? addTopic(state, name, MESSAGE_TYPE_NORMAL, 1)
}

/** Creates a topic with empty queues. The name must be unused. */
export function addTopic(state: MachineState, name: string, messageType: number, queueCount: number): Topic {
  const id = state.nextTopicId++
  const queues = addQueues(state, id, 0, queueCount)
  const topic = new Topic(id, name, messageType, state.now, queues)
  state.topics.add(topic)
  state.rows.touch(topic)
  resumeSubscriptions(state, topic)
  // Every classic group subscribes to its retry topic before that exists, and retries arrive only after a delay.
  if (!isRetryTopic(name)) topicCreated(state, topic)
  state.markCatalogChanged()
  return topic
}

/** Creates the queues with the ids `[start, end)` of a topic. */
export function addQueues(state: MachineState, topicId: TopicId, start: number, end: number): Queue[] {
  const queues: Queue[] = []
  for (let queueId = start; queueId < end; queueId++) {
    const queue = new Queue(state.takeQueueNumber(), topicId, queueId)
    state.rows.touch(queue)
    queues.push(queue)
  }
  return queues
}

/** Deletes a topic, its queues and every group's positions in them. The messages stay in the log. */
export function removeTopic(state: MachineState, topic: Topic): void {
  for (const group of state.groups.byId.values()) forgetDeletedTopic(state, group, topic)
  for (const queue of topic.queueList) {
    forgetAllMoved(state, queue)
    state.redriven.dropBelow(queue.queue, queue.nextOffset)
    state.amqp.reasons.dropBelow(queue.queue, queue.nextOffset)
    queue.remove(state.rows)
  }
  for (const lite of state.lite.of(topic.id).values()) endLiteTopic(state, lite)
  forgetTransactions(state, topic)
  endForwardsOf(state, topic)
  removePlacement(state.rows, topic)
  if (topic.mappingRow !== undefined) state.rows.remove(topic.mappingRow)
  state.amqp.removeDeadLetterOrigin(topic.id)
  state.unmatched.forgetTopic(topic.id)
  state.settings.unsetAll('topic', topic.name)
  state.topics.remove(topic)
  state.rows.remove(topic)
  state.mayDangle = true
  state.markCatalogChanged()
}

/** Like `forgetTopic`, for a topic that is being deleted. The subscription stays. */
export function forgetDeletedTopic(state: MachineState, group: Group, topic: Topic): void {
  if (state.level >= SUBSCRIPTIONS_LEVEL) suspendSubscription(state, group, topic)
  else legacyRememberTopic(state, group, topic)
  if (group.classic?.popModes.delete(topic.id) === true) state.rows.touch(group.classic)
  forgetPositions(state, group, topic)
}

/** Deletes a group's subscription to a topic and its positions there, including client-managed offsets. */
export function forgetTopic(state: MachineState, group: Group, topic: Topic): void {
  removeSubscription(state, group, topic.name)
  forgetPositions(state, group, topic)
}

function forgetPositions(state: MachineState, group: Group, topic: Topic): void {
  for (const queue of topic.queues) {
    const consumer = group.consumers.get(queue)
    if (consumer !== undefined) endConsumer(state, group, consumer)
    forgetPullOffset(state, group, queue)
    group.consumers.delete(queue)
  }
  // A reset gives a classic group offsets in lite topics from which it has never received.
  if (state.level >= SUBSCRIPTIONS_LEVEL && topic.messageType === MESSAGE_TYPE_LITE)
    for (const { queue } of liteTopicsOfGroup(state, group, topic)) forgetPullOffset(state, group, queue)
  if (!group.topics.includes(topic.id)) return
  group.topics = group.topics.filter((id) => id !== topic.id)
  group.startTimes.delete(topic.id)
  if (group.classic?.popped.delete(topic.id) === true) state.rows.touch(group.classic)
  state.rows.touch(group)
  if (topic.messageType === MESSAGE_TYPE_LITE) endLitePositions(state, group, topic)
}
