/**
 * The closed set of commands that the log can hold, and their replies.
 *
 * A command records a decision of the leader (which messages go to which receiver, which pointer becomes a dead
 * letter). Applying it checks that the decision is still valid and refuses it otherwise. The commands of one turn
 * share one entry and its timestamp.
 */
import type { TopicSettings } from '../../base/attributes/topic.ts'
import type { LogPosition, Millis, QueueOffset } from '../../base/brand.ts'
import type { ErrorCode } from '../../base/errors.ts'
import type { PartReply } from '../../base/state-machine.ts'
import type { NoteRepeats } from './dedupe/note-repeats.ts'
import type {
  ClientHash,
  Delivery,
  GroupId,
  Pointer,
  QueueNumber,
  Receipt,
  RequestKey,
  TopicId,
} from './primitives.ts'
import type { AccessCommand } from './access/access-commands.ts'
import type { AmqpCommand, Result as AmqpResult } from './amqp/operations.ts'
import type { BulkStep, InProgress } from './bulk/bulk-commands.ts'
import type { ClusterCommand, SetPeerTopics } from './cluster/cluster-commands.ts'
import type { ConsumeCommand, QueuePlace } from './consume/consume-commands.ts'
import type { ForwardCommand } from './forward/forward-commands.ts'
import type { GroupPolicy } from './catalog/group-policy.ts'
import type { BarredReader, EndStranded, ReleaseKept, TrimmedQueue } from './retention/release-commands.ts'
import type { Compact, PassFloor } from './retention/compaction.ts'
import type { SetLeases } from './lease/leases.ts'
import type { NoteRecalls, Resend, Resent } from './resend/resend-commands.ts'
import type { SetForks } from './consume/claims/fork-table.ts'
import type { SetNameValue } from './names/name-values.ts'
import type { AppendStaged, Staged, StageMessages } from './queue/staged-codec.ts'
import type { ChangeSettings } from './settings/settings-codec.ts'
import type { SetGrace } from './retention/legacy-grace.ts'
import type { MqttCommand, Result as MqttResult } from './mqtt/operations.ts'
import type { LiteCommand } from './lite/lite-commands.ts'
import type { CreationId } from './subscription/creations.ts'
import type { SubscriptionCommand } from './subscription/subscription-commands.ts'
import type { EndReply, TransactionCommand, TransactionNumber } from './transaction/transaction-commands.ts'
import type { ClassicCommand } from './classic/classic-commands.ts'

export type {
  ClientHash,
  Delivery,
  GroupId,
  Pointer,
  QueueEntry,
  QueueNumber,
  Receipt,
  RequestKey,
  TopicId,
} from './primitives.ts'
export type { QueuePlace, RedriveItem } from './consume/consume-commands.ts'

/** Where a new group starts to read a topic. `latest`: at its creation. `default`: the same, or 0 if nothing was removed. */
export type StartPolicy =
  { readonly from: 'default' | 'earliest' | 'latest' } | { readonly from: 'time'; readonly time: Millis }

export interface CreateGroup extends GroupPolicy {
  readonly type: 'createGroup'
  readonly name: string
  readonly start: StartPolicy
}

/** Unsubscribes a group from a topic: deletes its positions there and its in-flight messages. */
export interface LeaveTopic {
  readonly type: 'leaveTopic'
  readonly group: string
  readonly topic: string
  /** The creations that the deletion has seen. It is refused if the subscription is missing, or has another one. */
  readonly seen?: readonly CreationId[]
}

/** Changes the delivery policy of an existing group. */
export interface UpdateGroup extends GroupPolicy {
  readonly type: 'updateGroup'
  readonly name: string
}

/** Deletes abandoned groups (`reclaim-groups.ts`). A group that no longer qualifies is skipped. */
export interface ReclaimGroups {
  readonly type: 'reclaimGroups'
  readonly idleMs: number
  readonly groupIds: readonly GroupId[]
}

export interface DeleteGroup {
  readonly type: 'deleteGroup'
  readonly name: string
}

/**
 * A group's first use of a topic: creates the group if it is missing and fixes its start positions. Idempotent.
 * `timeOffsets` holds the start that the leader chose for each queue of the topic, in order (`group-start.ts`).
 */
export interface Contact {
  readonly type: 'contact'
  readonly group: string
  /** `null`: only create the group. */
  readonly topicId: TopicId | null
  readonly timeOffsets: readonly QueueOffset[]
  /**
   * When the consumer group was first created in any broker group; 0 outside a cluster. If set, `timeOffsets` is an
   * upper bound on the start under any policy. Otherwise it applies only to a policy that is a time.
   */
  readonly startedAt?: Millis
}

/**
 * Appends messages to a topic atomically. The bytes are concatenated stored messages (`stored-message.ts`). The
 * machine picks the queues, round robin.
 */
