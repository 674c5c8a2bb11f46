/** Applies the commands that change existing topics and groups. */
import { collect, faultOf } from '../../../base/attributes/attribute.ts'
import { queueCountsOf, RETENTION_KINDS, TOPIC_RULES } from '../../../base/attributes/topic.ts'
import type { QueueMapping } from '../classic/classic-commands.ts'
import { topicLeft } from '../classic/membership.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import { QUEUES_PER_TOPIC_MAX } from '../../../base/limits.ts'
import { removeSubscription } from '../subscription/lifecycle.ts'
import { boundTopic, isRoomForQueues, policyFault, policyOf } from './catalog-commands.ts'
import type { LeaveTopic, Refused, Reply, UpdateGroup, UpdateTopic } from '../commands.ts'
import { Consumer } from '../consume/consumer.ts'
import { attributesOf, type GroupPolicy } from './group-policy.ts'
import type { Group } from './groups.ts'
import { endPops } from '../classic/pop-mode.ts'
import { classicRetryTopic } from '../classic/requeue.ts'
import { growthRefusal, hasClassicReaders, queueCountsFault, typeChangeFault } from './topic-changes.ts'
import { listClaim } from '../consume/claims/claim-ownership.ts'
import { storePullOffset } from '../consume/offsets/pull-offset-commands.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { addQueues, forgetTopic } from './topic-lifecycle.ts'
import { JMS_GROUP_NOT_FIFO_LEVEL } from '../levels.ts'
import { endLitePositions } from '../lite/lite-cursors.ts'
import { listWildcard, wildcardChangeFault } from '../lite/wildcards.ts'
import { type MachineState, refused } from '../state.ts'
import { isRetryTopic, MESSAGE_TYPE_LITE, RETRY_PREFIX, type Topic } from './topics.ts'
import { PRIORITY_QUEUE_COUNT } from '../../../base/amqp/priority.ts'
import { destinationUpdateFault, recordDestination } from './destinations.ts'

/**
 * Changes the given fields of a topic. The queue count never decreases, because messages would be lost. `mapping` is the
 * queue mapping that the caller is about to store.
 */
export function updateTopic(state: MachineState, command: UpdateTopic, mapping?: QueueMapping): Reply {
  const { name, queueCount } = command
  const topic = state.topics.named(name)
  if (topic === undefined) return refused('TOPIC_NOT_FOUND', `topic ${name} does not exist`)
  const { messageType = topic.messageType } = command
  if (queueCount !== null && (queueCount < topic.queues.length || queueCount > QUEUES_PER_TOPIC_MAX)) {
    const range = `${topic.queues.length} to ${QUEUES_PER_TOPIC_MAX}`
    return refused(
      'BAD_REQUEST',
      `topic ${name} can have ${range} queues: they only grow, but its write and read counts can be lowered`,
    )
  }
  const refusal = growthRefusal(state, topic.messageType, topic.queueCount, queueCount ?? 0)
  if (refusal !== undefined) return refusal
  const fault =
    faultOf(TOPIC_RULES, command, topic.messageType === MESSAGE_TYPE_LITE) ??
    destinationUpdateFault(state, topic, command, mapping !== undefined) ??
    typeChangeFault(state, topic, messageType) ??
    queueCountsFault(state, topic, command, mapping ?? topic.queueMapping)
  if (fault !== undefined) return refused('BAD_REQUEST', fault)
  if (queueCount !== null && !isRoomForQueues(state))
    return refused('LIMIT_REACHED', 'there are too many queues')
  const hidden = topic.queueList.slice(queueCountsOf(topic).readQueueNums)
  if (queueCount !== null) grow(state, topic, queueCount)
  if (command.destination !== undefined) recordDestination(state, topic, command.destination)
  Object.assign(
    topic,
    collect(TOPIC_RULES, (_, key) => command[key] ?? undefined),
    { retentionKind: retentionKindAfter(topic, command) },
  )
  const { readQueueNums } = queueCountsOf(topic)
  reveal(
    state,
    topic,
    hidden.filter(({ queueId }) => queueId < readQueueNums),
  )
  topic.messageType = messageType
  topic.nextQueue %= topic.writableCount
  state.rows.touch(topic)
  state.markCatalogChanged()
  return { type: 'topic', topicId: topic.id }
}

/** A kind without a time only fills in a missing kind, because the time may have been set again since the leader read it. */
function retentionKindAfter(
  topic: Topic,
  { retentionMs, retentionKind = RETENTION_KINDS.none }: UpdateTopic,
): number {
  if ((retentionMs ?? topic.retentionMs) === 0) return RETENTION_KINDS.none
  return retentionMs === null && topic.retentionKind !== RETENTION_KINDS.none
    ? topic.retentionKind
    : retentionKind
}

/**
 * Classic groups that arrived while these queues were hidden start at their oldest message. Without an offset, a client
 * starts a trimmed queue at its end, and misses what was sent before its next rebalance.
 */
function reveal(state: MachineState, topic: Topic, queues: readonly Queue[]): void {
  for (const group of queues.length === 0 ? [] : state.groups.byId.values()) {
    if (!group.isPulled(topic.id) || !hasClassicReaders(group, topic)) continue
    for (const { queue, minOffset } of queues) {
      if (!group.pullOffsets.has(queue) && !group.consumers.has(queue))
        storePullOffset(state, group, queue, minOffset)
    }
  }
}

