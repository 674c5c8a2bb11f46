/**
 * Waiting receivers on the leader, and the claims that are proposed for them. There is no polling: a receiver is
 * planned when it arrives, when messages arrive in its topic, when a claim on its queues ends, and when a message
 * becomes visible again.
 *
 * A *wait list* has the receivers of one consumer group and topic. A *pass* (`#plan`) chooses messages for its idle receivers.
 * The claims that one pass proposes are a *round* (`#claim`). All rounds of one iteration of the event loop share a log entry.
 * Receivers that are idle when a send enters the log claim its messages in the same entry (`early-claims.ts`).
 *
 * Five throttles can delay a round. They are asked in this order, and each starts a new pass when it releases the list:
 *
 * | Throttle           | Asked by      | Holds while                                  | Releases when            |
 * |--------------------|---------------|----------------------------------------------|--------------------------|
 * | `filter-budget.ts` | `#pump`       | the scheduler has no time for filters        | the scheduler resumes it |
 * | `empty-rounds.ts`  | `#isHeldBack` | the last two rounds claimed nothing          | its timer fires          |
 * | `plan-reads.ts`    | `#isHeldBack` | data that the last pass missed is being read | the read ends            |
 * | `small-claims.ts`  | `#isHeldBack` | the list's small round is deferred           | other small rounds end   |
 * | `busy-queues.ts`   | the planners  | a queue has a round in progress              | that round ends          |
 *
 * The first four hold the whole list, and the last holds single queues. Rule: a held list keeps no plan, so a pass that a throttle
 * refuses loses nothing. The throttles do not know each other, and interact only in these ways:
 *
 * - A pass that starts a read is not deferred, and neither is the pass that uses the read (`Urgency`).
 * - At a polling deadline, a deferred or queued pass runs before the receive ends (`#setPollTimer`). A pause or a read still holds.
 * - An early claim runs no filter, so it needs no filter budget. It counts as a small round, but is skipped instead of deferred.
 *
 * A group with a delivery rate or an in-flight limit is planned only as far as `delivery-limits.ts` allows.
 *
 * `receiver-states.ts` has the states of a receive, and their transitions.
 */
import { randomBytes } from 'node:crypto'
import { assert, broken, rethrowInvariant } from '../../../base/assert.ts'
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { BrokerError, notLeader } from '../../../base/errors.ts'
import { RECEIVE_BYTES_MAX, RECEIVERS_PARKED_MAX } from '../../../base/limits.ts'
import type { BrokerContext } from '../../context.ts'
import { claimKeyOf } from './claim-keys.ts'
import { bytesOf, type Chosen, Draft, type Missing } from '../../delivery/draft.ts'
import { isLimited, type Reservation } from '../../delivery/delivery-limits.ts'
import { EarlyClaimPlanner } from './early-claims.ts'
import { type PendingMessages, PendingSends } from './pending-sends.ts'
import { PushBatches } from './push-batches.ts'
import { dropUnreadableClaims } from '../settle/skip-unreadable.ts'
import { isSmallReply, SmallClaims } from './small-claims.ts'
import { ALL_MESSAGES } from '../../filter/tag-filter.ts'
import { expectReply } from '../../catalog/name-resolver.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../leader-port.ts'
import { hasLiteSubscribers } from '../../lite/lite-long-poll.ts'
import { LiteRotation } from '../../lite/lite-planner.ts'
import type {
  ClaimedMessage,
  ClaimPart,
  ClientHash,
  Command,
  GroupId,
  Pointer,
  QueueNumber,
  Receipt,
  TopicId,
} from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import { ordersMessageGroups } from '../../machine/fifo/message-groups.ts'
import { sourceOfRetryTopic } from './retry-source.ts'
import { type Caller, LongPolls, type WaitList, type Waiting } from './long-poll.ts'
import {
  type ClaimHead,
  receiverOf,
  type RoundOptions,
  type RoundPlan,
  roundPlanner,
} from './receive-round.ts'
import { illegal, RECEIVER } from './receiver-states.ts'
import { DROP_REASONS, type DropReason } from '../../delivery/verdict.ts'
import { deliveryRefusal } from '../../catalog/topic-rules.ts'
import { readClaimed } from './read-claimed.ts'
import type { Traffic } from '../../traffic/traffic.ts'
import { topicKey, Watchers, type WatchersOptions } from './watchers.ts'
import type { Matcher } from '../../filter/matcher.ts'
import type { RunningFilters } from '../../filter/running-filters.ts'

