/**
 * Records which topics are JMS destinations, and refuses the commands that would break one. A queue has its consumer group
 * from the entry that records it, so its backlog, its losses and its kept messages are those of any group.
 */
import { COMMON_DEAD_LETTER_QUEUES, queueGroupName } from '../../../base/amqp/names.ts'
import { assert, broken } from '../../../base/assert.ts'
import { DESTINATION_KINDS, queueCountsOf } from '../../../base/attributes/topic.ts'
import { readingGroup, readingRefusal } from '../amqp/jms-groups.ts'
import type { Source } from '../amqp/operations.ts'
import type { Command, CreateTopic, Refused, Reply, UpdateTopic } from '../commands.ts'
import { isHomeGroup } from '../lease/home-group.ts'
import { JMS_DESTINATIONS_LEVEL } from '../levels.ts'
import { type MachineState, refused } from '../state.ts'
import { createTopic, deleteGroup } from './catalog-commands.ts'
import type { Group } from './groups.ts'
import { forgetTopic } from './topic-lifecycle.ts'
import { holdsOldMessages, MESSAGE_TYPE_LITE, MESSAGE_TYPE_PRIORITY, type Topic } from './topics.ts'

const { none: NONE, queue: QUEUE, topic: TOPIC, undecided: UNDECIDED } = DESTINATION_KINDS

/** Creates a topic as a destination, or returns the existing one if it can have that kind. */
export function createDestination(state: MachineState, command: CreateTopic): Reply {
  const { name, messageType, queueCount, destination = NONE } = command
  const existing = state.topics.named(name)
  if (existing !== undefined && existing.destination !== destination && existing.destination !== UNDECIDED) {
    const text = `topic ${name} already exists, but not as this kind of destination; use "topic update --destination"`
    return refused('TOPIC_EXISTS', text)
  }
  const fault = kindFault(state, existing ?? { id: 0, name, messageType }, destination)
  if (fault !== undefined) return refused('BAD_REQUEST', fault)
  const reply = createTopic(state, command)
  if (reply.type === 'refused') return reply
  const topic = state.topics.named(name) ?? broken('a created topic exists', { name })
  if (existing === undefined && isQueue(destination)) {
    topic.keepUnconsumed = true
    topic.jmsPriority = queueCount === 1 && messageType !== MESSAGE_TYPE_PRIORITY
  }
  recordDestination(state, topic, destination)
  return reply
}

/** The caller has checked the kind with `kindFault`. */
export function recordDestination(state: MachineState, topic: Topic, kind: number): void {
  if (isQueue(kind)) {
    // The first id reserves the names of JMS groups.
    if (state.amqp.counters.fields.lastId === 0) state.amqp.takeId()
    const groupId = readingGroup(state, queueGroupName(topic.name), 'earliest', topic)
    assert(typeof groupId === 'number', 'a queue has its consumer group')
  } else if (topic.destination === UNDECIDED) endUnreadQueue(state, topic)
  topic.destination = kind
  state.rows.touch(topic)
  state.markCatalogChanged()
}

/** Records what an attached receiver shows of a topic's kind. A passing subscriber does not claim a RocketMQ topic. */
export function noteReceiver(state: MachineState, topic: Topic, mode: Source['mode']): void {
  if (state.level < JMS_DESTINATIONS_LEVEL || topic.destination === QUEUE || topic.destination === TOPIC)
    return
  if (topic.destination === NONE && mode === 'topic') return
  const wasQueue = topic.destination === NONE && queueGroupOf(state, topic) !== undefined
  const kind = wasQueue || mode === 'queue' || mode === 'browser' ? QUEUE : TOPIC
  if (kindFault(state, topic, kind) === undefined) recordDestination(state, topic, kind)
}

/** A queue that keeps nothing ends with the position of its consumer group. Call it after a deletion. */
export function forgetEndedQueues(state: MachineState): void {
  for (const topic of state.topics.byId.values())
    if (isQueue(topic.destination) && queueGroupOf(state, topic) === undefined)
      recordDestination(state, topic, NONE)
}

/**
 * Refuses to take the consumer group from a queue that keeps its messages, and a conditional deletion of a used topic. The
 * check precedes the start of a bulk operation, which always completes.
 */
export function deletionRefusal(state: MachineState, command: Command): Refused | undefined {
  if (command.type === 'deleteTopic' && command.ifUnused === true && isUsed(state, command.name))
    return refused('CONDITION_FAILED', `topic ${command.name} is in use`)
  if (command.type !== 'deleteGroup' && command.type !== 'leaveTopic') return undefined
  const name = command.type === 'deleteGroup' ? command.name : command.group
  for (const id of state.groups.named(name)?.topics ?? []) {
    const topic = state.topics.byId.get(id)
    if (topic?.keepUnconsumed !== true || !isQueue(topic.destination)) continue
    if (
      queueGroupName(topic.name) !== name ||
      (command.type === 'leaveTopic' && command.topic !== topic.name)
    )
      continue
    const text = `consumer group ${name} holds the messages of a JMS queue; use "amqp queue purge" or "amqp queue delete"`
    return refused('BAD_REQUEST', text)
  }
  return undefined
}

