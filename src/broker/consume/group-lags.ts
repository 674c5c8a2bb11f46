/** How far a consumer group is behind in a queue, and which topics it reads. */
import { QUEUE_GROUP_PREFIX } from '../../base/amqp/names.ts'
import { queueCountsOf } from '../../base/attributes/topic.ts'
import { type QueueOffset, queueOffset } from '../../base/brand.ts'
import type { ClassicSubscription } from '../machine/classic/classic-commands.ts'
import type { GroupId, QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, QueueView, TopicView } from '../machine/view.ts'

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

/** `undefined` when the group does not read the queue. Until a classic group commits, all retained messages count. */
export function queueBacklog(
  view: MachineView,
  group: GroupId,
  number: QueueNumber,
): QueueBacklog | undefined {
  const queue = view.queue(number)
  const consumer = view.consumer(group, number)
  const pulled = view.pullOffset(group, number)?.offset
  if (queue === undefined) return undefined
  if (consumer === undefined && pulled === undefined && !isSubscribed(view, group, queue)) return undefined
  const { cursor = 0, inFlight = 0, parked = 0 } = consumer ?? {}
  const held = inFlight + parked
  // A pull consumer that announces its subscription also gets a cursor, which never moves.
  const next = queueOffset(Math.max(cursor, held === 0 ? (pulled ?? 0) : 0, queue.minOffset))
  return { ready: Math.max(0, queue.nextOffset - next) + parked, inFlight, next, held }
}

/** The topics that a group receives from, stores offsets in or subscribes to as a classic group or JMS queue, each once. */
export function* topicsReadBy(view: MachineView, group: GroupView): Generator<TopicView> {
  const ids = new Set(group.topics)
  for (const queue of view.pullQueues(group.id)) ids.add(view.queue(queue)?.topicId ?? 0)
  for (const { topic } of sharedSubscriptions(group)) ids.add(view.topic(topic)?.id ?? 0)
  ids.add(jmsQueueOf(view, group)?.id ?? 0)
  for (const id of ids) {
    const topic = view.topicById(id)
    if (topic !== undefined) yield topic
  }
}

function isSubscribed(view: MachineView, groupId: GroupId, { queue, queueId, topicId }: QueueView): boolean {
  const topic = view.topicById(topicId)
  // The queue of a lite topic is not among its parent's, and classic clients cannot read it.
  if (topic?.queues[queueId] !== queue) return false
  if (jmsQueueOf(view, view.groupById(groupId))?.id === topicId) return true
  // Classic clients do not see the queues from the read count on.
  if (queueId >= queueCountsOf(topic).readQueueNums) return false
  return sharedSubscriptions(view.groupById(groupId)).some((one) => one.topic === topic.name)
}

/** The group of a JMS queue starts at the oldest message, so it has a backlog before its first consumer. */
function jmsQueueOf(view: MachineView, group: GroupView | undefined): TopicView | undefined {
  if (group?.name.startsWith(QUEUE_GROUP_PREFIX) !== true || !view.amqp.reserves(group.name)) return undefined
  return view.topic(group.name.slice(QUEUE_GROUP_PREFIX.length))
}

/** Broadcasting consumers commit nothing, so their subscriptions are no lag. Those of a stopped group stay. */
function sharedSubscriptions(group: GroupView | undefined): readonly ClassicSubscription[] {
  const classic = group?.classic
  if (classic === undefined) return []
  return (classic.members.length === 0 ? classic.isClassic : classic.hasClusteringMembers)
    ? classic.subscriptions
    : []
}
