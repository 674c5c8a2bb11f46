/** Returns dead letters to their group, as pointers to the same bytes that only this group reads. */
import type { QueueOffset } from '../../../base/brand.ts'
import type { Reply } from '../commands.ts'
import type { Redrive } from './consume-commands.ts'
import { trimQueue } from '../retention/floor.ts'
import { retryTopic } from './retry-topics.ts'
import { type MachineState, refused } from '../state.ts'
import { DEAD_LETTER_PREFIX, isRetryTopic } from '../catalog/topics.ts'

/**
 * Moves dead letters from the head of the queue and trims them, so a repeated command moves none twice. It stops at a
 * dead letter whose topic can have no retry topic for the group; that includes a retry topic itself, because the
 * resulting name would be ambiguous. It also stops at one below the rising floor, which must be moved up first.
 */
export function redrive(state: MachineState, command: Redrive): Reply {
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  const topic = state.topics.named(DEAD_LETTER_PREFIX + group.name)
  const queue = topic?.queueList.find((one) => one.queue === command.queue)
  if (queue === undefined)
    return refused('TOPIC_NOT_FOUND', `group ${group.name} has no such dead letter queue`)
  if (queue.minOffset !== command.start) return { type: 'redriven', count: 0, next: queue.minOffset }
  let next: number = command.start
  for (const item of command.items) {
    const { position, size, tagHash } = queue.moved.get(next as QueueOffset) ?? item
    const origin = state.topics.byId.get(item.topicId)
    if (next >= queue.nextOffset || position < state.rising || origin === undefined) break
    const retry = isRetryTopic(origin.name) ? undefined : retryTopic(state, group, origin)
    if (retry === undefined) break
    retry.takeQueue().append(state.rows, position, size, tagHash, Math.floor(state.now / 1000))
    state.rows.touch(retry)
    state.arrived.add(retry.id)
    next++
  }
  if (next > command.start) trimQueue(state, queue, next as QueueOffset, false)
  return { type: 'redriven', count: next - command.start, next: queue.minOffset }
}
