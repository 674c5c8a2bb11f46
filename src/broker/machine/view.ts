/**
 * What the broker's shell may read of the machine. Read-only and synchronous; the objects are the machine's
 * own and must not be changed or kept across an `await`.
 */
import type { LogIndex, LogPosition, Millis, QueueOffset } from '../../base/brand.ts'
import type { Placement } from '../../base/broker-groups.ts'
import type { BulkItem } from './bulk/bulk-commands.ts'
import type {
  ClaimedMessage,
  ClientHash,
  Delivery,
  GroupId,
  Pointer,
  QueueEntry,
  QueueNumber,
  Receipt,
  Refused,
  RequestKey,
  StartPolicy,
  Timer,
  TopicId,
} from './commands.ts'
import type { UserTable } from './access/users.ts'
import type { DirectoryView } from './cluster/directory.ts'
import type { LeaseView } from './lease/leases.ts'
import type { Grace } from './retention/grace.ts'
import type { Losses } from './retention/losses.ts'
import type { DedupeWindow } from './dedupe/dedupe.ts'
import type { GroupPolicy } from './catalog/group-policy.ts'
import type { LatePage } from './queue/late-pages.ts'
import type { QueuePlace } from './fifo/parked.ts'
import type { TransactionNumber } from './transaction/transaction-commands.ts'
import type { ClassicGroupView } from './classic/classic-group.ts'

export interface TopicView {
  readonly id: TopicId
  readonly name: string
  readonly messageType: number
  /** In the order of their queue ids 0..n-1. */
  readonly queues: readonly QueueNumber[]
  /** The id of the queue that takes the next normal message. */
  readonly nextQueue: number
  readonly createdAt: Millis
  /** As in apache.rocketmq.v2: 1 NONE, 2 READ, 3 WRITE, 4 READ_WRITE. */
  readonly permission: number
  /** 0: as long as the log keeps them. */
  readonly retentionMs: Millis
  /** After what time its idle lite topics end (RocketMQ: lite.topic.expiration); 0: after the usual times. */
  readonly liteExpirationMs: Millis
  /** The broker groups that take its ordered messages; `undefined` unless one was stored. */
  readonly placement: Placement | undefined
}

export interface GroupView {
  readonly id: GroupId
  readonly name: string
  readonly start: StartPolicy
  readonly policy: GroupPolicy
  readonly attemptsMax: number
  readonly fifo: boolean
  readonly createdAt: Millis
  /** Topics that the group has read or announced to read. */
  readonly topics: readonly TopicId[]
  /** When it started in the cluster, for the topics that it first read after the broker group joined. */
  readonly startTimes: ReadonlyMap<TopicId, Millis>
  /** `undefined` until a classic client uses the group. */
  readonly classic: ClassicGroupView | undefined
  /** Set while the group is one that a client created and that may be reclaimed. */
  readonly automatic?: { readonly usedAt: Millis } | undefined
}

/** What the state holds of everything that has a count limit. */
export type MachineCounts = Readonly<
  Record<
    | 'topics'
    | 'groups'
    | 'timers'
    | 'transactions'
    | 'transactionBytes'
    | 'parked'
    | 'forwards'
    | 'liteTopics'
    | 'liteTopicsOfParent'
    | 'litePositions'
    | 'liteSubscriptions'
    | 'users'
    | 'policyEntries'
    | 'brokerGroups'
    | 'queueNumbers'
    | 'groupIds',
    number
  >
>

export interface QueueView {
  readonly queue: QueueNumber
  readonly topicId: TopicId
  readonly queueId: number
  readonly minOffset: QueueOffset
  /** The offset that the next message gets. */
  readonly nextOffset: QueueOffset
  /** The number of the oldest page kept; `undefined` before the first message. */
  readonly firstPage: number | undefined
}

/** A group's place in one queue. */
export interface ConsumerView {
  /** The next message that was never handed out. */
  readonly cursor: QueueOffset
  /** Handed out and not acked, or waiting to be handed out again. */
  readonly inFlight: number
  /** Behind others of their message groups: not handed out yet, though the cursor has passed them. */
  readonly parked: number
  /** Everything before it is consumed (RocketMQ: consumer offset). */
  readonly committed: QueueOffset
}

/** An offset that a group keeps itself. */
export interface PullOffsetView {
  /** The next message to read. */
  readonly offset: QueueOffset
  /** In log time. */
  readonly storedAt: Millis
  /**
   * A classic group was reset while it had members. `pending`: no client knows the offset, so commits are ignored.
   * `pulled`: a client pulls from it, but may still repeat its last commit, so lower commits are ignored.
   */
  readonly reset: 'pending' | 'pulled' | undefined
}