/** Why a topic cannot get its priority queues now. A running offset reset must still name all queues when it ends. */
export function priorityQueuesRefusal(state: MachineState, topic: Topic): Refused | undefined {
  const running = state.bulk?.command
  if (running?.type === 'resetOffsets' && running.queues.some(({ queue }) => queue === topic.queues[0]))
    return refused('BUSY', `an offset in topic ${topic.name} is being reset`)
  return isRoomForQueues(state) ? undefined : refused('LIMIT_REACHED', 'there are too many queues')
}

export function addPriorityQueues(state: MachineState, topic: Topic): void {
  grow(state, topic, PRIORITY_QUEUE_COUNT)
  topic.writeQueueCount = 1
  topic.readQueueCount = 0
  reveal(state, topic, topic.queueList.slice(1))
  state.rows.touch(topic)
  state.markCatalogChanged()
}

/** Groups that read the topic start its new queues at offset 0, so that they miss no message. */
function grow(state: MachineState, topic: Topic, queueCount: number): void {
  const added = addQueues(state, topic.id, topic.queues.length, queueCount)
  if (added.length === 0) return
  state.topics.grow(topic, added)
  for (const group of state.groups.byId.values()) {
    if (!group.topics.includes(topic.id)) continue
    for (const queue of added) {
      const consumer = new Consumer(group, queue, 0 as QueueOffset)
      group.consumers.set(queue.queue, consumer)
      state.rows.touch(consumer)
    }
  }
}

/**
 * Changes a group's delivery policy, including for in-flight messages. One with no attempts left under the new policy
 * becomes a dead letter, and one that regains attempts is redelivered.
 */
export function updateGroup(state: MachineState, command: UpdateGroup): Reply {
  const group = state.groups.named(command.name)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.name} does not exist`)
  const { attemptsMax } = command
  const fifo = command.fifo || boundTopic(state, group) !== undefined
  const policy: GroupPolicy = policyOf({ ...command, fifo })
  const fault = policyFault(policy)
  if (fault !== undefined) return refused('BAD_REQUEST', fault)
  const changesWildcard = (policy.liteWildcard === true) !== group.isWildcard
  const parent = boundTopic(state, group)
  const fixed = changesWildcard ? wildcardChangeFault(state, group, parent) : undefined
  if (fixed !== undefined) return fixed
  if (fifo !== group.fifo && group.topics.length > 0) {
    return refused(
      'GROUP_EXISTS',
      `group ${group.name} already reads a topic, so its FIFO setting cannot change`,
    )
  }
  if (fifo && !group.fifo && state.level >= JMS_GROUP_NOT_FIFO_LEVEL && state.amqp.reserves(group.name))
    return refused('ILLEGAL_GROUP', `group ${group.name} belongs to JMS, so it cannot be FIFO`)
  const relist = attemptsMax !== group.attemptsMax
  const [fewer, more] = [Math.min(attemptsMax, group.attemptsMax), Math.max(attemptsMax, group.attemptsMax)]
  const resizes = policy.retryQueueCount !== group.policy.retryQueueCount
  group.policy = policy
  state.rows.touch(group)
  if (changesWildcard && parent !== undefined) {
    // The clients have announced empty sets, so the group has no position to end.
    endLitePositions(state, group, parent)
    listWildcard(state, group, parent)
  }
  if (resizes) resizeRetryTopic(state, group)
  // Waiting receivers learn of the pause at once.
  if (policy.paused === true) for (const id of group.topics) state.arrived.add(id)
  if (relist) {
    for (const consumer of group.consumers.values()) {
      for (const claim of consumer.inFlight.values()) {
        // Only these claims become exhausted, or stop being so.
        const counted = claim.attempt - claim.uncounted
        if (counted >= fewer && counted < more) listClaim(state, claim.range ?? claim)
      }
      state.arrived.add(consumer.queue.topicId)
    }
  }
  state.markCatalogChanged()
  return { type: 'group', groupId: group.id }
}

/** All queues of `%RETRY%group` stay readable, because they may hold retries. */
function resizeRetryTopic(state: MachineState, group: Group): void {
  const topic = state.topics.named(RETRY_PREFIX + group.name)
  if (topic === undefined) return
  const count = attributesOf(group.policy).retryQueueCount
  grow(state, topic, count)
  topic.writeQueueCount = count < topic.queueCount ? count : 0
  topic.readQueueCount = 0
  topic.nextQueue %= count
  state.rows.touch(topic)
  classicRetryTopic(state, group)
}

/**
 * Unsubscribes a group from a topic. If one of its clients receives from the topic again, the group starts afresh.
 * Redriven messages are kept until then. A group cannot leave only its retry topic, because later redrives would never
 * be delivered.
 */
export function leaveTopic(state: MachineState, command: LeaveTopic): Reply {
  const group = state.groups.named(command.group)
  const topic = state.topics.named(command.topic)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.group} does not exist`)
  const isSubscribed = state.subscriptions.find(group.id, command.topic) !== undefined
  if (topic === undefined) {
    if (!isSubscribed) return refused('TOPIC_NOT_FOUND', `topic ${command.topic} does not exist`)
    removeSubscription(state, group, command.topic)
    return { type: 'done' }
  }
  if (isRetryTopic(topic.name) && !isSubscribed) {
    return refused('BAD_REQUEST', `${topic.name} is read with the topic that its messages were sent to`)
  }
  // Consumer and claim rows may be written again under keys that are deleted here.
  state.rows.expectKeysAgain()
  const ended = endPops(state, group, topic.id)
  if (ended.type === 'refused') return ended
  forgetTopic(state, group, topic)
  state.deletedTopics.forget(group.id, topic.name)
  topicLeft(state, group, topic)
  state.markCatalogChanged()
  return { type: 'done' }
}