/** Refuses to redrive the dead letters of a JMS group through a topic that its links do not read. */
export function redriveRefusal(
  state: MachineState,
  group: Group,
  items: readonly { readonly topicId: number }[],
): Refused | undefined {
  if (state.level < JMS_DESTINATIONS_LEVEL || !state.amqp.reserves(group.name)) return undefined
  const isRead = (topic: Topic | undefined): boolean =>
    topic === undefined || group.topics.includes(topic.id) || queueGroupName(topic.name) === group.name
  const isCollector = COMMON_DEAD_LETTER_QUEUES.map(queueGroupName).includes(group.name)
  if (isCollector || items.every(({ topicId }) => isRead(state.topics.byId.get(topicId)))) return undefined
  const text = `the JMS consumers of group ${group.name} read only their own destination; name it with --to`
  return refused('BAD_REQUEST', text)
}

/** Why an update would break a destination, even one of an earlier level that has not been recorded yet. */
export function destinationUpdateFault(
  state: MachineState,
  topic: Topic,
  update: UpdateTopic,
  becomesStatic: boolean,
): string | undefined {
  if (state.level < JMS_DESTINATIONS_LEVEL) return undefined
  const { name } = topic
  const { destination = topic.destination, jmsPriority = topic.jmsPriority } = update
  const { messageType = topic.messageType, writeQueueCount = topic.writeQueueCount } = update
  const queueCount = update.queueCount ?? topic.queueCount
  const movesGroups = queueCountsOf({ queueCount, writeQueueCount }).writeQueueNums !== topic.writableCount
  if (jmsPriority !== topic.jmsPriority && (topic.queueCount > 1 || (jmsPriority && !isQueue(destination))))
    return `the JMS priority of topic ${name} can change only while it is a JMS queue with one queue`
  const hidesQueues = (update.readQueueCount || queueCount) < queueCount
  if (
    jmsPriority &&
    (movesGroups || hidesQueues || queueCount !== topic.queueCount || messageType === MESSAGE_TYPE_PRIORITY)
  )
    return `the queues of topic ${name} stand for JMS priorities, so they cannot change; any number of JMS consumers can share them`
  if (becomesStatic && (destination !== NONE || jmsPriority))
    return `topic ${name} is a JMS destination, so it cannot be static`
  if (movesGroups && hasJmsBacklog(state, topic))
    return `topic ${name} has unconsumed JMS messages, whose order depends on its write queues: set --permission read, and let the consumers catch up first`
  if (destination !== topic.destination && destination === UNDECIDED)
    return 'only a new destination can be undecided'
  return update.destination === undefined ? undefined : kindFault(state, topic, destination)
}

function kindFault(
  state: MachineState,
  topic: Pick<Topic, 'id' | 'name' | 'messageType'> & Partial<Pick<Topic, 'queueMapping'>>,
  kind: number,
): string | undefined {
  if (kind === NONE) return undefined
  if (!isHomeGroup(state)) return 'a JMS destination must be in the home group only'
  if (
    topic.messageType === MESSAGE_TYPE_LITE ||
    holdsOldMessages(topic.name) ||
    topic.queueMapping !== undefined
  )
    return 'lite, static, retry and dead letter topics cannot be recorded as JMS destinations'
  return isQueue(kind) ? readingRefusal(state, queueGroupName(topic.name), topic)?.text : undefined
}

/** No link has read an undecided destination as a queue, so its group holds no message there. */
function endUnreadQueue(state: MachineState, topic: Topic): void {
  topic.keepUnconsumed = false
  topic.jmsPriority &&= topic.queueCount > 1
  const group = queueGroupOf(state, topic)
  if (group === undefined) return
  state.rows.expectKeysAgain()
  forgetTopic(state, group, topic)
  if (group.topics.length === 0) deleteGroup(state, { type: 'deleteGroup', name: group.name })
}

function isUsed({ topics, timers, transactions, groups }: MachineState, name: string): boolean {
  const topic = topics.named(name)
  if (topic === undefined) return false
  return (
    topic.queueList.some(({ nextOffset }) => nextOffset > 0) ||
    [timers, transactions].some(({ topicCounts }) => (topicCounts.get(topic.id) ?? 0) > 0) ||
    [...groups.byId.values()].some((group) => group.topics.includes(topic.id))
  )
}

function hasJmsBacklog({ amqp, groups }: MachineState, { queues }: Topic): boolean {
  return [...groups.byId.values()]
    .filter(({ name }) => amqp.reserves(name))
    .flatMap(({ consumers }) => queues.flatMap((queue) => consumers.get(queue) ?? []))
    .some(({ cursor, queue, inFlight }) => cursor < queue.nextOffset || inFlight.size > 0)
}

function queueGroupOf({ groups }: MachineState, { id, name }: Topic): Group | undefined {
  const group = groups.named(queueGroupName(name))
  return group?.topics.includes(id) === true ? group : undefined
}

function isQueue(kind: number): boolean {
  return kind === QUEUE || kind === UNDECIDED
}
