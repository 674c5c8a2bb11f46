/** Returns dead letters to their group, as pointers to the same bytes that only this group reads. */
import type { QueueOffset } from '../../../../base/brand.ts'
import { isDeleted, isInGap } from '../../../../base/gaps.ts'
import { REDRIVEN_AHEAD_MAX } from '../../../../base/limits.ts'
import type { Group } from '../../catalog/groups.ts'
import type { Refused, Reply } from '../../commands.ts'
import type { Queue } from '../../queue/consume-queue.ts'
import type { Redrive, RedriveItem, RedriveSelected } from '../consume-commands.ts'
import { trimQueue } from '../../retention/floor.ts'
import { retryTopic } from './retry-topics.ts'
import { type MachineState, refused } from '../../state.ts'
import { DEAD_LETTER_PREFIX, isRetryTopic } from '../../catalog/topics.ts'
import { redriveRefusal } from '../../catalog/destinations.ts'

/**
 * Moves dead letters from the head of the queue and trims them, so a repeated command moves none twice. It stops at a
 * dead letter whose topic can have no retry topic for the group; that includes a retry topic itself, because the
 * resulting name would be ambiguous. It also stops at one below the rising floor, which must be moved up first,
 * at one that `redriveSelected` has moved, and at a gap.
 */
export function redrive(state: MachineState, command: Redrive): Reply {
  const found = deadQueueOf(state, command)
  if ('type' in found) return found
  const { group, queue } = found
  if (queue.minOffset !== command.start) return { type: 'redriven', count: 0, next: queue.minOffset }
  let next = command.start
  for (const item of command.items) {
    if (isInGap(queue.gaps, next)) break
    if (state.redriven.of(queue.queue).has(next) || !enqueueAgain(state, group, queue, next, item)) break
    next = (next + 1) as QueueOffset
  }
  if (next > command.start) trimQueue(state, queue, next, { keepsParked: false })
  return { type: 'redriven', count: next - command.start, next: queue.minOffset }
}

/**
 * Moves dead letters from anywhere in the queue, and records their offsets until the head reaches them. It skips those that
 * are gone or were redriven, so a repeated command moves none twice. It stops where `redrive` does, and at the limit of
 * recorded offsets.
 */
export function redriveSelected(state: MachineState, command: RedriveSelected): Reply {
  const found = deadQueueOf(state, command)
  if ('type' in found) return found
  const { group, queue } = found
  let count = 0
  for (const item of command.items) {
    const { offset } = item
    const redriven = state.redriven.of(queue.queue)
    if (isDeleted(queue, offset) || redriven.has(offset)) continue
    const isHead = offset === queue.minOffset
    if (!isHead && redriven.size >= REDRIVEN_AHEAD_MAX) break
    if (!enqueueAgain(state, group, queue, offset, item)) break
    if (isHead) trimQueue(state, queue, (offset + 1) as QueueOffset, { keepsParked: false })
    else state.redriven.add(queue.queue, offset)
    count++
  }
  return { type: 'redriven', count, next: queue.minOffset }
}

function deadQueueOf(
  state: MachineState,
  command: Redrive | RedriveSelected,
): { readonly group: Group; readonly queue: Queue } | Refused {
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  const topic = state.topics.named(DEAD_LETTER_PREFIX + group.name)
  const queue = topic?.queueList.find((one) => one.queue === command.queue)
  if (queue === undefined)
    return refused('TOPIC_NOT_FOUND', `group ${group.name} has no such dead letter queue`)
  return redriveRefusal(state, group, command.items) ?? { group, queue }
}

/** Adds a dead letter to the group's retry topic. False if that is not possible now. */
function enqueueAgain(
  state: MachineState,
  group: Group,
  queue: Queue,
  offset: QueueOffset,
  item: RedriveItem,
): boolean {
  const { position, size, tagHash } = queue.moved.get(offset) ?? item
  const origin = state.topics.byId.get(item.topicId)
  if (offset >= queue.nextOffset || position < state.rising || origin === undefined) return false
  const retry = isRetryTopic(origin.name) ? undefined : retryTopic(state, group, origin)
  if (retry === undefined) return false
  retry.takeQueue().append(state.rows, position, size, tagHash, Math.floor(state.now / 1000))
  state.rows.touch(retry)
  state.arrived.add(retry.id)
  return true
}
