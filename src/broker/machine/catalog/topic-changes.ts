/** Decides which queue counts a topic can have, and when its type can change. */
import { faultOf } from '../../../base/attributes/attribute.ts'
import { queueCountsOf, TOPIC_ATTRIBUTES } from '../../../base/attributes/topic.ts'
import { QUEUES_MAX, QUEUES_PER_SMALL_TOPIC_MAX, QUEUES_PER_TOPIC_MAX } from '../../../base/limits.ts'
import type { QueueMapping } from '../classic/classic-commands.ts'
import type { Refused, UpdateTopic } from '../commands.ts'
import { forwardFault } from '../forward/forwards.ts'
import { LARGE_TOPICS_LEVEL } from '../levels.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { type MachineState, refused } from '../state.ts'
import type { Group } from './groups.ts'
import {
  acceptedTypes,
  holdsOldMessages,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_PRIORITY,
  messageTypeName,
  type Topic,
} from './topics.ts'

/** Why a topic of this type cannot grow from `before` to `after` queues. */
export function growthRefusal(
  state: MachineState,
  messageType: number,
  before: number,
  after: number,
): Refused | undefined {
  if (after <= Math.max(before, QUEUES_PER_SMALL_TOPIC_MAX)) return undefined
  const isSmall = messageType === MESSAGE_TYPE_LITE || state.level < LARGE_TOPICS_LEVEL
  const max = isSmall ? QUEUES_PER_SMALL_TOPIC_MAX : QUEUES_PER_TOPIC_MAX
  if (after > max) {
    return refused('BAD_REQUEST', `a topic of type ${messageTypeName(messageType)} has 1 to ${max} queues`)
  }
  const light =
    state.amqp.byQueue.size + state.mqtt.byQueue.size + Number(state.mqtt.relayQueue !== undefined)
  const listed = state.topics.queues.size - state.lite.byQueue.size - light
  if (listed + after - before <= QUEUES_MAX) return undefined
  return refused('LIMIT_REACHED', `the topics of a broker group have at most ${QUEUES_MAX} queues in total`)
}

/** Why the write and read counts that an update leaves would strand messages or name missing queues. */
export function queueCountsFault(
  state: MachineState,
  topic: Topic,
  update: UpdateTopic,
  mapping: QueueMapping | undefined,
): string | undefined {
  const queueCount = update.queueCount ?? topic.queueCount
  const { writeQueueCount = topic.writeQueueCount, readQueueCount = topic.readQueueCount } = update
  const { writeQueueNums: write, readQueueNums: read } = queueCountsOf({
    queueCount,
    writeQueueCount,
    readQueueCount,
  })
  if (
    mapping !== undefined &&
    [queueCount, write, read].some((count) => count !== mapping.logicalIds.length)
  ) {
    return `topic ${topic.name} is static, so its queues change only with mqadmin updateStaticTopic`
  }
  if (Math.max(write, read) > queueCount) {
    return `topic ${topic.name} has ${queueCount} queues, so its write and read counts cannot be higher`
  }
  if (write > read) {
    return `topic ${topic.name} cannot have ${write} write queues and ${read} read queues: classic consumers would miss messages`
  }
  const hidden = topic.queueList.slice(read, queueCountsOf(topic).readQueueNums)
  for (const group of hidden.length === 0 ? [] : state.groups.byId.values()) {
    const queue = hasClassicReaders(group, topic) ? hidden.find((one) => hasBacklog(group, one)) : undefined
    if (queue === undefined) continue
    return `consumer group ${group.name} has a backlog in queue ${queue.queueId} of topic ${topic.name}: lower the write count first, and the read count when the group has caught up`
  }
  return undefined
}

/** A consumer that assigns itself queues has offsets and no subscription. */
export function hasClassicReaders({ classic, pullOffsets }: Group, { name, queues }: Topic): boolean {
  if (classic === undefined) return false
  if (!(classic.members.length === 0 ? classic.isClassic : classic.hasClusteringMembers)) return false
  return (
    classic.subscriptions.some(({ topic }) => topic === name) || queues.some((one) => pullOffsets.has(one))
  )
}

function hasBacklog({ consumers, pullOffsets }: Group, queue: Queue): boolean {
  const stored = pullOffsets.get(queue.queue)?.offset
  return Math.max(stored ?? 0, consumers.get(queue.queue)?.cursor ?? 0, queue.minOffset) < queue.nextOffset
}

/** Why a topic cannot get this type. */
export function typeChangeFault(state: MachineState, topic: Topic, messageType: number): string | undefined {
  if (messageType === topic.messageType) return undefined
  const reason = faultOf(TOPIC_ATTRIBUTES, { messageType }) ?? typeChangeObstacle(state, topic, messageType)
  const [from, to] = [messageTypeName(topic.messageType), messageTypeName(messageType)]
  return reason && `topic ${topic.name} cannot change from ${from} to ${to}: ${reason}`
}

function typeChangeObstacle(state: MachineState, topic: Topic, messageType: number): string | undefined {
  const had = (type: number): boolean => acceptedTypes(topic.messageType).includes(type)
  const differsIn = (type: number): boolean => had(type) !== acceptedTypes(messageType).includes(type)
  if (holdsOldMessages(topic.name)) return 'it belongs to a consumer group'
  if (differsIn(MESSAGE_TYPE_LITE)) return 'a topic of type LITE stores its messages differently'
  if (differsIn(MESSAGE_TYPE_PRIORITY) && topic.queueList.some((one) => one.minOffset < one.nextOffset)) {
    return 'it holds messages, and each queue of a PRIORITY topic is a priority'
  }
  if (differsIn(MESSAGE_TYPE_FIFO) && (state.brokerGroups.groups.size > 1 || topic.placement !== undefined)) {
    return 'in a cluster, only FIFO and MIXED topics assign message groups to broker groups'
  }
  const timers = state.timers.topicCounts.get(topic.id) ?? 0
  if (had(MESSAGE_TYPE_DELAY) && differsIn(MESSAGE_TYPE_DELAY) && timers > 0) {
    return 'its pending delayed messages could no longer be recalled'
  }
  const changed = { name: topic.name, messageType }
  for (const forward of state.forwards.all) {
    const [from, to] = [forward.from, forward.to].map((id) =>
      id === topic.id ? changed : state.topics.byId.get(id),
    )
    const fault = from && to && forwardFault(from, to)
    if (fault !== undefined) return fault
  }
  return undefined
}