export interface Send {
  readonly type: 'send'
  readonly topicId: TopicId
  readonly count: number
  readonly messages: Uint8Array
}

/** The messages that one receiver gets from one queue. */
export interface ClaimPart {
  readonly queue: QueueNumber
  /** The expected value of the group's cursor. */
  readonly start: QueueOffset
  /** The new cursor. New messages in [start, end) that are not in `offsets` count as consumed. */
  readonly end: QueueOffset
  /** Messages to deliver for the first time. */
  readonly offsets: readonly QueueOffset[]
  /** Messages to redeliver because their invisible time has expired. */
  readonly again: readonly QueueOffset[]
}

/** Delivers messages to one receiver and hides them from others (RocketMQ: pop). */
export interface Claim {
  readonly type: 'claim'
  readonly request: RequestKey
  readonly client: ClientHash
  readonly groupId: GroupId
  readonly invisibleMs: Millis
  /** The leader renews the claim while the client is alive. */
  readonly autoRenew: boolean
  readonly parts: readonly ClaimPart[]
  /** The new messages become ranges, in the log and in the state (`consume/claim-range.ts`). */
  readonly inRanges?: boolean | undefined
}

/** A new message that the cursor passes in an ordered claim. */
export interface NextMessage {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  /** The hash of the message group, from the message's pointer; 0 without one. */
  readonly orderHash: number
  /** Deliver it to the receiver. If false, or if it is no longer next in its lane, it is parked. */
  readonly handedOut: boolean
}

/** Delivers messages of one topic to one receiver, in order (RocketMQ: pop with order). */
export interface ClaimInOrder {
  readonly type: 'claimInOrder'
  readonly request: RequestKey
  readonly client: ClientHash
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly invisibleMs: Millis
  /** The leader renews the claim while the client is alive. */
  readonly autoRenew: boolean
  /** The next messages of lanes that no receiver holds: redeliveries or first deliveries. */
  readonly lanes: readonly {
    readonly key: number
    readonly messages: readonly { readonly queue: QueueNumber; readonly offset: QueueOffset }[]
  }[]
  /** The expected and the new cursor, once per queue. Offsets that `messages` omits count as consumed. */
  readonly cursors: readonly {
    readonly queue: QueueNumber
    readonly start: QueueOffset
    readonly end: QueueOffset
  }[]
  /** New messages in send order, across all queues. */
  readonly messages: readonly NextMessage[]
}

export interface Ack {
  readonly type: 'ack'
  readonly request: RequestKey
  readonly receipts: readonly Receipt[]
  /** The log stores the receipts as ranges. The effect is the same. */
  readonly inRanges?: boolean
  /** Further requests, in order. `request` has the receipts before the first. The effect is that of one command for each. */
  readonly merged?: readonly MergedAck[] | undefined
  /** A delivery whose invisible time has ended is accepted too (`consume/late-receipts.ts`). */
  readonly acceptsLate?: boolean
}

/** A request that has the receipts of its command from index `start` up to the start of the next request. */
export interface MergedAck {
  readonly request: RequestKey
  readonly start: number
}

export interface ChangeInvisible {
  readonly type: 'changeInvisible'
  readonly request: RequestKey
  readonly receipt: Receipt
  /** Relative to the entry's timestamp; 0 makes the message visible immediately. */
  readonly invisibleMs: Millis
  /** In a FIFO group, the delivery does not count as an attempt (apache.rocketmq.v2: suspend). */
  readonly suspend?: boolean
  /** As in `Ack`. */
  readonly acceptsLate?: boolean
}

/**
 * Releases claims that provably never reached a client: they become visible immediately and no attempt is counted. A
 * delivery with a deadline is released only if the claim still has that deadline; otherwise a retry of the receive
 * has taken it in the meantime.
 */
export interface Release {
  readonly type: 'release'
  readonly deliveries: readonly (Delivery & { readonly deadline?: Millis })[]
  /** The deliveries may have reached a client, so their attempts count: it is shutting down, or an operator releases them. Each has a deadline. */
  readonly counts?: true
}

/** Releases every claim of a client that has announced its shutdown. They become visible immediately. */
export interface ReleaseClient {
  readonly type: 'releaseClient'
  readonly client: ClientHash
  /** `null`: all groups. */
  readonly groupId: GroupId | null
}

/** Extends claims of live clients to the entry's timestamp + `invisibleMs`, at most 3 h after the delivery. */
export interface Renew {
  readonly type: 'renew'
  readonly invisibleMs: Millis
  readonly deliveries: readonly Delivery[]
}

/**
 * Moves messages that have exhausted their attempts to the group's dead letter topic, as pointers. The leader
 * supplies the pointers because `apply` never reads the disk.
 */
