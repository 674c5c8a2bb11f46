/** The shell's read access to the machine's state. Nothing here affects the result of any command. */
import { fitsShare } from '../../base/access/fair-share.ts'
import {
  LAST_BACKUP_KEY,
  SENDS_CLOSED_KEY,
  type Setting,
  type SettingScope,
} from '../../base/attributes/settings.ts'
import type { LogIndex, LogPosition, Millis, QueueOffset } from '../../base/brand.ts'
import { RENEW_MS, RENEW_TOTAL_MS_MAX } from '../../base/limits.ts'
import { MESSAGE_TYPE_LITE } from './catalog/topics.ts'
import type { Connection, Link } from './amqp/amqp-rows.ts'
import type { AmqpView } from './amqp/amqp-state.ts'
import { claimsOf } from './amqp/held-claims.ts'
import { type Position, positionsOf } from './amqp/positions.ts'
import type { BulkItem } from './bulk/bulk-commands.ts'
import { nextItems } from './bulk/bulk-items.ts'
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
  Timer,
  TopicId,
} from './commands.ts'
import { mayBeStored } from './dedupe/duplicates.ts'
import type { MessageKey } from './dedupe/message-key.ts'
import { REQUEST_KINDS } from './dedupe/request-window.ts'
import type { Original, SendSlot } from './dedupe/send-page.ts'
import { entryInPage, pageOf, pointerInPage } from './queue/consume-queue.ts'
import type { LatePage } from './queue/late-pages.ts'
import { type Claim, claimsOfBatch, type ClientClaims, type Range } from './consume/consumer.ts'
import { dueClaims } from './consume/due-claims.ts'
import type { UserTable } from './access/users.ts'
import type { DirectoryView } from './cluster/directory.ts'
import { isAbandoned } from './catalog/reclaim-groups.ts'
import type { MqttView } from './mqtt/mqtt-state.ts'
import type { OriginSetView } from './resend/origin-set.ts'
import type { Fork } from './consume/fork-table.ts'
import type { NameValueView } from './names/name-values.ts'
import { fenceOf } from './cluster/send-fence.ts'
import type { LeaseView } from './lease/leases.ts'
import type { Grace } from './retention/grace.ts'
import { groupRoom } from './consume/group-limits.ts'
import type { Losses } from './retention/losses.ts'
import { heldDelivery, isOfNow, heldUnder } from './consume/pop.ts'
import { keyText, type MachineState } from './state.ts'
import {
  type CatalogOwner,
  estimateCatalogUseBy,
  estimateUse,
  estimateUseBy,
  LITE_TOPIC_BYTES,
} from './rows/table-memory.ts'
import { pageRowKey } from './rows/tables.ts'
import type { Lane } from './fifo/lane.ts'
import { MERGE_MOVED_LEVEL, BALANCE_LEVEL } from './levels.ts'
import { isUnused } from './lite/lite-idle.ts'
import { liteKeyOf } from './lite/lite-topics.ts'
import { neededMessages, strandedGroups } from './retention/needed-messages.ts'
import type { AppendListener } from './rows/rows.ts'
import type { QueuePlace } from './fifo/parked.ts'
import { isWithheld } from './fifo/waiting-attempts.ts'
import type { SubscriptionsView } from './subscription/subscriptions.ts'
import type { TransactionNumber } from './transaction/transaction-commands.ts'
import { isPostponedRetry, postponedUntil } from './timer/time-set-back.ts'
import type {
  ClaimDetail,
  ClaimView,
  ConsumerView,
  DedupeWindow,
  EstimatedBudget,
  ForwardView,
  GroupView,
  LaneView,
  LiteSubscriptionView,
  LiteTopicView,
  MachineCounts,
  PinName,
  MessageState,
  OrderLoad,
  PendingOwner,
  PullOffsetView,
  QueueView,
  TopicView,
  TransactionView,
} from './view.ts'
import { pinnedBytes, pinnedBytesByOwner, PINS } from './retention/pins.ts'
import { heldOffsets } from './consume/held-messages.ts'
import { type Balance, balanceOf } from './consume/balance.ts'
import { previewRestart, type ResetEffect } from './consume/restart-positions.ts'
import { planGaps } from './retention/cut-gaps.ts'
import { claimsBefore } from './retention/floor.ts'
import type { IsBarred } from './retention/keeping.ts'
import { ReleaseCheck } from './retention/release-mark.ts'

const NO_QUEUES: ReadonlySet<QueueNumber> = new Set()

/** Read-only and synchronous. The results belong to the machine and must not be changed or kept across an `await`. */
export class MachineView {
  protected readonly state: MachineState

  constructor(state: MachineState) {
    this.state = state
  }

  /** Log time: the timestamp of the last entry. */
  get now(): Millis {
    return this.state.now
  }

  /** The total by which log time has been set back. */
  get setBackMs(): number {
    return this.state.setBackMs
  }

  /** The total log time without a leader. Claims do not count it, but this view still reports times in log time. */
  get pausedMs(): number {
    return this.state.pausedMs
  }

  /** Messages in flight or waiting for a retry, of all groups. */
  get inFlightInAll(): number {
    return this.state.inFlight
  }

