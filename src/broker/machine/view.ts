/**
 * The broker shell's view of the machine. Read-only and synchronous. The objects belong to the machine and must not
 * be changed or kept across an `await`.
 */
import type { Setting, SettingScope } from '../../base/attributes/settings.ts'
import type { TopicSettings } from '../../base/attributes/topic.ts'
import type { LogIndex, LogPosition, Millis, QueueOffset } from '../../base/brand.ts'
import type { Placement } from '../../base/cluster/broker-groups.ts'
import type { Connection, Link } from './amqp/amqp-rows.ts'
import type { AmqpView } from './amqp/amqp-state.ts'
import type { Position } from './amqp/position-view.ts'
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
import type { MqttView } from './mqtt/mqtt-state.ts'
import type { NameValueView } from './names/name-values.ts'
import type { Grace } from './retention/grace.ts'
import type { Losses } from './retention/losses.ts'
import type { MessageKey } from './dedupe/message-key.ts'
import type { Original, SendSlot } from './dedupe/send-page.ts'
import type { WindowExtent } from './dedupe/send-window.ts'
import type { GroupPolicy } from './catalog/group-policy.ts'
import type { LatePage } from './queue/late-pages.ts'
import type { RecentRate } from './catalog/recent-rate.ts'
import type { QueuePlace } from './fifo/parked.ts'
import type { TransactionNumber } from './transaction/transaction-commands.ts'
import type { AppendListener } from './rows/rows.ts'
import type { QueueMapping } from './classic/classic-commands.ts'
import type { ClassicGroupView } from './classic/classic-group.ts'

export interface TopicView extends TopicSettings {
  readonly id: TopicId
  readonly name: string
  /** In the order of their queue ids 0..n-1. */
  readonly queues: readonly QueueNumber[]
  /** How many of the queues, from the first, take new messages. */
  readonly writableCount: number
  /** The id of the queue that takes the next normal message. */
  readonly nextQueue: number
  readonly createdAt: Millis
  /** The broker groups that take its ordered messages; `undefined` unless one was stored. */
  readonly placement: Placement | undefined
  /** `undefined` unless the topic is static. */
  readonly queueMapping: QueueMapping | undefined
  /** The messages that were sent or forwarded to it, without duplicates. */
  readonly sent: Pick<RecentRate, 'at'>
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
  /** Whether the offsets of classic consumers are its positions in the topic, so that nothing is claimed there. */
  isPulled(topicId: TopicId): boolean
  /** The messages that its consumers acknowledged or committed. It counts no bytes. */
  readonly consumed: Pick<RecentRate, 'at'>
  /** Set while the group is one that a client created and that may be reclaimed. */
  readonly automatic?: { readonly usedAt: Millis } | undefined
}

/** The current count of everything that has a count limit. */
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
    | 'mqttSessions'
    | 'mqttFilters'
    | 'mqttSubscriptions'
    | 'mqttRetained'
    | 'mqttReceipts'
    | 'amqpConnections'
    | 'amqpLinks'
    | 'amqpSubscriptions'
    | 'amqpTemporaries'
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

/** The budgets of the memory plan whose use is estimated from the state (`table-memory.ts`). */
export type EstimatedBudget = 'catalogBytes' | 'pendingBytes'

/** A topic, or a ledger of this size. */
export type PendingOwner = { readonly topicId: TopicId } | { readonly ledgerBytes: number }

/** A group's position in one queue. */
export interface ConsumerView {
  /** The next message that has never been delivered. */
  readonly cursor: QueueOffset
  /** Messages that are delivered and not acked, or that await redelivery. */
  readonly inFlight: number
  /** Messages that the cursor has passed but that wait for earlier ones of their message group. */
  readonly parked: number
  /** Everything before it is consumed (RocketMQ: consumer offset). */
  readonly committed: QueueOffset
}

/** An offset that a group's clients manage themselves. */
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
  /** In log time. From this time on the message can be redelivered. */
  readonly visibleAt: Millis
  readonly firstClaimedAt: Millis
  readonly autoRenew: boolean
  readonly client: Uint8Array
}

/**
 * `waiting`: not delivered yet, either new or parked. `inFlight`: delivered. `visible`: its invisible time has
 * expired. `done`: acked, skipped by a filter, or dead-lettered.
 */
