/**
 * Chooses messages of lite topics for waiting receivers before their claims are proposed. A receiver gets only the lite
 * topics that its client subscribes to, each in order: a lite topic delivers nothing more while one of its messages is
 * in flight. The least recently served lite topic comes first.
 */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import { Draft, type ClaimRequest } from '../consume/claim-planner.ts'
import { FilterReads, type FilterReadsOptions, type PointerLookup } from '../filter/filter-reads.ts'
import type { ClaimInOrder, ClientHash, GroupId, NextMessage, QueueNumber } from '../machine/commands.ts'
import { laneKeyOf } from '../machine/index.ts'
import type { GroupView, LaneView, TopicView } from '../machine/view.ts'
import type { OrderPlan } from '../fifo/order-planner.ts'

/** New messages that one plan scans per lite topic. */
const SCAN_MAX = 2048

/** Pairs of group and lite topic whose last turn is remembered. */
const TURNS_MAX = 1 << 16

/** Below 2^53. Groups whose ids are 2^21 apart share their turns, which affects only fairness. */
function turnKey(groupId: GroupId, queue: QueueNumber): number {
  return (groupId % 2 ** 21) * 2 ** 32 + queue
}

/** The turn in which each group was last served from each lite topic. */
export class LiteTurns {
  readonly #turns = new Map<number, number>()
  #turn = 0

  taken(groupId: GroupId, queue: QueueNumber): void {
    if (this.#turns.size >= TURNS_MAX) this.#turns.clear()
    this.#turns.set(turnKey(groupId, queue), ++this.#turn)
  }

  /** Sorts the least recently served first. */
  inOrder(groupId: GroupId, queues: readonly QueueNumber[]): readonly QueueNumber[] {
    if (queues.length < 2) return queues
    const turnOf = (queue: QueueNumber): number => this.#turns.get(turnKey(groupId, queue)) ?? 0
    return queues.toSorted((one, other) => turnOf(one) - turnOf(other))
  }
}

export interface LitePlannerOptions extends FilterReadsOptions {
  readonly group: GroupView
  /** The parent, of type LITE. */
  readonly topic: TopicView
  readonly now: Millis
  readonly pointer: PointerLookup
  /** Queues with claims in progress, whose state is unknown. */
  readonly busy: ReadonlySet<QueueNumber>
  readonly liteTurns: LiteTurns
}

/** The plan for one receiver, with the queues of the lite topics that it uses. */
export interface LitePlan extends OrderPlan {
  readonly queues: readonly QueueNumber[]
}

/** Plans for one group and topic, at one moment. */
export class LitePlanner {
  readonly #options: LitePlannerOptions
  readonly #reads: FilterReads
  /** Lite topics that earlier plans of this round have used. */
  readonly #taken = new Set<QueueNumber>()

  constructor(options: LitePlannerOptions) {
    this.#options = options
    this.#reads = new FilterReads(options, options.pointer)
  }

  plan(request: ClaimRequest, client: ClientHash): LitePlan {
    const draft = new Draft(request.messagesMax)
    const lanes: ClaimInOrder['lanes'][number][] = []
    const cursors: ClaimInOrder['cursors'][number][] = []
    const messages: NextMessage[] = []
    const queues: QueueNumber[] = []
    const { view, group, topic, now, liteTurns } = this.#options
    for (const queue of liteTurns.inOrder(group.id, this.#subscribedWork(client))) {
      if (draft.full) break
      const lane = view.lane(group.id, topic.id, laneKeyOf(0, queue))
      const before = lanes.length + cursors.length
      if (lane === undefined) this.#planNew(draft, queue, request, cursors, messages)
      else if (lane.isReady(now)) this.#planLane(draft, lane, lanes)
      if (lanes.length + cursors.length === before) continue
      queues.push(queue)
      this.#taken.add(queue)
      liteTurns.taken(group.id, queue)
    }
    return { lanes, cursors, messages, queues, chosen: draft.chosen, missing: draft.missing }
  }

  /** The client's lite topics that have messages to deliver, now or later. */
  #subscribedWork(client: ClientHash): readonly QueueNumber[] {
    const { view, group, topic, busy } = this.#options
    const work = view.liteWork(group.id, topic.id)
    if (work.size === 0) return []
    const subscribed = view.liteSubscription(group.id, client)?.queues
    if (subscribed === undefined) return []
    const [fewer, more] = work.size < subscribed.size ? [work, subscribed] : [subscribed, work]
    const found: QueueNumber[] = []
    for (const queue of fewer) {
      if (more.has(queue) && !busy.has(queue) && !this.#taken.has(queue)) found.push(queue)
    }
    return found
  }

  /** Plans redeliveries: messages that were delivered before and are visible again. */
  #planLane(draft: Draft, lane: LaneView, into: ClaimInOrder['lanes'][number][]): void {
    const messages: ClaimInOrder['lanes'][number]['messages'][number][] = []
    for (const { queue, offset } of lane.next(draft.room)) {
      const pointer = this.#options.pointer(queue, offset)
      if (pointer === undefined) {
        draft.missing.push({ queue, offset, pointer })
        break
      }
      if (!draft.choose(queue, offset, pointer)) break
      messages.push({ queue, offset })
    }
    if (messages.length > 0) into.push({ key: lane.key, messages })
  }

  /** Plans messages from the cursor on. Those that do not match the filter are skipped permanently. */
  #planNew(
    draft: Draft,
    queue: QueueNumber,
    request: ClaimRequest,
    cursors: ClaimInOrder['cursors'][number][],
    into: NextMessage[],
  ): void {
    const { view, group, pointer: pointerOf } = this.#options
    const start = view.consumer(group.id, queue)?.cursor
    if (start === undefined) return
    const scanEnd = Math.min(view.queue(queue)?.nextOffset ?? 0, start + SCAN_MAX)
    let end = start
    for (; end < scanEnd && !draft.full; end = (end + 1) as QueueOffset) {
      const pointer = pointerOf(queue, end)
      if (pointer === undefined) {
        draft.missing.push({ queue, offset: end, pointer })
        break
      }
      const matches = this.#reads.matches(request.filter, queue, end, pointer, draft.missing)
      if (matches === undefined || (matches && !draft.choose(queue, end, pointer))) break
      if (matches) into.push({ queue, offset: end, orderHash: 0, handedOut: true })
    }
    if (end > start) cursors.push({ queue, start, end })
  }
}
