/** What a group reads below `SUBSCRIPTIONS_LEVEL`, for its lag. */
import { QUEUE_GROUP_PREFIX } from '../../base/amqp/names.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicId } from '../machine/primitives.ts'
import { announcedTopics } from '../machine/subscription/legacy-readers.ts'
import type { GroupView, TopicView } from '../machine/view.ts'

/** The topics that a group receives from, stores offsets in or subscribes to as a classic group or JMS queue. */
export function legacyTopicsReadBy(view: MachineView, group: GroupView): Set<TopicId> {
  const ids = new Set(group.topics)
  for (const queue of view.pullQueues(group.id)) ids.add(view.queue(queue)?.topicId ?? 0)
  for (const topic of announcedTopics(group)) ids.add(view.topic(topic)?.id ?? 0)
  return ids.add(jmsQueueOf(view, group)?.id ?? 0)
}

/** Whether a group without a position in a topic has a backlog there. */
export function legacyIsSubscribed(view: MachineView, group: GroupView, { id, name }: TopicView): boolean {
  return jmsQueueOf(view, group)?.id === id || announcedTopics(group).includes(name)
}

/** The group of a JMS queue starts at the oldest message, so it has a backlog before its first consumer. */
function jmsQueueOf(view: MachineView, { name }: GroupView): TopicView | undefined {
  if (!name.startsWith(QUEUE_GROUP_PREFIX) || !view.amqp.reserves(name)) return undefined
  return view.topic(name.slice(QUEUE_GROUP_PREFIX.length))
}
