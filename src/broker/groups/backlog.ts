/** The readers of a topic in this broker group, and the backlog of each. Reads only memory. */
import { queueCountsOf } from '../../base/attributes/topic.ts'
import { BACKLOGS_LISTED_MAX, type TopicBacklog } from '../../base/cluster/broker-groups.ts'
import { countOutside, NO_GAPS, presentCount } from '../../base/gaps.ts'
import { queueBacklog, queueLag, topicsReadBy } from '../consume/group-lags.ts'
import type { GroupId, QueueNumber, TopicId } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, TopicView } from '../machine/view.ts'

/** For each queue, the offset up to which the backlog is counted. A queue that is not in the map is not counted. */
export type QueueEnds = ReadonlyMap<QueueNumber, number>

/** The consumer groups of each topic. */
export function readersByTopic(view: MachineView): ReadonlyMap<TopicId, ReadonlySet<GroupView>> {
  const readers = new Map<TopicId, Set<GroupView>>()
  for (const group of view.groups()) {
    for (const { id } of topicsReadBy(view, group)) readers.set(id, (readers.get(id) ?? new Set()).add(group))
  }
  return readers
}

/** The current ends of queues. */
export function endsOf(view: MachineView, queues: readonly QueueNumber[]): QueueEnds {
  return new Map(queues.map((queue) => [queue, view.queue(queue)?.nextOffset ?? 0]))
}

/**
 * What each consumer group and each forward has not finished before `ends`, in-flight and parked messages included. If the
 * topic has no reader, all retained messages count. Readers that have finished are left out.
 */
export function topicBacklogs(
  view: MachineView,
  topic: TopicView,
  readers: Iterable<GroupView>,
  ends: QueueEnds,
): TopicBacklog[] {
  const backlogs: TopicBacklog[] = []
  const add = (reader: Partial<TopicBacklog>, lagOf: (queue: QueueNumber, end: number) => number): void => {
    let messages = 0
    for (const [queue, end] of ends) messages += lagOf(queue, end)
    backlogs.push({ topic: topic.name, consumerGroup: '', ...reader, messages })
  }
  for (const { id, name } of readers)
    add({ consumerGroup: name }, (queue, end) => unfinished(view, id, queue, end))
  for (const forward of view.forwards()) {
    if (forward.from !== topic.id) continue
    const forwardTo = view.topicById(forward.to)?.name
    add({ forwardTo }, (queue, end) => retained(view, queue, forward.place(queue), end))
  }
  if (backlogs.length === 0) add({}, (queue, end) => retained(view, queue, 0, end))
  return backlogs.filter(({ messages }) => messages > 0)
}

/** As `topicBacklogs`, for lite topics. Only a group with a position in a lite topic reads it. */
export function liteBacklogs(
  view: MachineView,
  topic: TopicView,
  readers: Iterable<GroupView>,
  queues: readonly QueueNumber[],
): TopicBacklog[] {
  const backlogs = Array.from(readers, ({ id, name }) => ({
    topic: topic.name,
    consumerGroup: name,
    messages: queues.reduce((sum, queue) => sum + (queueLag(view, id, queue) ?? 0), 0),
  }))
  return backlogs.filter(({ messages }) => messages > 0)
}

/** The `BACKLOGS_LISTED_MAX` largest backlogs, in descending order. */
export function largest(backlogs: readonly TopicBacklog[]): readonly TopicBacklog[] {
  return backlogs.toSorted((a, b) => b.messages - a.messages).slice(0, BACKLOGS_LISTED_MAX)
}

/**
 * An upper bound on the messages before `end` that the group has not finished. It is 0 exactly if the group has finished all of
 * them.
 */
function unfinished(view: MachineView, group: GroupId, queue: QueueNumber, end: number): number {
  const consumer = view.consumer(group, queue)
  if (consumer === undefined && isHiddenFrom(view, group, queue)) return 0
  const start = consumer === undefined ? queueBacklog(view, group, queue)?.next : undefined
  const unpulled = retained(view, queue, start ?? view.pullOffset(group, queue)?.offset ?? 0, end)
  if (consumer === undefined) return unpulled
  // A pull consumer that announces its subscription also gets a cursor, which never moves.
  if (consumer.inFlight + consumer.parked === 0)
    return Math.min(unpulled, retained(view, queue, consumer.cursor, end))
  const lag = queueLag(view, group, queue) ?? 0
  // `committed` walks the lanes of a FIFO group, so it is read only if later messages contribute to the lag.
  if (end === view.queue(queue)?.nextOffset) return lag
  return Math.min(lag, countOutside(view.queue(queue)?.gaps ?? NO_GAPS, consumer.committed, end))
}

/**
 * Whether the group's routes omit the queue. A classic group that arrived after a topic shrank sees only the queues below
 * `readQueueNums`.
 */
function isHiddenFrom(view: MachineView, group: GroupId, queue: QueueNumber): boolean {
  const { topicId = 0, queueId = 0 } = view.queue(queue) ?? {}
  const topic = view.topicById(topicId)
  const isNew =
    view.groupById(group)?.classic?.isClassic === true && view.pullOffset(group, queue) === undefined
  return isNew && topic !== undefined && queueId >= queueCountsOf(topic).readQueueNums
}

function retained(view: MachineView, queue: QueueNumber, start: number, end: number): number {
  return presentCount(view.queue(queue), start, end)
}
