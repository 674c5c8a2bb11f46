/** Counts the distinct messages that their readers have not finished. Reads only memory. */
import { queueOffset, type QueueOffset } from '../../base/brand.ts'
import { presentCount } from '../../base/gaps.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, QueueView, TopicView } from '../machine/view.ts'
import { queueBacklog } from './group-lags.ts'

/**
 * The messages of a topic that one of `groups` or a forward has not finished, in-flight and parked ones included. In a queue
 * without a reader, every message counts.
 */
export function unconsumedIn(view: MachineView, topic: TopicView, groups: readonly GroupView[]): number {
  const forwards = [...view.forwards()].filter(({ from }) => from === topic.id)
  let count = 0
  for (const number of allQueuesOf(view, topic)) {
    const queue = view.queue(number)
    if (queue === undefined) continue
    // A group reads all queues of a topic, but only the lite topics in which it has a position.
    const isLite = view.liteTopicOf(number) !== undefined
    const starts = [
      ...groups.flatMap(({ id }) => queueBacklog(view, id, number)?.next ?? (isLite ? [] : queue.minOffset)),
      ...(isLite ? [] : forwards.map((forward) => forward.place(number))),
    ]
    const first = starts.length === 0 ? 0 : Math.min(...starts)
    count += countFrom(view, queue, queueOffset(Math.max(first, queue.minOffset)), groups)
  }
  return count
}

/** The messages of a queue from `start` on, and the earlier ones that `groups` have in flight or parked. */
export function countFrom(
  view: MachineView,
  source: QueueView,
  start: QueueOffset,
  groups: readonly GroupView[],
): number {
  const { queue } = source
  const redriven = [...view.redriven(queue)].filter((offset) => offset >= start)
  return presentCount(source, start) - redriven.length + heldCount(view, queue, start, groups)
}

/** The messages below `end` that at least one of `groups` has in flight or parked. */
function heldCount(
  view: MachineView,
  queue: QueueNumber,
  end: QueueOffset,
  groups: readonly GroupView[],
): number {
  const held = new Set<QueueOffset>()
  for (const { id } of groups) for (const offset of view.heldOffsets(id, queue, end)) held.add(offset)
  return held.size
}
