/** Applies the commands that create and delete topics and groups, and a group's first contact with a topic. */
import { changes, faultOf } from '../../../base/attributes/attribute.ts'
import { GROUP_DELIVERY, GROUP_OPTIONS } from '../../../base/attributes/group.ts'
import { TOPIC_ATTRIBUTES, TOPIC_RULES } from '../../../base/attributes/topic.ts'
import { millis } from '../../../base/brand.ts'
import {
  DELIVERY_ATTEMPTS_DEFAULT,
  GROUP_NAME_LENGTH_MAX,
  GROUPS_MAX,
  IDS_END,
  QUEUE_NUMBERS_END,
  QUEUES_PER_SMALL_TOPIC_MAX,
  TOPIC_NAME_LENGTH_MAX,
  TOPICS_MAX,
} from '../../../base/limits.ts'
import { GROUP_NAME, isName, TOPIC_NAME } from '../../../base/text/request-rules.ts'
import type {
  Contact,
  CreateGroup,
  CreateTopic,
  DeleteGroup,
  DeleteTopic,
  Refused,
  Reply,
  StartPolicy,
} from '../commands.ts'
import { removeSubscription } from '../subscription/lifecycle.ts'
import { markAutomatic, unmarkAutomatic } from './automatic-groups.ts'
import { backoffFault, type GroupPolicy, isSamePolicy, plainPolicy, STORED_OPTIONS } from './group-policy.ts'
import { Group } from './groups.ts'
import { endConsumer } from '../consume/claims/claim-ownership.ts'
import {
  COUNTER_LIMITS_LEVEL,
  JMS_GROUP_NOT_LITE_LEVEL,
  LITE_REFUSAL_TEXT_LEVEL,
  LITE_RETURN_LEVEL,
} from '../levels.ts'
import { endLitePositions } from '../lite/lite-cursors.ts'
import { wildcardBindingFault } from '../lite/wildcards.ts'
import { growthRefusal } from './topic-changes.ts'
import { addTopic, removeTopic } from './topic-lifecycle.ts'
import { forgetPullOffset } from '../consume/offsets/pull-offset-commands.ts'
import { endRetryTopics, endRetryTopicsOf } from '../consume/dead-letters/retry-topics.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import {
  DEAD_LETTER_PREFIX,
  firstTopicOf,
  MESSAGE_TYPE_LITE,
  messageTypeName,
  RETRY_PREFIX,
  type Topic,
} from './topics.ts'
import { startReading } from './start-reading.ts'

const NUMBERS_END = 2 ** 32 - QUEUES_PER_SMALL_TOPIC_MAX

const DEFAULT_START: StartPolicy = { from: 'default' }
const DEFAULT_POLICY = plainPolicy(DELIVERY_ATTEMPTS_DEFAULT)

/** Creates a topic, or returns the existing one if its settings are equal. */
export function createTopic(state: MachineState, command: CreateTopic): Reply {
  const { name, messageType, queueCount, liteExpirationMs = millis(0) } = command
  const fault = faultOf(TOPIC_RULES, command, messageType === MESSAGE_TYPE_LITE)
  if (fault !== undefined) return refused('BAD_REQUEST', fault)
  const existing = state.topics.named(name)
  if (existing !== undefined) {
    const same =
      existing.messageType === messageType &&
      (existing.queues.length === queueCount || (existing.jmsPriority && queueCount === 1))
    if (same && existing.liteExpirationMs === liteExpirationMs) return { type: 'topic', topicId: existing.id }
    const what = same ? 'another lite.topic.expiration' : `${existing.queues.length} queues`
    return refused(
      'TOPIC_EXISTS',
      `topic ${name} already exists with type ${messageTypeName(existing.messageType)} and ${what}; update it instead`,
    )
  }
  const lengthMax = name.startsWith(DEAD_LETTER_PREFIX)
    ? DEAD_LETTER_PREFIX.length + GROUP_NAME_LENGTH_MAX
    : TOPIC_NAME_LENGTH_MAX
  if (!isName({ ...TOPIC_NAME, lengthMax }, name))
    return refused('ILLEGAL_TOPIC', 'the topic name is illegal')
  const shapeFault = faultOf(TOPIC_ATTRIBUTES, { messageType, queueCount })
  if (shapeFault !== undefined) return refused('BAD_REQUEST', shapeFault)
  const refusal = growthRefusal(state, messageType, 0, queueCount)
  if (refusal !== undefined) return refusal
  if (state.topics.byId.size >= TOPICS_MAX) return refused('LIMIT_REACHED', 'there are too many topics')
  if (!isRoomForQueues(state))
    return refused('LIMIT_REACHED', 'all queue numbers of this broker group are used up')
  const topic = addTopic(state, name, messageType, queueCount)
  topic.liteExpirationMs = liteExpirationMs
  return { type: 'topic', topicId: topic.id }
}

