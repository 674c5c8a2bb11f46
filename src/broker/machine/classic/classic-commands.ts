/** The commands for classic consumer groups and producers. */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { GroupId, QueueNumber, RequestKey, TopicId } from '../primitives.ts'
import type { TransactionNumber } from '../transaction/transaction-commands.ts'

/** A classic consumer, as its heartbeat describes it. */
export interface ClassicMember {
  readonly clientId: string
  /** `host:port` of its connection. */
  readonly address: string
  readonly language: string
  readonly version: number
  /** CONSUME_PASSIVELY or CONSUME_ACTIVELY. */
  readonly consumeType: string
  readonly consumeFromWhere: string
  readonly isBroadcasting: boolean
}

/** RocketMQ: SubscriptionData. */
export interface ClassicSubscription {
  readonly topic: string
  /** TAG or SQL92. */
  readonly expressionType: string
  readonly expression: string
  /** RocketMQ: subVersion. From 0 to 2^53 - 1. */
  readonly version: number
}

/** Like `Send`, but to one queue. Delayed and half messages enter that queue later. */
export interface SendToQueue {
  readonly type: 'sendToQueue'
  readonly topicId: TopicId
  readonly count: number
  readonly queueId: number
  readonly messages: Uint8Array
}

/** Adds or updates a member, and the subscriptions that are newer than the stored ones. */
export interface JoinGroup {
  readonly type: 'joinGroup'
  readonly groupId: GroupId
  readonly member: ClassicMember
  readonly subscriptions: readonly ClassicSubscription[]
}

export interface LeaveGroup {
  readonly type: 'leaveGroup'
  readonly groupId: GroupId
  readonly clientId: string
}

/** Locks queues for a client. The leader has checked the leases. */
export interface SetLocks {
  readonly type: 'setLocks'
  readonly groupId: GroupId
  /** Empty: the queues are unlocked. */
  readonly clientId: string
  readonly queues: readonly QueueNumber[]
}

/** Hands a group's positions to classic consumers, or back to gRPC consumers. */
export interface SetProtocol {
  readonly type: 'setProtocol'
  readonly groupId: GroupId
  readonly isClassic: boolean
}

/** Stores the mode in which a group's consumers are told to read a topic (RocketMQ: MessageRequestMode). */
export interface SetConsumeMode {
  readonly type: 'setConsumeMode'
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly isPop: boolean
  /** RocketMQ: popShareQueueNum. 0: every consumer pops from every queue. */
  readonly shareCount: number
}

/** Hands a classic group's positions in one topic to its pops, or back to its pulls. */
export interface SetPopped {
  readonly type: 'setPopped'
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly isPopped: boolean
}

/** Stores a classic group's offset. After a reset it is ignored until a client has caught up (`pull-offset.ts`). */
export interface CommitOffset {
  readonly type: 'commitOffset'
  readonly request: RequestKey
  readonly groupId: GroupId
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  /** `pulled` and `fetched` store nothing: a client has pulled from the offset of a reset, or has asked for it. */
  readonly event: 'commit' | 'pulled' | 'fetched'
}

/**
 * The message that a requeued copy replaces, which also makes the command idempotent. `request`: none, a client sent
 * the message back. `claim`: an in-flight message. `next`: the next message of a retry queue.
 */
export type RequeueSource =
  | { readonly kind: 'request'; readonly request: RequestKey }
  | { readonly kind: 'claim' | 'next'; readonly queue: QueueNumber; readonly offset: QueueOffset }

/** Stores a copy of a message for one group. */
export interface Requeue {
  readonly type: 'requeue'
  readonly groupId: GroupId
  readonly source: RequeueSource
  /** `%RETRY%group`, `%DLQ%group`, or the retry topic through which gRPC consumers of `topicId` get it. */
  readonly target: 'retry' | 'dead' | 'topicRetry'
  /** 0 unless the target is `topicRetry`. */
  readonly topicId: TopicId
  /** In log time. Until then a retry is a timer. */
  readonly dueMs: Millis
  readonly stored: Uint8Array
}

/** Postpones checks that reached no producer, without counting them. */
export interface DeferChecks {
  readonly type: 'deferChecks'
  readonly nextAt: Millis
  readonly transactions: readonly TransactionNumber[]
}

/** A broker group's part of a static topic (RocketMQ: TopicQueueMappingDetail). */
export interface QueueMapping {
  /** Chosen by the tool that wrote it; the same in all broker groups. */
  readonly epoch: number
  /** The number of logical queues in all broker groups. */
  readonly totalQueues: number
  /** By queue id. */
  readonly logicalIds: readonly number[]
}

export interface SetQueueMapping {
  readonly type: 'setQueueMapping'
  readonly topicId: TopicId
  readonly mapping: QueueMapping
}

/** The commands that change one consumer group. */
export type ClassicGroupCommand =
  JoinGroup | LeaveGroup | SetLocks | SetProtocol | SetConsumeMode | SetPopped | CommitOffset | Requeue

export type ClassicCommand = SendToQueue | ClassicGroupCommand | DeferChecks | SetQueueMapping
