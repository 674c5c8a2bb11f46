/** Counts the distinct messages that their readers have not finished. Reads only memory. */
import { queueOffset, type QueueOffset } from '../../base/brand.ts'
import { type Interval, isInGap, presentCount, presentRanges } from '../../base/gaps.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicReaders } from '../machine/retention/keeping.ts'
import type { GroupView, QueueView, TopicView } from '../machine/view.ts'
import { unreadUnowned } from '../retention/unowned-search.ts'
import { queueBacklog } from './group-lags.ts'

/** The messages of one queue that are unconsumed. */
export interface Unconsumed {
  /** Stored messages. The ranges ascend. */
  readonly ranges: readonly Interval[]
  /** The other messages that groups have in flight or parked. */
  readonly held: readonly QueueOffset[]
}

/** The number of a topic's messages that are unconsumed, as `unconsumedOf` defines it. */
export function unconsumedIn(view: MachineView, topic: TopicView, groups: readonly GroupView[]): number {
  const readers = topicReaders(view, topic, groups)
  let count = 0
  for (const number of allQueuesOf(view, topic)) {
    const queue = view.queue(number)
    if (queue === undefined) continue
    const { ranges, held } = unconsumedOf(view, readers, queue)
    const redriven = [...view.redriven(number)].filter((offset) => isInGap(ranges, offset))
    count += held.length - redriven.length
    for (const { start, end } of ranges) count += end - start
  }
  return count
}

export function topicReaders(
  view: MachineView,
  topic: TopicView,
  groups: readonly GroupView[],
): TopicReaders {
  return { topic, groups, forwards: [...view.forwards()].filter(({ from }) => from === topic.id) }
}

/**
 * The messages that a group or a forward has not finished, and those that still wait for a first reader. In a queue without a
 * reader, every message is unconsumed.
 */
export function unconsumedOf(view: MachineView, readers: TopicReaders, queue: QueueView): Unconsumed {
  const { groups, forwards } = readers
  const number = queue.queue
  // A group reads all queues of a topic, but only the lite topics in which it has a position.
  const isLite = view.liteTopicOf(number) !== undefined
  const starts = [
    ...groups.flatMap(({ id }) => queueBacklog(view, id, number)?.next ?? (isLite ? [] : queue.minOffset)),
    ...(isLite ? [] : forwards.map((forward) => forward.place(number))),
  ]
  const first = queueOffset(Math.max(starts.length === 0 ? 0 : Math.min(...starts), queue.minOffset))
  const ranges = [...unreadUnowned(view, readers, queue, first), { start: first, end: Infinity }].flatMap(
    ({ start, end }) => presentRanges(queue, start, end),
  )
  return { ranges, held: heldBelow(view, number, first, groups).filter((offset) => !isInGap(ranges, offset)) }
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
  return presentCount(source, start) - redriven.length + heldBelow(view, queue, start, groups).length
}

/** The messages below `end` that at least one of `groups` has in flight or parked. */
function heldBelow(
  view: MachineView,
  queue: QueueNumber,
  end: QueueOffset,
  groups: readonly GroupView[],
): QueueOffset[] {
  const held = new Set<QueueOffset>()
  for (const { id } of groups) for (const offset of view.heldOffsets(id, queue, end)) held.add(offset)
  return [...held]
}
