/** The commands that forward a topic: each message of the source is copied to the target exactly once. */
import type { QueueOffset } from '../../../base/brand.ts'
import type { QueueNumber, TopicId } from '../primitives.ts'

/** Starts a forward. An existing forward between the same topics continues unchanged. */
export interface StartForward {
  readonly type: 'startForward'
  readonly from: TopicId
  readonly to: TopicId
  /** Whether to include the messages that the source already holds, or only new ones. */
  readonly start: 'earliest' | 'latest'
}

/** How far one queue was read. */
export interface ForwardedPart {
  readonly queue: QueueNumber
  /** The expected current position of the forward. */
  readonly start: QueueOffset
  /** The new position. Offsets in `[start, end)` that have no message in the command were removed by retention. */
  readonly end: QueueOffset
}

/** Atomically appends the next messages to the target and advances the forward's positions. */
export interface Forward {
  readonly type: 'forward'
  readonly from: TopicId
  readonly to: TopicId
  /** Each queue once. */
  readonly parts: readonly ForwardedPart[]
  /** Stored messages (`stored-message.ts`) of type NORMAL, FIFO or PRIORITY, in order. */
  readonly messages: readonly Uint8Array[]
}

/** Stops a forward and deletes its positions. Forwarded messages remain. */
export interface StopForward {
  readonly type: 'stopForward'
  readonly from: TopicId
  readonly to: TopicId
}

export type ForwardCommand = StartForward | Forward | StopForward