/** How long after its polling time a receive continues a scan that the scheduler has interrupted. */
const CUT_SCAN_GRACE_MS = 250

/**
 * Whether `SmallClaims` may defer the round that a pass plans. A pass is `now` if the list has already waited: for a deferral, a
 * disk read, a delivery limit or its polling deadline. The urgency does not affect the other throttles.
 */
type Urgency = 'deferrable' | 'now'

/** One receiver's share of a round. */
interface Planned {
  readonly waiting: Waiting
  readonly plan: RoundPlan
  /** The parts of an early claim, whose plan has no pointers yet. */
  readonly early?: readonly ClaimPart[]
  /** The scheduler's budget may have ended the filter's scan. */
  readonly isCut?: boolean
}

export interface ReceiversOptions extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'clock' | 'now'> {
  readonly matcher: Matcher
  readonly protocols: WatchersOptions['protocols']
  readonly filters: WatchersOptions['filters']
  readonly limits: WatchersOptions['limits']
  readonly traffic: Traffic
}

export class Receivers {
  /** Callers that wait without claiming. */
  readonly watchers: Watchers
  /** The sends that `claimEarly` claims for. */
  readonly pendingSends = new PendingSends()
  readonly pushBatches: PushBatches
  readonly #options: ReceiversOptions
  readonly #smallClaims = new SmallClaims<WaitList>()
  readonly #waitLists: LongPolls
  /** Serves the lite topics of each group in round-robin order. */
  readonly #liteRotation = new LiteRotation()

  constructor(options: ReceiversOptions) {
    const { clock, reader, matcher } = options
    this.#options = options
    this.#waitLists = new LongPolls({ clock, reader, scheduler: matcher.scheduler })
    this.watchers = new Watchers(options)
    this.pushBatches = new PushBatches(options)
  }

  /** The number of pairs of group and topic with waiting receivers or claims in progress. */
  get waitLists(): number {
    return this.#waitLists.size
  }

  /** The number of waiting calls. */
  get parked(): number {
    return this.#waitLists.waitingCount + this.watchers.count
  }

