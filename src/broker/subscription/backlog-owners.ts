/** Counts for whom a topic keeps its messages: for present readers, or for a first one. Reads only memory. */
import { queueOffset } from '../../base/brand.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import { queueBacklog } from '../consume/group-lags.ts'
import { countFrom } from '../consume/unconsumed.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicId } from '../machine/primitives.ts'
import {
  type Keeping,
  type KeepingReaders,
  positionsOf,
  undeliveredFrom,
} from '../machine/retention/keeping.ts'
import { ownerGroupOf } from '../machine/retention/owner-group.ts'
import type { GroupView, QueueView } from '../machine/view.ts'

/** Offsets `[start, end)`. */
interface Range {
  readonly start: number
  readonly end: number
}

/** The number of a topic's messages that wait for a first reader. */
export function awaitingFirstReader(view: MachineView, readers: KeepingReaders): number {
  let count = 0
  for (const queue of queuesOf(view, readers))
    for (const { start, end } of awaitingRanges(view, readers, queue))
      count += countIn(view, queue, start, end)
  return count
}

/** The parts of a group's backlog that the topic would still keep without the group's subscription. */
export function backlogAfterDeletion(
  view: MachineView,
  readers: KeepingReaders,
  group: GroupView,
): { readonly keptForOthers: number; readonly keptForNext: number } {
  const others = { ...readers, groups: readers.groups.filter(({ id }) => id !== group.id) }
  let [keptForOthers, keptForNext] = [0, 0]
  for (const queue of queuesOf(view, readers)) {
    const next = queueBacklog(view, group.id, queue.queue)?.next
    if (next === undefined) continue
    const held = new Set<number>(view.heldOffsets(group.id, queue.queue, next))
    const backlogIn = (start: number, end: number): number =>
      countIn(view, queue, Math.max(start, next), end) +
      [...held].filter((offset) => start <= offset && offset < end).length
    const owedFrom = hasReader(view, others, queue)
      ? queueOffset(undeliveredFrom(view, others, queue))
      : queue.nextOffset
    const awaiting = awaitingRanges(view, others, queue)
    keptForOthers += backlogIn(owedFrom, queue.nextOffset)
    for (const { start, end } of awaiting) keptForNext += backlogIn(start, Math.min(end, owedFrom))
    for (const offset of new Set(
      others.groups.flatMap(({ id }) => [...view.heldOffsets(id, queue.queue, owedFrom)]),
    )) {
      const isCounted = awaiting.some(({ start, end }) => start <= offset && offset < end)
      if (!isCounted && (offset >= next || held.has(offset))) keptForOthers++
    }
  }
  return { keptForOthers, keptForNext }
}

/** The dead letters and retries of a group that are kept only because it subscribes to this topic. */
export function failuresKeptBy(
  view: MachineView,
  keeping: Keeping,
  group: GroupView,
  topicId: TopicId,
): number {
  for (const id of group.subscriptions.byTopicId.keys())
    if (id !== topicId && view.topicById(id)?.keepUnconsumed === true) return 0
  let count = 0
  for (const topic of view.topics()) {
    const readers = ownerGroupOf(topic.name) === group.name ? keeping.of(topic) : undefined
    if (readers?.payer !== topicId || topic.keepUnconsumed) continue
    for (const queue of queuesOf(view, readers)) {
      const owedFrom = queueOffset(undeliveredFrom(view, readers, queue))
      count += countFrom(view, queue, owedFrom, readers.groups)
      for (const { start, end } of queue.unowned?.ranges ?? [])
        count += countIn(view, queue, start, Math.min(end, owedFrom))
    }
  }
  return count
}

/** The disjoint ranges that wait for a first reader: the unowned ones and, without a reader, all that the queue keeps. */
function awaitingRanges(view: MachineView, readers: KeepingReaders, queue: QueueView): Range[] {
  if (!readers.isForAll) return []
  const { unowned, keptFrom, nextOffset } = queue
  const ranges: Range[] = [...(unowned?.ranges ?? [])]
  if (hasReader(view, readers, queue)) return ranges
  return [
    ...ranges.map(({ start, end }) => ({ start, end: Math.min(end, keptFrom) })),
    { start: keptFrom, end: nextOffset },
  ]
}

function hasReader(view: MachineView, readers: KeepingReaders, queue: QueueView): boolean {
  return positionsOf(view, readers, queue).next().done !== true
}

function countIn(view: MachineView, queue: QueueView, start: number, end: number): number {
  if (start >= end) return 0
  return countFrom(view, queue, queueOffset(start), []) - countFrom(view, queue, queueOffset(end), [])
}

function queuesOf(view: MachineView, { topic }: KeepingReaders): QueueView[] {
  return [...allQueuesOf(view, topic)].flatMap((queue) => view.queue(queue) ?? [])
}
