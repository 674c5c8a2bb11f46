/** Marks what a topic keeps as unowned (`unowned.ts`) when its first reader appears, and when its last reader leaves. */
import { assert } from '../../../base/assert.ts'
import { type Interval, presentCount, rangesOutside } from '../../../base/gaps.ts'
import type { BulkCommand } from '../bulk/bulk-row.ts'
import type { Group } from '../catalog/groups.ts'
import { type Topic, isDeadLetterTopic, isRetryTopic } from '../catalog/topics.ts'
import { heldSpans } from '../consume/claims/held-messages.ts'
import { LEGACY_RETENTION } from './legacy.ts'
import type { LiteTopic } from '../lite/lite-topics.ts'
import type { TopicId } from '../primitives.ts'
import type { Queue } from '../queue/consume-queue.ts'
import type { MachineState } from '../state.ts'
import type { GroupView, QueueView } from '../view.ts'
import { Keeping, type KeepingView, keepingViewOf, type TopicReaders } from './keeping.ts'
import { owedIn } from './owed.ts'
import { ownerGroupOf } from './owner-group.ts'
import { Unowned, UNOWNED_RANGES_MAX } from './unowned.ts'

/**
 * Call it before a subscription or a forward is added. JMS wildcards do not count as earlier readers, because only the leader
 * knows whether their users may read the topic.
 */
export function beforeNewReader(state: MachineState, topic: Topic): void {
  for (const { groupId, fields } of state.subscriptions.ofTopic(topic.name))
    if (fields.keep.keeps && state.amqp.byGroup.get(groupId)?.wildcard === undefined) return
  for (const { from } of state.forwards.all) if (from === topic.id) return
  if (keepsForFirstReader(state, topic)) for (const queue of topic.queueList) markKept(state, queue)
}

/** Call it before a group gets a position in a lite topic. */
export function beforeNewLiteReader(state: MachineState, { positions, topicId, source }: LiteTopic): void {
  const topic = state.topics.byId.get(topicId)
  const hasReader = [...positions.values()].some(
    ({ group }) => group.subscriptions.byTopicId.get(topicId)?.fields.keep.keeps !== false,
  )
  if (!hasReader && topic !== undefined && keepsForFirstReader(state, topic)) markKept(state, source)
}

/** Call it before a subscription is deleted, while its group still has its claims and parked messages. */
export function beforeReaderLeaves(state: MachineState, group: Group, topicId: TopicId): void {
  const topic = state.topics.byId.get(topicId)
  if (topic === undefined || LEGACY_RETENTION[state.level]?.releasesHeld) return
  const view = keepingViewOf(state)
  const readers = new Keeping(view, () => false).of(topic)
  if (readers === undefined) return
  const lite = Array.from(state.lite.of(topicId).values(), ({ source }) => source)
  for (const queue of [...topic.queueList, ...lite]) {
    const consumer = group.consumers.get(queue.queue)
    if (consumer === undefined || consumer.inFlight.size + consumer.parked === 0) continue
    if (leavesHeld(view, readers, group, queue)) markUnowned(state, queue, [...heldSpans(consumer)])
  }
}

/** Call it when a bulk operation starts, because the steps of a deletion drop the held messages before the subscription. */
export function beforeBulkOperation(state: MachineState, command: BulkCommand): void {
  if (command.type !== 'deleteGroup' && command.type !== 'leaveTopic') return
  const group = state.groups.named(command.type === 'deleteGroup' ? command.name : command.group)
  if (group === undefined) return
  for (const [topicId, { topic }] of group.subscriptions.byTopicId)
    if (command.type === 'deleteGroup' || command.topic === topic) beforeReaderLeaves(state, group, topicId)
}

/**
 * Whether the messages that a group holds in a queue become unowned when it leaves, because it is the last reader. Those below the
 * minimum do not, because no reader can start there. As in `beforeNewReader`, JMS wildcards do not count as other readers.
 */
export function leavesHeld(
  view: KeepingView,
  readers: TopicReaders,
  group: GroupView,
  queue: QueueView,
): boolean {
  const { topic, groups, isForAll } = readers
  // A group's own dead letters and retries are kept only as long as its other subscriptions exist.
  const isKept = isForAll && groups.includes(group) && ownerGroupOf(topic.name) !== group.name
  if (!isKept || LEGACY_RETENTION[view.level]?.releasesHeld) return false
  return owedIn(view, readers, queue).positions.every(
    (one) => one.group === group || view.amqp.byGroup.get(one.group?.id ?? 0)?.wildcard !== undefined,
  )
}

function keepsForFirstReader(state: MachineState, topic: Topic): boolean {
  if (LEGACY_RETENTION[state.level]?.omitsUnowned || isRetryTopic(topic.name)) return false
  return (
    topic.keepUnconsumed ||
    (isDeadLetterTopic(topic.name) &&
      new Keeping(keepingViewOf(state), () => false).of(topic)?.isForAll === true)
  )
}

function markKept(state: MachineState, queue: Queue): void {
  const { keptFrom: start, nextOffset: end } = queue
  assert(start <= end, 'a queue keeps only messages that it has stored')
  if (start === end) return
  markUnowned(state, queue, [{ start, end }])
}

/** Beyond the limit of ranges, the fewest possible released messages become unowned again. */
function markUnowned({ rows }: MachineState, queue: Queue, added: readonly Interval[]): void {
  if (added.length === 0) return
  const unowned = (queue.unowned ??= new Unowned(queue.queue, []))
  const all = [...unowned.ranges, ...added].sort((one, other) => one.start - other.start)
  const [start, end] = [all[0]?.start ?? 0, all.reduce((last, range) => Math.max(last, range.end), 0)]
  const countOf = (range: Interval): number => presentCount(queue, range.start, range.end)
  const released = rangesOutside(all, start, end)
    .sort((one, other) => countOf(one) - countOf(other))
    .slice(1 - UNOWNED_RANGES_MAX)
    .sort((one, other) => one.start - other.start)
  unowned.ranges = rangesOutside(released, start, end)
  rows.touch(unowned)
}