  /** The clients with a receive in progress for the group. Pops and sessionless receives name no client. */
  clientsOf(groupId: GroupId): string[] {
    const waitLists = [...this.#waitLists.all()].filter((waitList) => waitList.groupId === groupId)
    const clients = waitLists.flatMap((waitList) =>
      [...waitList.waiting].flatMap(({ request }) =>
        request.isPop === true || request.isSessionless === true ? [] : request.clientId,
      ),
    )
    return [...new Set([...clients, ...this.watchers.clientsOf(groupId)])]
  }

  /** Whether a receive of a consumer group waits for messages of a topic. */
  isWaiting(groupId: GroupId, topicId: TopicId): boolean {
    const waitingCount = this.#waitLists.find(groupId, topicId)?.waiting.size ?? 0
    return waitingCount > 0 || this.watchers.isWaiting(groupId, topicId)
  }

  /** Delivers messages of the topic to a group. Empty if none arrived before the polling deadline. */
  async receive(
    groupId: GroupId,
    topicId: TopicId,
    request: ReceiveRequest,
    filters?: RunningFilters,
  ): Promise<readonly ReceivedMessage[]> {
    if (this.#waitLists.waitingCount >= RECEIVERS_PARKED_MAX)
      throw new BrokerError('BUSY', 'too many receivers are waiting')
    const { view } = this.#options
    const isLite = hasLiteSubscribers(view.groupById(groupId), view.topicById(topicId))
    const waitList = this.#waitLists.open(groupId, topicId, isLite)
    waitList.filters = filters
    return new Promise((resolve, reject) => {
      const waiting: Waiting = {
        request,
        receiver: receiverOf(request),
        caller: { resolve, reject },
        key: claimKeyOf(this.#options.view, request.requestKey),
        state: 'idle',
        cancelTimer: () => undefined,
        giveUp: () => {
          if (waiting.state === 'idle') this.#end(waitList, waiting, [])
        },
      }
      this.#setPollTimer(waitList, waiting)
      request.signal.addEventListener('abort', waiting.giveUp, { once: true })
      this.#waitLists.add(waitList, waiting)
      const held = this.#options.view.claimsOfRequest(waiting.key)
      if (held.length > 0) void this.#repeat(waitList, waiting)
      else if (request.signal.aborted) waiting.giveUp()
      else this.#pump(waitList)
    })
  }

  #setPollTimer(waitList: WaitList, waiting: Waiting): void {
    const { clock } = this.#options
    const endPoll = (): void => {
      if (waiting.state !== 'idle' && waiting.state !== 'ended') return
      // A poll must not end empty while its messages only wait for a throttle that saves work.
      if (this.#smallClaims.cancel(waitList) || waitList.budget.isPassQueued) this.#plan(waitList, 'now')
      if (waiting.state === 'idle') this.#end(waitList, waiting, [])
    }
    const leftMs = Math.max(0, waiting.request.pollUntilMono - clock.mono())
    waiting.cancelTimer()
    waiting.cancelTimer = clock.timer(leftMs, () => waitList.budget.runStep(endPoll))
  }

  /** A retried receive gets the same messages again, and their invisible time restarts. */
  async #repeat(waitList: WaitList, waiting: Waiting): Promise<void> {
    const { invisibleMs } = waiting.request
    try {
      waiting.state = RECEIVER.repeat[waiting.state] ?? illegal('repeat', waiting.state)
      const { reply } = await this.#options.log.propose(
        encodeCommand({ type: 'claimRepeat', request: waiting.key, invisibleMs: invisibleMs as Millis }),
      )
      const { messages } = expectReply(reply, 'claimed')
      if (messages.length > 0) void this.#deliver(waitList, waiting, messages, [])
      else {
        waiting.state = RECEIVER.finishStep[waiting.state] ?? illegal('finishStep', waiting.state)
        if (this.#isPollEnded(waiting)) this.#end(waitList, waiting, [])
        else this.#pump(waitList)
      }
    } catch (error) {
      this.#failStep(waitList, waiting, error)
    }
  }

  /** Messages arrived in these topics, or may have become visible in them. */
  arrived(topicIds: ReadonlySet<TopicId>): void {
    for (const id of topicIds) {
      for (const waitList of this.#waitLists.of(id)) this.#pump(waitList)
      const source = sourceOfRetryTopic(this.#options.view, id)
      const waitList = source && this.#waitLists.find(source.groupId, source.topicId)
      if (waitList === undefined) continue
      waitList.lite?.onRetryArrived()
      this.#pump(waitList)
    }
    this.watchers.arrived(topicIds)
  }

  /** The next entry is about to be built: idle receivers claim the messages of the sends before and in it. */
  claimEarly(): void {
    for (const [topicId, pending] of this.pendingSends.topics) {
      for (const waitList of this.#waitLists.of(topicId)) {
        if (!this.#smallClaims.isOpen) return
        const plans = this.#planEarly(waitList, pending)
        if (plans.length > 0) void this.#claim(waitList, plans, true)
      }
    }
  }

  #planEarly(waitList: WaitList, pending: PendingMessages): Planned[] {
    const { view } = this.#options
    const { groupId } = waitList
    const busy = waitList.busy.queues
    const topic = view.topicById(waitList.topicId)
    if (this.#isHeldBack(waitList) || pending.bytes > RECEIVE_BYTES_MAX) return []
    if (topic === undefined || !this.#isUnordered(waitList)) return []
    const group = view.groupById(groupId)
    if (group === undefined || isLimited(group) || deliveryRefusal(group, topic) !== undefined) return []
    // A message of a message group could take one of the predicted offsets.
    if (ordersMessageGroups(view.level, group, topic)) return []
    const planner = new EarlyClaimPlanner({ view, groupId, topic, pendingCount: pending.count, busy })
    const plans: Planned[] = []
    for (const waiting of waitList.waiting) {
      if (waiting.state !== 'idle') continue
      if (waiting.receiver.filter !== ALL_MESSAGES) break
      if (waiting.request.grownMessagesMax !== undefined) this.#resize(waitList, waiting)
      const parts = planner.plan(waiting.receiver.messagesMax)
      if (parts.length === 0) break
      const command = (head: ClaimHead): Command => ({ type: 'claim', groupId, parts, ...head })
      const queues = parts.map(({ queue }) => queue)
      plans.push({ waiting, plan: { chosen: [], missing: [], queues, command }, early: parts })
    }
    return plans
  }

  /** A poll can outlast its client's speed, so the batch is sized when it is planned. */
  #resize(waitList: WaitList, waiting: Waiting): void {
    const { request, receiver } = waiting
    const messagesMax = this.#isUnordered(waitList)
      ? this.pushBatches.sizeOf(request, waitList.topicId)
      : request.messagesMax
    if (messagesMax !== receiver.messagesMax) waiting.receiver = { ...receiver, messagesMax }
  }

  #isUnordered(waitList: WaitList): boolean {
    return waitList.lite === undefined && this.#options.view.groupById(waitList.groupId)?.fifo === false
  }

  /** The client's lite subscription changed, so it may now be eligible for redriven messages. */
  subscribed(groupId: GroupId, topicId: TopicId, client: ClientHash): void {
    const waitList = this.#waitLists.find(groupId, topicId)
    waitList?.lite?.subscribed(client)
    if (waitList !== undefined) this.#pump(waitList)
    this.watchers.subscribed(groupId, topicId, client)
  }

  /** Plans for every wait list, after a deadline has passed. */
  pumpAll(): void {
    for (const waitList of this.#waitLists.all()) this.#pump(waitList)
    this.watchers.checkAll()
  }

  /** Fails the waiting receivers, so that they retry at the new leader. */
  leadershipLost(): void {
    this.watchers.leadershipLost()
    this.pushBatches.clear()
    const error = notLeader()
    for (const waitList of this.#waitLists.all()) this.#failWaitList(waitList, error)
  }

  /** Plans for a wait list, as soon as its throttles allow it. */
  #pump(waitList: WaitList, urgency: Urgency = 'deferrable'): void {
    if (waitList.waiting.size === 0) return
    // A receive can join its list, or finish a step without messages, after `leadershipLost`.
    if (!this.#options.log.leading) this.#failWaitList(waitList, notLeader())
    else waitList.budget.runPass(() => this.#plan(waitList, urgency))
  }

  /** Whether a pause after empty rounds, a disk read or a deferral holds the whole list. */
  #isHeldBack(waitList: WaitList): boolean {
    return waitList.emptyRounds.isPaused || waitList.reads.isReading || this.#smallClaims.isDeferred(waitList)
  }

  /** Plans and proposes claims for the idle receivers. Only steps that `waitList.budget` has allowed call it. */
  #plan(waitList: WaitList, urgency: Urgency): void {
    if (!this.#options.log.leading || !hasIdle(waitList) || this.#isHeldBack(waitList)) return
    const round = this.#roundOf(waitList)
    if (round === undefined) return
    const { plans, missing } = this.#planRound(waitList, round)
    if (missing.length > 0) void this.#read(waitList, missing)
    if (plans.length === 0) return
    // A plan that missed data is short for lack of that data, and not for lack of messages.
    const isSmall = missing.length === 0 && isSmallRound(plans) && this.#isUnordered(waitList)
    const mustDefer = isSmall && urgency === 'deferrable' && !this.#smallClaims.isOpen
    if (mustDefer) {
      // The round's only plan is discarded, so the next pass starts at the same queue.
      waitList.rotation--
      this.#smallClaims.defer(waitList)
    } else void this.#claim(waitList, plans, isSmall)
  }

  /** What the planners need. If the group can get nothing from the topic, ends the idle receivers instead. */
  #roundOf(waitList: WaitList): RoundOptions | undefined {
    const { view, reader, matcher } = this.#options
    const group = view.groupById(waitList.groupId)
    const topic = view.topicById(waitList.topicId)
    if (group === undefined || topic === undefined) {
      const code = group === undefined ? 'GROUP_NOT_FOUND' : 'TOPIC_NOT_FOUND'
      const [{ request } = broken('the wait list has a receiver')] = waitList.waiting
      const subject = group === undefined ? `consumer group "${request.group}"` : `topic "${request.topic}"`
      this.#failWaitList(waitList, new BrokerError(code, `${subject} was deleted while the receiver waited`))
      return undefined
    }
    const refusal = deliveryRefusal(group, topic)
    if (refusal !== undefined) {
      this.#failWaitList(waitList, refusal)
      return undefined
    }
    if (group.isPulled(topic.id)) {
      for (const waiting of waitList.waiting) if (waiting.state === 'idle') this.#end(waitList, waiting, [])
      return undefined
    }
    return {
      view,
      group,
      topic,
      now: this.#options.now(),
      busy: waitList.busy.queues,
      reader,
      matcher,
      stored: waitList.reads.lookup(),
      liteRotation: this.#liteRotation,
      filters: waitList.filters?.areSeveral === true ? waitList.filters : undefined,
    }
  }

  /** Plans for each idle receiver. Under a delivery limit, `room` is the number of messages that the group may still get. */
  #planRound(waitList: WaitList, round: RoundOptions): { plans: Planned[]; missing: Missing[] } {
    const hasLimit = isLimited(round.group)
    let room = hasLimit ? this.#roomFor(waitList, round) : 0
    if (hasLimit && room === 0) return { plans: [], missing: [] }
    const planFor = roundPlanner(round)
    const plans: Planned[] = []
    let missing: Map<string, Missing> | undefined
    const due = waitList.lite?.due(round, waitList.waiting) ?? waitList.waiting
    // The room may not suffice for all receivers, so the clients that have waited longest go first.
    const ordered = hasLimit
      ? this.#options.limits.leastRecentlyServedFirst(waitList.groupId, due, clientKey)
      : due
    for (const waiting of ordered) {
      if (waiting.state !== 'idle') continue
      if (hasLimit && room === 0) {
        waitList.lite?.recheck(waiting)
        continue
      }
      if (waiting.request.grownMessagesMax !== undefined) this.#resize(waitList, waiting)
      let plan: Planned['plan']
      try {
        const { receiver } = waiting
        const isCapped = hasLimit && room < receiver.messagesMax
        plan = planFor(isCapped ? { ...receiver, messagesMax: room } : receiver, waitList.rotation)
      } catch (error) {
        // Planning runs the receiver's filter, often right after `apply`, where an error would stop the member.
        this.#fail(waitList, waiting, error)
        continue
      }
      if (plan.missing.length + plan.queues.length > 0) waitList.lite?.recheck(waiting)
      for (const one of plan.missing) (missing ??= new Map()).set(`${one.queue}:${one.offset}`, one)
      if (plan.queues.length > 0) {
        plans.push({ waiting, plan, isCut: waitList.budget.isSpent })
        waitList.rotation++
        if (hasLimit) room -= plan.chosen.length
      } else if (plan.missing.length === 0 && waitList.lite === undefined && round.filters === undefined) {
        // The topic has nothing for this group. Only with lite topics or several filters could another receiver find more.
        break
      }
    }
    return { plans, missing: missing === undefined ? [] : [...missing.values()] }
  }

  /** The number of messages that a group with a delivery limit may get in this round. After 0, the list is pumped again. */
  #roomFor(waitList: WaitList, { group }: RoundOptions): number {
    let wanted = 0
    for (const { state, request } of waitList.waiting)
      if (state === 'idle') wanted += request.grownMessagesMax ?? request.messagesMax
    waitList.asker ??= { key: topicKey(waitList.topicId), wake: () => this.#pump(waitList, 'now') }
    return this.#options.limits.roomFor(group, waitList.asker, wanted)
  }

  #reserve({ groupId, asker }: WaitList, waiting: Waiting, count: number): Reservation | undefined {
    if (asker === undefined || count === 0) return undefined
    const { view, limits } = this.#options
    const group = view.groupById(groupId)
    return group && isLimited(group) ? limits.reserve(group, count, asker.key, clientKey(waiting)) : undefined
  }

  /** Reads the data that the plans were missing, then plans again. */
  async #read(waitList: WaitList, missing: readonly Missing[]): Promise<void> {
    const { reads, budget } = waitList
    const read = reads.start(missing)
    try {
      await read
    } catch (error) {
      this.#failWaitList(waitList, error)
    }
    // A deferral would discard what was read, and the next pass would read it again.
    budget.runStep(() => reads.finish(() => this.#plan(waitList, 'now')))
  }

  /** Proposes the claims of one round; the queues are busy until all of them were applied. */
  async #claim(waitList: WaitList, plans: readonly Planned[], isSmall: boolean): Promise<void> {
    assert(!waitList.emptyRounds.isPaused, 'a paused wait list starts no round')
    assert(!this.#smallClaims.isDeferred(waitList), 'a deferred wait list starts no round')
    if (isSmall) this.#smallClaims.started()
    const queues = waitList.busy.occupy(plans.map(({ plan }) => plan.queues))
    const changed = await Promise.all(plans.map((planned) => this.#claimOne(waitList, planned)))
    // The end of a round releases its queues, may start a pause, and may resume deferred lists.
    waitList.busy.release(queues)
    this.#waitLists.closeIfEmpty(waitList)
    waitList.emptyRounds.ended(!changed.includes(true), () => this.#pump(waitList))
    if (isSmall) this.#smallClaims.ended((next) => this.#pump(next, 'now'))
    this.#pump(waitList)
    if (waitList.filters?.areSeveral === true) this.watchers.claimed(waitList.groupId, waitList.topicId)
  }

  /** False if the plan chose messages and none was claimed. */
  async #claimOne(waitList: WaitList, { waiting, plan, early, isCut }: Planned): Promise<boolean> {
    const { request } = waiting
    const hasMessages = plan.chosen.length > 0 || early !== undefined
    let reservation = this.#reserve(waitList, waiting, plan.chosen.length)
    try {
      waiting.state = RECEIVER.claim[waiting.state] ?? illegal('claim', waiting.state)
      const { reply } = await this.#options.log.propose(
        encodeCommand(
          plan.command({
            // A plan that only skips messages must not use up the request key.
            request: hasMessages ? waiting.key : randomBytes(16),
            client: waiting.receiver.client,
            invisibleMs: request.invisibleMs as Millis,
            autoRenew: request.autoRenew,
            inRanges: true,
          }),
        ),
      )
      if (reply.type === 'refused') throw new BrokerError(reply.code, reply.message)
      const claimed = reply.type === 'claimed' ? reply.messages : []
      if (claimed.length === 0) {
        waiting.state = RECEIVER.finishStep[waiting.state] ?? illegal('finishStep', waiting.state)
        if (hasMessages) waiting.key = claimKeyOf(this.#options.view, request.requestKey)
        if (isCut === true && !this.#isPollEnded(waiting, CUT_SCAN_GRACE_MS))
          this.#setPollTimer(waitList, waiting)
        else if (this.#isPollEnded(waiting)) this.#end(waitList, waiting, [])
      } else if (isOfEarlierAttempt(claimed, plan.chosen, early)) void this.#repeat(waitList, waiting)
      else if (early !== undefined) this.#handEarly(waitList, waiting, claimed)
      else {
        void this.#deliver(waitList, waiting, claimed, plan.chosen, reservation)
        reservation = undefined
      }
      return claimed.length > 0 || plan.chosen.length === 0
    } catch (error) {
      this.#failStep(waitList, waiting, error)
      return true
    } finally {
      reservation?.end(0)
    }
  }

  /** The sizes of an early claim are known only now. Messages that do not fit the reply are released. */
  #handEarly(waitList: WaitList, waiting: Waiting, claimed: readonly ClaimedMessage[]): void {
    const draft = new Draft(waiting.receiver)
    for (const { queue, offset } of claimed) {
      if (!draft.choose(queue, offset, this.#options.reader.cachedPointer(queue, offset))) break
    }
    const count = draft.chosen.length
    this.release(claimed.slice(count).map((message) => ({ groupId: waitList.groupId, ...message })))
    void this.#deliver(waitList, waiting, claimed.slice(0, count), draft.chosen)
  }

  #isPollEnded(waiting: Waiting, graceMs = 0): boolean {
    return (
      waiting.request.signal.aborted || this.#options.clock.mono() >= waiting.request.pollUntilMono + graceMs
    )
  }

  /** Reads the claimed messages and replies. Releases them if they can no longer reach the client. */
  async #deliver(
    waitList: WaitList,
    waiting: Waiting,
    claimed: readonly ClaimedMessage[],
    chosen: readonly Chosen[],
    reservation?: Reservation,
  ): Promise<void> {
    try {
      waiting.state = RECEIVER.deliver[waiting.state] ?? illegal('deliver', waiting.state)
      if (waiting.request.signal.aborted) throw new BrokerError('CANCELLED', 'the receiver is gone')
      const { memory } = waiting.request
      // A repeated receive has no plan, so its reply may be as large as any.
      if (memory !== undefined)
        await memory.reserve(chosen.length === 0 ? RECEIVE_BYTES_MAX : bytesOf(chosen))
      const read = await readClaimed(this.#options, waitList, waiting.request, claimed, chosen)
      const { messages, drops, left } = read
      const { expired, filtered, unreadable } = drops
      assert(
        messages.length + expired.length + filtered.length + unreadable.length + left.length ===
          claimed.length,
        'each claimed message is delivered, dropped or released',
      )
      this.release(left)
      for (const reason of DROP_REASONS)
        if (drops[reason].length > 0) this.#drop(reason, drops[reason]).catch(rethrowInvariant)
      if (waiting.request.signal.aborted) throw new BrokerError('CANCELLED', 'the receiver is gone')
      waiting.state = RECEIVER.finishStep[waiting.state] ?? illegal('finishStep', waiting.state)
      // The reply to an earlier attempt with the same key can be larger than the plan.
      reservation?.end(Math.min(messages.length, reservation.count))
      this.#options.traffic.delivered(waitList.groupId, waitList.topicId, messages)
      if (messages.length === 0) memory?.release()
      if (messages.length > 0 || this.#isPollEnded(waiting)) this.#end(waitList, waiting, messages)
      else this.#pump(waitList)
    } catch (error) {
      reservation?.end(0)
      this.release(claimed.map((message) => ({ groupId: waitList.groupId, ...message })))
      this.#failStep(waitList, waiting, error)
    }
  }

  /** Ends claims without a delivery. If that fails, the messages are claimed and dropped again. */
  async #drop(reason: DropReason, receipts: readonly Receipt[]): Promise<void> {
    const { log, traffic } = this.#options
    if (reason === 'expired') {
      // A full disk refuses this command, but accepts an acknowledgement.
      await log.propose(encodeCommand({ type: 'expire', receipts })).catch((error: unknown) => {
        rethrowInvariant(error)
        return log.propose(encodeCommand({ type: 'ack', request: randomBytes(16), receipts }))
      })
    } else if (reason === 'filtered') await log.propose(encodeCommand({ type: 'expire', receipts, reason }))
    else await dropUnreadableClaims(log, receipts)
    traffic.dropped(reason, receipts.length)
  }

  /** Releases deliveries that were never sent to a client. */
  release(
    deliveries: readonly {
      readonly groupId: GroupId
      readonly queue: QueueNumber
      readonly offset: QueueOffset
      readonly attempt: number
    }[],
  ): void {
    if (deliveries.length === 0) return
    // After a failure the client's member retries or releases by request key, or the claims expire.
    this.#options.log.propose(encodeCommand({ type: 'release', deliveries })).catch(rethrowInvariant)
  }

  #end(waitList: WaitList, waiting: Waiting, messages: readonly ReceivedMessage[]): void {
    this.#leave(waitList, waiting).resolve(messages)
  }

  #fail(waitList: WaitList, waiting: Waiting, error: unknown): void {
    this.#leave(waitList, waiting).reject(error)
  }

  /** Fails a receive whose claim, repeat or delivery threw, possibly after that step had finished. */
  #failStep(waitList: WaitList, waiting: Waiting, error: unknown): void {
    if (waiting.state === 'ended') return
    if (waiting.state !== 'idle')
      waiting.state = RECEIVER.finishStep[waiting.state] ?? illegal('finishStep', waiting.state)
    this.#fail(waitList, waiting, error)
  }

  #failWaitList(waitList: WaitList, error: unknown): void {
    for (const waiting of waitList.waiting) if (waiting.state === 'idle') this.#fail(waitList, waiting, error)
  }

  #leave(waitList: WaitList, waiting: Waiting): Caller {
    waiting.state = RECEIVER.end[waiting.state] ?? illegal('end', waiting.state)
    const caller = waiting.caller ?? broken('a receive has its caller until it ends')
    waiting.caller = undefined
    waiting.cancelTimer()
    waiting.request.signal.removeEventListener('abort', waiting.giveUp)
    this.#waitLists.remove(waitList, waiting)
    if (waitList.asker !== undefined && waitList.waiting.size === 0)
      this.#options.limits.leave(waitList.groupId, waitList.asker)
    return caller
  }
}

/** Whether the reply is that of an earlier attempt with the same key, still in flight when this one was planned. */
function isOfEarlierAttempt(
  [first]: readonly ClaimedMessage[],
  chosen: readonly Chosen[],
  early: readonly ClaimPart[] | undefined,
): boolean {
  if (first === undefined) return false
  if (early === undefined) return pointerOf(chosen, first) === undefined
  return !early.some(({ queue, offsets }) => queue === first.queue && offsets.includes(first.offset))
}

/** Whether the round is one reply that has room for more messages. */
function isSmallRound([first, second]: readonly Planned[]): boolean {
  if (first === undefined || second !== undefined) return false
  return isSmallReply(first.plan.chosen, first.waiting.request.messagesMax)
}

function clientKey({ request }: Waiting): string {
  return `client ${request.clientId}`
}

function hasIdle({ waiting }: WaitList): boolean {
  for (const { state } of waiting) if (state === 'idle') return true
  return false
}

function pointerOf(chosen: readonly Chosen[], message: ClaimedMessage): Pointer | undefined {
  return chosen.find((one) => one.queue === message.queue && one.offset === message.offset)?.pointer
}