/** Why no consumer group can be added. */
export function groupLimitFault(state: MachineState): string | undefined {
  if (state.groups.byId.size >= GROUPS_MAX) return 'there are too many groups'
  if (state.level >= COUNTER_LIMITS_LEVEL && state.nextGroupId >= IDS_END) {
    return 'all consumer group ids of this broker group are used up'
  }
  return undefined
}

/** Whether enough queue numbers are left for a topic of the maximum size. They are never reused. */
export function isRoomForQueues(state: MachineState): boolean {
  return state.nextQueue <= (state.level < COUNTER_LIMITS_LEVEL ? NUMBERS_END : QUEUE_NUMBERS_END)
}

/** Deletes a topic, its queues and every group's positions in them. The messages stay in the log. */
export function deleteTopic(state: MachineState, command: DeleteTopic): Reply {
  const topic = state.topics.named(command.name)
  if (topic === undefined) return refused('TOPIC_NOT_FOUND', `topic ${command.name} does not exist`)
  endRetryTopicsOf(state, topic)
  removeTopic(state, topic)
  return DONE
}

/** Creates a group, or returns the existing one if its settings are equal. */
export function createGroup(state: MachineState, command: CreateGroup): Reply {
  const existing = state.groups.named(command.name)
  if (existing === undefined) {
    const group = addGroup(state, command.name, command.start, policyOf(command))
    return group instanceof Group ? { type: 'group', groupId: group.id } : group
  }
  // Binding to a topic of type LITE has turned the group into a FIFO group.
  const fifo = command.fifo || boundTopic(state, existing) !== undefined
  // The upgrade to level 18 sets this attribute, and must not make the command that created the group fail when it is repeated.
  const lossyFilters = command.lossyFilters === true || existing.policy.lossyFilters === true
  const same =
    isSamePolicy(existing.policy, { ...command, fifo, lossyFilters }) &&
    isSameStart(existing.start, command.start)
  if (same) return { type: 'group', groupId: existing.id }
  return refused(
    'GROUP_EXISTS',
    `consumer group ${command.name} already exists with different settings; update it instead`,
  )
}

function addGroup(
  state: MachineState,
  name: string,
  start: StartPolicy,
  policy: GroupPolicy,
): Group | Refused {
  if (!isName(GROUP_NAME, name)) {
    return refused('ILLEGAL_GROUP', 'the group name is illegal')
  }
  const fault = policyFault(policy)
  if (fault !== undefined) return refused('BAD_REQUEST', fault)
  const limit = groupLimitFault(state)
  if (limit !== undefined) return refused('LIMIT_REACHED', limit)
  const group = new Group(state.nextGroupId++, name, start, policy, state.now)
  state.groups.add(group)
  state.rows.touch(group)
  state.markCatalogChanged()
  return group
}

/** Why a policy is invalid; `undefined` if it is valid. */
export function policyFault(policy: GroupPolicy): string | undefined {
  if (policy.liteWildcard === true && policy.exclusive === true)
    return 'a wildcard group shares its lite topics among all clients, so it cannot be exclusive'
  return faultOf(GROUP_DELIVERY, policy) ?? backoffFault(policy.backoff) ?? faultOf(GROUP_OPTIONS, policy)
}

/** Extracts the policy from a command. */
export function policyOf(command: GroupPolicy): GroupPolicy {
  const { attemptsMax, fifo, backoff, exclusive = false } = command
  const options = changes(STORED_OPTIONS, {}, command)
  return { attemptsMax, fifo, backoff, ...(exclusive && { exclusive }), ...options }
}

function isSameStart(one: StartPolicy, other: StartPolicy): boolean {
  const times = (one.from === 'time' ? one.time : 0) === (other.from === 'time' ? other.time : 0)
  return one.from === other.from && times
}