export type MessageState = 'waiting' | 'inFlight' | 'visible' | 'done'

export interface LiteTopicView {
  readonly name: string
  readonly topicId: TopicId
  readonly queue: QueueNumber
  readonly createdAt: Millis
  /** The clients that subscribe to it, and their number. */
  readonly readers: Iterable<LiteSubscriptionView>
  readonly subscribers: number
}

/** The lite topics that one client of a group subscribes to. */
export interface LiteSubscriptionView {
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly client: ClientHash
  readonly queues: ReadonlySet<QueueNumber>
  readonly version: number
  /** In log time. */
  readonly renewedAt: Millis
}

/** A message group in which a FIFO group has unconsumed messages before its cursors. */
export interface LaneView {
  readonly key: number
  /** The number of messages in the lane; `opened` of them have been delivered before. */
  readonly size: number
  readonly opened: number
  /** The next messages to deliver, in order, at most `max`. */
  next(max: number): readonly QueuePlace[]
  /** Whether a message can be delivered at this time. */
  isReady(now: number): boolean
}

export interface OrderLoad {
  readonly lanes: number
  readonly parked: number
  readonly parkedInAll: number
}

/** A topic whose messages are copied to another topic. */
export interface ForwardView {
  readonly from: TopicId
  readonly to: TopicId
  /** In log time. */
  readonly startedAt: Millis
  /** Counts the forwarded messages; `missed` counts those that retention removed first. */
  readonly forwarded: number
  readonly missed: number
  /** The next offset of a queue to forward. */
  place(queue: QueueNumber): QueueOffset
}

/** An open transaction. */
export interface TransactionView extends Pointer {
  readonly transaction: TransactionNumber
  readonly topicId: TopicId
  /** The queue that a classic producer chose; `undefined` for a gRPC producer. */
  readonly queueId: number | undefined
  readonly openedAt: Millis
  /** It has reached the maximum number of checks and waits for an operator or a late producer. */
  readonly parked: boolean
  /** How many checks reached a producer. */
  readonly checks: number
  /** The time of the next check, or the time at which it was parked, in log time. */
  readonly dueAt: Millis
}

