/**
 * The balance of a consumer group. A message that has entered one of its queues is waiting, is in flight, or has ended
 * for exactly one reason. `endMessages` is the only way to end one, and the functions below are the only ways to move a
 * cursor. A message that the group reads again after a rewind enters again.
 *
 * Rule: after every entry, a cursor has passed exactly the messages that are settled, in flight or parked. That is
 * asserted once for each entry and position, and all functions take counts, so the cost does not depend on the batch.
 */
import { assert } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import { countOutside, nextPresent, presentCount, skipGap } from '../../../base/gaps.ts'
import type { Group } from '../catalog/groups.ts'
import { LEGACY_CLAIMS } from './legacy.ts'
import type { Queue } from '../queue/consume-queue.ts'
import type { MachineState } from '../state.ts'
import { markProgress } from '../subscription/progress.ts'
import { NO_FILTER, isSameFilterText } from '../subscription/subscription-commands.ts'
import { Consumer } from './consumer.ts'
import type { EndReason } from './ended-counts.ts'

/** Why a message leaves a position. With `requeued`, it waits again in its own queue or in the group's retry topic. */
export type Outcome = EndReason | 'requeued'

/** Rule: entered = waiting + inFlight + the counts of all reasons. Parked messages are waiting. */
export type Balance = Readonly<Record<'entered' | 'waiting' | 'inFlight' | EndReason, number>>

/** Ends messages for a group. Pass its position if the cursor has passed them, and otherwise the group. */
export function endMessages(
  state: MachineState,
  owner: Consumer | Group,
  outcome: Outcome,
  count: number,
): void {
  if (owner instanceof Consumer) {
    owner.settled += count
    if (state.changedPositions[state.changedPositions.length - 1] !== owner)
      state.changedPositions.push(owner)
    if (outcome === 'filtered' && count > 0) checkRecordedFilter(state, owner)
    if (isProgress(outcome, count)) markProgress(state, owner.group, owner.queue.topicId)
  }
  if (count === 0 || outcome === 'requeued' || LEGACY_CLAIMS[state.level]?.omitsBalance) return
  const { ended } = owner instanceof Consumer ? owner.group : owner
  ended.counts[outcome] = saturated(ended.counts[outcome] + count)
  if (!ended.changed) state.rows.touch(ended)
}

/** A reader that filters although its subscription has no filter, as with `noLocal`, consumes no unowned messages for certain. */
function checkRecordedFilter({ rows }: MachineState, { group, queue }: Consumer): void {
  if (queue.unowned === undefined) return
  const filter = group.subscriptions.byTopicId.get(queue.topicId)?.fields.filter ?? NO_FILTER
  if (isSameFilterText(filter, NO_FILTER)) queue.unowned.forget(rows, group.id)
}

/** Advances a cursor for a receive. The caller claims or parks `taken` of the passed messages, or ends them itself. */
export function advanceCursor(state: MachineState, consumer: Consumer, to: QueueOffset, taken: number): void {
  if (to === consumer.cursor) return
  const { gaps } = consumer.queue
  const end = skipGap(gaps, to)
  const passed = countOutside(gaps, consumer.cursor, end)
  const filtered = passed - taken
  assert(end > consumer.cursor && filtered >= 0, 'a receive takes only messages that its cursor passes')
  endMessages(state, consumer, 'filtered', filtered)
  state.subscriptions.markUsed(consumer.group.subscriptions.byTopicId.get(consumer.queue.topicId), state.now)
  // The messages of a gap ended when it was cut, or never entered.
  consumer.settled += end - consumer.cursor - passed
  consumer.cursor = end
  state.rows.touch(consumer)
}

/**
 * Moves a cursor in either direction without ending a message: the group reads them again, or they have ended already. No
 * message at or after the new cursor may be in flight or parked.
 */
export function setCursor(state: MachineState, consumer: Consumer, to: QueueOffset): void {
  const cursor = skipGap(consumer.queue.gaps, to)
  endMessages(state, consumer, 'requeued', cursor - consumer.cursor)
  consumer.cursor = cursor
  state.rows.touch(consumer)
}

/** Ends the messages before `end` that the group has not read. The caller then moves the group's position past them. */
export function endUnread(
  state: MachineState,
  group: Group,
  queue: Queue,
  end: number,
  outcome: Outcome,
): void {
  const start = firstUnread(group, queue)
  if (start === undefined || start >= end) return
  const count = countOutside(queue.gaps, start, end)
  endMessages(state, group, outcome, count)
  if (isProgress(outcome, count)) markProgress(state, group, queue.topicId)
}

function isProgress(outcome: Outcome, count: number): boolean {
  return count > 0 && (outcome === 'acknowledged' || outcome === 'filtered')
}

/**
 * The group's position in a queue, or else the start of its subscription. A pull consumer can have a cursor too, which does
 * not follow its offset.
 */
export function firstUnread(group: Group, queue: Queue): QueueOffset | undefined {
  const cursor = group.consumers.get(queue.queue)?.cursor
  const stored = group.pullOffsets.get(queue.queue)?.offset
  const position = cursor ?? stored ?? group.subscriptions.byTopicId.get(queue.topicId)?.startIn(queue)
  return position === undefined ? undefined : nextPresent(queue, Math.max(position, stored ?? 0))
}

/** Asserts the balance of each position that has changed. It runs at the end of each entry. */
export function assertBalances({ changedPositions }: MachineState): void {
  for (const consumer of changedPositions)
    assert(consumer.gone || consumer.isBalanced, 'a cursor has passed the settled and the held messages')
  changedPositions.length = 0
}

/** Visits every position of the group. */
export function balanceOf({ topics }: MachineState, group: Group): Balance {
  const { counts } = group.ended
  let entered = Object.values(counts).reduce((sum, count) => sum + count, 0)
  let waiting = 0
  const subscribed = [...group.subscriptions.byTopicId.keys()].flatMap(
    (id) => topics.byId.get(id)?.queues ?? [],
  )
  for (const number of new Set([...group.consumers.keys(), ...group.pullOffsets.keys(), ...subscribed])) {
    const queue = topics.queues.get(number)
    if (queue === undefined) continue
    const unread = presentCount(queue, firstUnread(group, queue) ?? queue.nextOffset)
    const { cursor = 0, settled = 0, parked = 0 } = group.consumers.get(number) ?? {}
    entered += unread + cursor - settled
    waiting += unread + parked
  }
  return { entered: saturated(entered), waiting, inFlight: group.inFlight, ...counts }
}

/** Caps a count. A rewind and a skip count a whole queue again, so a client can raise a count far faster than messages arrive. */
function saturated(count: number): number {
  return Math.min(count, Number.MAX_SAFE_INTEGER)
}
