/** How far a consumer group is behind in a queue. */
import { queueCountsOf } from '../../../base/attributes/topic.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import { nextPresent, presentCount } from '../../../base/gaps.ts'
import type { GroupId, QueueNumber } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { QueueView } from '../../machine/view.ts'

/** Messages of a queue that a group has not consumed; `undefined` when it does not read the queue. */
export function queueLag(view: MachineView, group: GroupId, number: QueueNumber): number | undefined {
  const backlog = queueBacklog(view, group, number)
  return backlog && backlog.ready + backlog.inFlight
}

/** What a group has not consumed of one queue. */
export interface QueueBacklog {
  /** Not delivered yet, including parked messages. */
  readonly ready: number
  readonly inFlight: number
  /** The first retained offset that the group has not reached. */
  readonly next: QueueOffset
  /** Unconsumed messages before `next`: in flight or parked. */
  readonly held: number
}

/** `undefined` when the group does not read the queue. Without a position, the backlog begins at the subscription's start. */
export function queueBacklog(
  view: MachineView,
  group: GroupId,
  number: QueueNumber,
): QueueBacklog | undefined {
  const queue = view.queue(number)
  const consumer = view.consumer(group, number)
  const pulled = view.pullOffset(group, number)?.offset
  if (queue === undefined) return undefined
  const start = consumer === undefined && pulled === undefined ? startOf(view, group, queue) : 0
  if (start === undefined) return undefined
  const { cursor = start, inFlight = 0, parked = 0 } = consumer ?? {}
  const held = inFlight + parked
  // A pull consumer that announces its subscription also gets a cursor, which never moves.
  const next = nextPresent(queue, Math.max(cursor, held === 0 ? (pulled ?? 0) : 0))
  return { ready: presentCount(queue, next) + parked, inFlight, next, held }
}

/** `undefined` unless the group is owed the queue's messages. */
function startOf(view: MachineView, groupId: GroupId, queue: QueueView): number | undefined {
  const [group, topic] = [view.groupById(groupId), view.topicById(queue.topicId)]
  // The queue of a lite topic is not among its parent's.
  if (group === undefined || topic?.queues[queue.queueId] !== queue.queue) return undefined
  // Classic clients do not see the queues from the read count on.
  if (group.classic !== undefined && queue.queueId >= queueCountsOf(topic).readQueueNums) return undefined
  const subscription = group.subscriptions.byTopicId.get(topic.id)
  return subscription?.unreadFrom(queue)
}
