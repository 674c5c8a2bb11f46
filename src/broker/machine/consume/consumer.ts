/**
 * A group's position in a queue, its in-flight messages there, and their holders.
 *
 * Consumer row: u8 version, u64 cursor; in version 2 then u32 resets, u64 missed.
 * Claim row: u8 version, u8 flags (1 held, 2 auto renew, 16 suspended, 32 rejected), u16 uncounted, u32 attempt, u64 visible at,
 * u64 first claimed at, 16 request, 8 client. Request and client are 0 when the claim has no holder. Version 2, for
 * a message in a lane, has more flags (4 acked, 8 repeat, and in the two highest bits the index in `SETTLE_REASONS`) and then u64 lane, u64 place in the lane.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { Writer } from '../../../base/bytes.ts'
import { skipGap } from '../../../base/gaps.ts'
import { CLIENT_HASH_BYTES, REQUEST_KEY_BYTES } from '../primitives.ts'
import type { GroupSubscriptions } from '../subscription/subscriptions.ts'
import { ClaimHeap } from './claims/claim-heap.ts'
import type { GroupId, TopicId } from '../commands.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { deliveryNumber } from './claims/delivery-number.ts'
import { type EndedCounts, SETTLE_REASONS, type SettleReason } from './ended-counts.ts'
import type { Lane, Opened, LaneSet } from '../fifo/lane.ts'
import { InFlight, type RangeOf } from './claims/in-flight.ts'
import { Row } from '../rows/rows.ts'
import {
  CLAIM_LANE_VERSION,
  CONSUMER_HISTORY_VERSION,
  ROW_VERSION,
  startKey,
  TABLE_CLAIM,
  TABLE_CONSUMER,
} from '../rows/tables.ts'
import type { ClaimView, ConsumerView } from '../view.ts'

export const CLAIM_HELD = 1
export const CLAIM_AUTO_RENEW = 2
export const CLAIM_ACKED = 4
export const CLAIM_REPEAT = 8
export const CLAIM_SUSPENDED = 16
export const CLAIM_REJECTED = 32
export const CLAIM_REASON_SHIFT = 6

/** The `visibleAt` of a claim that is held until its AMQP connection settles it or ends. No log time reaches it. */
export const HELD_INDEFINITELY = (2 ** 52) as Millis
/** The limit on a message's uncounted deliveries. With the counted ones, the total stays below 2^16. */
export const UNCOUNTED_MAX = 2 ** 15

/** False for `HELD_INDEFINITELY`, also after its conversion to log time. */
export function hasDeadline(visibleAt: number): boolean {
  return visibleAt < HELD_INDEFINITELY / 2
}

const NO_REQUEST = new Uint8Array(REQUEST_KEY_BYTES)
const NO_CLIENT = new Uint8Array(CLIENT_HASH_BYTES)

/** The part of a group that a `Consumer` uses. */
export interface ConsumerGroup {
  readonly id: GroupId
  readonly attemptsMax: number
  readonly fifo: boolean
  readonly isWildcard: boolean
  /** Messages in flight in all queues. */
  inFlight: number
  readonly ended: EndedCounts
  readonly subscriptions: GroupSubscriptions
  /**
   * The ordering state for a topic. Only a FIFO group always has one. Rule: `apply` treats an empty one like none, because a
   * restart forgets it.
   */
  laneSet(topicId: TopicId): LaneSet<Claim> | undefined
  openLaneSet(topicId: TopicId): LaneSet<Claim>
}

/** The counters that survive an offset reset. */
export interface PositionHistory {
  readonly resets: number
  readonly missed: number
}

const NEW_POSITION: PositionHistory = { resets: 0, missed: 0 }

