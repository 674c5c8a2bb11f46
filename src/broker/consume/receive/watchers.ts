/**
 * Callers on the leader that wait until a receive would find work, without claiming anything. A receive that spans broker
 * groups watches all of them and then claims at one, so no other group hides a message or counts an attempt.
 *
 * An answer is a hint: another receiver can win the message. Watchers are planned like receivers, so one message wakes one
 * watcher. If that one does not claim, the next one is woken shortly afterwards.
 */
import { assert, broken } from '../../../base/assert.ts'
import { BrokerError, notLeader } from '../../../base/errors.ts'
import { RECEIVERS_PARKED_MAX } from '../../../base/limits.ts'
import type { BrokerContext } from '../../context.ts'
import { deliveryRefusal } from '../../catalog/topic-rules.ts'
import type { GroupProtocols } from '../../classic/group-protocols.ts'
import { type Asker, type DeliveryLimits, isLimited } from '../../delivery/delivery-limits.ts'
import type { MessageLookup } from '../../delivery/scanner.ts'
import type { ReceiveRequest } from '../../leader-port.ts'
import { hasLiteSubscribers, LiteLongPolls } from '../../lite/lite-long-poll.ts'
import { LiteRotation } from '../../lite/lite-planner.ts'
import type { ClientHash, GroupId, QueueNumber, TopicId } from '../../machine/commands.ts'
import type { ReplicatedLog } from '../../replicated-log.ts'
import { claimKeyOf } from './claim-keys.ts'
import { FilterBudget, filterOwnerOf } from './filter-budget.ts'
import { type Receiver, receiverOf, roundPlanner } from './receive-round.ts'
import { sourceOfRetryTopic } from './retry-source.ts'
import type { Matcher } from '../../filter/matcher.ts'
import type { GroupFilters } from '../../filter/group-filters.ts'
import type { RunningFilters } from '../../filter/running-filters.ts'
import type { GroupView, TopicView } from '../../machine/view.ts'

/** How long a woken watcher has for its claim before the same work wakes another one. */
const CLAIM_GRACE_MS = 50
/** Claims in progress are ignored: on a loaded topic every queue has one most of the time. */
const NO_QUEUES: ReadonlySet<QueueNumber> = new Set()

/**
 * `held`: an earlier receive with this request key holds messages here. `ready`: a receive has something to do, which can
 * also be its first contact or a refusal. `idle`: nothing came until the polling time.
 */
export type Readiness = 'idle' | 'ready' | 'held'

export interface WatchersOptions extends Pick<BrokerContext, 'view' | 'reader' | 'clock' | 'now'> {
  readonly log: Pick<ReplicatedLog, 'leading'>
  readonly matcher: Matcher
  readonly protocols: Pick<GroupProtocols, 'receiveStarted' | 'receiveEnded'>
  readonly filters: Pick<GroupFilters, 'enterReceive' | 'leave'>
  readonly limits: DeliveryLimits
}

interface Watcher {
  /** `undefined` for a sessionless receive. */
  readonly clientId: string | undefined
  readonly receiver: Receiver
  end(result: Readiness | BrokerError): void
}

/** The watchers of one consumer group and topic. Rule: a list is open exactly while it has a watcher. */
interface WatchList {
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly watchers: Set<Watcher>
  readonly lite: LiteLongPolls<Watcher> | undefined
  /** As in `WaitList`. */
  filters: RunningFilters | undefined
  asker: Asker | undefined
  readonly budget: FilterBudget
  cancelRecheck: (() => void) | undefined
}

/** Owned by `Receivers`, which passes on every event that can make a message available. */
export class Watchers {
  readonly #options: WatchersOptions
  readonly #lists = new Map<TopicId, Map<GroupId, WatchList>>()
  #count = 0

  constructor(options: WatchersOptions) {
    this.#options = options
  }

  /** The number of waiting calls. */
  get count(): number {
    return this.#count
  }