export interface MachineView {
  /** Log time: the timestamp of the last entry. */
  readonly now: Millis
  /** The total log time without a leader. Claims do not count it, but this view still reports times in log time. */
  readonly pausedMs: number
  /** The total by which log time has been set back. */
  readonly setBackMs: number
  /** Messages in flight or waiting for a retry, of all groups. */
  readonly inFlightInAll: number
  /** The in-flight count at which a queue stops delivering new messages to the group. Only planners enforce it. */
  inFlightMax(groupId: GroupId): number
  /** How many more messages a group may park across all its topics. Planners enforce it. */
  parkedRoom(groupId: GroupId): number
  readonly counts: MachineCounts
  /** At most `max` groups that can be reclaimed and were last used by `usedBy`, on the `timeWithLeader` clock. */
  abandonedGroups(usedBy: number, max: number): readonly GroupView[]
  /** The users, with their secrets. */
  readonly users: UserTable
  /** The broker groups of the cluster. */
  readonly brokerGroups: DirectoryView
  /** Why a send of these stored messages would be refused now (`send-fence.ts`); `undefined` if it would pass. */
  fenceOf(topic: TopicView, messages: DataView): Refused | undefined
  /** A clock that stops during outages: log time minus the time without a leader. It is monotonic. */
  readonly timeWithLeader: number
  /** The recorded leases, with their deadlines in `timeWithLeader`. */
  readonly leases: LeaseView
  /** The value that was set through the log; `undefined` if none is. `name` is empty in the scope `group`. */
  setting(scope: SettingScope, name: string, key: string): number | undefined
  /** Every setting that is set, ordered by scope, name and key. */
  settings(): readonly Setting[]
  /** Changes whenever a setting does. It is comparable only within one machine. */
  readonly settingsVersion: number
  /** The key-value configuration of the name servers. */
  readonly nameValues: NameValueView
  /** The recorded grace period. */
  readonly grace: Grace
  /** A copy of the counts of what retention removed unconsumed, by group id, and in total under `ALL_GROUPS`. */
  losses(): ReadonlyMap<GroupId, Losses>
  /** The format level that the members have agreed on (`levels.ts`). */
  readonly level: number
  /** The log is never read below `position`, and no new pointer refers to a position below `rising`. */
  readonly floors: { readonly position: LogPosition; readonly rising: LogPosition }
  /** The target of the latest compaction; 0 without one. */
  readonly compactedTo: LogPosition
  /** The floor is rising for a compaction, so no message below it expires. */
  readonly isCompacting: boolean
  /** What compactions copied into the segments from `position` on, whether or not it is still needed. */
  copiedBytesFrom(position: number): number
  readonly mqtt: MqttView
  readonly amqp: AmqpView
  /**
   * The queues in which a link claims or browses, those of the group's retry topic first. There are none for the mode
   * `topic`, and while a bulk operation or classic consumers keep the group from claiming.
   */
  amqpPositions(link: Link): readonly Position[]
  /** How many claims of consumer groups a connection holds. A grant keeps it within `CLAIMS_PER_CONNECTION_MAX`. */
  amqpClaimCount(connection: Connection): number
  /** The position at which a pin stops its floor; infinite if there is none. */
  lowestPinned(pin: PinName): number
  /** The approximate size of the data of all pins. Admission limits it, and retention never deletes it. */
  readonly pinnedBytes: number
  /** Keyed by the owner's name in `status`. Visits every topic. */
  pinnedBytesByOwner(): ReadonlyMap<string, number>
  /** Bytes of all messages that were moved up, interpolated in the first page of each queue. */
  readonly movedBytes: number
  /** The number of moved rows, which are in memory. */
  readonly movedCount: number
  /** How many more moved rows fit the memory plan. Infinity from level 15, where they are merged into pages. */
  readonly movedRoom: number
  /** The estimated use of a budget as a share of its size under the smallest memory limit; 0 without a limit. */
  memoryShare(budget: EstimatedBudget): number
  /** Whether an owner may use more of `pendingBytes` (`fair-share.ts`). */
  hasPendingMemory(owner: PendingOwner): boolean
  /** The number of pending delayed messages, and their bytes in the log. */
  readonly timers: { readonly count: number; readonly bytes: number }
  /** The number of pending delayed messages by topic. It may include deleted topics. */
  readonly timersByTopic: ReadonlyMap<TopicId, number>
  readonly timerBytesByTopic: ReadonlyMap<TopicId, number>
  /** See `Usage.storedBytes`. */
  storedBytes(topicId: TopicId): number
  topic(name: string): TopicView | undefined
  topicById(id: TopicId): TopicView | undefined
  topics(): Iterable<TopicView>
  group(name: string): GroupView | undefined
  groupById(id: GroupId): GroupView | undefined
  groups(): Iterable<GroupView>
  /** The group's retry topic for redriven dead letters of a topic; `undefined` before the first redrive. */
  retryTopic(groupId: GroupId, topicId: TopicId): TopicView | undefined
  queue(queue: QueueNumber): QueueView | undefined
  /** The offsets in a dead letter queue that were redriven ahead of older ones, and are no dead letters any more. */
  redriven(queue: QueueNumber): ReadonlySet<number>
  /** Every queue that `queue` finds, including those of lite topics. */
  queues(): Iterable<QueueView>
  /** Sets the one listener, until the returned function is called. */
  watchAppends(listener: AppendListener): () => void
  consumer(groupId: GroupId, queue: QueueNumber): ConsumerView | undefined
  /** Whether the queue has messages that were never delivered to the group or that are visible again at `now`. */
  hasWork(groupId: GroupId, queue: QueueNumber, now: Millis): boolean
  /** The number of messages that retention removed from a queue before they were delivered to the group. */
  missed(groupId: GroupId, queue: QueueNumber): number
  /** The sum of `missed` over all groups and queues. Scans them all. */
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
  /** The lane of a FIFO group with this key (`laneKeyOf`); `undefined` if it has no open or parked messages. */
  lane(groupId: GroupId, topicId: TopicId, key: number): LaneView | undefined
  /** Lanes with a deliverable message at `now`, longest waiting first, at most `max`. */
  readyLanes(groupId: GroupId, topicId: TopicId, now: Millis, max: number): readonly LaneView[]
  /** How many lanes and parked messages a FIFO group has in a topic, and how many are parked in total. */
  orderLoad(groupId: GroupId, topicId: TopicId): OrderLoad
  liteTopic(topicId: TopicId, name: string): LiteTopicView | undefined
  liteTopicOf(queue: QueueNumber): LiteTopicView | undefined
  liteTopics(topicId: TopicId): Iterable<LiteTopicView>
  /** The number of lite topics in a topic, and in total. */
  liteCounts(topicId: TopicId): { readonly mine: number; readonly all: number }
  liteSubscription(groupId: GroupId, client: ClientHash): LiteSubscriptionView | undefined
  liteSubscriptions(): Iterable<LiteSubscriptionView>
  /** Whether a lite topic is empty, has no subscribers and may be deleted at this time. */
  isLiteUnused(queue: QueueNumber, now: Millis): boolean
  /** The lite topics that the group's clients subscribe to and that have new, in-flight or parked messages. */
  liteWork(groupId: GroupId, topicId: TopicId): ReadonlySet<QueueNumber>
  /** The state of a message for a group; `undefined` if the group does not read the queue. */
  stateOf(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): MessageState | undefined
  /** A group's claim on a message, held or not; `undefined` if the message is not in flight. */
  claimAt(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): ClaimView | undefined
  /** The claims of a group in a queue that have attempts left, held or not, at most `max`. */
  claimsIn(groupId: GroupId, queue: QueueNumber, max: number): readonly ClaimView[]
  /** The claims that a request created and still holds. */
  claimsOfRequest(request: RequestKey): readonly ClaimedMessage[]
  /** Whether a claim with this key was applied and holds nothing, so that another one would get no messages. */
  isClaimKeyUsedUp(request: RequestKey): boolean
  /** At most `max` claims that a client currently holds in a group, or in all groups if `groupId` is `null`. */
  heldBy(client: ClientHash, groupId: GroupId | null, max: number): readonly Receipt[]
  /** The earliest `visibleAt` among all claims in flight that is after `after`; `undefined` without one. */
  nextDeadline(after: Millis): Millis | undefined
  /**
   * At most `max` unexpired claims with `autoRenew` whose `visibleAt` is before `time` and can still be extended.
   * `isAlive` filters by client, so that a dead client's claims do not crowd out those of live ones. A claim qualifies
   * only after its first renewal, which its node requests on passing it to the client. A claim whose reply was lost
   * therefore expires and is redelivered.
   */
  renewable(time: Millis, max: number, isAlive?: (client: Uint8Array) => boolean): readonly ClaimView[]
  /** Whether the delivery still holds its message and is renewed automatically. */
  isRenewed(delivery: Delivery): boolean
  /** Claims that have exhausted their attempts and are visible at `now`, at most `max`. */
  exhausted(now: Millis, max: number): readonly ClaimView[]
  /** Whether `exhausted` would return any claim. */
  hasExhausted(now: Millis): boolean
  /**
   * The messages below their queue's minimum offset that groups still need: first those in flight, then parked ones.
   * Their pages will soon be dropped. A message appears once for each group that needs it. Messages that no consumer
   * has asked for since `since` are omitted.
   */
  stranded(since?: Millis, groupId?: GroupId): Iterable<QueuePlace>
  /** The new location of a message that has a moved row. */
  movedPointer(queue: QueueNumber, offset: QueueOffset): Pointer | undefined
  /** The moved rows of a queue. The iteration follows changes. */
  movedRows(queue: QueueNumber): Iterable<{ readonly offset: QueueOffset; readonly position: LogPosition }>
  /** Whether a message was moved up, or lies between two moved messages of its page. */
  isAmongMoved(queue: QueueNumber, offset: QueueOffset): boolean
  /** The pages from the queue's minimum on with a late or moved pointer below `position`, ignoring moved rows. */
  latePages(queue: QueueNumber, position: LogPosition): Iterable<LatePage>
  /** The row value of the page that holds an offset, if the page is in memory. */
  pageInMemory(queue: QueueNumber, offset: QueueOffset): Uint8Array | undefined
  /** The pointer of a message that has a moved row or whose page is in memory (the newest page always is). */
  pointerInMemory(queue: QueueNumber, offset: QueueOffset): Pointer | undefined
  /** The table key of the page that holds this pointer. */
  pageKey(queue: QueueNumber, offset: QueueOffset): Uint8Array
  /** The pointer inside a page read from the table, or `undefined` when the page does not hold it. */
  pointerInPage(page: Uint8Array, offset: QueueOffset): Pointer | undefined
  /** Like `pointerInMemory`, but returns the whole page entry and ignores moves. */
  entryInMemory(queue: QueueNumber, offset: QueueOffset): QueueEntry | undefined
  entryInPage(page: Uint8Array, offset: QueueOffset): QueueEntry | undefined
  /** A timer whose row has changed since the last drain. */
  timerInMemory(id: number): Timer | undefined
  /** Whether a pending timer has exactly these values. */
  isWaiting(timer: Timer): boolean
  /** Whether a timer is a classic retry that is due because log time was set back (`time-set-back.ts`). */
  isPostponedRetry(timer: Timer): boolean
  /** The latest due time of such a timer; 0 if there can be none. */
  readonly postponedUntil: number
  /** All topics that are forwarded. */
  forwards(): Iterable<ForwardView>
  /** The index of the entry that started the running bulk operation; `undefined` when none is running. */
  readonly bulkOperation: LogIndex | undefined
  /** The items that the next step of that operation should remove. */
  bulkItems(): readonly BulkItem[]
  transaction(transaction: TransactionNumber): TransactionView | undefined
  /** All open transactions, including parked ones. */
  transactions(): Iterable<TransactionView>
  /** The topics that have transactions to check, each with the time of its earliest check. */
  checkTimes(): Iterable<readonly [topicId: TopicId, dueAt: Millis]>
  /** Transactions of a topic whose check is due at `time`, earliest first, at most `max`. */
  dueTransactions(topicId: TopicId, time: Millis, max: number): readonly TransactionView[]
  /** How many are open, how many of them are parked, and the bytes of their half messages. */
  readonly transactionCounts: { readonly open: number; readonly parked: number; readonly bytes: number }
  /** How many are open in each topic that has any. */
  readonly transactionsByTopic: ReadonlyMap<TopicId, number>
  readonly transactionBytesByTopic: ReadonlyMap<TopicId, number>
  /** What a consumer group holds of the limits that all groups share. */
  groupHoldings(groupId: GroupId): Pick<MachineCounts, 'litePositions' | 'liteSubscriptions' | 'parked'>
  dedupeWindow(): DedupeWindow
  /** False if the message was certainly not stored within the deduplication window. */
  mayBeStored(key: MessageKey): boolean
  /** The pages of the send window that hold a message with the fingerprint of this key. */
  sendPagesOf(key: MessageKey): readonly number[]
  /** The slots of a page of the send window; `undefined` if it must be read from the tables. */
  sendSlotsInMemory(page: number): readonly SendSlot[] | undefined
  /** An equal message that was stored below `SPEED_LEVEL` and is in the window when `timeWithLeader` is `now`. */
  originalBeforeUpgrade(key: MessageKey, now: number): Original | undefined
}

