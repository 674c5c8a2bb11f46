/** Looks up the queues of a topic, including the hidden queues of its lite topics. */
import { presentCount } from '../../base/gaps.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { liteQueueNumber } from '../machine/lite/lite-queue-id.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicView } from '../machine/view.ts'

/** The queues that clients see, then those of lite topics. */
export function* allQueuesOf(view: MachineView, topic: TopicView): Generator<QueueNumber> {
  yield* topic.queues
  for (const { queue } of view.liteTopics(topic.id)) yield queue
}

/** The queue of a topic with this id; `undefined` when it has none. */
export function queueOf(view: MachineView, topic: TopicView, queueId: number): QueueNumber | undefined {
  if (queueId < topic.queues.length) return topic.queues[queueId]
  const lite = view.liteTopicOf(liteQueueNumber(queueId))
  return lite?.topicId === topic.id ? lite.queue : undefined
}

/** The messages in the queues and lite topics of a topic. */
export function messageCountOf(view: MachineView, topic: TopicView): number {
  let count = 0
  for (const number of allQueuesOf(view, topic)) {
    const queue = view.queue(number)
    if (queue !== undefined) count += presentCount(queue) - view.redriven(number).size
  }
  return count
}