  /** The waiting clients of a consumer group. */
  clientsOf(groupId: GroupId): string[] {
    const lists = [...this.#all()].filter((list) => list.groupId === groupId)
    return lists.flatMap(({ watchers }) => [...watchers].flatMap(({ clientId }) => clientId ?? []))
  }

  isWaiting(groupId: GroupId, topicId: TopicId): boolean {
    return (this.#lists.get(topicId)?.get(groupId)?.watchers.size ?? 0) > 0
  }

  /** Writes to the log only if it brings a new filter. Throws BUSY, NOT_LEADER and LIMIT_REACHED. */
  async watch(request: ReceiveRequest): Promise<Readiness> {
    const { view, log, matcher, filters } = this.#options
    const owner = filterOwnerOf(request)
    if (owner !== undefined && matcher.scheduler.mustWait(owner)) await matcher.scheduler.wait(owner)
    if (!log.leading) throw notLeader()
    if (this.#count >= RECEIVERS_PARKED_MAX) throw new BrokerError('BUSY', 'too many receivers are waiting')
    const [group, topic] = [view.group(request.group), view.topic(request.topic)]
    if (group === undefined || topic === undefined || !group.topics.includes(topic.id)) return 'ready'
    // Only a receive takes the group over from classic consumers, and with it their pending retries.
    if (group.classic?.isClassic === true) return 'ready'
    if (view.claimsOfRequest(claimKeyOf(view, request.requestKey)).length > 0) return 'held'
    if (request.signal.aborted) return 'idle'
    const call = filters.enterReceive(group, topic, request)
    if (call === undefined) return this.#wait(group, topic, request, undefined)
    try {
      if (call.settled !== undefined) await call.settled
      if (!log.leading) throw notLeader()
      return await this.#wait(group, topic, request, call.filters)
    } finally {
      filters.leave(call)
    }
  }

  #wait(
    group: GroupView,
    topic: TopicView,
    request: ReceiveRequest,
    filters: RunningFilters | undefined,
  ): Promise<Readiness> {
    const { clock, log, protocols } = this.#options
    assert(log.leading, 'a watcher starts to wait only on the leader')
    const list = this.#open(group.id, topic.id, hasLiteSubscribers(group, topic))
    list.filters = filters
    list.budget.add(request)
    return new Promise((resolve, reject) => {
      const giveUp = (): void => watcher.end('idle')
      const watcher: Watcher = {
        clientId: request.isSessionless === true ? undefined : request.clientId,
        receiver: receiverOf(request),
        end: (result) => {
          if (!this.#remove(list, watcher)) return
          protocols.receiveEnded(group.id)
          cancelTimer()
          request.signal.removeEventListener('abort', giveUp)
          if (result instanceof BrokerError) reject(result)
          else resolve(result)
        },
      }
      const leftMs = request.pollUntilMono - clock.mono()
      const cancelTimer = clock.timer(Math.max(0, leftMs), giveUp)
      request.signal.addEventListener('abort', giveUp, { once: true })
      list.watchers.add(watcher)
      list.lite?.add(watcher)
      protocols.receiveStarted(group.id)
      this.#count++
      this.#wake(list, watcher)
      if (leftMs <= 0 || request.signal.aborted) giveUp()
    })
  }

  /** Messages arrived in these topics, or may have become visible in them. */
  arrived(topicIds: ReadonlySet<TopicId>): void {
    if (this.#count === 0) return
    const { view } = this.#options
    for (const id of topicIds) {
      for (const list of this.#lists.get(id)?.values() ?? []) this.#check(list)
      const source = sourceOfRetryTopic(view, id)
      const list = source && this.#lists.get(source.topicId)?.get(source.groupId)
      if (list === undefined) continue
      list.lite?.onRetryArrived()
      this.#check(list)
    }
  }

  /** The client's lite subscription changed. */
  subscribed(groupId: GroupId, topicId: TopicId, client: ClientHash): void {
    const list = this.#lists.get(topicId)?.get(groupId)
    list?.lite?.subscribed(client)
    if (list !== undefined) this.#check(list)
  }

  /** A claim may have removed the message at which the watchers of another filter had stopped. */
  claimed(groupId: GroupId, topicId: TopicId): void {
    const list = this.#lists.get(topicId)?.get(groupId)
    if (list !== undefined) this.#check(list)
  }

  /** A deadline has passed, or the catalog has changed. */
  checkAll(): void {
    for (const list of this.#all()) this.#check(list)
  }

  /** Fails every watcher, so that it asks the new leader. */
  leadershipLost(): void {
    for (const list of this.#all()) for (const watcher of list.watchers) watcher.end(notLeader())
    assert(this.#count === 0, 'no watcher outlasts the leadership')
  }

  #check(list: WatchList): void {
    list.budget.runPass(() => this.#wake(list))
  }

  /** Wakes as many watchers as there is work for; with `only`, at most that one. */
  #wake(list: WatchList, only?: Watcher): void {
    const { view, reader, matcher, clock, limits } = this.#options
    const [group, topic] = [view.groupById(list.groupId), view.topicById(list.topicId)]
    if (group === undefined || topic === undefined || deliveryRefusal(group, topic) !== undefined) {
      for (const watcher of list.watchers) watcher.end('ready')
      return
    }
    let room = Number.POSITIVE_INFINITY
    if (isLimited(group)) {
      let wanted = 0
      for (const { receiver } of list.watchers) wanted += receiver.messagesMax
      list.asker ??= { key: topicKey(topic.id), wake: () => this.#check(list) }
      room = limits.roomFor(group, list.asker, wanted)
      if (room === 0) return
    }
    const stored: MessageLookup = (pointer) => reader.cachedNoCopy(pointer)
    // These plans are discarded, so they must not use up the turns of lite topics.
    const liteRotation = new LiteRotation()
    const now = this.#options.now()
    const filters = list.filters?.areSeveral === true ? list.filters : undefined
    const round = { view, group, topic, now, busy: NO_QUEUES, reader, matcher, stored, liteRotation, filters }
    const planFor = roundPlanner(round)
    let isWoken = false
    for (const watcher of only ? [only] : (list.lite?.due(round, list.watchers) ?? list.watchers)) {
      if (room <= 0) {
        list.lite?.recheck(watcher)
        continue
      }
      const { queues, missing } = planFor(watcher.receiver, 0)
      if (queues.length + missing.length > 0) {
        watcher.end('ready')
        isWoken = true
        room -= watcher.receiver.messagesMax
      } else if (list.lite === undefined && filters === undefined) break
    }
    if (isWoken && isLimited(group)) limits.expect(group, topicKey(topic.id), CLAIM_GRACE_MS)
    if (!isWoken || list.watchers.size === 0) return
    list.cancelRecheck ??= clock.timer(CLAIM_GRACE_MS, () => {
      list.cancelRecheck = undefined
      this.#check(list)
    })
  }

  #open(groupId: GroupId, topicId: TopicId, isLite: boolean): WatchList {
    const ofTopic = this.#lists.get(topicId) ?? new Map<GroupId, WatchList>()
    this.#lists.set(topicId, ofTopic)
    const list = ofTopic.get(groupId) ?? {
      groupId,
      topicId,
      watchers: new Set<Watcher>(),
      lite: isLite ? new LiteLongPolls<Watcher>() : undefined,
      filters: undefined,
      asker: undefined,
      budget: new FilterBudget(this.#options.matcher.scheduler),
      cancelRecheck: undefined,
    }
    ofTopic.set(groupId, list)
    return list
  }

  /** False if the watcher has ended before. */
  #remove(list: WatchList, watcher: Watcher): boolean {
    if (!list.watchers.delete(watcher)) return false
    list.lite?.remove(watcher)
    this.#count--
    assert(this.#count >= list.watchers.size, 'every watcher is counted')
    if (list.watchers.size > 0) return true
    list.cancelRecheck?.()
    if (list.asker !== undefined) this.#options.limits.leave(list.groupId, list.asker)
    const ofTopic = this.#lists.get(list.topicId)
    if (ofTopic?.get(list.groupId) !== list) broken('a watch list is open while it has a watcher')
    ofTopic.delete(list.groupId)
    if (ofTopic.size === 0) this.#lists.delete(list.topicId)
    assert((this.#count === 0) === (this.#lists.size === 0), 'watch lists exist exactly while watchers wait')
    return true
  }

  *#all(): Iterable<WatchList> {
    for (const ofTopic of this.#lists.values()) yield* ofTopic.values()
  }
}

/** The key under which the watchers and the receivers of a topic share one turn in `DeliveryLimits`. */
export function topicKey(topicId: TopicId): string {
  return `topic ${topicId}`
}
