/** Fixes the ends of a queue for a search that awaits. */
import type { QueueView } from '../machine/view.ts'

/** The gaps stay current, because a search must notice one that is cut meanwhile (`searchQueue`). */
export function snapshotOf(live: QueueView): QueueView {
  const { queue, topicId, queueId, minOffset, released, keptFrom, unowned, nextOffset, firstPage } = live
  return {
    queue,
    topicId,
    queueId,
    minOffset,
    released,
    keptFrom,
    unowned,
    nextOffset,
    firstPage,
    get gaps() {
      return live.gaps
    },
  }
}
