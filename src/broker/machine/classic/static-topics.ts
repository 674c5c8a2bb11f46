/** Applies `setQueueMapping`, which makes a topic static or adds logical queues to it. */
import { updateTopic } from '../catalog/catalog-updates.ts'
import { holdsOldMessages, MESSAGE_TYPE_LITE, type Topic } from '../catalog/topics.ts'
import type { Reply } from '../commands.ts'
import { type MachineState, refused } from '../state.ts'
import type { QueueMapping, SetQueueMapping } from './classic-commands.ts'
import { QueueMappingRow } from './queue-mapping.ts'

/** Clients build an object for each logical queue. `apply` enforces it, so a change needs a format level. */
export const LOGICAL_QUEUES_MAX = 16_384

/** The topic grows with its mapping, so that no queue is ever without a logical id. Idempotent. */
export function setQueueMapping(state: MachineState, { topicId, mapping }: SetQueueMapping): Reply {
  const topic = state.topics.byId.get(topicId)
  if (topic === undefined) return refused('TOPIC_NOT_FOUND', `topic ${topicId} does not exist`)
  const fault = mappingFault(mapping) ?? changeFault(topic, mapping)
  if (fault !== undefined) return refused('BAD_REQUEST', `static topic ${topic.name}: ${fault}`)
  const counts = { queueCount: mapping.logicalIds.length, writeQueueCount: 0, readQueueCount: 0 }
  const update = { type: 'updateTopic', name: topic.name, permission: null, retentionMs: null } as const
  const reply = updateTopic(state, { ...update, ...counts }, mapping)
  if (reply.type === 'refused') return reply
  topic.mappingRow ??= new QueueMappingRow(topic.id, mapping)
  topic.mappingRow.mapping = mapping
  state.rows.touch(topic.mappingRow)
  return { type: 'done' }
}

/** Why a mapping is invalid for every topic. */
export function mappingFault({ totalQueues, logicalIds }: QueueMapping): string | undefined {
  if (totalQueues > LOGICAL_QUEUES_MAX) return `it can have at most ${LOGICAL_QUEUES_MAX} logical queues`
  if (new Set(logicalIds).size === logicalIds.length && logicalIds.every((id) => id < totalQueues))
    return undefined
  return `the logical queue ids must be distinct and below ${totalQueues}`
}

function changeFault(topic: Topic, next: QueueMapping): string | undefined {
  if (topic.messageType === MESSAGE_TYPE_LITE || holdsOldMessages(topic.name)) {
    return 'lite, retry and dead letter topics cannot be static'
  }
  const stored = topic.queueMapping
  if (stored === undefined) return undefined
  if (next.epoch < stored.epoch) return `the epoch ${next.epoch} is older than the stored ${stored.epoch}`
  if (
    next.totalQueues >= stored.totalQueues &&
    stored.logicalIds.every((id, at) => next.logicalIds[at] === id)
  ) {
    return undefined
  }
  return 'logical queues can be added, but not removed or moved'
}
