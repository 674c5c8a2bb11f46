/** Commands about consumer progress: client-managed offsets, dead letters, offset resets and retried receives. */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { GroupId, Pointer, QueueNumber, Receipt, RequestKey, TopicId } from '../primitives.ts'

/** Stores a client-managed offset for a queue. A retry with the same request key changes nothing. */
export interface UpdateOffset {
  readonly type: 'updateOffset'
  readonly request: RequestKey
  readonly groupId: GroupId
  readonly queue: QueueNumber
  /** The next message to read. It may be lower than the stored offset. */
  readonly offset: QueueOffset
}

/**
 * Moves a message that its receiver has given up on to the group's dead letter topic, as a pointer. The leader
 * supplies the pointer because `apply` never reads the disk.
 */
export interface ForwardDead {
  readonly type: 'forwardDead'
  readonly request: RequestKey
  readonly receipt: Receipt
  readonly pointer: Pointer
}

/** A group's position in a queue: the next message to deliver. */
export interface QueuePlace {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
}

/**
 * Sets a group's positions in queues (`restart-positions.ts`). An offset outside its queue is clamped, but one below the
 * minimum also names the held messages to keep.
 */
export interface ResetOffsets {
  readonly type: 'resetOffsets'
  readonly request: RequestKey
  readonly groupId: GroupId
  readonly queues: readonly QueuePlace[]
  /** The operator skips one message, and does not give up older ones that an earlier start may bring (`subscription/start.ts`). */
  readonly isSkip?: boolean
}

/** A dead letter, and the topic through which the group will receive it. */
export interface RedriveItem extends Pointer {
  readonly topicId: TopicId
}

/** Returns a group's oldest dead letters to it, if its dead letter queue still begins at `start`. */
export interface Redrive {
  readonly type: 'redrive'
  readonly groupId: GroupId
  readonly queue: QueueNumber
  readonly start: QueueOffset
  /** Consecutive dead letters, beginning at `start`. */
  readonly items: readonly RedriveItem[]
}

/** Returns chosen dead letters to their group, and leaves the others in the dead letter queue. */
export interface RedriveSelected {
  readonly type: 'redriveSelected'
  readonly groupId: GroupId
  readonly queue: QueueNumber
  readonly items: readonly (RedriveItem & { readonly offset: QueueOffset })[]
}

/** Restarts the invisible time of the claims that a retried receive still holds. */
export interface ClaimRepeat {
  readonly type: 'claimRepeat'
  readonly request: RequestKey
  readonly invisibleMs: Millis
}

/** Ends deliveries that no client acknowledges. */
export interface Expire {
  readonly type: 'expire'
  readonly receipts: readonly Receipt[]
  /** Why the deliveries end. An absent reason means that their time to live has ended. */
  readonly reason?: 'filtered' | 'skipped'
}

export type ConsumeCommand =
  UpdateOffset | ForwardDead | ResetOffsets | Redrive | RedriveSelected | ClaimRepeat | Expire
