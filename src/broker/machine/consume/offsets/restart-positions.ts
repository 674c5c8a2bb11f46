/**
 * Restarts a group's positions at other offsets. Earlier receipts become invalid, because they carry the reset count
 * (`delivery-number.ts`).
 *
 * A group can hold messages below its queue's minimum, which exist only as its claims and parked messages. A restart at
 * or before such a message keeps it and delivers it again, since no cursor could return to it.
 */
import type { QueueOffset } from '../../../../base/brand.ts'
import { appendTo } from '../../../../base/collections.ts'
import { presentCount } from '../../../../base/gaps.ts'
import type { Group } from '../../catalog/groups.ts'
import { countParked, noteWork } from '../../fifo/lane-updates.ts'
import type { Lane } from '../../fifo/lane.ts'
import type { GroupId, QueueNumber } from '../../primitives.ts'
import { forgetMoved } from '../../retention/move-up.ts'
import type { MachineState } from '../../state.ts'
import { endMessages, endUnread, firstUnread, setCursor } from '../balance.ts'
import { endClaim, releaseClaim } from '../claims/claim-ownership.ts'
import type { Claim, Consumer, ConsumerGroup } from '../consumer.ts'
import { heldOffsets, lanesOf } from '../claims/held-messages.ts'

/** For each queue, the first offset that the group is to receive. It is at most the end, and may be below the minimum. */
export type Targets = ReadonlyMap<QueueNumber, QueueOffset>

/** Ignores the queues in which the group has no cursor. A FIFO group must name all queues of a topic. */
export function restartPositions(state: MachineState, group: Group, targets: Targets): void {
  // Claim rows will be written again under keys that have just been deleted.
  state.rows.expectKeysAgain()
  const consumers = [...targets.keys()].flatMap((queue) => group.consumers.get(queue) ?? [])
  for (const lane of lanesOf(consumers)) removeParked(state, group, lane, targets, Number.POSITIVE_INFINITY)
  for (const consumer of consumers) {
    const { queue } = consumer
    const cursor = Math.max(targets.get(queue.queue) ?? 0, queue.minOffset) as QueueOffset
    for (const claim of consumer.inFlight.values()) restartClaim(state, claim, targets)
    endUnread(state, group, queue, cursor, 'skipped')
    setCursor(state, consumer, cursor)
    queue.unowned?.receiveFrom(state.rows, group.id, cursor, true)
    consumer.resets++
    noteWork(consumer)
    state.arrived.add(queue.topicId)
  }
}

/** Outside FIFO groups, a restart can name only some of the queues that share a lane. A deletion names none, and keeps nothing. */
function isLeftAlone(group: ConsumerGroup, queue: QueueNumber, targets: Targets): boolean {
  return !group.fifo && targets.size > 0 && !targets.has(queue)
}

/** What a restart does to a message that the group holds. */
function fateOf(
  { group, queue }: Consumer,
  offset: QueueOffset,
  targets: Targets,
): 'skipped' | 'requeued' | 'kept' {
  if (isLeftAlone(group, queue.queue, targets)) return 'kept'
  if (offset < (targets.get(queue.queue) ?? Number.POSITIVE_INFINITY)) return 'skipped'
  return offset < queue.minOffset ? 'kept' : 'requeued'
}

/** Ends the claim, or resets its attempts if the restart keeps the message. */
export function restartClaim(state: MachineState, claim: Claim, targets: Targets): void {
  if (isRestarted(claim, targets)) return
  const fate = claim.acked ? claim.settledAs : fateOf(claim.consumer, claim.offset, targets)
  if (fate !== 'kept') return endClaim(state, claim, fate)
  claim.attempt = 0
  claim.uncounted = 0
  claim.suspended = false
  claim.rejected = false
  claim.repeat = false
  releaseClaim(state, claim)
}

/** Whether `restartClaim` has nothing left to do. */
export function isRestarted(claim: Claim, targets: Targets): boolean {
  const isNew = claim.attempt === 0 && claim.batch === undefined && !claim.rejected && !claim.acked
  return isNew && fateOf(claim.consumer, claim.offset, targets) === 'kept'
}

/** Removes the first `countMax` parked messages of a lane that a restart does not keep. */
export function removeParked(
  state: MachineState,
  group: Group,
  lane: Lane<Claim>,
  targets: Targets,
  countMax: number,
): void {
  const removed = new Map<Consumer, QueueOffset[]>()
  let consumer: Consumer | undefined
  lane.parked.remove(state.rows, countMax, ({ queue, offset }) => {
    if (consumer?.queue.queue !== queue) consumer = group.consumers.get(queue)
    const fate = consumer && fateOf(consumer, offset, targets)
    if (consumer === undefined || fate === undefined || fate === 'kept') return false
    endMessages(state, consumer, fate, 1)
    if (fate === 'requeued') consumer.queue.keepAgain(state.rows, offset)
    consumer.stranded.delete(offset)
    appendTo(removed, consumer, offset)
    return true
  })
  for (const [holder, offsets] of removed) {
    countParked(state, holder, -offsets.length)
    noteWork(holder)
    forgetMoved(state, holder.queue, offsets)
  }
  group.laneSet(lane.topicId)?.relist(lane)
}

/** The number of messages that `removeParked` would remove without a limit. */
export function removableCount(group: Group, lane: Lane<Claim>, targets: Targets): number {
  let count = lane.parked.count
  for (const queue of targets.size === 0 ? [] : lane.parked.queues()) {
    const end = group.consumers.get(queue)?.queue.minOffset ?? (0 as QueueOffset)
    if (isLeftAlone(group, queue, targets)) count -= lane.parked.countOf(queue)
    else count -= [...lane.parked.between(queue, targets.get(queue) ?? end, end)].length
  }
  return count
}

export interface ResetEffect {
  /** The unconsumed messages that end. */
  readonly skipped: number
  /** The held messages below the queue's minimum that are delivered again. */
  readonly kept: number
}

/** What a restart at `target` would do in one queue. */
export function previewRestart(
  { groups, topics }: MachineState,
  groupId: GroupId,
  number: QueueNumber,
  target: QueueOffset,
): ResetEffect {
  const [group, queue] = [groups.byId.get(groupId), topics.queues.get(number)]
  const unread = group && queue && firstUnread(group, queue)
  const effect = { skipped: presentCount(queue, unread ?? target, target), kept: 0 }
  const consumer = group?.consumers.get(number)
  const targets = new Map([[number, target]])
  if (consumer === undefined) return effect
  for (const offset of heldOffsets(consumer)) {
    const fate = fateOf(consumer, offset, targets)
    if (fate !== 'requeued') effect[fate]++
  }
  return effect
}