/** A message in flight. */
export interface ClaimView extends Delivery {
  /** In log time. At or before now: it can be handed out again. */
  readonly visibleAt: Millis
  readonly firstClaimedAt: Millis
  readonly autoRenew: boolean
  readonly client: Uint8Array
}

/**
 * `waiting`: not handed out yet, new or behind others of its message group. `inFlight`: handed out. `visible`: its
 * invisible time is over. `done`: acked, passed over by a filter, or dead.
 */
export type MessageStand = 'waiting' | 'inFlight' | 'visible' | 'done'

/** A lite topic. */
export interface LiteTopicView {
  readonly name: string
  readonly topicId: TopicId
  readonly queue: QueueNumber
  readonly createdAt: Millis
  /** Clients that subscribe to it, and how many they are. */
  readonly readers: Iterable<LiteSubscriptionView>
  readonly subscribers: number
}

/** What one client of a group reads of lite topics. */
export interface LiteSubscriptionView {
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly client: ClientHash
  readonly queues: ReadonlySet<QueueNumber>
  readonly version: number
  /** In log time. */
  readonly renewedAt: Millis
}

/** A message group of which a fifo group has not consumed everything that it has looked at. */
export interface LaneView {
  readonly key: number
  /** Messages in it; of these so many were handed out before. */
  readonly size: number
  readonly opened: number
  /** The next messages to hand out, in order, at most `max`. */
  next(max: number): readonly QueuePlace[]
  /** Something can be handed out at this time. */
  isReady(now: number): boolean
}

export interface OrderLoad {
  readonly lanes: number
  readonly parked: number
  readonly parkedInAll: number
}

/** A topic whose messages are sent to another one as well. */
export interface ForwardView {
  readonly from: TopicId
  readonly to: TopicId
  /** In log time. */
  readonly startedAt: Millis
  /** Messages that were sent, and those that retention took away before. */
  readonly forwarded: number
  readonly missed: number
  /** The next message of a queue to send. */
  place(queue: QueueNumber): QueueOffset
}

/** A transaction that nobody has ended yet. */
export interface TransactionView extends Pointer {
  readonly transaction: TransactionNumber
  readonly topicId: TopicId
  /** The queue that a classic producer chose; `undefined` for a gRPC producer. */
  readonly queueId: number | undefined
  readonly openedAt: Millis
  /** It was checked as often as it may be and waits for an operator or a late producer. */
  readonly parked: boolean
  /** How many checks reached a producer. */
  readonly checks: number
  /** When it is checked next, or since when it is parked, in log time. */
  readonly dueAt: Millis
}

