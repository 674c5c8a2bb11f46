/**
 * The requests and results of `ClassicBroker`, which serves Remoting clients. Nothing here knows the wire format.
 * Minimum, maximum and by-time offsets are `broker.queueReads.queryOffset`, and a reset is `broker.offsetReset.reset`.
 */
import type { PullRequest, PulledMessage, QueueName } from '../consume/offsets/offset-operations.ts'
import type { ReceivedMessage, ReceiveRequest, SendRequest, SendResult } from '../leader-port.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { ClassicMember, ClassicSubscription } from '../machine/classic/classic-commands.ts'

export type { ClassicMember, ClassicSubscription }

export interface ClassicSendRequest extends SendRequest {
  /** All messages go to this queue, also when they are delayed or committed later. Negative: the broker chooses. */
  readonly queueId: number
}

/** A batch that may be too large for one entry. It has no delayed or transactional message. */
export interface StagedSendRequest extends Pick<ClassicSendRequest, 'topic' | 'queueId'> {
  /** Not empty. A part is taken when the one before it is in the log. If taking one throws, nothing is stored. */
  readonly parts: Iterable<SendRequest>
}

/** The result of the first message. The others have the offsets that follow it. */
export interface StagedSendResult extends SendResult {
  /** For the tokens of the messages. */
  readonly queue: QueueNumber
}

export interface ClassicSendResult extends SendResult {
  /** The i64 of the offset message id (`message-token.ts`). */
  readonly token: bigint
}

/** Set `isDetached` for a broadcasting consumer or a tool. */
export interface ClassicPullRequest extends PullRequest {
  /** The pull carried no expression, so `filter` is that of the group's latest subscription. */
  readonly isGroupFilter?: boolean
  /** Identifies the connection of a broadcasting consumer. */
  readonly connection?: string | undefined
  /** Identifies the connection of any consumer, for the offset fence. */
  readonly peer?: string | undefined
}

export interface ClassicMessage extends PulledMessage {
  /** The i64 that the record carries as its physical offset (`message-token.ts`). */
  readonly token: bigint
}

export interface ClassicPulledMessage extends ClassicMessage {
  /** When it entered its queue. */
  readonly arrivedAtMs: number
}

export type PoppedMessage = ReceivedMessage & Pick<ClassicPulledMessage, 'arrivedAtMs'>

export interface ClassicPullResult {
  /** `moved` is response code 21: the offset does not belong to the queue, or the group was reset. Otherwise `messages` may be empty. */
  readonly status: 'read' | 'moved'
  readonly messages: readonly ClassicPulledMessage[]
  readonly nextOffset: number
  readonly minOffset: number
  /** The offset that the next message gets. */
  readonly maxOffset: number
}

export interface ClassicPopRequest extends Omit<ReceiveRequest, 'clientId' | 'autoRenew' | 'isPop'> {
  /** Where a group without a position or a start policy begins. Otherwise it begins as a gRPC consumer would. */
  readonly startsAtOldest: boolean
  /** The client relies on the broker for the order of messages, which needs a FIFO group. */
  readonly needsOrder: boolean
}

/** RocketMQ: MessageRequestMode. */
export type ConsumeMode = 'PULL' | 'POP'

export interface ModeRequest {
  readonly group: string
  readonly topic: string
  readonly mode: ConsumeMode
  /** RocketMQ: popShareQueueNum. */
  readonly shareCount: number
}

export interface CommitRequest extends QueueName {
  /** 16 bytes, the same when the request is forwarded again. */
  readonly requestKey: Uint8Array
  readonly group: string
  readonly offset: number
  /** A pull carried the commit. No client waits for it, and it only moves the offset forward. */
  readonly isOfPull?: boolean
  /** The user whose share pays for a new subscription. */
  readonly user?: string | undefined
  /** As in `ClassicPullRequest`. */
  readonly peer?: string | undefined
}

/** The queues of a topic that were reset, and from which no consumer of the group has pulled since. */
export interface StalledReset {
  readonly group: string
  readonly topic: string
  readonly queues: readonly { readonly queueId: number; readonly offset: number }[]
}

export interface SendBackRequest {
  /** 16 bytes, the same when the request is forwarded again. */
  readonly requestKey: Uint8Array
  readonly group: string
  readonly token: bigint
  /** Below 0: dead letter. 0: the group's back-off, by default level 3 plus the reconsume times. */
  readonly delayLevel: number
  /** The delay of level 1, 2 and so on. */
  readonly delayLevelsMs: readonly number[]
  /** The client's limit, which `send-back.ts` combines with the group's; `undefined` or negative without one. */
  readonly maxReconsumeTimes: number | undefined
}

export interface CopyRequest extends QueueName {
  readonly session: string
  readonly messages: readonly CopiedMessage[]
}

/** A message from another cluster. */
export interface CopiedMessage {
  readonly requestKey: Uint8Array
  readonly stored: Uint8Array
  readonly messageType: number
  readonly reconsumeTimes: number
  /** 0 unless it is still delayed. */
  readonly dueMs: number
}

/** A plain send to `%RETRY%group`. */
export interface SendRetryRequest {
  readonly requestKey: Uint8Array
  readonly group: string
  /** One stored message whose topic is the first topic (the property RETRY_TOPIC). */
  readonly stored: Uint8Array
  /** Of the new message. Above the maximum it becomes a dead letter. */
  readonly reconsumeTimes: number
  /** The client's limit, which `send-back.ts` combines with the group's; `undefined` or negative without one. */
  readonly maxReconsumeTimes: number | undefined
  readonly delayMs: number
}

export interface SendBackResult {
  readonly target: 'retry' | 'dead'
  /** Leads to the retry or dead letter (`message-token.ts`). */
  readonly token: bigint
}

export interface LockRequest {
  readonly group: string
  readonly clientId: string
  /** The user who presents the id; absent if the caller is not authenticated. */
  readonly user?: string | undefined
  readonly queues: readonly QueueName[]
}

/** The replicated state of a classic consumer group. */
export interface ClassicConsumers {
  /** Sorted by client id. */
  readonly members: readonly ClassicMember[]
  /** For each topic the one with the highest version. They stay when the last member leaves. */
  readonly subscriptions: readonly ClassicSubscription[]
}
