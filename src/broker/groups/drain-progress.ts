/** Counts the data that would be lost if this broker group were removed. */
import type { TopicBacklog } from '../../base/cluster/broker-groups.ts'
import { isDeadLetterTopic, MESSAGE_TYPE_LITE } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, TopicView } from '../machine/view.ts'
import { endsOf, largest, liteBacklogs, readersByTopic, topicBacklogs } from './backlog.ts'

export interface DrainProgress {
  /** Unfinished messages, once for each consumer group, or once if they have no reader. */
  readonly messages: number
  /** Pending delayed messages. The messages of a deleted topic will never be delivered, so they do not count. */
  readonly timers: number
  /** Open transactions, parked ones included. */
  readonly transactions: number
  /** Dead letters that are neither redriven nor consumed. */
  readonly deadLetters: number
  /** Messages that a forward has still to copy. */
  readonly forwards: number
  /** The largest parts of `messages` and `deadLetters`, at most `BACKLOGS_LISTED_MAX`. */
  readonly largest: readonly TopicBacklog[]
  /** Whether all counts are 0. In a draining group they stay 0, unless a consumer group is added or its offsets are reset. */
  readonly isEmpty: boolean
}

/**
 * Counts the remaining data in the applied state, visiting every queue of every consumer group. The caller passes a read
 * barrier first.
 */
export function drainProgress(view: MachineView): DrainProgress {
  const readers = readersByTopic(view)
  const all = [...view.topics()].flatMap((topic) =>
    backlogsOf(view, topic, [...(readers.get(topic.id) ?? [])]),
  )
  const consumed = all.filter(({ forwardTo }) => forwardTo === undefined)
  const counts = {
    messages: total(consumed.filter(({ topic }) => !isDeadLetterTopic(topic))),
    timers: [...view.topics()].reduce((sum, { id }) => sum + (view.timersByTopic.get(id) ?? 0), 0),
    transactions: view.transactionCounts.open,
    deadLetters: total(consumed.filter(({ topic }) => isDeadLetterTopic(topic))),
    forwards: total(all) - total(consumed),
  }
  return {
    ...counts,
    largest: largest(consumed),
    isEmpty: Object.values(counts).every((count) => count === 0),
  }
}

function backlogsOf(
  view: MachineView,
  topic: TopicView,
  readers: readonly GroupView[],
): readonly TopicBacklog[] {
  if (topic.messageType !== MESSAGE_TYPE_LITE)
    return topicBacklogs(view, topic, readers, endsOf(view, topic.queues))
  const queues = Array.from(view.liteTopics(topic.id), ({ queue }) => queue)
  const unread = queues.filter((queue) =>
    readers.every(({ id }) => !(view.consumer(id, queue) ?? view.pullOffset(id, queue))),
  )
  return [
    ...liteBacklogs(view, topic, readers, queues),
    ...topicBacklogs(view, topic, [], endsOf(view, unread)),
  ]
}

function total(backlogs: readonly TopicBacklog[]): number {
  return backlogs.reduce((sum, { messages }) => sum + messages, 0)
}
