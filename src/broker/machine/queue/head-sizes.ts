/** Lets the shell replace the interpolated sizes of queue heads and edges (`queue-bytes.ts`) with measured ones. */
import type { QueueView } from '../view.ts'
import type { Queue } from './consume-queue.ts'
import type { QueueHead } from './queue-bytes.ts'

export interface UnmeasuredHead extends QueueHead {
  readonly queue: QueueView
  /** Reports the size of `[start, end)`. It has no effect if the queue was trimmed again or deleted meanwhile. */
  measured(bytes: number): void
}

export class HeadSizes {
  readonly #unmeasured: Set<Queue>

  constructor(unmeasured: Set<Queue>) {
    this.#unmeasured = unmeasured
  }

  get unmeasuredCount(): number {
    return this.#unmeasured.size
  }

  /** The next edge or head to measure. The queues take turns, so that one that is trimmed often delays no other. */
  next(): UnmeasuredHead | undefined {
    const unmeasured = this.#unmeasured
    const [queue] = unmeasured
    if (queue === undefined) return undefined
    unmeasured.delete(queue)
    unmeasured.add(queue)
    const { minOffset, nextOffset, gaps } = queue
    const edge = queue.bytes.unmeasuredEdge(queue)
    const head = edge ?? queue.bytes.head(minOffset, nextOffset)
    const measured = (bytes: number): void => {
      if (queue.minOffset !== minOffset || queue.gaps !== gaps) return
      if (edge !== undefined) queue.bytes.edgeMeasured(edge, bytes)
      else if (unmeasured.delete(queue)) queue.bytes.adjust(bytes - head.bytes)
    }
    return { ...head, queue, measured }
  }
}
