/**
 * Resets a group's offsets. Each named position starts afresh: nothing is in flight, and earlier receipts are invalid
 * because they carry the reset count (`delivery-number.ts`).
 */
import type { QueueOffset } from '../../../base/brand.ts'
import type { Reply } from '../commands.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import type { QueuePlace, ResetOffsets } from './consume-commands.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { Consumer } from './consumer.ts'
import type { Group } from '../catalog/groups.ts'
import { endConsumer } from './claim-ownership.ts'
import { listLitePosition } from '../lite/lite-cursors.ts'
import { isLiteQueue } from '../lite/lite-topics.ts'
import { storePullOffset } from './pull-offset-commands.ts'
import { type MachineState, refused } from '../state.ts'
import { isRetryTopic } from '../catalog/topics.ts'

/** Skips queues that are deleted or that the group does not read. A retry returns the current positions. */
export function resetOffsets(state: MachineState, command: ResetOffsets): Reply {
  const kind = REQUEST_KINDS.resetOffsets
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  const places = placesOf(state, group, command)
  if (group.fifo && !areWhole(state, command)) {
    return refused('BAD_REQUEST', 'a group that reads in order is reset in all queues of a topic')
  }
  const isRepeat = state.requests.find(command.request, kind, state.timeWithLeader) >= 0
  if (!isRepeat) {
    // Consumer and claim rows will be written again under keys that have just been deleted.
    state.rows.expectKeysAgain()
    const before = places.map(({ queue }) => group.consumers.get(queue.queue))
    for (const consumer of before) if (consumer !== undefined) endConsumer(state, consumer)
    for (const [i, { queue, offset }] of places.entries()) resetPlace(state, group, queue, offset, before[i])
    state.requests.rememberDone(command.request, kind, state.timeWithLeader)
  }
  return { type: 'reset', queues: places.map(({ queue }) => placeNow(group, queue)) }
}

/** The positions that the command would replace: none if it would be refused or is a repeat. */
export function consumersToReset(state: MachineState, command: ResetOffsets): Consumer[] {
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined || (group.fifo && !areWhole(state, command))) return []
  if (state.requests.find(command.request, REQUEST_KINDS.resetOffsets, state.timeWithLeader) >= 0) return []
  return placesOf(state, group, command).flatMap(({ queue }) => group.consumers.get(queue.queue) ?? [])
}

/** A topic's order spans all its queues, so all must be named. Each lite topic has its own order. */
function areWhole(state: MachineState, { queues }: ResetOffsets): boolean {
  const named = new Set(queues.map(({ queue }) => queue))
  return queues.every(({ queue }) => {
    const { topicId = 0, queueId = 0 } = state.topics.queues.get(queue) ?? {}
    const topic = state.topics.byId.get(topicId)
    return (
      topic === undefined || isLiteQueue({ queue, queueId }) || topic.queues.every((one) => named.has(one))
    )
  })
}

function placesOf(
  state: MachineState,
  group: Group,
  command: ResetOffsets,
): { readonly queue: Queue; readonly offset: QueueOffset }[] {
  const places = new Map<Queue, QueueOffset>()
  for (const { queue: number, offset } of command.queues) {
    const queue = state.topics.queueOfTopic(number)
    const isRead = group.consumers.has(number) || group.pullOffsets.has(number)
    const isClassic = group.classic?.isClassic === true
    if (queue !== undefined && (isRead || isClassic)) places.set(queue, nearestInside(queue, offset))
  }
  return [...places].map(([queue, offset]) => ({ queue, offset }))
}

function nearestInside(queue: Queue, offset: QueueOffset): QueueOffset {
  if (offset < queue.minOffset) return queue.minOffset
  return offset > queue.nextOffset ? queue.nextOffset : offset
}

/** Restarts a group's position at `offset`. `before` is the position that was just deleted. */
export function resetPlace(
  state: MachineState,
  group: Group,
  queue: Queue,
  offset: QueueOffset,
  before: Consumer | undefined,
): void {
  if (before !== undefined) {
    const consumer = new Consumer(group, queue, offset, { resets: before.resets + 1, missed: before.missed })
    group.consumers.set(queue.queue, consumer)
    state.rows.touch(consumer)
    listLitePosition(state, consumer)
    state.arrived.add(queue.topicId)
  }
  const { isClassic = false, hasClusteringMembers = false } = group.classic ?? {}
  // Classic consumers do not read the retry topics of gRPC consumers.
  const isPulled =
    group.isPulled(queue.topicId) && !isRetryTopic(state.topics.byId.get(queue.topicId)?.name ?? '')
  if (!isPulled && !group.pullOffsets.has(queue.queue)) return
  storePullOffset(
    state,
    group,
    queue.queue,
    offset,
    isClassic && hasClusteringMembers ? 'pending' : undefined,
  )
}

function placeNow(group: Group, { queue }: Queue): QueuePlace {
  const offset = group.consumers.get(queue)?.cursor ?? group.pullOffsets.get(queue)?.offset
  return { queue, offset: offset ?? (0 as QueueOffset) }
}
