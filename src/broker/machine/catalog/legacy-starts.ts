/** Where a group starts below `SUBSCRIPTIONS_LEVEL`, when no record holds its start. */
import type { QueueOffset } from '../../../base/brand.ts'
import { endMessages, firstUnread } from '../consume/balance.ts'
import { below, legacyTable } from '../legacy-table.ts'
import {
  BALANCE_LEVEL,
  RECREATED_TOPIC_LOSSES_LEVEL,
  RECREATED_TOPICS_LEVEL,
  SUBSCRIPTIONS_LEVEL,
} from '../levels.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { keepingViewOf } from '../retention/keeping.ts'
import type { MachineState } from '../state.ts'
import type { Group } from './groups.ts'
import { type ContactBounds, contactOffsets, topicStart } from './topic-start.ts'
import { type Topic, isRetryTopic } from './topics.ts'

export const LEGACY_STARTS = legacyTable({
  starts: below(SUBSCRIPTIONS_LEVEL, legacyStarts),
  owedFrom: below(SUBSCRIPTIONS_LEVEL, legacyOwedFrom),
})

/** The start in each queue. The first reader of a keeping topic skips the messages that it starts after. */
function legacyStarts(
  state: MachineState,
  group: Group,
  topic: Topic,
  bounds: ContactBounds,
): readonly QueueOffset[] {
  const offered = topicStart(keepingViewOf(state), topic)
  const { startedAt } = bounds
  if (startedAt !== undefined && startedAt > 0) group.startTimes.set(topic.id, startedAt)
  const starts = state.deletedTopics.startsAtFirst(group, topic.name)
    ? []
    : contactOffsets(group, topic, offered, bounds)
  state.deletedTopics.forget(group.id, topic.name)
  for (const { queue, queueId, keptFrom } of offered.awaitsReader ? topic.queueList : []) {
    const start = (group.classic && group.pullOffsets.get(queue)?.offset) ?? starts[queueId] ?? 0
    endMessages(state, group, 'skipped', Math.max(0, start - keptFrom))
  }
  return starts
}

/** A group remembers the name of a deleted topic in which it had cursors. */
export function legacyRememberTopic(state: MachineState, group: Group, topic: Topic): void {
  const isReader = group.consumers.has(topic.queues[0] ?? 0) && !isRetryTopic(topic.name)
  if (isReader && state.level >= RECREATED_TOPICS_LEVEL) state.deletedTopics.add(group.id, topic.name)
}

/** The first offset that a group has yet to receive, also in a recreated topic to which it has not returned. */
function legacyOwedFrom(state: MachineState, group: Group, queue: Queue): QueueOffset | undefined {
  const cursor =
    state.level >= BALANCE_LEVEL
      ? firstUnread(group, queue)
      : (group.consumers.get(queue.queue)?.cursor ?? group.pullOffsets.get(queue.queue)?.offset)
  if (cursor !== undefined || state.level < RECREATED_TOPIC_LOSSES_LEVEL) return cursor
  const topic = state.topics.byId.get(queue.topicId)
  // Subscriptions to lite topics and light queues do not outlast their parent topic.
  if (topic?.queues[queue.queueId] !== queue.queue) return undefined
  // A JMS group joins a destination when that is recorded, and may be unable to read another topic of the same name.
  const isOwed = state.deletedTopics.startsAtFirst(group, topic.name) && !state.amqp.reserves(group.name)
  return isOwed ? queue.minOffset : undefined
}