/** A group's position in one queue. */
export class Consumer extends Row {
  readonly groupId: GroupId
  readonly group: ConsumerGroup
  readonly queue: Queue
  /** The next message that has never been delivered. Rule: at most the queue's next offset. */
  cursor: QueueOffset
  /** In ascending order, unless the group is FIFO. Rule: all are below the cursor. */
  readonly inFlight: InFlight<Claim, Range>
  /** The group's `laneSet` for this queue's topic. */
  laneSet: LaneSet<Claim> | undefined
  /** Messages of this queue that are parked in lanes. */
  parked = 0
  /** The parked messages that are below the queue's minimum offset (`stranded.ts`). */
  readonly stranded = new Set<QueueOffset>()
  /** In a lite topic: how many clients of the group read it. */
  readers = 0
  /** Claims outside lanes with attempts left and a deadline, by the time they become visible. */
  readonly waiting = new ClaimHeap<Claim | Range>()
  /** The number of offset resets (`delivery-number.ts`). */
  resets: number
  /** The number of offsets before the cursor that are neither in flight nor parked (`balance.ts`). Derived. */
  settled: number
  /** The number of messages that retention removed before they were delivered to the group. */
  missed: number

  constructor(
    group: ConsumerGroup,
    queue: Queue,
    cursor: QueueOffset,
    history: PositionHistory = NEW_POSITION,
  ) {
    super()
    this.groupId = group.id
    this.group = group
    this.queue = queue
    this.cursor = skipGap(queue.gaps, cursor)
    this.settled = this.cursor
    this.laneSet = group.laneSet(queue.topicId)
    this.inFlight = new InFlight(!group.fifo)
    this.resets = history.resets
    this.missed = history.missed
  }

  /** The offset before which everything is consumed. */
  committed(): QueueOffset {
    if (this.laneSet !== undefined) return this.#committedInOrder(this.laneSet)
    return Math.min(this.cursor, this.inFlight.first) as QueueOffset
  }

  /** Scans all lanes, so it suits operator queries but not every turn. */
  #committedInOrder(laneSet: LaneSet<Claim>): QueueOffset {
    let first = Math.min(this.cursor, this.inFlight.first) as QueueOffset
    if (this.parked === 0) return first
    for (const lane of laneSet.lanes.values()) {
      const parked = lane.parked.firstOf(this.queue.queue)
      if (parked !== undefined && parked < first) first = parked
    }
    return first
  }

  get isBalanced(): boolean {
    return this.cursor === this.settled + this.inFlight.size + this.parked
  }

  view(): ConsumerView {
    const { cursor, inFlight, parked, laneSet } = this
    if (laneSet === undefined) return { cursor, inFlight: inFlight.size, parked, committed: this.committed() }
    const committed = (): QueueOffset => this.#committedInOrder(laneSet)
    return {
      cursor,
      inFlight: inFlight.size,
      parked,
      get committed() {
        return committed()
      },
    }
  }

  override sizeHint(): number {
    return 31
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_CONSUMER).uint32(this.groupId).uint32(this.queue.queue)
  }

  override writeValue(into: Writer): void {
    const hasHistory = this.resets > 0 || this.missed > 0
    into.uint8(hasHistory ? CONSUMER_HISTORY_VERSION : ROW_VERSION).uint64(this.cursor)
    if (hasHistory) into.uint32(this.resets).uint64(this.missed)
  }
}

/** An in-flight message: held by a receiver, or awaiting redelivery. */
export class Claim extends Row implements Opened {
  readonly consumer: Consumer
  readonly offset: QueueOffset
  /** The number of deliveries so far; 0 after the first one was released. */
  attempt: number
  visibleAt: Millis
  /** When this delivery began. */
  firstClaimedAt: Millis
  /** How many of the `attempt` deliveries do not count: the message was suspended or only waited, or its receiver was lost. */
  uncounted = 0
  /** Whether the current delivery is counted in `uncounted`. */
  suspended = false
  /** An AMQP receiver has given it up, so it has no attempts left. */
  rejected = false
  autoRenew = false
  /**
   * The receiver may have changed the invisible time to ask for a retry. Rule: no row or reply depends on this
   * field, because it is not stored, and is true for a loaded claim.
   */
  mayBePostponed = false
  /** The invisible time of the receive, or 0 until the receiver changes it. Not stored; it decides only `mayBePostponed`. */
  receivedForMs = 0
  /** The receiver has certainly asked for a retry, so the in-flight limit does not count the message. Not stored. */
  awaitsRetry = false
  /** The batch that it was delivered in; `undefined` if it has no holder. */
  batch: ClaimBatch | undefined
  /** The message's lane, if it is delivered in order. `place` is its order within the lane. */
  lane: Lane<Claim> | undefined
  place = 0
  /** It is acked, but an earlier message in the lane is not. */
  acked = false
  /** The reason for which an acked claim will end. */
  settledAs: SettleReason = 'acknowledged'
  /** An earlier message of its lane was delivered again, so it must be redelivered regardless of its attempts. */
  repeat = false
  turn = 0
  /** Set while this object is only a copy of a message in that range (`in-flight.ts`). */
  range: Range | undefined

