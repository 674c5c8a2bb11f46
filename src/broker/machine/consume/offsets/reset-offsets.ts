/** Resets a group's offsets: its cursors (`restart-positions.ts`), and the offsets that its clients manage. */
import type { QueueOffset } from '../../../../base/brand.ts'
import type { Reply } from '../../commands.ts'
import { REQUEST_KINDS } from '../../dedupe/request-window.ts'
import { isLiteQueue } from '../../lite/lite-queue-id.ts'
import type { QueuePlace, ResetOffsets } from '../consume-commands.ts'
import type { Queue } from '../../queue/consume-queue.ts'
import type { Group } from '../../catalog/groups.ts'
import { storePullOffset } from './pull-offset-commands.ts'
import { type MachineState, refused } from '../../state.ts'
import { isRetryTopic } from '../../catalog/topics.ts'
import { LEGACY_CLAIMS } from '../legacy.ts'
import { endUnread } from '../balance.ts'
import { restartPositions, type Targets } from './restart-positions.ts'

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
    restartPositions(state, group, targetsOf(state, group, command))
    for (const { queue, offset } of places) {
      resetPullOffset(state, group, queue, offset)
      if (!group.consumers.has(queue.queue)) queue.unowned?.forget(state.rows, group.id)
      if (command.isSkip !== true && !isLiteQueue(queue))
        state.subscriptions.markReset(group.subscriptions.byTopicId.get(queue.topicId), queue.queueId)
    }
    state.requests.rememberDone(command.request, kind, state.timeWithLeader)
  }
  return { type: 'reset', queues: places.map(({ queue }) => placeNow(group, queue)) }
}

/** The targets of the command: none if it would be refused or is a repeat. */
export function pendingTargets(state: MachineState, command: ResetOffsets): Targets {
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined || (group.fifo && !areWhole(state, command))) return new Map()
  const isRepeat = state.requests.find(command.request, REQUEST_KINDS.resetOffsets, state.timeWithLeader) >= 0
  return isRepeat ? new Map() : targetsOf(state, group, command)
}

function targetsOf(state: MachineState, group: Group, command: ResetOffsets): Targets {
  const keepsHeld = !LEGACY_CLAIMS[state.level]?.resetDropsHeld
  const places = placesOf(state, group, command)
  return new Map(
    places.map(({ queue, offset, asked }) => [queue.queue, keepsHeld && asked < offset ? asked : offset]),
  )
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
): { readonly queue: Queue; readonly offset: QueueOffset; readonly asked: QueueOffset }[] {
  const places = new Map<Queue, QueueOffset>()
  for (const { queue: number, offset } of command.queues) {
    const queue = state.topics.queueOfTopic(number)
    const isRead = group.consumers.has(number) || group.pullOffsets.has(number)
    const isClassic = group.classic?.isClassic === true
    if (queue !== undefined && (isRead || isClassic || isOwedWithoutCursor(group, queue)))
      places.set(queue, offset)
  }
  return [...places].map(([queue, asked]) => ({ queue, offset: nearestInside(queue, asked), asked }))
}

function nearestInside(queue: Queue, offset: QueueOffset): QueueOffset {
  if (offset < queue.minOffset) return queue.minOffset
  return offset > queue.nextOffset ? queue.nextOffset : offset
}

/** Sets the offset that the group's clients manage in a queue, if they do. Call it after the cursor has moved. */
export function resetPullOffset(state: MachineState, group: Group, queue: Queue, offset: QueueOffset): void {
  const { isClassic = false, hasClusteringMembers = false } = group.classic ?? {}
  // Classic consumers do not read the retry topics of gRPC consumers.
  const isPulled =
    group.isPulled(queue.topicId) && !isRetryTopic(state.topics.byId.get(queue.topicId)?.name ?? '')
  if (!isPulled && !group.pullOffsets.has(queue.queue) && !isOwedWithoutCursor(group, queue)) return
  endUnread(state, group, queue, offset, 'skipped')
  storePullOffset(
    state,
    group,
    queue.queue,
    offset,
    isClassic && hasClusteringMembers ? 'pending' : undefined,
  )
}

/** A subscription covers every queue of its topic, also those in which its pulling clients have stored no offset. */
function isOwedWithoutCursor({ subscriptions, consumers }: Group, queue: Queue): boolean {
  return subscriptions.byTopicId.has(queue.topicId) && !consumers.has(queue.queue) && !isLiteQueue(queue)
}

function placeNow(group: Group, { queue }: Queue): QueuePlace {
  const offset = group.consumers.get(queue)?.cursor ?? group.pullOffsets.get(queue)?.offset
  return { queue, offset: offset ?? (0 as QueueOffset) }
}
