/**
 * Parked messages below their queue's minimum offset. They are still needed, so retention moves them up like in-flight
 * messages. A group loses only those for which there was no room.
 */
import type { QueueOffset } from '../../../base/brand.ts'
import type { Consumer } from '../consume/consumer.ts'
import { countParked } from './lane-updates.ts'
import { countLoss } from '../retention/losses.ts'
import { forgetMoved } from '../retention/move-up.ts'
import type { MachineState } from '../state.ts'
import { endMessages } from '../consume/balance.ts'
import type { EndReason } from '../consume/ended-counts.ts'

/** Records the parked messages that were stranded when the queue's minimum rose from `before`. */
export function strand({ laneSet, queue, parked, stranded }: Consumer, before: QueueOffset): void {
  if (laneSet === undefined || parked === 0) return
  for (const lane of laneSet.lanes.values()) {
    for (const offset of lane.parked.between(queue.queue, before, queue.minOffset)) stranded.add(offset)
  }
}

/** Drops stranded messages, which will not be delivered. */
export function dropStranded(
  state: MachineState,
  consumer: Consumer,
  offsets: ReadonlySet<QueueOffset>,
  reason: EndReason,
): void {
  const { laneSet, queue, stranded } = consumer
  if (laneSet === undefined || offsets.size === 0) return
  for (const lane of laneSet.lanes.values()) {
    const dropped = lane.parked.drop(state.rows, queue.queue, queue.minOffset, offsets)
    if (dropped === 0) continue
    countParked(state, consumer, -dropped)
    endMessages(state, consumer, reason, dropped)
    laneSet.relist(lane)
  }
  const ended = [...offsets]
  for (const offset of ended) stranded.delete(offset)
  forgetMoved(state, queue, ended)
}

/** Drops stranded messages whose bytes are gone, and counts them as missed. */
export function loseStranded(
  state: MachineState,
  consumer: Consumer,
  offsets: ReadonlySet<QueueOffset>,
): void {
  if (offsets.size === 0) return
  dropStranded(state, consumer, offsets, 'lost')
  consumer.missed += offsets.size
  countLoss(state, consumer.groupId, 'undelivered', offsets.size)
  state.rows.touch(consumer)
  // There may now be room to park new messages.
  state.arrived.add(consumer.queue.topicId)
}