/** Deletes a group with its positions and claims. Its dead letter topic stays. */
export function deleteGroup(state: MachineState, command: DeleteGroup): Reply {
  const group = state.groups.named(command.name)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.name} does not exist`)
  for (const { topic } of group.subscriptions.all()) removeSubscription(state, group, topic)
  for (const id of group.topics) {
    const topic = state.topics.byId.get(id)
    if (topic?.messageType === MESSAGE_TYPE_LITE) endLitePositions(state, group, topic)
  }
  for (const consumer of group.consumers.values()) endConsumer(state, group, consumer)
  for (const queue of group.pullOffsets.keys()) forgetPullOffset(state, group, queue)
  endRetryTopics(state, group)
  endClassicGroup(state, group)
  unmarkAutomatic(state, group)
  state.deletedTopics.forgetGroup(group.id)
  state.groups.remove(group)
  state.rows.remove(group)
  state.rows.remove(group.ended)
  state.mayDangle = true
  state.markCatalogChanged()
  return DONE
}

function endClassicGroup(state: MachineState, group: Group): void {
  if (group.classic === undefined) return
  state.rows.remove(group.classic)
  state.consumersChanged.push(group.name)
  const retry = state.topics.named(RETRY_PREFIX + group.name)
  if (retry !== undefined) removeTopic(state, retry)
}

/** Applies a group's first contact with a topic, which fixes its start positions. It is atomic. */
export function contact(state: MachineState, command: Contact): Reply {
  const topic = command.topicId === null ? undefined : state.topics.byId.get(command.topicId)
  if (command.topicId !== null && topic === undefined) {
    return refused('TOPIC_NOT_FOUND', `topic ${command.topicId} does not exist`)
  }
  const existing = state.groups.named(command.group)
  const fault = topic === undefined ? undefined : bindingFault(state, existing, topic)
  if (fault !== undefined) return fault
  const needsTimes =
    existing?.start.from === 'time' && topic !== undefined && !existing.topics.includes(topic.id)
  if (needsTimes && command.timeOffsets.length !== topic.queues.length) {
    return refused('BAD_REQUEST', 'a start by time needs an offset for each queue')
  }
  const group = contactedGroup(state, command.group, undefined)
  if (!(group instanceof Group)) return group
  if (topic !== undefined && !group.topics.includes(topic.id)) startReading(state, group, topic, command)
  return { type: 'group', groupId: group.id }
}

/** Returns a group that may receive from `topic`, if one is given. A missing group is created as an automatic one. */
export function contactedGroup(state: MachineState, name: string, topic: Topic | undefined): Group | Refused {
  const existing = state.groups.named(name)
  if (existing !== undefined) return (topic && bindingFault(state, existing, topic)) ?? existing
  const group = addGroup(state, name, DEFAULT_START, DEFAULT_POLICY)
  if (group instanceof Group) markAutomatic(state, group)
  return group
}

/** Why a group may not read a topic, if so. A group that reads lite topics is bound to a single parent topic. */
function bindingFault(state: MachineState, group: Group | undefined, topic: Topic): Refused | undefined {
  if (group?.classic?.isClassic === true && topic.messageType === MESSAGE_TYPE_LITE) {
    return refused(
      'ILLEGAL_GROUP',
      `group ${group.name} has classic consumers, so it cannot read lite topics`,
    )
  }
  const isJms =
    group !== undefined && state.level >= JMS_GROUP_NOT_LITE_LEVEL && state.amqp.reserves(group.name)
  if (isJms && topic.messageType === MESSAGE_TYPE_LITE)
    return refused('ILLEGAL_GROUP', `group ${group.name} belongs to JMS, so it cannot read lite topics`)
  const full = group && wildcardBindingFault(state, group, topic)
  if (full !== undefined) return full
  if (group === undefined || group.topics.includes(topic.id) || group.topics.length === 0) return undefined
  const first = readTopic(state, group)
  if (first?.messageType === MESSAGE_TYPE_LITE) {
    return refused(
      'ILLEGAL_TOPIC',
      `group ${group.name} reads the lite topics of ${state.level >= LITE_REFUSAL_TEXT_LEVEL ? 'another topic' : first.name} and no other topic`,
    )
  }
  // A group that reads only retry topics may bind only if it is FIFO already, because binding cannot change how those are read.
  const isFree = first === undefined && group.fifo
  if (topic.messageType !== MESSAGE_TYPE_LITE || isFree) return undefined
  return refused('ILLEGAL_GROUP', `group ${group.name} reads other topics, so it cannot read lite topics`)
}

/** The parent topic of a group that reads lite topics (RocketMQ: lite.bind.topic); otherwise `undefined`. */
export function boundTopic(state: MachineState, group: Group): Topic | undefined {
  const topic = readTopic(state, group)
  return topic?.messageType === MESSAGE_TYPE_LITE ? topic : undefined
}

function readTopic({ level, topics }: MachineState, group: Group): Topic | undefined {
  if (level < LITE_RETURN_LEVEL) return topics.byId.get(group.topics[0] ?? 0)
  return firstTopicOf(group.topics, (id) => topics.byId.get(id))
}
