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
import type { Claim, ClientClaims } from './consume/consumer.ts'
import type { UserTable } from './access/users.ts'
import type { DirectoryView } from './cluster/directory.ts'
import { isAbandoned } from './catalog/reclaim-groups.ts'
import type { MqttView } from './mqtt/mqtt-state.ts'
import type { NameValueView } from './names/name-values.ts'
import { fenceOf } from './cluster/send-fence.ts'
import type { LeaseView } from './lease/leases.ts'
import type { Grace } from './retention/grace.ts'
import { groupRoom } from './consume/group-limits.ts'
import type { Losses } from './retention/losses.ts'
import { heldDelivery, heldUnder } from './consume/pop.ts'
import { keyText, type MachineState } from './state.ts'
import { estimateUse, estimateUseBy } from './rows/table-memory.ts'
import { pageRowKey } from './rows/tables.ts'
import type { Lane } from './fifo/lane.ts'
import { RESOURCES_LEVEL } from './levels.ts'
import { isUnused } from './lite/lite-idle.ts'
import { liteKeyOf } from './lite/lite-topics.ts'
import { neededMessages } from './retention/needed-messages.ts'
import type { AppendListener } from './rows/rows.ts'
import type { QueuePlace } from './fifo/parked.ts'
import type { TransactionNumber } from './transaction/transaction-commands.ts'
import { isPostponedRetry, postponedUntil } from './timer/time-set-back.ts'
import type {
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
  MachineView,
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

const NO_QUEUES: ReadonlySet<QueueNumber> = new Set()

/** `MachineView` over a state. */
export class StateView implements MachineView {
  protected readonly state: MachineState

  constructor(state: MachineState) {
    this.state = state
  }

  get now(): Millis {
    return this.state.now
  }

  get setBackMs(): number {
    return this.state.setBackMs
  }

  get pausedMs(): number {
    return this.state.pausedMs
  }

  get inFlightInAll(): number {
    return this.state.inFlight
  }

  inFlightMax(groupId: GroupId): number {
    return this.state.inFlightMax(this.state.groups.byId.get(groupId)?.inFlight ?? 0)
  }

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

  abandonedGroups(usedBy: number, max: number): readonly GroupView[] {
    const found: GroupView[] = []
    for (const group of this.state.groups.byId.values()) {
      if (isAbandoned(this.state, group, usedBy) && found.push(group) === max) break
    }
    return found
  }

  get users(): UserTable {
    return this.state.users
  }

  get brokerGroups(): DirectoryView {
    return this.state.brokerGroups
  }

  fenceOf(topic: TopicView, messages: DataView): Refused | undefined {
    return fenceOf(this.state, topic, messages, 0, messages.byteLength, mayBeStored)
  }

  get timeWithLeader(): number {
    return this.state.timeWithLeader
  }

  get leases(): LeaseView {
    return this.state.leases.byName
  }

  setting(scope: SettingScope, name: string, key: string): number | undefined {
    return this.state.settings.get(scope, name, key)
  }

  settings(): readonly Setting[] {
    return this.state.settings.list().filter(({ key }) => key !== LAST_BACKUP_KEY && key !== SENDS_CLOSED_KEY)
  }

  get nameValues(): NameValueView {
    return this.state.nameValues
  }

  get settingsVersion(): number {
    return this.state.settings.version
  }

  get grace(): Grace {
    return this.state.grace
  }

  losses(): ReadonlyMap<GroupId, Losses> {
    return new Map([...this.state.losses].map(([id, { losses }]) => [id, losses]))
  }

  get level(): number {
    return this.state.level
  }

  get floors(): { readonly position: LogPosition; readonly rising: LogPosition } {
    return { position: this.state.floor, rising: this.state.rising }
  }

  get compactedTo(): LogPosition {
    return this.state.compaction.position
  }

  get isCompacting(): boolean {
    return this.state.isCompacting
  }

  copiedBytesFrom(position: number): number {
    return this.state.compaction.copiedBytesFrom(position)
  }

  get movedCount(): number {
    return this.state.movedRows
  }

  memoryShare(budget: EstimatedBudget): number {
    const bytesMax = this.state.plan[budget]
    return Number.isFinite(bytesMax) ? estimateUse(this.state, budget) / bytesMax : 0
  }

  hasPendingMemory(owner: PendingOwner): boolean {
    const { state } = this
    const capacity = state.plan.pendingBytes
    if (!Number.isFinite(capacity)) return true
    return fitsShare(
      { capacity, total: estimateUse(state, 'pendingBytes'), growth: 1 },
      estimateUseBy(state, owner),
    )
  }

  get movedRoom(): number {
    const { level, plan, movedRows } = this.state
    return level >= RESOURCES_LEVEL ? Number.POSITIVE_INFINITY : Math.max(0, plan.movedRows - movedRows)
  }

  get mqtt(): MqttView {
    return this.state.mqtt
  }

  get amqp(): AmqpView {
    return this.state.amqp
  }

  amqpPositions(link: Link): readonly Position[] {
    return positionsOf(this.state, link)
  }

  amqpClaimCount(connection: Connection): number {
    return claimsOf(this.state, connection).size
  }

  lowestPinned(pin: PinName): number {
    return PINS[pin].lowest(this.state) ?? Number.POSITIVE_INFINITY
  }

  get pinnedBytes(): number {
    return pinnedBytes(this.state)
  }

  pinnedBytesByOwner(): ReadonlyMap<string, number> {
    return pinnedBytesByOwner(this.state)
  }

  get movedBytes(): number {
    return this.state.movedBytes
  }

  get timers(): { readonly count: number; readonly bytes: number } {
    return { count: this.state.timers.count, bytes: this.state.timers.bytes }
  }

  get transactionsByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.transactions.topicCounts
  }

  get transactionBytesByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.transactions.topicBytes
  }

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

  get timersByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.timers.topicCounts
  }

  redriven(queue: QueueNumber): ReadonlySet<number> {
    return this.state.redriven.of(queue)
  }

  storedBytes(topicId: TopicId): number {
    const { topics, timers, transactions } = this.state
    const queued = topics.byId.get(topicId)?.queued.bytes
    if (queued === undefined) return 0
    return queued + (timers.topicBytes.get(topicId) ?? 0) + (transactions.topicBytes.get(topicId) ?? 0)
  }

  timerInMemory(id: number): Timer | undefined {
    return this.state.timers.inMemory(id)
  }

  isPostponedRetry(timer: Timer): boolean {
    return isPostponedRetry(this.state, timer)
  }

  get postponedUntil(): number {
    return postponedUntil(this.state)
  }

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

  retryTopic(groupId: GroupId, topicId: TopicId): TopicView | undefined {
    const id = this.state.groups.byId.get(groupId)?.retryTopics.get(topicId)
    return id === undefined ? undefined : this.state.topics.byId.get(id)
  }

  queue(queue: QueueNumber): QueueView | undefined {
    return this.state.topics.queues.get(queue)
  }

  queues(): Iterable<QueueView> {
    return this.state.topics.queues.values()
  }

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

  hasWork(groupId: GroupId, queue: QueueNumber, now: Millis): boolean {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return false
    if (consumer.cursor < consumer.queue.nextOffset) return true
    const first = consumer.waiting.peek()
    return first !== undefined && first.visibleAt <= this.#withLeader(now)
  }

  missed(groupId: GroupId, queue: QueueNumber): number {
    return this.state.groups.consumer(groupId, queue)?.missed ?? 0
  }

  get missedInAll(): number {
    let missed = 0
    for (const group of this.state.groups.byId.values()) {
      for (const consumer of group.consumers.values()) missed += consumer.missed
    }
    return missed
  }

  pullOffset(groupId: GroupId, queue: QueueNumber): PullOffsetView | undefined {
    return this.state.groups.byId.get(groupId)?.pullOffsets.get(queue)
  }

  pullQueues(groupId: GroupId): Iterable<QueueNumber> {
    return this.state.groups.byId.get(groupId)?.pullOffsets.keys() ?? []
  }

  claimAt(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): ClaimView | undefined {
    const claim = this.state.groups.consumer(groupId, queue)?.inFlight.get(offset)?.view()
    return claim && { ...claim, visibleAt: this.#inLog(claim.visibleAt) }
  }

  claimsIn(groupId: GroupId, queue: QueueNumber, max: number): readonly ClaimView[] {
    const claims: ClaimView[] = []
    for (const claim of this.state.groups.consumer(groupId, queue)?.inFlight.values() ?? []) {
      if (claims.length >= max) break
      if (!claim.exhausted) claims.push({ ...claim.view(), visibleAt: this.#inLog(claim.visibleAt) })
    }
    return claims
  }

  stateOf(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): MessageState | undefined {
    return messageState(this.state, groupId, { queue, offset })
  }

  claimsOfRequest(request: RequestKey): readonly ClaimedMessage[] {
    return heldUnder(this.state, request)
  }

  isClaimKeyUsedUp(request: RequestKey): boolean {
    const { requests, timeWithLeader } = this.state
    return (
      requests.find(request, REQUEST_KINDS.claim, timeWithLeader) >= 0 &&
      this.claimsOfRequest(request).length === 0
    )
  }

  visibleClaims(groupId: GroupId, queue: QueueNumber, now: Millis, max: number): readonly ClaimView[] {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return []
    const claims = consumer.waiting.popUntil(this.#withLeader(now), max)
    for (const claim of claims) consumer.waiting.push(claim)
    return claims.map((claim) => claim.view())
  }

  lane(groupId: GroupId, topicId: TopicId, key: number): LaneView | undefined {
    const lane = this.state.groups.byId.get(groupId)?.laneSet(topicId)?.lanes.get(key)
    return lane && this.#laneView(lane)
  }

  readyLanes(groupId: GroupId, topicId: TopicId, now: Millis, max: number): readonly LaneView[] {
    const ready = this.state.groups.byId.get(groupId)?.laneSet(topicId)?.ready
    if (ready === undefined) return []
    const lanes = ready.popUntil(this.#withLeader(now), max)
    for (const lane of lanes) ready.push(lane)
    return lanes.map((lane) => this.#laneView(lane))
  }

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

  liteCounts(topicId: TopicId): { readonly mine: number; readonly all: number } {
    return { mine: this.state.lite.of(topicId).size, all: this.state.lite.byQueue.size }
  }

  liteSubscription(groupId: GroupId, client: ClientHash): LiteSubscriptionView | undefined {
    return this.state.lite.subscription(groupId, keyText(client))
  }

  *liteSubscriptions(): Generator<LiteSubscriptionView> {
    for (const ofGroup of this.state.lite.subscriptions.values()) yield* ofGroup.values()
  }

  isLiteUnused(queue: QueueNumber, now: Millis): boolean {
    const lite = this.state.lite.byQueue.get(queue)
    return lite !== undefined && isUnused(this.state, lite, now)
  }

  liteWork(groupId: GroupId, topicId: TopicId): ReadonlySet<QueueNumber> {
    return this.state.groups.byId.get(groupId)?.laneSet(topicId)?.work ?? NO_QUEUES
  }

  heldBy(client: ClientHash, ofGroup: GroupId | null, max: number): readonly Receipt[] {
    const held: Receipt[] = []
    for (const batch of this.state.clients.get(keyText(client))?.batches ?? []) {
      for (const claim of batch.claims) {
        if (held.length >= max) return held
        const { groupId } = claim.consumer
        if (groupId !== (ofGroup ?? groupId) || claim.visibleAt <= this.state.timeWithLeader) continue
        const { queue, offset, attempt, visibleAt } = claim.view()
        held.push({ groupId, queue, offset, attempt, deadline: visibleAt })
      }
    }
    return held
  }

  nextDeadline(after: Millis): Millis | undefined {
    const next = this.state.deadlines.next(this.#withLeader(after))
    return next && this.#inLog(next)
  }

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
    const found: Claim[] = []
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
      if (wasHandedOver) into.push(claim.view())
    }
    for (const claim of found) renewals.push(claim)
  }

  isRenewed(delivery: Delivery): boolean {
    return heldDelivery(this.state, delivery)?.autoRenew === true
  }

  exhausted(now: Millis, max: number): readonly ClaimView[] {
    const { exhausted } = this.state
    const claims = exhausted.popUntil(this.#withLeader(now), max)
    for (const claim of claims) exhausted.push(claim)
    return claims.map((claim) => claim.view())
  }

  hasExhausted(now: Millis): boolean {
    const first = this.state.exhausted.peek()
    return first !== undefined && first.visibleAt <= this.#withLeader(now)
  }

  stranded(since = 0 as Millis, groupId?: GroupId): Generator<QueuePlace> {
    return neededMessages(this.state, this.#withLeader(since), groupId)
  }

  movedPointer(queue: QueueNumber, offset: QueueOffset): Pointer | undefined {
    return this.state.topics.queues.get(queue)?.moved.get(offset)?.pointer()
  }

  movedRows(queue: QueueNumber): Iterable<{ readonly offset: QueueOffset; readonly position: LogPosition }> {
    return this.state.topics.queues.get(queue)?.moved.values() ?? []
  }

  isAmongMoved(number: QueueNumber, offset: QueueOffset): boolean {
    const queue = this.state.topics.queues.get(number)
    if (queue === undefined) return false
    return queue.moved.has(offset) || (queue.late?.movedBytes(offset, offset + 1) ?? 0) > 0
  }

  pageInMemory(queue: QueueNumber, offset: QueueOffset): Uint8Array | undefined {
    return this.state.topics.queues.get(queue)?.pageAt(offset)?.encode()
  }

  latePages(number: QueueNumber, position: LogPosition): Iterable<LatePage> {
    const queue = this.state.topics.queues.get(number)
    return queue?.late?.find(pageOf(queue.minOffset), Number.POSITIVE_INFINITY, position) ?? []
  }

  pointerInMemory(queue: QueueNumber, offset: QueueOffset): Pointer | undefined {
    return this.state.topics.queues.get(queue)?.pointerInMemory(offset)
  }

  pageKey(queue: QueueNumber, offset: QueueOffset): Uint8Array {
    return pageRowKey(queue, pageOf(offset))
  }

  pointerInPage(page: Uint8Array, offset: QueueOffset): Pointer | undefined {
    return pointerInPage(page, offset)
  }

  entryInMemory(queue: QueueNumber, offset: QueueOffset): QueueEntry | undefined {
    return this.state.topics.queues.get(queue)?.entryInMemory(offset)
  }

  entryInPage(page: Uint8Array, offset: QueueOffset): QueueEntry | undefined {
    return entryInPage(page, offset)
  }

  get bulkOperation(): LogIndex | undefined {
    return this.state.bulk?.index
  }

  bulkItems(): readonly BulkItem[] {
    const { bulk } = this.state
    return bulk === undefined ? [] : nextItems(this.state, bulk.command)
  }

  forwards(): Iterable<ForwardView> {
    return this.state.forwards.all
  }

  transaction(transaction: TransactionNumber): TransactionView | undefined {
    return this.state.transactions.byNumber.get(transaction)
  }

  transactions(): Iterable<TransactionView> {
    return this.state.transactions.byNumber.values()
  }

  checkTimes(): Iterable<readonly [topicId: TopicId, dueAt: Millis]> {
    return this.state.transactions.topics()
  }

  dueTransactions(topicId: TopicId, time: Millis, max: number): readonly TransactionView[] {
    return this.state.transactions.dueAt(topicId, time, max)
  }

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

  mayBeStored(key: MessageKey): boolean {
    return mayBeStored(this.state, key)
  }

  sendPagesOf(key: MessageKey): readonly number[] {
    return this.state.sends.fingerprints.pagesOf(key)
  }

  sendSlotsInMemory(page: number): readonly SendSlot[] | undefined {
    return this.state.sends.slotsInMemory(page)
  }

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

/** The deliverable messages of a lane, up to the first one that has no attempts left. */
function nextOf({ open, parked }: Lane<Claim>, max: number): QueuePlace[] {
  const places: QueuePlace[] = []
  for (const { consumer, offset, exhausted } of open) {
    if (exhausted || places.length >= max) return places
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