  /** The in-flight count at which a queue stops delivering new messages to the group. Only planners enforce it. */
  inFlightMax(groupId: GroupId): number {
    return this.state.inFlightMax(this.state.groups.byId.get(groupId)?.inFlight ?? 0)
  }

  /** How many more messages a group may park across all its topics. Planners enforce it. */
  parkedRoom(groupId: GroupId): number {
    let own = 0
    for (const laneSet of this.state.groups.byId.get(groupId)?.laneSets() ?? []) own += laneSet.parked
    return groupRoom({ capacity: this.state.plan.parkedMessages, total: this.state.parked, own })
  }

  get counts(): MachineCounts {
    const { state } = this
    const { amqp, lite, mqtt, transactions, users } = state
    return {
      topics: state.topics.byId.size,
      groups: state.groups.byId.size,
      timers: state.timers.count,
      transactions: transactions.count,
      transactionBytes: transactions.bytes,
      parked: state.parked,
      forwards: state.forwards.all.size,
      liteTopics: lite.byQueue.size,
      liteTopicsOfParent: lite.mostOfOneParent,
      litePositions: lite.positions,
      liteSubscriptions: lite.subscribed,
      mqttSessions: mqtt.sessions.size,
      mqttFilters: mqtt.filters.size,
      mqttSubscriptions: mqtt.subscriptions.size,
      mqttRetained: mqtt.retained.size,
      mqttReceipts: mqtt.receipts,
      amqpConnections: amqp.connections.size,
      amqpLinks: amqp.links.size,
      amqpSubscriptions: amqp.subscriptions.size,
      amqpTemporaries: amqp.temporaries.size,
      users: users.count,
      policyEntries: users.entryCount,
      brokerGroups: state.brokerGroups.groups.size,
      queueNumbers: state.nextQueue - 1,
      groupIds: state.nextGroupId - 1,
    }
  }

  /** At most `max` groups that can be reclaimed and were last used by `usedBy`, on the `timeWithLeader` clock. */
  abandonedGroups(usedBy: number, max: number): readonly GroupView[] {
    const found: GroupView[] = []
    for (const group of this.state.groups.byId.values()) {
      if (isAbandoned(this.state, group, usedBy) && found.push(group) === max) break
    }
    return found
  }

  get subscriptions(): SubscriptionsView {
    return this.state.subscriptions
  }

  /** The messages that a keeping topic has released although they matched no subscription's filter. */
  unmatched(topicId: TopicId): number {
    return this.state.unmatched.of(topicId)
  }

  /** The users, with their secrets. */
  get users(): UserTable {
    return this.state.users
  }

  /** The broker groups of the cluster. */
  get brokerGroups(): DirectoryView {
    return this.state.brokerGroups
  }

  /** Why a send of these stored messages would be refused now (`send-fence.ts`); `undefined` if it would pass. */
  fenceOf(topic: TopicView, messages: DataView): Refused | undefined {
    return fenceOf(this.state, topic, messages, 0, messages.byteLength, mayBeStored)
  }

  /** A clock that stops during outages: log time minus the time without a leader. It is monotonic. */
  get timeWithLeader(): number {
    return this.state.timeWithLeader
  }

  /** The recorded leases, with their deadlines in `timeWithLeader`. */
  get leases(): LeaseView {
    return this.state.leases.byName
  }

  /** The value that was set through the log; `undefined` if none is. `name` is empty in the scope `group`. */
  setting(scope: SettingScope, name: string, key: string): number | undefined {
    return this.state.settings.get(scope, name, key)
  }

  /** Every setting that is set, ordered by scope, name and key. */
  settings(): readonly Setting[] {
    return this.state.settings.list().filter(({ key }) => key !== LAST_BACKUP_KEY && key !== SENDS_CLOSED_KEY)
  }

  /** The key-value configuration of the name servers. */
  get nameValues(): NameValueView {
    return this.state.nameValues
  }

  /** Oldest first. */
  get forks(): readonly Fork[] {
    return this.state.forkTable.forks
  }

  /** Its keys are those of `resentKey`. */
  get resent(): OriginSetView {
    return this.state.resent
  }

  get recalled(): OriginSetView {
    return this.state.recalled
  }

  /** Changes whenever a setting does. It is comparable only within one machine. */
  get settingsVersion(): number {
    return this.state.settings.version
  }

  /** The recorded grace period. */
  get grace(): Grace {
    return this.state.grace
  }

  /** A copy of the counts of what retention removed unconsumed, by group id, and in total under `ALL_GROUPS`. */
  losses(): ReadonlyMap<GroupId, Losses> {
    return new Map([...this.state.losses].map(([id, { losses }]) => [id, losses]))
  }

  /** The format level that the members have agreed on (`levels.ts`). */
  get level(): number {
    return this.state.level
  }

  /** The log is never read below `position`, and no new pointer refers to a position below `rising`. */
  get floors(): { readonly position: LogPosition; readonly rising: LogPosition } {
    return { position: this.state.floor, rising: this.state.rising }
  }

  /** The target of the latest compaction; 0 without one. */
  get compactedTo(): LogPosition {
    return this.state.compaction.position
  }