export interface DedupeWindow extends WindowExtent {
  /** The messages below `SPEED_LEVEL` that had the id of an earlier one but a different body. */
  readonly conflicts: number
}

/** A client that lost a lite topic to another client of its group. */
export interface LiteTaken {
  readonly client: ClientHash
  readonly liteTopic: string
}

/** The pins of the log, which retention/pins.ts declares. */
export type PinName = 'ledgers' | 'timers' | 'mqtt' | 'transactions'

/** The effects of recently applied entries, which the shell acts on. Returned by `takeEffects`. */
export interface Effects {
  /** Topics that got messages or whose messages became visible again. */
  readonly arrived: ReadonlySet<TopicId>
  /** Topics, groups or settings were created, changed or deleted. */
  readonly catalogChanged: boolean
  /** Timers that were added, or whose messages were moved up. */
  readonly timersAdded: readonly Timer[]
  readonly liteTaken: readonly LiteTaken[]
  /** Groups whose classic members or subscriptions changed. */
  readonly consumersChanged: readonly string[]
  /** The MQTT feeds that grew, and the connections that were evicted or ended. */
  readonly mqttChanged: readonly number[]
  /** The AMQP feeds (`Link.feed`) whose links may find messages, and the ids of ended connections and links. */
  readonly amqpChanged: readonly number[]
}