export interface DeadLetter {
  readonly type: 'deadLetter'
  readonly groupId: GroupId
  readonly queue: QueueNumber
  readonly items: readonly (Pointer & { readonly offset: QueueOffset })[]
}

/**
 * Raises the retention floor in two phases. First, no new pointer may refer to bytes below `rising`. Then the floor
 * moves to `position`: nothing below it is read again, and members may delete it. A claim whose bytes remain below
 * the floor is dropped.
 */
export interface Floor {
  readonly type: 'floor'
  readonly rising: LogPosition
  /** Rule: at most `rising`; a larger value is clamped. */
  readonly position: LogPosition
  readonly barred?: readonly BarredReader[]
}

/** Raises the minimum offsets of queues, and cursors with them. In-flight messages below the minimum stay in flight. */
export interface Trim {
  readonly type: 'trim'
  readonly queues: readonly TrimmedQueue[]
  /** The users whom the access policy bars. Present exactly if `queues` also carries the facts for the release check. */
  readonly barred?: readonly BarredReader[]
}

/** As `Trim`, but also drops the in-flight and parked messages below the minimum, and counts no loss. */
export interface Purge {
  readonly type: 'purge'
  readonly queues: readonly Pick<TrimmedQueue, 'queue' | 'minOffset'>[]
}

/** Deletes pending delayed messages. */
export interface PurgeTimers {
  readonly type: 'purgeTimers'
  readonly timers: readonly Timer[]
}

/** A message that is still needed, with its old position. */
export interface MovedItem {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  /** The pointer's position when the leader read it. */
  readonly position: LogPosition
  /** The stored message (`stored-message.ts`). */
  readonly stored: Uint8Array
}

/** Re-appends messages that are below the rising floor, and points their queues to the new copies. */
export interface MoveUp {
  readonly type: 'moveUp'
  readonly items: readonly MovedItem[]
}

/** Merges the moved rows of these pages into the pages. */
export interface MergeMoved {
  readonly type: 'mergeMoved'
  /** `row` is the page's value when the leader read it. It may be empty for the newest page of a queue. */
  readonly pages: readonly { readonly queue: QueueNumber; readonly page: number; readonly row: Uint8Array }[]
}

/** Deletes the pages of a queue before page `endPage` that are no longer needed. */
export interface DropPages {
  readonly type: 'dropPages'
  readonly queue: QueueNumber
  readonly endPage: number
}

/** A pending delayed message, as stored in its row. */
export interface Timer extends Pointer {
  /** Starts at 1 and is never reused. */
  readonly id: number
  /** In log time. */
  readonly dueMs: Millis
  readonly topicId: TopicId
  /** The queue that the producer chose; if absent, the queue is chosen round robin. */
  readonly queueId?: number
  /** The message also goes to MQTT subscribers. From `MQTT_DEFERRED_SENDS_LEVEL` on. */
  readonly isForMqtt?: true
}

/** Appends delayed messages that are due to the queues of their topics. */
export interface Fire {
  readonly type: 'fire'
  readonly timers: readonly Timer[]
  /** The timers fire even if they are not due. Only a development cluster proposes this (`timer/make-due.ts`). */
  readonly ignoresDueTime?: true
}

/** Cancels a pending timer. The leader supplies the row, if it found one, because `apply` never reads the disk. */
export interface Recall {
  readonly type: 'recall'
  readonly request: RequestKey
  readonly timer: Timer
  /** The check of the message's send, which the group remembers from `ORIGINS_LEVEL` on. */
  readonly check?: number | undefined
}

/** Re-appends pending delayed messages that are below the rising floor. */
export interface MoveTimers {
  readonly type: 'moveTimers'
  readonly items: readonly { readonly timer: Timer; readonly stored: Uint8Array }[]
}

/**
 * Enables the formats up to this level (`levels.ts`), which all members support. The level is encoded as the
 * command's version, so a binary that does not support it stops before applying the command.
 */
export interface Activate {
  readonly type: 'activate'
  readonly level: number
}

/** Only advances log time, so that deadlines expire in an idle group. */
export interface Advance {
  readonly type: 'advance'
}

