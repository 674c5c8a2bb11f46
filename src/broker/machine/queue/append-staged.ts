/**
 * Applies `appendStaged`. The messages are in the log already, so their pointers are late ones, as for a commit of a
 * transaction. One command appends them all, which makes the batch atomic and its offsets consecutive.
 */
import { viewOf } from '../../../base/bytes.ts'
import { MESSAGE_TYPE_LITE } from '../catalog/topics.ts'
import { closureOf } from '../cluster/send-fence.ts'
import type { Reply } from '../commands.ts'
import { remember } from '../dedupe/duplicates.ts'
import { keyAt } from '../dedupe/message-key.ts'
import { legacyDuplicateOf } from '../dedupe/legacy.ts'
import { LEGACY_SEND } from './legacy.ts'
import { keepForRelay } from '../mqtt/addressed-sends.ts'
import { type MachineState, refused } from '../state.ts'
import { type AppendStaged, STAGED_FOR_MQTT, STAGED_POINTER_BYTES } from './staged-codec.ts'
import { STORED_HEADER_BYTES } from './stored-message.ts'

/** `position` is the log position of the command. */
export function appendStaged(state: MachineState, command: AppendStaged, position: number): Reply {
  const { topicId, queueId } = command
  const { rows, now } = state
  const topic = state.topics.byId.get(topicId)
  if (topic === undefined) return refused('TOPIC_NOT_FOUND', `topic ${topicId} does not exist`)
  if (queueId >= topic.queueCount || topic.messageType === MESSAGE_TYPE_LITE)
    return refused('BAD_REQUEST', `topic ${topic.name} has no such queue`)
  const key = keyAt(viewOf(command.firstHeader), 0, topicId)
  const original = legacyDuplicateOf(state, key)
  if (original !== undefined) return { type: 'sent', messages: [original] }
  const closure = closureOf(state, true)
  if (closure !== undefined) return refused('WRONG_BROKER_GROUP', closure)
  const pointers = viewOf(command.pointers)
  if (!areBefore(pointers, position)) return refused('BAD_REQUEST', 'a staged batch points to no messages')
  if (positionAt(pointers, 0) < state.rising) return refused('BUSY', 'retention has passed a staged batch')
  const queue = topic.chosenQueue(queueId)
  const offset = queue.nextOffset
  const sinceSeconds = Math.floor(now / 1000)
  for (let at = 0; at < pointers.byteLength; at += STAGED_POINTER_BYTES) {
    const size = pointers.getUint32(at + 8)
    const tagHash = pointers.getUint32(at + 12)
    queue.append(rows, positionAt(pointers, at), size, tagHash, sinceSeconds, pointers.getUint32(at + 16))
    const type = pointers.getUint8(at + 20)
    // The name is not in this entry, so even the home group relays the message.
    if (type >= STAGED_FOR_MQTT && !LEGACY_SEND[state.level]?.omitsStagedRelay)
      keepForRelay(state, positionAt(pointers, at), size, sinceSeconds)
    state.observer?.stored(topicId, type % STAGED_FOR_MQTT, size)
    state.observer?.accepted?.(topicId, queue.queueId, positionAt(pointers, at), size)
    topic.sent.add(now, 1, size)
  }
  const sent = { queueId: queue.queueId, offset, repeated: false, timer: undefined, transaction: undefined }
  remember(state, key, sent, positionAt(pointers, 0))
  rows.touch(topic)
  state.arrived.add(topicId)
  return { type: 'sent', messages: [sent] }
}

/** Whether the pointers ascend, do not overlap, and end at `end` at the latest. */
function areBefore(pointers: DataView, end: number): boolean {
  let free = 0
  for (let at = 0; at < pointers.byteLength; at += STAGED_POINTER_BYTES) {
    const size = pointers.getUint32(at + 8)
    if (positionAt(pointers, at) < free || size < STORED_HEADER_BYTES) return false
    free = positionAt(pointers, at) + size
  }
  return free <= end
}

function positionAt(pointers: DataView, at: number): number {
  return pointers.getUint32(at) * 2 ** 32 + pointers.getUint32(at + 4)
}
