/** Where a group starts in a topic, as far as the state decides. The leader's part is in `subscription/subscription-start.ts`. */
import { unreachable } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import type { Contact, StartPolicy } from '../commands.ts'
import { TOPIC_START_LEVEL } from '../levels.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { Keeping, type KeepingView, firstKept } from '../retention/keeping.ts'
import { ownerGroupOf } from '../retention/owner-group.ts'
import type { GroupView, QueueView, TopicView } from '../view.ts'
import type { Topic } from './topics.ts'

export type ContactBounds = Pick<Contact, 'timeOffsets' | 'startedAt'>

/** What a topic offers a new group. */
export interface TopicStart {
  /** Where a group without a start policy begins; `undefined` if it gets none of the queue's earlier messages. */
  byDefault(queue: QueueView): QueueOffset | undefined
  /** The topic keeps its unconsumed messages for every reader. */
  readonly isKept: boolean
  /** The topic keeps its messages for a first reader. */
  readonly awaitsReader: boolean
}

/**
 * A group without a start policy reads all of a topic that still has its first messages. Otherwise it reads what the topic
 * keeps for every reader. RocketMQ decides for each queue, and also requires the first message to be in memory.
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
    byDefault: (queue) => (isWhole ? queue.minOffset : isKept ? firstKept(queue) : undefined),
    isKept,
    awaitsReader: isKept && readers.groups.length + readers.forwards.length === 0,
  }
}

/** The start in each queue by the group's policy, within the bounds that a contact states. */
export function contactOffsets(
  group: GroupView,
  topic: Topic,
  offered: TopicStart,
  { timeOffsets, startedAt }: ContactBounds,
): QueueOffset[] {
  return topic.queueList.map((queue) => {
    const atTime = timeOffsets[queue.queueId]
    const byPolicy = startOffset(group.start, queue, atTime, offered)
    const latest = startedAt === undefined ? byPolicy : Math.max(atTime ?? byPolicy, queue.minOffset)
    return Math.min(byPolicy, latest) as QueueOffset
  })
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
