/** Creates the cursors of a group that begins to receive from a topic. */
import type { QueueOffset } from '../../../base/brand.ts'
import { Consumer } from '../consume/consumer.ts'
import { listWildcard } from '../lite/wildcards.ts'
import { keepingViewOf } from '../retention/keeping.ts'
import type { MachineState } from '../state.ts'
import { ensureSubscription, markLasting } from '../subscription/lifecycle.ts'
import type { Group } from './groups.ts'
import { LEGACY_STARTS } from './legacy-starts.ts'
import { type ContactBounds, contactOffsets, topicStart } from './topic-start.ts'
import { MESSAGE_TYPE_LITE, type Topic } from './topics.ts'

export function startReading(state: MachineState, group: Group, topic: Topic, bounds: ContactBounds): void {
  const starts = (LEGACY_STARTS[state.level]?.starts ?? subscribedStarts)(state, group, topic, bounds)
  group.topics = [...group.topics, topic.id]
  // Lite topics are always read in order, regardless of the group's policy.
  if (topic.messageType === MESSAGE_TYPE_LITE) group.policy = { ...group.policy, fifo: true }
  listWildcard(state, group, topic)
  state.rows.touch(group)
  for (const queue of topic.queueList) {
    const start = starts[queue.queueId] ?? 0
    // A group that classic consumers have used continues where they stopped.
    const stored = group.classic && group.pullOffsets.get(queue.queue)?.offset
    const cursor = Math.max(stored ?? start, queue.minOffset) as QueueOffset
    const hasPulled = group.subscriptions.byTopicId.has(topic.id) && group.pullOffsets.has(queue.queue)
    const missed = hasPulled ? 0 : Math.max(0, queue.minOffset - start)
    const consumer = new Consumer(group, queue, cursor, { resets: 0, missed })
    group.consumers.set(queue.queue, consumer)
    state.rows.touch(consumer)
    queue.unowned?.receiveFrom(state.rows, group.id, cursor)
  }
  state.markCatalogChanged()
}

/** The subscription's offsets. The contact fixes them if nothing else has. */
function subscribedStarts(
  state: MachineState,
  group: Group,
  topic: Topic,
  bounds: ContactBounds,
): readonly QueueOffset[] {
  const offsets =
    group.subscriptions.byTopicId.get(topic.id)?.fields.offsets ??
    contactOffsets(group, topic, topicStart(keepingViewOf(state), topic), bounds)
  const subscription = ensureSubscription(state, group, topic)
  if (subscription !== undefined) state.subscriptions.update(subscription, { offsets })
  markLasting(state, subscription)
  return offsets
}