  constructor(consumer: Consumer, offset: QueueOffset, attempt: number, now: Millis) {
    super()
    this.consumer = consumer
    this.offset = offset
    this.attempt = attempt
    this.visibleAt = now
    this.firstClaimedAt = now
  }

  /** No attempts are left and no redelivery is required, so the message will be dead-lettered. */
  get exhausted(): boolean {
    if (this.rejected) return true
    return this.attempt - this.uncounted >= this.consumer.group.attemptsMax && !this.acked && !this.repeat
  }

  /** The number of the delivery that holds it: `Delivery.attempt`. */
  get delivery(): number {
    return deliveryNumber(this.attempt, this.consumer.resets)
  }

  /** As `Range.claims`. */
  claims(): Claim[] {
    return [this]
  }

  view(): ClaimView {
    return {
      groupId: this.consumer.groupId,
      queue: this.consumer.queue.queue,
      offset: this.offset,
      attempt: this.delivery,
      visibleAt: this.visibleAt,
      firstClaimedAt: this.firstClaimedAt,
      autoRenew: this.autoRenew,
      client: this.batch?.client.hash ?? NO_CLIENT,
    }
  }

  override sizeHint(): number {
    return this.lane === undefined ? 66 : 82
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_CLAIM).uint32(this.consumer.groupId).uint32(this.consumer.queue.queue)
    into.uint64(this.offset)
  }

  override writeValue(into: Writer): void {
    const held = (this.batch === undefined ? 0 : CLAIM_HELD) | (this.autoRenew ? CLAIM_AUTO_RENEW : 0)
    const flags =
      held |
      (this.acked ? CLAIM_ACKED | (SETTLE_REASONS.indexOf(this.settledAs) << CLAIM_REASON_SHIFT) : 0) |
      (this.repeat ? CLAIM_REPEAT : 0) |
      (this.suspended ? CLAIM_SUSPENDED : 0) |
      (this.rejected ? CLAIM_REJECTED : 0)
    into.uint8(this.lane === undefined ? ROW_VERSION : CLAIM_LANE_VERSION)
    into.uint8(flags).uint16(this.uncounted).uint32(this.attempt)
    into.uint64(this.visibleAt).uint64(this.firstClaimedAt)
    into.raw(this.batch?.request ?? NO_REQUEST).raw(this.batch?.client.hash ?? NO_CLIENT)
    if (this.lane !== undefined) into.uint64(this.lane.key).uint64(this.place)
  }
}

/** First deliveries that share all their state (`claim-range.ts`). The fields are those of `Claim`. */
export interface Range
  extends Row,
    RangeOf<Claim>,
    Pick<Claim, 'consumer' | 'visibleAt' | 'firstClaimedAt' | 'turn' | 'exhausted'> {
  readonly batch: ClaimBatch
  readonly autoRenew: boolean
  readonly lane?: undefined
}

/** The claims of one claim command that are still held. */
export interface ClaimBatch {
  readonly request: Uint8Array
  /** `keyText` of the request. */
  readonly key: string
  readonly client: ClientClaims
  readonly claims: Set<Claim>
  readonly ranges: Range[]
}

/** The claims that one client holds. */
export interface ClientClaims {
  readonly hash: Uint8Array
  /** `keyText` of the hash. */
  readonly key: string
  readonly batches: Set<ClaimBatch>
  /** Claims that are renewed while the client is alive. */
  readonly renewals: ClaimHeap<Claim | Range>
}

/** All messages of a batch, in no particular order. */
export function claimsOfBatch({ claims, ranges }: ClaimBatch): Claim[] {
  return [...claims, ...ranges.flatMap((range) => range.claims())]
}