export interface MachineView {
  /** The stamp of the last entry: log time. */
  readonly now: Millis
  /** How much of log time nobody led. Claims do not count it; the times of this view are log times all the same. */
  readonly pausedMs: number
  /** The sum of all steps back of log time. */
  readonly setBackMs: number
  /** Messages in flight or waiting for a retry, of all groups. */
  readonly inFlightInAll: number
  /** With so many in flight in a queue a group is to get no new ones there. Planners heed it; no command is refused by it. */
  inFlightMax(groupId: GroupId): number
  /** How many more messages a group may park in all its topics together. Planners heed it. */
  parkedRoom(groupId: GroupId): number
  readonly counts: MachineCounts
  /** At most `max` groups that can be reclaimed and were last used by `usedBy`, in time with a leader. */
  abandonedGroups(usedBy: number, max: number): readonly GroupView[]
  /** The users, with their secrets. */
  readonly users: UserTable
  /** The broker groups of the cluster. */
  readonly brokerGroups: DirectoryView
  /** Why a send of these stored messages would be refused now (`send-fence.ts`); `undefined` if it would pass. */
  fenceOf(topic: TopicView, messages: DataView): Refused | undefined
  /** Log time without the time in which nobody led. It never goes back. */
  readonly ledNow: number
  /** The recorded leases, with their deadlines in `ledNow`. */
  readonly leases: LeaseView
  /** The recorded grace period. */
  readonly grace: Grace
  /** A snapshot of what retention removed unconsumed, by group id, and in total under `ALL_GROUPS`. */
  losses(): ReadonlyMap<GroupId, Losses>
  /** The level of formats that the members have agreed on (`levels.ts`). */
  readonly level: number
  /** Nothing of the log below `position` is read; no new pointer leads below `rising`. */
  readonly floors: { readonly position: LogPosition; readonly rising: LogPosition }
  /** The lowest log position that another machine in this log needs: no floor passes it. */
  readonly neededByPart: LogPosition | undefined
  /** About so many bytes that machine needs, wherever they stand. */
  readonly keptByPart: number
  /** Bytes of all messages that were moved up. */
  readonly movedBytes: number
  /** How many messages wait for their time, and their bytes in the log. */
  readonly timers: { readonly count: number; readonly bytes: number }
  /** How many of them each topic has. Deleted topics can be among them. */
  readonly timersByTopic: ReadonlyMap<TopicId, number>
  topic(name: string): TopicView | undefined
  topicById(id: TopicId): TopicView | undefined
  topics(): Iterable<TopicView>
  group(name: string): GroupView | undefined
  groupById(id: GroupId): GroupView | undefined
  groups(): Iterable<GroupView>
  /** The topic in which a group gets dead letters of a topic back; `undefined` unless it ever got some. */
  retryTopic(groupId: GroupId, topicId: TopicId): TopicView | undefined
  queue(queue: QueueNumber): QueueView | undefined
  /** Every queue that `queue` finds, including those of lite topics. */
  queues(): Iterable<QueueView>
  consumer(groupId: GroupId, queue: QueueNumber): ConsumerView | undefined
  /** Whether the queue has messages that the group was never given, or such as are visible again at `now`. */
  hasWork(groupId: GroupId, queue: QueueNumber, now: Millis): boolean
  /** Messages of a queue that retention took away before the group was given them. */
  missed(groupId: GroupId, queue: QueueNumber): number
  /** The same of all groups and queues together. Walks them. */
  readonly missedInAll: number
  /** `undefined` when the group never stored one for the queue. */
  pullOffset(groupId: GroupId, queue: QueueNumber): PullOffsetView | undefined
  /** The queues for which a group has stored offsets. */
  pullQueues(groupId: GroupId): Iterable<QueueNumber>
  /**
   * Claims of a group in a queue that are visible at `now` and have attempts left, oldest deadline first, at
   * most `max`.
   */
  visibleClaims(groupId: GroupId, queue: QueueNumber, now: Millis, max: number): readonly ClaimView[]
  /** The lane of a fifo group with this key (`laneKeyOf`); `undefined` when nothing of it is under way. */
  lane(groupId: GroupId, topicId: TopicId, key: number): LaneView | undefined
  /** Lanes of which something can be handed out at `now`, those first that wait longest, at most `max`. */
  readyLanes(groupId: GroupId, topicId: TopicId, now: Millis, max: number): readonly LaneView[]
  /** How many lanes and parked messages a fifo group has in a topic, and how many are parked altogether. */
  orderLoad(groupId: GroupId, topicId: TopicId): OrderLoad
  liteTopic(topicId: TopicId, name: string): LiteTopicView | undefined
  liteTopicOf(queue: QueueNumber): LiteTopicView | undefined
  liteTopics(topicId: TopicId): Iterable<LiteTopicView>
  /** How many lite topics there are in a topic, and in all. */
  liteCounts(topicId: TopicId): { readonly mine: number; readonly all: number }
  liteSubscription(groupId: GroupId, client: ClientHash): LiteSubscriptionView | undefined
  liteSubscriptions(): Iterable<LiteSubscriptionView>
  /** Whether a lite topic holds nothing, has no subscribers and may go at this time. */
  isLiteUnused(queue: QueueNumber, now: Millis): boolean
  /** The lite topics that clients of a group read and of which there is something to get: new, held or parked. */
  liteWork(groupId: GroupId, topicId: TopicId): ReadonlySet<QueueNumber>
  /** How a group stands with a message; `undefined` when it does not read the queue. */
  standOf(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): MessageStand | undefined
  /** What a group holds or may hold again of a message; `undefined` when it is not in flight. */
  claimAt(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): ClaimView | undefined
  /** The claims of a group in a queue that have attempts left, held or not, at most `max`. */
  claimsIn(groupId: GroupId, queue: QueueNumber, max: number): readonly ClaimView[]
  /** Claims that a request made and that are still held under it; empty when there are none. */
  claimsOfRequest(request: RequestKey): readonly ClaimedMessage[]
  /** What a client holds now of a group, or with `null` of all groups; at most `max`. */
  heldBy(client: ClientHash, groupId: GroupId | null, max: number): readonly Receipt[]
  /** The earliest `visibleAt` among all claims in flight that is after `after`; `undefined` without one. */
  nextDeadline(after: Millis): Millis | undefined
  /**
   * Claims with `autoRenew` that are not over in log time, whose `visibleAt` is before `time` and can still
   * be extended, at most `max`. With `isAlive`, only those of such clients, so that a dead client's claims
   * do not stand before those of live ones. A claim is renewed only after it was renewed once because its
   * node had handed it to the client: one whose answer died on the way ends by time and comes again.
   */
  renewable(time: Millis, max: number, isAlive?: (client: Uint8Array) => boolean): readonly ClaimView[]
  /** Whether the delivery still holds its message, to be renewed. */
  isRenewed(delivery: Delivery): boolean
  /** Claims whose attempts are used up and that are visible at `now`, at most `max`. */
  exhausted(now: Millis, max: number): readonly ClaimView[]
  /** Whether there is such a claim. */
  hasExhausted(now: Millis): boolean
  /**
   * What groups need of what is in flight before the minimum of its queue, then of what is parked there: no page reaches
   * back to it for long. A message that several groups need comes several times. Without what nobody came for since a time.
   */
  stranded(since?: Millis, groupId?: GroupId): Iterable<QueuePlace>
  /** The new place of a message that was moved up. */
  movedPointer(queue: QueueNumber, offset: QueueOffset): Pointer | undefined
  /** The offsets from the queue's minimum on whose messages were moved to a place below `position`. */
  movedBelow(queue: QueueNumber, position: LogPosition): readonly QueueOffset[]
  /** The pages from the queue's minimum on with a late pointer below `position`, even if its message was moved since. */
  latePages(queue: QueueNumber, position: LogPosition): readonly LatePage[]
  /** The pointer of a message that was moved up or whose page is in memory (the newest page always is). */
  pointerInMemory(queue: QueueNumber, offset: QueueOffset): Pointer | undefined
  /** The table key of the page that holds this pointer. */
  pageKey(queue: QueueNumber, offset: QueueOffset): Uint8Array
  /** The pointer inside a page read from the table, or `undefined` when the page does not hold it. */
  pointerInPage(page: Uint8Array, offset: QueueOffset): Pointer | undefined
  /** The same with what else the page holds, from the page alone. */
  entryInMemory(queue: QueueNumber, offset: QueueOffset): QueueEntry | undefined
  entryInPage(page: Uint8Array, offset: QueueOffset): QueueEntry | undefined
  /** A timer whose row was not handed out to be written since it changed. */
  timerInMemory(id: number): Timer | undefined
  /** Whether the timer waits exactly so. */
  isWaiting(timer: Timer): boolean
  /** All topics that are forwarded. */
  forwards(): Iterable<ForwardView>
  /** The index of the entry that started the running bulk operation; `undefined` when none is running. */
  readonly bulkOperation: LogIndex | undefined
  /** What the next step of that operation should remove. */
  bulkItems(): readonly BulkItem[]
  transaction(transaction: TransactionNumber): TransactionView | undefined
  /** All open transactions, parked ones too. */
  transactions(): Iterable<TransactionView>
  /** The topics that have transactions to check, each with the time of its earliest check. */
  checkTimes(): Iterable<readonly [topicId: TopicId, dueAt: Millis]>
  /** Transactions of a topic whose check is due at `time`, earliest first, at most `max`. */
  dueTransactions(topicId: TopicId, time: Millis, max: number): readonly TransactionView[]
  /** How many are open, how many of them are parked, and the bytes of their half messages. */
  readonly transactionCounts: { readonly open: number; readonly parked: number; readonly bytes: number }
  /** How many are open in each topic that has any. */
  readonly transactionsByTopic: ReadonlyMap<TopicId, number>
  dedupeWindow(): DedupeWindow
}

/** A client that reads a lite topic no more, since another one of its group does. */
export interface LiteTaken {
  readonly client: ClientHash
  readonly liteTopic: string
}

/** What happened in the last applied entries, for the shell to act on. Taken by `takeEffects`. */
export interface Effects {
  /** Topics that got messages or whose messages became visible again. */
  readonly arrived: ReadonlySet<TopicId>
  /** Topics or groups were made, changed or deleted. */
  readonly catalogChanged: boolean
  /** Messages that wait for their time from now on, or whose bytes stand elsewhere from now on. */
  readonly timersMade: readonly Timer[]
  readonly liteTaken: readonly LiteTaken[]
  /** Groups whose classic members or subscriptions changed. */
  readonly consumersChanged: readonly string[]
}