export type Command =
  | CreateTopic
  | UpdateTopic
  | DeleteTopic
  | CreateGroup
  | UpdateGroup
  | LeaveTopic
  | DeleteGroup
  | Contact
  | Send
  | Claim
  | ClaimInOrder
  | Ack
  | ChangeInvisible
  | Release
  | ReleaseClient
  | Renew
  | DeadLetter
  | Activate
  | Advance
  | Floor
  | Compact
  | PassFloor
  | Trim
  | ReleaseKept
  | EndStranded
  | Purge
  | PurgeTimers
  | MoveUp
  | MergeMoved
  | DropPages
  | SetGrace
  | SetLeases
  | SetNameValue
  | SetForks
  | SubscriptionCommand
  | SetPeerTopics
  | Resend
  | NoteRecalls
  | StageMessages
  | AppendStaged
  | ChangeSettings
  | ReclaimGroups
  | NoteRepeats
  | Fire
  | Recall
  | MoveTimers
  | ConsumeCommand
  | TransactionCommand
  | LiteCommand
  | ForwardCommand
  | BulkStep
  | AccessCommand
  | ClusterCommand
  | ClassicCommand
  | MqttCommand
  | AmqpCommand

/** The command was applied and changed nothing. The reason is returned to the caller. */
export interface Refused {
  readonly type: 'refused'
  readonly code: ErrorCode
  readonly message: string
}

export interface SentMessage {
  readonly queueId: number
  readonly offset: QueueOffset
  /** The message is a duplicate; the queue and offset are those of the original. */
  readonly repeated: boolean
  /** Set for a delayed message, which has no queue yet. */
  readonly timer?: TimerName | undefined
  /** Set for a half message. It is in no queue, so queue id and offset are 0. */
  readonly transaction?: TransactionNumber | undefined
}

/** The lookup key of a timer. */
export interface TimerName {
  readonly id: number
  readonly dueMs: Millis
}

export interface ClaimedMessage {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  readonly attempt: number
  /** How many of the attempts do not count; `undefined` for none. */
  readonly uncounted?: number | undefined
  /** The end of the invisible time, in log time. It is encoded in the receipt handle. */
  readonly deadline: Millis
}

export type Reply =
  | Refused
  | { readonly type: 'done' }
  | { readonly type: 'topic'; readonly topicId: TopicId }
  | { readonly type: 'group'; readonly groupId: GroupId }
  /** `position` is that of the first message of a `sendToQueue`. */
  | { readonly type: 'sent'; readonly messages: readonly SentMessage[]; readonly position?: LogPosition }
  /** `position` is that of the command's message. */
  | { readonly type: 'requeued'; readonly position: LogPosition }
  | { readonly type: 'claimed'; readonly messages: readonly ClaimedMessage[] }
  /** For each receipt in order: whether that delivery held the message or had already acked it. */
  | { readonly type: 'acked'; readonly valid: readonly boolean[] }
  /** How many timers were due. */
  | { readonly type: 'fired'; readonly count: number }
  /** The state has changed since the leader read it; the leader must read it again. */
  | { readonly type: 'changedMeanwhile' }
  /** A floor, trim or purge did a bounded part of its work: the leader proposes the same command again. */
  | { readonly type: 'unfinished' }
  /** The group's positions after the reset. */
  | { readonly type: 'reset'; readonly queues: readonly QueuePlace[] }
  /** How many dead letters were moved, and the new minimum offset of the dead letter queue. */
  | { readonly type: 'redriven'; readonly count: number; readonly next: QueueOffset }
  | { readonly type: 'changed'; readonly valid: boolean; readonly deadline: Millis }
  | { readonly type: 'mqttResults'; readonly results: readonly MqttResult[] }
  | { readonly type: 'amqpResults'; readonly results: readonly AmqpResult[] }
  | EndReply
  | Staged
  | Resent
  | InProgress
  /** The reply to a command that belongs to another machine in the same log. */
  | { readonly type: 'part'; readonly reply: PartReply }

export interface CreateTopic {
  readonly type: 'createTopic'
  readonly name: string
  /** The accepted message type (`topics.ts`): as in apache.rocketmq.v2, or `TOPIC_TYPE_MIXED`. */
  readonly messageType: number
  readonly queueCount: number
  /** The idle time after which its lite topics are deleted; if absent, the defaults apply (`lite-idle.ts`). */
  readonly liteExpirationMs?: Millis
  /** One of `DESTINATION_KINDS`. A new queue keeps its messages until they are consumed. */
  readonly destination?: number
}

/** Changes an existing topic. A field that is `null` or absent stays unchanged. */
export interface UpdateTopic
  extends Partial<Omit<TopicSettings, 'queueCount' | 'permission' | 'retentionMs'>> {
  readonly type: 'updateTopic'
  readonly name: string
  readonly queueCount: number | null
  /** As in apache.rocketmq.v2: 1 NONE, 2 READ, 3 WRITE, 4 READ_WRITE. */
  readonly permission: number | null
  /** How long its messages are retained; 0: as long as the log keeps them. */
  readonly retentionMs: Millis | null
}

export interface DeleteTopic {
  readonly type: 'deleteTopic'
  readonly name: string
  /** Refuses the deletion if the topic ever had a message, or has a reader. */
  readonly ifUnused?: boolean
}
