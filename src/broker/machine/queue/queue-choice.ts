/** Chooses the queue of a sent or forwarded message that names none. */
import { getUint64 } from '../../../base/bytes.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_PRIORITY, type Topic } from '../catalog/topics.ts'
import type { Queue } from './consume-queue.ts'

/** Selects the queue for the message whose header is at `at`: by message group, by priority, or round robin. */
export function queueOf(topic: Topic, type: number, entry: DataView, at: number): Queue {
  if (type === MESSAGE_TYPE_FIFO) return topic.queueOf(entry.getUint32(at + 60))
  if (type === MESSAGE_TYPE_PRIORITY) return topic.queueOfPriority(getUint64(entry, at + 48))
  return topic.takeQueue()
}
