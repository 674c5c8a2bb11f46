/** Waiting receivers, in one `WaitList` per group and topic. One exists while it has receivers or pending claims. */
import { assert, broken } from '../../../base/assert.ts'
import type { Clock } from '../../../base/ports.ts'
import type { Scheduler } from '../../../base/scheduler.ts'
import type { Asker } from '../../delivery/delivery-limits.ts'
import type { RunningFilters } from '../../filter/running-filters.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../leader-port.ts'
import { LiteLongPolls } from '../../lite/lite-long-poll.ts'
import type { GroupId, TopicId } from '../../machine/commands.ts'
import { BusyQueues } from './busy-queues.ts'
import { EmptyRounds } from './empty-rounds.ts'
import { FilterBudget } from './filter-budget.ts'
import { type PlanReader, PlanReads } from './plan-reads.ts'
import type { Receiver } from './receive-round.ts'
import type { ReceiverState } from './receiver-states.ts'

/** Closed wait lists whose rotation is remembered. */
const ROTATIONS_MAX = 10_000

/** Settles the promise of a call. */
export interface Caller {
  readonly resolve: (messages: readonly ReceivedMessage[]) => void
  readonly reject: (error: unknown) => void
}

/** One waiting call. */
export interface Waiting {
  readonly request: ReceiveRequest
  /** A push consumer's limit is set again before each plan. */
  receiver: Receiver
  /**
   * Cleared when the call ends. A former element of a busy `Set` survives until the next full collection
   * (`base/memory/number-map.ts`), and would retain all messages of its reply through this field.
   */
  caller: Caller | undefined
  /** The key of its claims (`claim-keys.ts`). */
  key: Uint8Array
  state: ReceiverState
  cancelTimer: () => void
  /** The listener on the request's signal. */
  readonly giveUp: () => void
}

/** The receivers of one group and topic. */
export interface WaitList {
  readonly groupId: GroupId
  readonly topicId: TopicId
  /** Only `LongPolls` changes it. Rule: none of them has ended. */
  readonly waiting: Set<Waiting>
  /** If each client has its own lite topics: the same receivers, indexed by client. */
  readonly lite: LiteLongPolls<Waiting> | undefined
  /** The filters of the group's running consumers; `undefined` where each receiver filters for itself. */
  filters: RunningFilters | undefined
  /** Selects the queue at which the next plan starts. */
  rotation: number
  /** Set once the group has had a delivery limit. */
  asker: Asker | undefined
  readonly budget: FilterBudget
  readonly emptyRounds: EmptyRounds
  readonly reads: PlanReads
  readonly busy: BusyQueues
}

export interface LongPollsOptions {
  readonly clock: Pick<Clock, 'timer'>
  readonly reader: PlanReader
  readonly scheduler: Scheduler
}

export class LongPolls {
  readonly #options: LongPollsOptions
  /** By topic first, because an arrival concerns few wait lists. Rule: no inner map is empty. */
  readonly #byTopic = new Map<TopicId, Map<GroupId, WaitList>>()
  /** The rotations of closed wait lists, so that a reopened wait list resumes at the same queue. */
  readonly #rotations = new Map<string, number>()
  #size = 0
  #waitingCount = 0

  constructor(options: LongPollsOptions) {
    this.#options = options
  }

  /** The number of wait lists. */
  get size(): number {
    return this.#size
  }

  /** The number of receivers in all wait lists. */
  get waitingCount(): number {
    return this.#waitingCount
  }

  *all(): Iterable<WaitList> {
    for (const ofTopic of this.#byTopic.values()) yield* ofTopic.values()
  }

  of(topicId: TopicId): Iterable<WaitList> {
    return this.#byTopic.get(topicId)?.values() ?? []
  }

  find(groupId: GroupId, topicId: TopicId): WaitList | undefined {
    return this.#byTopic.get(topicId)?.get(groupId)
  }

  /** The caller must `add` a receiver before it yields. */
  open(groupId: GroupId, topicId: TopicId, isLite = false): WaitList {
    const known = this.find(groupId, topicId)
    if (known !== undefined) return known
    const { clock, reader, scheduler } = this.#options
    const waitList: WaitList = {
      groupId,
      topicId,
      waiting: new Set(),
      lite: isLite ? new LiteLongPolls() : undefined,
      filters: undefined,
      rotation: this.#rotations.get(keyOf(groupId, topicId)) ?? 0,
      asker: undefined,
      budget: new FilterBudget(scheduler),
      emptyRounds: new EmptyRounds(clock),
      reads: new PlanReads(reader),
      busy: new BusyQueues(),
    }
    const ofTopic = this.#byTopic.get(topicId) ?? new Map<GroupId, WaitList>()
    this.#byTopic.set(topicId, ofTopic.set(groupId, waitList))
    this.#size++
    return waitList
  }

  add(waitList: WaitList, waiting: Waiting): void {
    assert(this.find(waitList.groupId, waitList.topicId) === waitList, 'a receive joins an open wait list')
    assert(!waitList.waiting.has(waiting), 'a receive joins its wait list once')
    waitList.waiting.add(waiting)
    waitList.lite?.add(waiting)
    waitList.budget.add(waiting.request)
    this.#waitingCount++
  }

  remove(waitList: WaitList, waiting: Waiting): void {
    assert(waitList.waiting.delete(waiting), 'a receive is in its wait list until it ends')
    waitList.lite?.remove(waiting)
    this.#waitingCount--
    assert(this.#waitingCount >= waitList.waiting.size, 'every waiting receive is counted')
    this.closeIfEmpty(waitList)
  }

  /** Removes an unused wait list. Call it whenever a round of claims ends. */
  closeIfEmpty(waitList: WaitList): void {
    if (waitList.waiting.size > 0 || waitList.busy.queues.size > 0) return
    const { groupId, topicId } = waitList
    const ofTopic = this.#byTopic.get(topicId)
    if (ofTopic?.get(groupId) !== waitList) broken('a wait list is open while it has receivers or claims')
    ofTopic.delete(groupId)
    if (ofTopic.size === 0) this.#byTopic.delete(topicId)
    this.#size--
    if (this.#size === 0) assert(this.#waitingCount === 0, 'every counted receive is in a wait list')
    if (this.#rotations.size >= ROTATIONS_MAX) this.#rotations.clear()
    this.#rotations.set(keyOf(groupId, topicId), waitList.rotation)
  }
}

function keyOf(groupId: GroupId, topicId: TopicId): string {
  return `${groupId}:${topicId}`
}
