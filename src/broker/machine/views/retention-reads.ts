/** The part of `MachineView` that reads the floor, pins, and moved and stranded messages. */
import type { LogPosition, QueueOffset } from '../../../base/brand.ts'
import type { GroupId, Pointer, QueueNumber, TopicId } from '../commands.ts'
import type { Grace } from '../retention/legacy-grace.ts'
import { isInGrace } from '../retention/legacy.ts'
import type { Losses } from '../retention/losses.ts'
import { neededMessages, strandedGroups } from '../retention/needed-messages.ts'
import type { QueuePlace } from '../fifo/parked.ts'
import type { PinName } from '../view.ts'
import { pinnedBytes, pinnedBytesByOwner, PINS } from '../retention/pins.ts'
import { planGaps } from '../retention/cut-gaps.ts'
import { claimsBefore } from '../retention/floor.ts'
import type { IsBarred } from '../retention/keeping.ts'
import { ReleaseCheck } from '../retention/release-mark.ts'
import { LiteReads } from './lite-reads.ts'

export abstract class RetentionReads extends LiteReads {
  /** The log is never read below `position`, and no new pointer refers to a position below `rising`. */
  get floors(): { readonly position: LogPosition; readonly rising: LogPosition } {
    return { position: this.state.floor, rising: this.state.rising }
  }

  /** The decision that ends the grace period of an older level; `undefined` without such a period. */
  get graceEnd(): Grace | undefined {
    return isInGrace(this.state) ? { reviewedPausedMs: this.state.pausedMs, endsAt: 0 } : undefined
  }

  /** A copy of the counts of what retention removed unconsumed, by group id, and in total under `ALL_GROUPS`. */
  losses(): ReadonlyMap<GroupId, Losses> {
    return new Map([...this.state.losses].map(([id, { losses }]) => [id, losses]))
  }

  /** The messages that a keeping topic has released although they matched no subscription's filter. */
  unmatched(topicId: TopicId): number {
    return this.state.unmatched.of(topicId)
  }

  /** The target of the latest compaction; 0 without one. */
  get compactedTo(): LogPosition {
    return this.state.compaction.position
  }

  /** The floor is rising for a compaction, so no message below it expires. */
  get isCompacting(): boolean {
    return this.state.isCompacting
  }

  /** The bytes that compactions copied into the segments from `position` on, including those that are no longer needed. */
  copiedBytesFrom(position: number): number {
    return this.state.compaction.copiedBytesFrom(position)
  }

  /** The lowest log position of a pin's data, which retention must not pass; infinite if the pin reports no position. */
  lowestPinned(pin: PinName): number {
    return PINS[pin].lowest(this.state) ?? Number.POSITIVE_INFINITY
  }

  /** The approximate size of the data of all pins. Admission limits it, and retention never deletes it. */
  get pinnedBytes(): number {
    return pinnedBytes(this.state)
  }

  pinnedBytesOf(pin: PinName): number {
    return PINS[pin].bytes(this.state)
  }

  /** The pinned bytes by owner, such as a topic, under the name that `status` shows. Visits every topic. */
  pinnedBytesByOwner(): ReadonlyMap<string, number> {
    return pinnedBytesByOwner(this.state)
  }

  /** The number of moved rows: in-memory rows that each hold the new location of a re-appended message. */
  get movedCount(): number {
    return this.state.movedRows
  }

  /** The bytes of all messages that retention re-appended to the log. The share of each queue's first page is an estimate. */
  get movedBytes(): number {
    return this.state.movedBytes
  }

  /** The new location of a message that has a moved row. */
  movedPointer(queue: QueueNumber, offset: QueueOffset): Pointer | undefined {
    return this.state.topics.queues.get(queue)?.moved.get(offset)?.pointer()
  }

  /** The moved rows of a queue. The iteration follows changes. */
  movedRows(queue: QueueNumber): Iterable<{ readonly offset: QueueOffset; readonly position: LogPosition }> {
    return this.state.topics.queues.get(queue)?.moved.values() ?? []
  }

  /** Whether a message was moved up, or lies between two moved messages of its page. */
  isAmongMoved(number: QueueNumber, offset: QueueOffset): boolean {
    const queue = this.state.topics.queues.get(number)
    if (queue === undefined) return false
    return queue.moved.has(offset) || (queue.late?.movedBytes(offset, offset + 1) ?? 0) > 0
  }

  /**
   * The messages below their queue's minimum offset that groups still need: first those in flight, then parked ones.
   * Their pages will soon be dropped. A message appears once for each group that needs it.
   */
  stranded(groupId?: GroupId): Generator<QueuePlace> {
    return neededMessages(this.state, groupId)
  }

  /** The groups that hold messages below the minimum of each queue. Visits every position, but no parked message. */
  strandedGroups(): ReadonlyMap<QueueNumber, readonly GroupId[]> {
    return strandedGroups(this.state)
  }

  /** The number of distinct unconsumed messages that these groups hold below the minimum of a queue. */
  heldBelowMinimum(number: QueueNumber, groupIds: Iterable<GroupId> = this.state.groups.byId.keys()): number {
    const offsets = new Set<QueueOffset>()
    for (const id of groupIds) for (const offset of this.strandedIn(id, number)) offsets.add(offset)
    return offsets.size
  }

  /** Whether one of these groups has a message in flight or parked. The offset is below the minimum of its queue. */
  isStranded(
    queue: QueueNumber,
    offset: QueueOffset,
    groupIds: Iterable<GroupId> = this.state.groups.byId.keys(),
  ): boolean {
    for (const id of groupIds) {
      const consumer = this.state.groups.consumer(id, queue)
      if (consumer?.inFlight.has(offset) === true || consumer?.stranded.has(offset) === true) return true
    }
    return false
  }

  /**
   * The unconsumed messages that a group holds below the minimum of a queue, in no particular order. `withAcked` adds the FIFO
   * messages that were acknowledged out of order, which can be delivered again.
   */
  *strandedIn(groupId: GroupId, queue: QueueNumber, { withAcked = false } = {}): Generator<QueueOffset> {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return
    for (const { offset, acked } of claimsBefore(consumer, consumer.queue.minOffset))
      if (withAcked || !acked) yield offset
    yield* consumer.stranded
  }

  /** Evaluates the rules of release marks as `apply` does. Valid until the next entry. */
  releaseCheck(isBarred: IsBarred): ReleaseCheck {
    return new ReleaseCheck(this.state, isBarred)
  }

  /** Whether a trim to `end` would cut a gap, as far as held messages and the limit of gaps decide. */
  canCutGap(queue: QueueNumber, end: QueueOffset): boolean {
    return planGaps(this.state, this.state.topics.queues.get(queue), end).ranges.length > 0
  }

  /** The size of the released messages that retention copies because no gap can take them. */
  uncutBytes(number: QueueNumber): number {
    const queue = this.state.topics.queues.get(number)
    if (queue?.unowned === undefined || queue.mergedBytes(queue.unowned.end, queue.keptFrom) === 0) return 0
    return queue.mergedBytes(planGaps(this.state, queue, queue.keptFrom).blockedFrom, queue.keptFrom)
  }
}
