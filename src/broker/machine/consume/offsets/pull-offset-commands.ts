/** Stores and deletes client-managed offsets. */
import type { QueueOffset } from '../../../../base/brand.ts'
import { presentCount } from '../../../../base/gaps.ts'
import type { QueueNumber, Reply } from '../../commands.ts'
import { REQUEST_KINDS } from '../../dedupe/request-window.ts'
import { ensureSubscription, markLasting } from '../../subscription/lifecycle.ts'
import type { UpdateOffset } from '../consume-commands.ts'
import type { Group } from '../../catalog/groups.ts'
import type { Queue } from '../../queue/consume-queue.ts'
import { PullOffset } from './pull-offset.ts'
import { DONE, type MachineState, refused } from '../../state.ts'
import { endUnread } from '../balance.ts'

/** A retried request does not overwrite the offset of a later request. */
export function updateOffset(state: MachineState, command: UpdateOffset): Reply {
  const kind = REQUEST_KINDS.updateOffset
  if (state.requests.find(command.request, kind, state.timeWithLeader) >= 0) return DONE
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  if (group.classic?.isClassic === true) {
    return refused('FORBIDDEN', `classic consumers have taken over consumer group "${group.name}"`)
  }
  const queue = state.topics.queueOfTopic(command.queue)
  if (queue === undefined) return refused('TOPIC_NOT_FOUND', `queue ${command.queue} does not exist`)
  if (command.offset > queue.nextOffset) {
    return refused('ILLEGAL_OFFSET', `the queue ends at ${queue.nextOffset}, before ${command.offset}`)
  }
  commitPullOffset(state, group, queue, command.offset)
  state.requests.rememberDone(command.request, kind, state.timeWithLeader)
  return DONE
}

/** Stores a consumer's own offset, and counts its advance as consumed. A group can start anywhere, so the first is none. */
export function commitPullOffset(state: MachineState, group: Group, queue: Queue, offset: QueueOffset): void {
  const count = presentCount(queue, group.pullOffsets.get(queue.queue)?.offset ?? offset, offset)
  if (count > 0) group.consumed.add(state.now, count, 0)
  endUnread(state, group, queue, offset, 'acknowledged')
  queue.unowned?.commit(state.rows, group.id, group.pullOffsets.get(queue.queue)?.offset, offset)
  storePullOffset(state, group, queue.queue, offset)
  state.subscriptions.markUsed(group.subscriptions.byTopicId.get(queue.topicId), state.now)
}

/** Stores an offset that is in range. */
export function storePullOffset(
  state: MachineState,
  group: Group,
  queue: QueueNumber,
  offset: QueueOffset,
  reset?: 'pending',
): void {
  let stored = group.pullOffsets.get(queue)
  if (stored === undefined) {
    const topic = state.topics.byId.get(state.topics.queues.get(queue)?.topicId ?? 0)
    const subscription = topic && ensureSubscription(state, group, topic)
    markLasting(state, subscription)
    if (subscription?.fields.readOffsets.length) state.subscriptions.update(subscription, { readOffsets: [] })
    stored = new PullOffset(group.id, queue, offset, state.now)
    group.pullOffsets.set(queue, stored)
  }
  stored.offset = offset
  stored.reset = reset
  stored.storedAt = state.now
  state.rows.touch(stored)
}

/** Deletes a group's stored offset for a queue, if there is one. Without a cursor there, the group skips what it has not read. */
export function forgetPullOffset(state: MachineState, group: Group, queue: QueueNumber): void {
  const stored = group.pullOffsets.get(queue)
  if (stored === undefined) return
  const source = group.consumers.has(queue) ? undefined : state.topics.queues.get(queue)
  if (source !== undefined) endUnread(state, group, source, source.nextOffset, 'skipped')
  group.pullOffsets.delete(queue)
  state.rows.remove(stored)
}
