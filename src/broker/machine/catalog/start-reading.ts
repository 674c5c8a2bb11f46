/** Creates the positions of a group that begins to read a topic. The leader's part of the choice is in `consume/group-start.ts`. */
import { unreachable } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import type { Contact, StartPolicy } from '../commands.ts'
import { endMessages } from '../consume/balance.ts'
import { Consumer } from '../consume/consumer.ts'
import { TOPIC_START_LEVEL } from '../levels.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { Keeping, type KeepingView, keepingViewOf } from '../retention/keeping.ts'
import type { MachineState } from '../state.ts'
import type { QueueView, TopicView } from '../view.ts'
import type { Group } from './groups.ts'
import { MESSAGE_TYPE_LITE, type Topic } from './topics.ts'
import { ownerGroupOf } from '../retention/owner-group.ts'

/** What a topic offers a new group. */
export interface TopicStart {
  /** Where a group without a start policy begins; `undefined` if it gets none of the queue's earlier messages. */
  byDefault(queue: QueueView): QueueOffset | undefined
  /** The topic keeps its unconsumed messages for every reader. */
  readonly isKept: boolean
  /** The topic keeps its messages for a first reader, which skips those that it starts after. */
  readonly awaitsReader: boolean
}

export function startReading(state: MachineState, group: Group, topic: Topic, command: Contact): void {
  const offered = topicStart(keepingViewOf(state), topic)
  group.topics = [...group.topics, topic.id]
  const { startedAt } = command
  if (startedAt !== undefined && startedAt > 0) group.startTimes.set(topic.id, startedAt)
  // Lite topics are always read in order, regardless of the group's policy.
  if (topic.messageType === MESSAGE_TYPE_LITE) group.policy = { ...group.policy, fifo: true }
  state.rows.touch(group)
  const isRecreated = state.deletedTopics.startsAtFirst(group, topic.name)
  state.deletedTopics.forget(group.id, topic.name)
  for (const queue of topic.queueList) {
    const atTime = command.timeOffsets[queue.queueId]
    const byPolicy = startOffset(group.start, queue, atTime, offered)
    const latest = startedAt === undefined ? byPolicy : Math.max(atTime ?? byPolicy, queue.minOffset)
    // A group that classic consumers have used continues where they stopped.
    const stored = group.classic && group.pullOffsets.get(queue.queue)?.offset
    const start = stored ?? (isRecreated ? queue.minOffset : Math.min(byPolicy, latest))
    const history = { resets: 0, missed: isRecreated ? queue.minOffset : 0 }
    const consumer = new Consumer(group, queue, Math.max(start, queue.minOffset) as QueueOffset, history)
    if (offered.awaitsReader) endMessages(state, group, 'skipped', Math.max(0, start - queue.keptFrom))
    group.consumers.set(queue.queue, consumer)
    state.rows.touch(consumer)
  }
  state.markCatalogChanged()
}

/**
 * As in RocketMQ, a group without a start policy reads all of a topic that still has its first messages. Otherwise it reads
 * what the topic keeps for every reader.
 */
export function topicStart(view: KeepingView, topic: TopicView): TopicStart {
  if (view.level < TOPIC_START_LEVEL)
    return {
      byDefault: ({ minOffset }) => (minOffset === 0 ? minOffset : undefined),
      isKept: false,
      awaitsReader: false,
    }
  const isWhole = topic.queues.every((queue) => view.queue(queue)?.minOffset === 0)
  const mayKeepForAll = topic.keepUnconsumed || ownerGroupOf(topic.name) !== undefined
  const readers = mayKeepForAll ? new Keeping(view, () => false).of(topic) : undefined
  const isKept = readers?.isForAll === true
  return {
    byDefault: ({ minOffset, keptFrom }) => (isWhole ? minOffset : isKept ? keptFrom : undefined),
    isKept,
    awaitsReader: isKept && readers.groups.length + readers.forwards.length === 0,
  }
}

function startOffset(
  policy: StartPolicy,
  queue: Queue,
  atTime: QueueOffset | undefined,
  offered: TopicStart,
): QueueOffset {
  switch (policy.from) {
    case 'default':
      return offered.byDefault(queue) ?? queue.nextOffset
    case 'earliest':
      return queue.minOffset
    case 'latest':
      return queue.nextOffset
    case 'time':
      return Math.min(Math.max(atTime ?? 0, queue.minOffset), queue.nextOffset) as QueueOffset
    default:
      return unreachable(policy)
  }
}
