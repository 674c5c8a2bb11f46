/** Binary search over queue offsets. */
import { queueOffset, type QueueOffset } from '../../base/brand.ts'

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
