/** Binary search over queue offsets. */
import { queueOffset, type QueueOffset } from '../../base/brand.ts'
import { skipGap, type QueueExtent } from '../../base/gaps.ts'

/**
 * The first offset in [start, end) for which `holds` is true, or `end` if there is none. `holds` must be monotonic:
 * once true, it is true for all later offsets.
 */
export async function binarySearch(
  start: QueueOffset,
  end: QueueOffset,
  holds: (offset: QueueOffset) => Promise<boolean>,
): Promise<QueueOffset> {
  let low: number = start
  let high: number = end
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (await holds(queueOffset(middle))) high = middle
    else low = middle + 1
  }
  return queueOffset(low)
}

/**
 * As `binarySearch`, over the messages of a queue before `end`. The result is in no gap. A gap that is cut meanwhile
 * restarts the search, because a message that was deleted there says nothing about the earlier ones.
 */
export async function searchQueue(
  queue: QueueExtent,
  end: QueueOffset,
  holds: (offset: QueueOffset) => Promise<boolean>,
): Promise<QueueOffset> {
  for (;;) {
    const { minOffset, gaps } = queue
    const found = await binarySearch(queueOffset(minOffset), end, (offset) => {
      const present = skipGap(gaps, offset)
      return present >= end ? Promise.resolve(true) : holds(present)
    })
    if (queue.gaps === gaps) return skipGap(gaps, found)
  }
}
