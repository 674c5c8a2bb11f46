/**
 * The ordering state of a consumer group in a topic: one lane for each message group that has unconsumed messages. A
 * delivered message is open until it is acked, and later messages of its lane are parked. In a FIFO group, messages without
 * a message group share one lane per queue.
 *
 * Rule: a lane delivers nothing while a receiver holds one of its open messages.
 */
import type { Millis } from '../../../base/brand.ts'
import { ClaimHeap } from '../consume/claims/claim-heap.ts'
import type { GroupId, QueueNumber, TopicId } from '../commands.ts'
import { type LanePlace, ParkedList } from './parked.ts'

const QUEUE_LANES_START = 2 ** 32

/**
 * A message's lane key: the 32-bit hash of its message group, or a key for its queue if the hash is 0. Message groups
 * with colliding hashes share a lane; they keep their order but block each other.
 */
export function laneKeyOf(orderHash: number, queue: QueueNumber): number {
  return orderHash === 0 ? QUEUE_LANES_START + queue : orderHash
}

/** The fields of a delivered message that a lane reads. */
export interface Opened {
  readonly visibleAt: number
  /** Acked out of order. It is removed once all earlier messages are acked. */
  readonly acked: boolean
  readonly exhausted: boolean
}

export class Lane<T extends Opened> implements LanePlace {
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly key: number
  /** Delivered and unconsumed messages, in send order. Rule: the first is not acked. */
  readonly open: T[] = []
  readonly parked: ParkedList
  /**
   * When the last open message was consumed. It is not stored: a lane that is created or loaded without an open message
   * counts from that moment.
   */
  freeSince = 0 as Millis
  /** When all open messages can be redelivered. */
  visibleAt = 0
  readonly offset = 0
  turn = 0
  gone = false

  constructor(laneSet: LaneSet<T>, key: number) {
    this.groupId = laneSet.groupId
    this.topicId = laneSet.topicId
    this.key = key
    this.parked = new ParkedList(this)
  }

  get size(): number {
    return this.open.length + this.parked.count
  }

  /** Its first message has no attempts left and waits to be dead-lettered. */
  get stuck(): boolean {
    return this.open[0]?.exhausted === true
  }

  /** Whether a message can be delivered at `now`. */
  isReady(now: number): boolean {
    return !this.gone && !this.stuck && this.visibleAt <= now
  }
}

/** The lanes of one consumer group in one topic. */
export class LaneSet<T extends Opened> {
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly lanes = new Map<number, Lane<T>>()
  /** Lanes by the time at which they can deliver. Excludes lanes whose first message is exhausted. */
  readonly ready = new ClaimHeap<Lane<T>>()
  /** Messages parked in all lanes. */
  parked = 0
  /**
   * Lite topics that the group's clients subscribe to and that have new, in-flight or parked messages. For a wildcard group it
   * is a rotating list of those with new messages and no lane: a claim removes one, and the last acknowledgement appends it.
   * Rule: `apply` never depends on the order, which a restart changes.
   */
  readonly work = new Set<QueueNumber>()

  constructor(groupId: GroupId, topicId: TopicId) {
    this.groupId = groupId
    this.topicId = topicId
  }

  /** Returns or creates the lane with this key. Rule: the caller immediately adds a message or relists it. */
  lane(key: number): Lane<T> {
    let lane = this.lanes.get(key)
    if (lane === undefined) {
      lane = new Lane(this, key)
      this.lanes.set(key, lane)
    }
    return lane
  }

  /** Reschedules a lane that has changed, or deletes it if it is empty. */
  relist(lane: Lane<T>): void {
    lane.turn++
    if (lane.size === 0) {
      lane.gone = true
      this.lanes.delete(lane.key)
      return
    }
    lane.visibleAt = lane.freeSince
    for (const message of lane.open) {
      if (!message.acked && message.visibleAt > lane.visibleAt) lane.visibleAt = message.visibleAt
    }
    if (!lane.stuck) this.ready.push(lane)
  }
}
