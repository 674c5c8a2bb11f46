/** The part of `MachineView` that reads a consumer group's progress in its queues. */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { GroupId, QueueNumber } from '../commands.ts'
import type { MachineState } from '../state.ts'
import { BALANCE_LEVEL } from '../levels.ts'
import type { QueuePlace } from '../fifo/parked.ts'
import type { ConsumerView, MessageState, PullOffsetView } from '../view.ts'
import { heldOffsets } from '../consume/claims/held-messages.ts'
import { type Balance, balanceOf } from '../consume/balance.ts'
import { previewRestart, type ResetEffect } from '../consume/offsets/restart-positions.ts'
import { TransactionReads } from './transaction-reads.ts'

export abstract class ConsumerReads extends TransactionReads {
  consumer(groupId: GroupId, queue: QueueNumber): ConsumerView | undefined {
    return this.state.groups.consumer(groupId, queue)?.view()
  }

  /** Whether the queue has messages that were never delivered to the group or that are visible again at `now`. */
  hasWork(groupId: GroupId, queue: QueueNumber, now: Millis): boolean {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return false
    if (consumer.cursor < consumer.queue.nextOffset) return true
    const first = consumer.waiting.peek()
    return first !== undefined && first.visibleAt <= this.withLeader(now)
  }

  /** The number of messages that retention removed from a queue before they were delivered to the group. */
  missed(groupId: GroupId, queue: QueueNumber): number {
    return this.state.groups.consumer(groupId, queue)?.missed ?? 0
  }

  /** The sum of `missed` over all groups and queues. Scans them all. */
  get missedInAll(): number {
    let missed = 0
    for (const group of this.state.groups.byId.values()) {
      for (const consumer of group.consumers.values()) missed += consumer.missed
    }
    return missed
  }

  /** `undefined` when the group never stored one for the queue. */
  pullOffset(groupId: GroupId, queue: QueueNumber): PullOffsetView | undefined {
    return this.state.groups.byId.get(groupId)?.pullOffsets.get(queue)
  }

  /** The queues for which a group has stored offsets. */
  pullQueues(groupId: GroupId): Iterable<QueueNumber> {
    return this.state.groups.byId.get(groupId)?.pullOffsets.keys() ?? []
  }

  /** The offsets that a group has in flight or parked in a queue. Scans a FIFO group's lanes. */
  heldOffsets(groupId: GroupId, queue: QueueNumber): Generator<QueueOffset> {
    return heldOffsets(this.state.groups.consumer(groupId, queue))
  }

  /** The state of a message for a group; `undefined` if the group does not read the queue. */
  stateOf(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): MessageState | undefined {
    return messageState(this.state, groupId, { queue, offset })
  }

  /** The offsets in a dead letter queue that were redriven ahead of older ones, and are no dead letters any more. */
  redriven(queue: QueueNumber): ReadonlySet<number> {
    return this.state.redriven.of(queue)
  }

  /** `undefined` for an unknown group, and below the level at which the counts begin. */
  balance(groupId: GroupId): Balance | undefined {
    const group = this.state.groups.byId.get(groupId)
    return group === undefined || this.level < BALANCE_LEVEL ? undefined : balanceOf(this.state, group)
  }

  /** What a reset to `target` would do to the unconsumed messages of a group in a queue. */
  previewReset(groupId: GroupId, queue: QueueNumber, target: QueueOffset): ResetEffect {
    return previewRestart(this.state, groupId, queue, target)
  }
}

/** The state of a message for a group; `undefined` if the group does not read the queue. Scans a FIFO group's lanes. */
function messageState(state: MachineState, groupId: GroupId, place: QueuePlace): MessageState | undefined {
  const consumer = state.groups.consumer(groupId, place.queue)
  if (consumer === undefined) return undefined
  const claim = consumer.inFlight.get(place.offset)
  if (claim?.acked === true) return 'done'
  if (claim !== undefined) return claim.visibleAt > state.timeWithLeader ? 'inFlight' : 'visible'
  if (place.offset >= consumer.cursor) return 'waiting'
  for (const { parked } of consumer.laneSet?.lanes.values() ?? []) if (parked.has(place)) return 'waiting'
  return 'done'
}