  /** The floor is rising for a compaction, so no message below it expires. */
  get isCompacting(): boolean {
    return this.state.isCompacting
  }

  /** The bytes that compactions copied into the segments from `position` on, including those that are no longer needed. */
  copiedBytesFrom(position: number): number {
    return this.state.compaction.copiedBytesFrom(position)
  }

  /** The number of moved rows: in-memory rows that each hold the new location of a re-appended message. */
  get movedCount(): number {
    return this.state.movedRows
  }

  /** The estimated use of a budget as a share of its size under the smallest memory limit; 0 without a limit. */
  memoryShare(budget: EstimatedBudget): number {
    const bytesMax = this.state.plan[budget]
    return Number.isFinite(bytesMax) ? estimateUse(this.state, budget) / bytesMax : 0
  }

  /** The estimated use of `catalogBytes` by one owner, or by all. */
  catalogBytes(owner?: CatalogOwner): number {
    return owner === undefined
      ? estimateUse(this.state, 'catalogBytes')
      : estimateCatalogUseBy(this.state, owner)
  }

  /** Whether `count` more lite topics fit their topic's share of `catalogBytes`. */
  hasLiteMemory(topicId: TopicId, count: number): boolean {
    const capacity = this.state.plan.catalogBytes
    if (!Number.isFinite(capacity)) return true
    const demand = { capacity, total: this.catalogBytes(), growth: count * LITE_TOPIC_BYTES }
    return fitsShare(demand, this.catalogBytes({ topicId }))
  }

  /** Whether an owner may use more of `pendingBytes` (`fair-share.ts`). */
  hasPendingMemory(owner: PendingOwner): boolean {
    const { state } = this
    const capacity = state.plan.pendingBytes
    if (!Number.isFinite(capacity)) return true
    return fitsShare(
      { capacity, total: estimateUse(state, 'pendingBytes'), growth: 1 },
      estimateUseBy(state, owner),
    )
  }

  /** How many more moved rows fit the memory plan. Infinity from level 15, where they are merged into pages. */
  get movedRoom(): number {
    const { level, plan, movedRows } = this.state
    return level >= MERGE_MOVED_LEVEL ? Number.POSITIVE_INFINITY : Math.max(0, plan.movedRows - movedRows)
  }

  get mqtt(): MqttView {
    return this.state.mqtt
  }

  get amqp(): AmqpView {
    return this.state.amqp
  }

  /**
   * The queues in which a link claims or browses, those of the group's retry topic first. There are none for the mode
   * `topic`, and while a bulk operation or classic consumers keep the group from claiming.
   */
  amqpPositions(link: Link): readonly Position[] {
    return positionsOf(this.state, link)
  }

  /** How many claims of consumer groups a connection holds. A grant keeps it within `CLAIMS_PER_CONNECTION_MAX`. */
  amqpClaimCount(connection: Connection): number {
    return claimsOf(this.state, connection).size
  }

  /** The lowest log position of a pin's data, which retention must not pass; infinite if the pin reports no position. */
  lowestPinned(pin: PinName): number {
    return PINS[pin].lowest(this.state) ?? Number.POSITIVE_INFINITY
  }

  /** The approximate size of the data of all pins. Admission limits it, and retention never deletes it. */
  get pinnedBytes(): number {
    return pinnedBytes(this.state)
  }

  pinnedBytesOf(pin: PinName): number {
    return PINS[pin].bytes(this.state)
  }

  /** The pinned bytes by owner, such as a topic, under the name that `status` shows. Visits every topic. */
  pinnedBytesByOwner(): ReadonlyMap<string, number> {
    return pinnedBytesByOwner(this.state)
  }

  /** The bytes of all messages that retention re-appended to the log. The share of each queue's first page is an estimate. */
  get movedBytes(): number {
    return this.state.movedBytes
  }

  /** The number of pending delayed messages, and their bytes in the log. */
  get timers(): { readonly count: number; readonly bytes: number } {
    return { count: this.state.timers.count, bytes: this.state.timers.bytes }
  }

