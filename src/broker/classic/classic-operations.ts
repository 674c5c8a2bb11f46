/**
 * What a leader does for clients of the classic Remoting protocol: `broker.classic`. Nothing here knows the wire format.
 * Minimum, maximum and by-time offsets are `broker.queueReads.queryOffset`, and a reset is `broker.offsetReset.reset`.
 */
import type { PullRequest, PulledMessage, QueueName } from '../consume/offset-operations.ts'
import type {
  RecallRequest,
  ReceivedMessage,
  ReceiveRequest,
  SendRequest,
  SendResult,
} from '../leader-port.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { ClassicMember, ClassicSubscription, QueueMapping } from '../machine/classic/classic-commands.ts'
import type { Resolution } from '../machine/transaction/transaction-commands.ts'
import type { DelayedPage, TimerPosition } from '../query/waiting-messages.ts'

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
  /** Identifies the connection of a broadcasting consumer. */
  readonly connection?: string | undefined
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
  /** `undefined` or negative: the group's setting. */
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
  /** `undefined` or negative: the group's setting. */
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

/**
 * Runs on the leader only. Every method may throw `BrokerError` as those of `LeaderOperations`, and NOT_IMPLEMENTED until all
 * members are upgraded. `pull`, `commitOffset` and `lock` throw FORBIDDEN while gRPC consumers receive for the group.
 */
export interface ClassicOperations {
  /**
   * Stores the messages, all or none, in a topic of any type but LITE. Repeats are recognised by the identity in the
   * stored headers. Throws WRONG_BROKER_GROUP while this broker group drains.
   */
  send(request: ClassicSendRequest): Promise<readonly ClassicSendResult[]>
  /** As `send`, through several entries: all or none, and stored once however often it is retried. Needs level 11. */
  sendStaged(request: StagedSendRequest): Promise<StagedSendResult>
  /** As `LeaderOperations.recall`, in a topic of any type. */
  recall(request: RecallRequest): Promise<void>
  /** Ends the transaction of a half message's token. Throws INVALID_TRANSACTION_ID unless it is open. */
  endTransaction(token: bigint, resolution: Resolution): Promise<void>
  /** The topic that a token leads to, for the permission check; `undefined` if none. Reads this member's state, on any member. */
  topicOfToken(token: bigint): string | undefined
  /** The message of a token, in a queue or half; `undefined` if there is none. */
  message(token: bigint): Promise<ClassicMessage | undefined>
  /**
   * Messages from an offset on; below the minimum it continues at the minimum. A message in `%RETRY%group` or `%DLQ%group`
   * names its first topic, and `reconsumeTimesOf` (`retry-message.ts`) gives its count.
   */
  pull(request: ClassicPullRequest): Promise<ClassicPullResult>
  /**
   * As `LeaderOperations.receive`, whose `ack` and `changeInvisible` take the receipts. Throws FORBIDDEN while gRPC
   * consumers receive for the group, or classic ones pull the topic (`consume-modes.ts`).
   */
  pop(request: ClassicPopRequest): Promise<readonly PoppedMessage[]>
  /** Stores the mode that assignments name. Creates the group. */
  setMode(request: ModeRequest): Promise<void>
  /** Makes an existing topic static, or adds logical queues to it. It gets a queue for each. */
  setQueueMapping(topic: string, mapping: QueueMapping): Promise<void>
  /** Where the group continues, whichever protocol it used before; `undefined` if it has no offset or does not exist. */
  getOffset(group: string, queue: QueueName): Promise<number | undefined>
  /** Where a group without an offset starts. `undefined` leaves the choice to the client's `consumeFromWhere`. */
  startOffset(group: string, queue: QueueName): Promise<number | undefined>
  /**
   * Writes nothing if the offset is unchanged, or if the group was reset and its client has not pulled from there yet.
   * Throws ILLEGAL_OFFSET for an offset that does not belong to the queue (`offset-fences.ts`).
   */
  commitOffset(request: CommitRequest): Promise<void>
  /** Returns each once, a few seconds after the reset. Empty on a follower. */
  takeStalledResets(): StalledReset[]
  /** Schedules a retry in `%RETRY%group` or stores a dead letter. Throws OFFSET_NOT_FOUND if the message is gone. */
  sendBack(request: SendBackRequest): Promise<SendBackResult>
  /** As `sendBack`. It is also a dead letter if the group holds a queue lock, because an orderly consumer gave up. */
  sendRetry(request: SendRetryRequest): Promise<SendBackResult>
  /** Ends the topic's previous copy session, and resolves when no copy of an earlier session can be stored any more. */
  openCopy(topic: string, session: string): Promise<void>
  /** Stores all messages or, in a retry or dead letter topic, a prefix. Throws BUSY if the session has ended. */
  copy(request: CopyRequest): Promise<void>
  /** A page of the topic's pending delayed messages. Throws TOPIC_NOT_FOUND. */
  delayed(topic: string, start: TimerPosition): Promise<DelayedPage>
  /** Takes or renews locks for 60 s and returns the granted part of `queues`. */
  lock(request: LockRequest): Promise<readonly QueueName[]>
  unlock(request: LockRequest): Promise<void>
  /**
   * A consumer's heartbeat. Creates the group and `%RETRY%group`, and writes only what changed. A member that is silent
   * for 120 s is removed.
   */
  register(group: string, member: ClassicMember, subscriptions: readonly ClassicSubscription[]): Promise<void>
  /** A lower bound on the time since a member's last heartbeat. Time without a leader does not count. */
  silentMs(group: string, clientId: string): number
  /** Removes a member. Its locks stay until they are released or expire. */
  unregister(group: string, clientId: string): Promise<void>
  /** Reads this member's applied state, on any member. `undefined` for a group that never had a classic client. */
  consumers(group: string): ClassicConsumers | undefined
  /** Calls `listener`, on any member, when a group's members or subscriptions change. Returns an unsubscriber. */
  watchConsumers(listener: (group: string) => void): () => void
}
