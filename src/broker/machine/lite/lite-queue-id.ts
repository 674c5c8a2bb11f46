/** The queue ids of lite topics. */
import { QUEUES_PER_SMALL_TOPIC_MAX } from '../../../base/limits.ts'
import type { QueueNumber } from '../primitives.ts'

/** The queue id of a lite topic in its parent. It is above the parent's ordinary queue ids and is never reused. */
export function liteQueueId(queue: QueueNumber): number {
  return QUEUES_PER_SMALL_TOPIC_MAX + queue
}

/** The number of the queue of a lite topic, by its queue id. */
export function liteQueueNumber(queueId: number): QueueNumber {
  return queueId - QUEUES_PER_SMALL_TOPIC_MAX
}

/** Whether a queue is a lite topic. The id of any other queue is below its number. */
export function isLiteQueue({
  queue,
  queueId,
}: {
  readonly queue: QueueNumber
  readonly queueId: number
}): boolean {
  return queueId === liteQueueId(queue)
}
