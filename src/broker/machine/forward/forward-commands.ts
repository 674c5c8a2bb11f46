/** Commands that forward a topic to another: what comes into the one is sent to the other as well, once. */
import type { QueueOffset } from '../../../base/brand.ts'
import type { QueueNumber, TopicId } from '../primitives.ts'

/** Begins to forward. What is under way already goes on as it is. */
export interface StartForward {
  readonly type: 'startForward'
  readonly from: TopicId
  readonly to: TopicId
  /** With what the topic holds, or only with what comes from now on. */
  readonly start: 'earliest' | 'latest'
}

/** How far one queue was read. */
export interface ForwardedPart {
  readonly queue: QueueNumber
  /** The place of the forward, which must still stand here. */
  readonly start: QueueOffset
  /** Where it goes. What is missing of `[start, end)` among the messages was taken away by retention. */
  readonly end: QueueOffset
}

/** Sends the next messages to the other topic and notes how far it got: both, or neither. */
export interface Forward {
  readonly type: 'forward'
  readonly from: TopicId
  readonly to: TopicId
  /** Each queue once. */
  readonly parts: readonly ForwardedPart[]
  /** Stored messages (`stored-message.ts`) of type NORMAL, FIFO or PRIORITY, in order. */
  readonly messages: readonly Uint8Array[]
}

/** Ends a forward and forgets its place. What was sent stays. */
export interface StopForward {
  readonly type: 'stopForward'
  readonly from: TopicId
  readonly to: TopicId
}

export type ForwardCommand = StartForward | Forward | StopForward
