/** Counts for whom a topic keeps its messages: for present readers, or for a first one. Reads only memory. */
import { clipped, isInGap } from '../../base/gaps.ts'
import { queueBacklog } from '../consume/offsets/group-lags.ts'
import { owedByQueue } from '../groups/backlog.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicId } from '../machine/primitives.ts'
import { leavesHeld } from '../machine/retention/first-reader.ts'
import type { Keeping, KeepingReaders } from '../machine/retention/keeping.ts'
import { owedIn } from '../machine/retention/owed.ts'
import { ownerGroupOf } from '../machine/retention/owner-group.ts'
import type { GroupView } from '../machine/view.ts'

/** The number of a topic's messages that wait for a first reader. */
export function awaitingFirstReader(view: MachineView, readers: KeepingReaders): number {
  return owedByQueue(view, readers).reduce((sum, owed) => sum + owed.countIn(owed.awaiting), 0)
}

/** The parts of a group's backlog that the topic would still keep without the group's subscription. */
export function backlogAfterDeletion(
  view: MachineView,
  readers: KeepingReaders,
  group: GroupView,
): { readonly keptForOthers: number; readonly keptForNext: number } {
  const others = { ...readers, groups: readers.groups.filter(({ id }) => id !== group.id) }
  let [keptForOthers, keptForNext] = [0, 0]
  for (const own of owedByQueue(view, { ...readers, groups: [group], forwards: [] })) {
    const { queue } = own
    if (queueBacklog(view, group.id, queue.queue) === undefined) continue
    const rest = owedIn(view, others, queue)
    const owedFrom = rest.positions.length > 0 ? rest.undeliveredFrom : queue.nextOffset
    const awaiting = clipped(rest.awaiting, 0, owedFrom)
    const owed = [{ start: owedFrom, end: queue.nextOffset }]
    keptForOthers += own.countIn(clipped(owed, own.receivedEnd, Infinity))
    keptForNext += own.countIn(clipped(awaiting, own.receivedEnd, Infinity))
    const isLeft = leavesHeld(view, readers, group, queue)
    const waits = (offset: number): boolean =>
      isInGap(awaiting, offset) || (isLeft && offset >= queue.minOffset && own.heldBy(group).has(offset))
    for (const offset of own.heldBy(group)) {
      if (offset >= owedFrom) keptForOthers++
      else if (waits(offset)) keptForNext++
    }
    for (const offset of rest.heldOutside([...awaiting, ...owed]))
      if (!waits(offset) && !own.isFinishedBy(group, offset)) keptForOthers++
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
    for (const owed of owedByQueue(view, readers)) {
      const start = owed.undeliveredFrom
      count += owed.countWithHeld([...clipped(owed.awaiting, 0, start), { start, end: Infinity }])
    }
  }
  return count
}