  /** The number of open transactions in each topic that has any. */
  get transactionsByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.transactions.topicCounts
  }

  get transactionBytesByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.transactions.topicBytes
  }

  /** What a consumer group holds of the limits that all groups share. */
  groupHoldings(groupId: GroupId): Pick<MachineCounts, 'litePositions' | 'liteSubscriptions' | 'parked'> {
    const consumers = [...(this.state.groups.byId.get(groupId)?.consumers.values() ?? [])]
    return {
      litePositions: consumers.filter(({ queue }) => this.state.lite.byQueue.has(queue.queue)).length,
      liteSubscriptions: this.state.lite.subscribedBy(groupId),
      parked: consumers.reduce((sum, { parked }) => sum + parked, 0),
    }
  }

  get timerBytesByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.timers.topicBytes
  }

  /** The number of pending delayed messages by topic. It may include deleted topics. */
  get timersByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.timers.topicCounts
  }

  /** The offsets in a dead letter queue that were redriven ahead of older ones, and are no dead letters any more. */
  redriven(queue: QueueNumber): ReadonlySet<number> {
    return this.state.redriven.of(queue)
  }

  /** See `Usage.storedBytes`. */
  storedBytes(topicId: TopicId): number {
    const { topics, timers, transactions } = this.state
    const queued = topics.byId.get(topicId)?.queued.bytes
    if (queued === undefined) return 0
    return queued + (timers.topicBytes.get(topicId) ?? 0) + (transactions.topicBytes.get(topicId) ?? 0)
  }

  /** The end of the block of an offset (`queue-bytes.ts`), and the size of the messages after that block. */
  blockAt(number: QueueNumber, offset: QueueOffset): { readonly end: number; readonly laterBytes: number } {
    const queue = this.state.topics.queues.get(number)
    if (queue === undefined) return { end: offset, laterBytes: 0 }
    const { end, bytes } = queue.bytes.head(offset, queue.nextOffset)
    return { end, laterBytes: queue.bytes.total - bytes }
  }

  /** A timer whose row has changed since the last drain. */
  timerInMemory(id: number): Timer | undefined {
    return this.state.timers.inMemory(id)
  }

  /** Whether a timer is a classic retry that is due because log time was set back (`time-set-back.ts`). */
  isPostponedRetry(timer: Timer): boolean {
    return isPostponedRetry(this.state, timer)
  }

  /** The latest due time of a timer for which `isPostponedRetry` is true; 0 if there can be none. */
  get postponedUntil(): number {
    return postponedUntil(this.state)
  }

  /** Whether a pending timer has exactly these values. */
  isWaiting(timer: Timer): boolean {
    return this.state.timers.holds(timer)
  }

  topic(name: string): TopicView | undefined {
    return this.state.topics.named(name)
  }

  topicById(id: TopicId): TopicView | undefined {
    return this.state.topics.byId.get(id)
  }

  topics(): Iterable<TopicView> {
    return this.state.topics.byId.values()
  }

  group(name: string): GroupView | undefined {
    return this.state.groups.named(name)
  }

  groupById(id: GroupId): GroupView | undefined {
    return this.state.groups.byId.get(id)
  }

  groups(): Iterable<GroupView> {
    return this.state.groups.byId.values()
  }

  /** The group's retry topic for redriven dead letters of a topic; `undefined` before the first redrive. */
  retryTopic(groupId: GroupId, topicId: TopicId): TopicView | undefined {
    const id = this.state.groups.byId.get(groupId)?.retryTopics.get(topicId)
    return id === undefined ? undefined : this.state.topics.byId.get(id)
  }

  queue(queue: QueueNumber): QueueView | undefined {
    return this.state.topics.queues.get(queue)
  }

  /** Every queue that `queue` finds, including those of lite topics. */
  queues(): Iterable<QueueView> {
    return this.state.topics.queues.values()
  }

  /** Sets the only listener for appends to queues, and returns a function that removes it. */
  watchAppends(listener: AppendListener): () => void {
    const { rows } = this.state
    rows.onAppend = listener
    return () => {
      if (rows.onAppend === listener) rows.onAppend = undefined
    }
  }

  consumer(groupId: GroupId, queue: QueueNumber): ConsumerView | undefined {
    return this.state.groups.consumer(groupId, queue)?.view()
  }

  /** Whether the queue has messages that were never delivered to the group or that are visible again at `now`. */
  hasWork(groupId: GroupId, queue: QueueNumber, now: Millis): boolean {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return false
    if (consumer.cursor < consumer.queue.nextOffset) return true
    const first = consumer.waiting.peek()
    return first !== undefined && first.visibleAt <= this.#withLeader(now)
  }

  /** The number of messages that retention removed from a queue before they were delivered to the group. */
  missed(groupId: GroupId, queue: QueueNumber): number {
    return this.state.groups.consumer(groupId, queue)?.missed ?? 0
  }

  /** The sum of `missed` over all groups and queues. Scans them all. */
  get missedInAll(): number {
    let missed = 0
    for (const group of this.state.groups.byId.values()) {
      for (const consumer of group.consumers.values()) missed += consumer.missed
    }
    return missed
  }

  /** `undefined` when the group never stored one for the queue. */
  pullOffset(groupId: GroupId, queue: QueueNumber): PullOffsetView | undefined {
    return this.state.groups.byId.get(groupId)?.pullOffsets.get(queue)
  }

  /** The queues for which a group has stored offsets. */
  pullQueues(groupId: GroupId): Iterable<QueueNumber> {
    return this.state.groups.byId.get(groupId)?.pullOffsets.keys() ?? []
  }

  /** A group's claim on a message, held or not; `undefined` if the message is not in flight. */
  claimAt(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): ClaimView | undefined {
    const claim = this.state.groups.consumer(groupId, queue)?.inFlight.get(offset)?.view()
    return claim && { ...claim, visibleAt: this.#inLog(claim.visibleAt) }
  }

  /** The deliveries of an in-flight message of a FIFO group that used no attempt. */
  uncountedInLane(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): number {
    const claim = this.state.groups.consumer(groupId, queue)?.inFlight.get(offset)
    return claim?.lane === undefined ? 0 : Math.min(claim.uncounted, claim.attempt)
  }

  /** The claims of a group in a queue that have attempts left, held or not, at most `max`. */
  claimsIn(groupId: GroupId, queue: QueueNumber, max: number): readonly ClaimView[] {
    const claims: ClaimView[] = []
    for (const claim of this.state.groups.consumer(groupId, queue)?.inFlight.values() ?? []) {
      if (claims.length >= max) break
      if (!claim.exhausted) claims.push({ ...claim.view(), visibleAt: this.#inLog(claim.visibleAt) })
    }
    return claims
  }

  /** All claims of a group in a queue, with both of their times in log time. */
  *claimDetails(groupId: GroupId, queue: QueueNumber): Generator<ClaimDetail> {
    for (const claim of this.state.groups.consumer(groupId, queue)?.inFlight.values() ?? []) {
      yield {
        ...claim.view(),
        visibleAt: this.#inLog(claim.visibleAt),
        firstClaimedAt: this.#inLog(claim.firstClaimedAt),
        countedAttempts: Math.max(0, claim.attempt - claim.uncounted),
        laneKey: claim.lane?.key,
        isBehindInLane: claim.lane !== undefined && claim.lane.open[0] !== claim,
      }
    }
  }

  /** The offsets below `end` that a group has in flight or parked in a queue. Scans a FIFO group's lanes. */
  *heldOffsets(groupId: GroupId, queue: QueueNumber, end: QueueOffset): Generator<QueueOffset> {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return
    for (const offset of heldOffsets(consumer)) if (offset < end) yield offset
  }

  /** The state of a message for a group; `undefined` if the group does not read the queue. */
  stateOf(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): MessageState | undefined {
    return messageState(this.state, groupId, { queue, offset })
  }

  /** The claims that a request created and still holds. */
  claimsOfRequest(request: RequestKey): readonly ClaimedMessage[] {
    return heldUnder(this.state, request)
  }

  /** Whether a claim with this request key was applied and holds no messages, so that a retry with the key would get none. */
  isClaimKeyUsedUp(request: RequestKey): boolean {
    const { requests, timeWithLeader } = this.state
    return (
      requests.find(request, REQUEST_KINDS.claim, timeWithLeader) >= 0 &&
      this.claimsOfRequest(request).length === 0
    )
  }

  /**
   * Claims of a group in a queue that are visible at `now` and have attempts left, oldest deadline first, at
   * most `max`.
   */
  visibleClaims(groupId: GroupId, queue: QueueNumber, now: Millis, max: number): readonly ClaimView[] {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return []
    return dueClaims(consumer.waiting, this.#withLeader(now), max).map((claim) => claim.view())
  }

  /** The lane of a FIFO group with this key (`laneKeyOf`); `undefined` if it has no open or parked messages. */
  lane(groupId: GroupId, topicId: TopicId, key: number): LaneView | undefined {
    const lane = this.state.groups.byId.get(groupId)?.laneSet(topicId)?.lanes.get(key)
    return lane && this.#laneView(lane)
  }

  /** Lanes with a deliverable message at `now`, longest waiting first, at most `max`. */
  readyLanes(groupId: GroupId, topicId: TopicId, now: Millis, max: number): readonly LaneView[] {
    const ready = this.state.groups.byId.get(groupId)?.laneSet(topicId)?.ready
    if (ready === undefined) return []
    const lanes = ready.popUntil(this.#withLeader(now), max)
    for (const lane of lanes) ready.push(lane)
    return lanes.map((lane) => this.#laneView(lane))
  }

  /** How many lanes and parked messages a FIFO group has in a topic, and how many are parked in total. */
  orderLoad(groupId: GroupId, topicId: TopicId): OrderLoad {
    const laneSet = this.state.groups.byId.get(groupId)?.laneSet(topicId)
    return { lanes: laneSet?.lanes.size ?? 0, parked: laneSet?.parked ?? 0, parkedInAll: this.state.parked }
  }

  liteTopic(topicId: TopicId, name: string): LiteTopicView | undefined {
    const lite = this.state.lite.find(topicId, liteKeyOf(name))
    return lite?.name === name ? lite : undefined
  }

  liteTopicOf(queue: QueueNumber): LiteTopicView | undefined {
    return this.state.lite.byQueue.get(queue)
  }

  liteTopics(topicId: TopicId): Iterable<LiteTopicView> {
    return this.state.lite.of(topicId).values()
  }

  /** The number of lite topics in a topic, and in total. */
  liteCounts(topicId: TopicId): { readonly mine: number; readonly all: number } {
    return { mine: this.state.lite.of(topicId).size, all: this.state.lite.byQueue.size }
  }

  liteSubscription(groupId: GroupId, client: ClientHash): LiteSubscriptionView | undefined {
    return this.state.lite.subscription(groupId, keyText(client))
  }

  *liteSubscriptions(): Generator<LiteSubscriptionView> {
    for (const ofGroup of this.state.lite.subscriptions.values()) yield* ofGroup.values()
  }

  /** Whether a lite topic is empty, has no subscribers and may be deleted at this time. */
  isLiteUnused(queue: QueueNumber, now: Millis): boolean {
    const lite = this.state.lite.byQueue.get(queue)
    return lite !== undefined && isUnused(this.state, lite, now)
  }

  /** The lite topics that the group's clients subscribe to and that have new, in-flight or parked messages. */
  liteWork(groupId: GroupId, topicId: TopicId): ReadonlySet<QueueNumber> {
    return this.state.groups.byId.get(groupId)?.laneSet(topicId)?.work ?? NO_QUEUES
  }

  /** At most `max` claims that a client currently holds in a group, or in all groups if `ofGroup` is `null`. */
  heldBy(client: ClientHash, ofGroup: GroupId | null, max: number): readonly Receipt[] {
    const held: Receipt[] = []
    for (const batch of this.state.clients.get(keyText(client))?.batches ?? []) {
      for (const claim of claimsOfBatch(batch)) {
        if (held.length >= max) return held
        const { groupId } = claim.consumer
        if (groupId !== (ofGroup ?? groupId) || claim.visibleAt <= this.state.timeWithLeader) continue
        const { queue, offset, attempt, visibleAt } = claim.view()
        held.push({ groupId, queue, offset, attempt, deadline: visibleAt })
      }
    }
    return held
  }

  /** The earliest `visibleAt` among all claims in flight that is after `after`; `undefined` without one. */
  nextDeadline(after: Millis): Millis | undefined {
    const next = this.state.deadlines.next(this.#withLeader(after))
    return next && this.#inLog(next)
  }

  /** False if neither `nextDeadline` nor `hasExhausted` would find a claim, at any time. */
  get mayHaveDeadlines(): boolean {
    return !this.state.deadlines.isEmpty || this.state.exhausted.size > 0
  }

  /**
   * At most `max` unexpired claims with `autoRenew` whose `visibleAt` is before `time` and can still be extended.
   * `isAlive` filters by client, so that a dead client's claims do not crowd out those of live ones. A claim qualifies
   * only after its first renewal, which its node requests on passing it to the client. A claim whose reply was lost
   * therefore expires and is redelivered.
   */
  renewable(
    time: Millis,
    max: number,
    isAlive: (client: Uint8Array) => boolean = () => true,
  ): readonly ClaimView[] {
    const claims: ClaimView[] = []
    const led = this.#withLeader(time)
    for (const client of this.state.clients.values()) {
      if (claims.length >= max) break
      if (isAlive(client.hash)) this.#addRenewable(client, led, max, claims)
    }
    return claims
  }

  #addRenewable(client: ClientClaims, time: Millis, max: number, into: ClaimView[]): void {
    const { renewals } = client
    const found: (Claim | Range)[] = []
    while (into.length < max) {
      const claim = renewals.peek()
      if (claim === undefined || claim.visibleAt >= time) break
      renewals.pop()
      // Drop a claim that has expired, is now managed by the client, or has reached the renewal limit. A redelivery
      // adds it again.
      const isIneligible =
        claim.visibleAt <= this.state.timeWithLeader || !claim.autoRenew || claim.batch?.client !== client
      if (isIneligible || claim.visibleAt >= claim.firstClaimedAt + RENEW_TOTAL_MS_MAX) continue
      found.push(claim)
      const wasHandedOver = claim.visibleAt > claim.firstClaimedAt + RENEW_MS
      if (wasHandedOver)
        into.push(
          ...claim
            .claims()
            .slice(0, max - into.length)
            .map((one) => one.view()),
        )
    }
    for (const claim of found) renewals.push(claim)
  }

  /** Whether the delivery still holds its message and is renewed automatically. */
  isRenewed(delivery: Delivery): boolean {
    return heldDelivery(this.state, delivery)?.autoRenew === true
  }

  /** Whether the delivery number has the current reset count of its group and queue. */
  isSinceLastReset(delivery: Delivery): boolean {
    const consumer = this.state.groups.consumer(delivery.groupId, delivery.queue)
    return consumer !== undefined && isOfNow(consumer, delivery)
  }

  /** Claims that have exhausted their attempts and are visible at `now`, at most `max`. */
  exhausted(now: Millis, max: number): readonly ClaimView[] {
    return dueClaims(this.state.exhausted, this.#withLeader(now), max).map((claim) => claim.view())
  }

  /** Whether `exhausted` would return any claim. */
  hasExhausted(now: Millis): boolean {
    const first = this.state.exhausted.peek()
    return first !== undefined && first.visibleAt <= this.#withLeader(now)
  }

  /**
   * The messages below their queue's minimum offset that groups still need: first those in flight, then parked ones.
   * Their pages will soon be dropped. A message appears once for each group that needs it. Messages that no consumer
   * has asked for since `since` are omitted, but none if it is 0.
   */
  stranded(since = 0 as Millis, groupId?: GroupId): Generator<QueuePlace> {
    return neededMessages(this.state, since === 0 ? since : this.#withLeader(since), groupId)
  }

  /** The groups that hold messages below the minimum of each queue. Visits every position, but no parked message. */
  strandedGroups(): ReadonlyMap<QueueNumber, readonly GroupId[]> {
    return strandedGroups(this.state)
  }

  /** The number of distinct unconsumed messages that these groups hold below the minimum of a queue. */
  heldBelowMinimum(number: QueueNumber, groupIds: Iterable<GroupId> = this.state.groups.byId.keys()): number {
    const offsets = new Set<QueueOffset>()
    for (const id of groupIds) for (const offset of this.strandedIn(id, number)) offsets.add(offset)
    return offsets.size
  }

  /** Whether one of these groups has a message in flight or parked. The offset is below the minimum of its queue. */
  isStranded(
    queue: QueueNumber,
    offset: QueueOffset,
    groupIds: Iterable<GroupId> = this.state.groups.byId.keys(),
  ): boolean {
    for (const id of groupIds) {
      const consumer = this.state.groups.consumer(id, queue)
      if (consumer?.inFlight.has(offset) === true || consumer?.stranded.has(offset) === true) return true
    }
    return false
  }

  /**
   * The unconsumed messages that a group holds below the minimum of a queue, in no particular order. `withAcked` adds the FIFO
   * messages that were acknowledged out of order, which can be delivered again.
   */
  *strandedIn(groupId: GroupId, queue: QueueNumber, { withAcked = false } = {}): Generator<QueueOffset> {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return
    for (const { offset, acked } of claimsBefore(consumer, consumer.queue.minOffset))
      if (withAcked || !acked) yield offset
    yield* consumer.stranded
  }

  /** `undefined` for an unknown group, and below the level at which the counts begin. */
  balance(groupId: GroupId): Balance | undefined {
    const group = this.state.groups.byId.get(groupId)
    return group === undefined || this.level < BALANCE_LEVEL ? undefined : balanceOf(this.state, group)
  }

  /** What a reset to `target` would do to the unconsumed messages of a group in a queue. */
  previewReset(groupId: GroupId, queue: QueueNumber, target: QueueOffset): ResetEffect {
    return previewRestart(this.state, groupId, queue, target)
  }

  /** Evaluates the rules of release marks as `apply` does. Valid until the next entry. */
  releaseCheck(isBarred: IsBarred): ReleaseCheck {
    return new ReleaseCheck(this.state, isBarred)
  }

  /** The new location of a message that has a moved row. */
  movedPointer(queue: QueueNumber, offset: QueueOffset): Pointer | undefined {
    return this.state.topics.queues.get(queue)?.moved.get(offset)?.pointer()
  }

  /** The moved rows of a queue. The iteration follows changes. */
  movedRows(queue: QueueNumber): Iterable<{ readonly offset: QueueOffset; readonly position: LogPosition }> {
    return this.state.topics.queues.get(queue)?.moved.values() ?? []
  }

  /** Whether a trim to `end` would cut a gap, as far as held messages and the limit of gaps decide. */
  canCutGap(queue: QueueNumber, end: QueueOffset): boolean {
    return planGaps(this.state, this.state.topics.queues.get(queue), end).ranges.length > 0
  }

  /** The size of the released messages that retention copies because no gap can take them. */
  uncutBytes(number: QueueNumber): number {
    const queue = this.state.topics.queues.get(number)
    if (queue?.unowned === undefined || queue.mergedBytes(queue.unowned.end, queue.keptFrom) === 0) return 0
    return queue.mergedBytes(planGaps(this.state, queue, queue.keptFrom).blockedFrom, queue.keptFrom)
  }

  /** Whether a message was moved up, or lies between two moved messages of its page. */
  isAmongMoved(number: QueueNumber, offset: QueueOffset): boolean {
    const queue = this.state.topics.queues.get(number)
    if (queue === undefined) return false
    return queue.moved.has(offset) || (queue.late?.movedBytes(offset, offset + 1) ?? 0) > 0
  }

  /** The row value of the page that holds an offset, if the page is in memory. */
  pageInMemory(queue: QueueNumber, offset: QueueOffset): Uint8Array | undefined {
    return this.state.topics.queues.get(queue)?.pageAt(offset)?.encode()
  }

  /** The pages from the queue's minimum on with a late or moved pointer below `position`, ignoring moved rows. */
  latePages(number: QueueNumber, position: LogPosition): Iterable<LatePage> {
    const queue = this.state.topics.queues.get(number)
    return queue?.late?.find(pageOf(queue.minOffset), Number.POSITIVE_INFINITY, position) ?? []
  }

  /** The pointer of a message that has a moved row or whose page is in memory (the newest page always is). */
  pointerInMemory(queue: QueueNumber, offset: QueueOffset): Pointer | undefined {
    return this.state.topics.queues.get(queue)?.pointerInMemory(offset)
  }

  /** The table key of the page that holds this pointer. */
  pageKey(queue: QueueNumber, offset: QueueOffset): Uint8Array {
    return pageRowKey(queue, pageOf(offset))
  }

  /** The pointer inside a page read from the table, or `undefined` when the page does not hold it. */
  pointerInPage(page: Uint8Array, offset: QueueOffset): Pointer | undefined {
    return pointerInPage(page, offset)
  }

  /** Like `pointerInMemory`, but returns the whole page entry and ignores moves. */
  entryInMemory(queue: QueueNumber, offset: QueueOffset): QueueEntry | undefined {
    return this.state.topics.queues.get(queue)?.entryInMemory(offset)
  }

  entryInPage(page: Uint8Array, offset: QueueOffset): QueueEntry | undefined {
    return entryInPage(page, offset)
  }

  /** The index of the entry that started the running bulk operation; `undefined` when none is running. */
  get bulkOperation(): LogIndex | undefined {
    return this.state.bulk?.index
  }

  /** The items that the next step of that operation should remove. */
  bulkItems(): readonly BulkItem[] {
    const { bulk } = this.state
    return bulk === undefined ? [] : nextItems(this.state, bulk.command)
  }

  /** All topics that are forwarded. */
  forwards(): Iterable<ForwardView> {
    return this.state.forwards.all
  }

  transaction(transaction: TransactionNumber): TransactionView | undefined {
    return this.state.transactions.byNumber.get(transaction)
  }

  /** All open transactions, including parked ones. */
  transactions(): Iterable<TransactionView> {
    return this.state.transactions.byNumber.values()
  }

  /** The topics that have transactions to check, each with the time of its earliest check. */
  checkTimes(): Iterable<readonly [topicId: TopicId, dueAt: Millis]> {
    return this.state.transactions.topics()
  }

  /** Transactions of a topic whose check is due at `time`, earliest first, at most `max`. */
  dueTransactions(topicId: TopicId, time: Millis, max: number): readonly TransactionView[] {
    return this.state.transactions.dueAt(topicId, time, max)
  }

  /** The number of open transactions, how many of them are parked, and the bytes of their half messages. */
  get transactionCounts(): { readonly open: number; readonly parked: number; readonly bytes: number } {
    const { count, parked, bytes } = this.state.transactions
    return { open: count, parked, bytes }
  }

  dedupeWindow(): DedupeWindow {
    const { dedupe, sends, timeWithLeader } = this.state
    const [before, since] = [dedupe.extent(timeWithLeader), sends.extent(timeWithLeader)]
    return {
      ids: before.ids + since.ids,
      oldestAgeMs: Math.max(before.oldestAgeMs, since.oldestAgeMs) as Millis,
      reachMs: Math.min(before.reachMs, since.reachMs) as Millis,
      conflicts: dedupe.conflicts,
    }
  }

  /** False if the message was certainly not stored within the deduplication window. */
  mayBeStored(key: MessageKey): boolean {
    return mayBeStored(this.state, key)
  }

  /** The pages of the send window that hold a message with the fingerprint of this key. */
  sendPagesOf(key: MessageKey): readonly number[] {
    return this.state.sends.fingerprints.pagesOf(key)
  }

  /** The slots of a page of the send window; `undefined` if it must be read from the tables. */
  sendSlotsInMemory(page: number): readonly SendSlot[] | undefined {
    return this.state.sends.slotsInMemory(page)
  }

  /** An equal message that was stored below `LEADER_DEDUPE_LEVEL` and is in the window when `timeWithLeader` is `now`. */
  originalBeforeUpgrade(key: MessageKey, now: number): Original | undefined {
    const isLite = this.state.topics.byId.get(key.topicId)?.messageType === MESSAGE_TYPE_LITE
    const sent = this.state.dedupe.originalOf(key, isLite, now as Millis)
    return sent && { sent }
  }

  #laneView(lane: Lane<Claim>): LaneView {
    return {
      key: lane.key,
      size: lane.size,
      opened: lane.open.length,
      next: (max) => nextOf(lane, max),
      isReady: (now) => lane.isReady(this.#withLeader(now)),
    }
  }

  /** Converts log time to the `MachineState.timeWithLeader` clock. */
  #withLeader(time: number): Millis {
    return (time + this.state.setBackMs - this.state.pausedMs) as Millis
  }

  /** Converts a reading of the `timeWithLeader` clock to log time. */
  #inLog(time: number): Millis {
    return (time - this.state.setBackMs + this.state.pausedMs) as Millis
  }
}

/** The deliverable messages of a lane, up to the first one that has no attempts left or is withheld. */
function nextOf({ open, parked }: Lane<Claim>, max: number): QueuePlace[] {
  const places: QueuePlace[] = []
  for (const claim of open) {
    const { consumer, offset, exhausted } = claim
    if (exhausted || isWithheld(claim) || places.length >= max) return places
    places.push({ queue: consumer.queue.queue, offset })
  }
  places.push(...parked.first(max - places.length))
  return places
}

/** The state of a message for a group; `undefined` if the group does not read the queue. Scans a FIFO group's lanes. */
function messageState(state: MachineState, groupId: GroupId, place: QueuePlace): MessageState | undefined {
  const consumer = state.groups.consumer(groupId, place.queue)
  if (consumer === undefined) return undefined
  const claim = consumer.inFlight.get(place.offset)
  if (claim?.acked === true) return 'done'
  if (claim !== undefined) return claim.visibleAt > state.timeWithLeader ? 'inFlight' : 'visible'
  if (place.offset >= consumer.cursor) return 'waiting'
  for (const { parked } of consumer.laneSet?.lanes.values() ?? []) if (parked.has(place)) return 'waiting'
  return 'done'
}
