/**
 * Chooses messages of lite topics for waiting receivers before their claims are proposed. A receiver gets only the lite
 * topics that its client subscribes to, each in order: a lite topic delivers nothing more while one of its messages is
 * in flight. The least recently served lite topic comes first. The receivers of a wildcard group share all lite topics.
 */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import { type ClaimRequest, OrderDraft } from '../delivery/draft.ts'
import { Scanner, type ScannerOptions, type PointerLookup } from '../delivery/scanner.ts'
import type { ClientHash, GroupId, QueueNumber, QueuePlace } from '../machine/commands.ts'
import { laneKeyOf } from '../machine/index.ts'
import type { GroupView, LaneView, TopicView } from '../machine/view.ts'

/** Pairs of group and lite topic whose last turn is remembered. */
const TURNS_MAX = 1 << 16

/** The lite topics that one plan of a wildcard group visits, and the redeliveries of one round. The next round continues. */
export const WILDCARD_VISITS_MAX = 256

/** Below 2^53. Groups whose ids are 2^21 apart share their turns, which affects only fairness. */
function turnKey(groupId: GroupId, queue: QueueNumber): number {
  return (groupId % 2 ** 21) * 2 ** 32 + queue
}

/** The turn in which each group was last served from each lite topic. */
export class LiteRotation {
  readonly #turns = new Map<number, number>()
  #turn = 0

  taken(groupId: GroupId, queue: QueueNumber): void {
    if (this.#turns.size >= TURNS_MAX) this.#turns.clear()
    this.#turns.set(turnKey(groupId, queue), ++this.#turn)
  }

  /** Alternates for each wildcard group, starting with true. No lite topic has the queue number 0. */
  isRedeliveryNext(groupId: GroupId): boolean {
    if (this.#turns.delete(turnKey(groupId, 0))) return false
    this.taken(groupId, 0)
    return true
  }

  /** Sorts the least recently served first. */
  inOrder(groupId: GroupId, queues: readonly QueueNumber[]): readonly QueueNumber[] {
    if (queues.length < 2) return queues
    const turnOf = (queue: QueueNumber): number => this.#turns.get(turnKey(groupId, queue)) ?? 0
    return queues.toSorted((one, other) => turnOf(one) - turnOf(other))
  }
}

export interface LitePlannerOptions extends ScannerOptions {
  readonly group: GroupView
  /** The parent, of type LITE. */
  readonly topic: TopicView
  readonly now: Millis
  readonly pointer: PointerLookup
  /** Queues with claims in progress, whose state is unknown. */
  readonly busy: ReadonlySet<QueueNumber>
  readonly liteRotation: LiteRotation
}

/** The plan for one receiver, with the queues of the lite topics that it uses. */
class LiteDraft extends OrderDraft {
  readonly queues: QueueNumber[] = []
}

/** Plans for one group and topic, at one moment. */
export class LitePlanner {
  readonly #options: LitePlannerOptions
  readonly #scanner: Scanner
  /** Lite topics that earlier plans of this round have used. */
  readonly #taken = new Set<QueueNumber>()
  /** For a wildcard group: the lite topics that no plan of this round has visited. */
  #shared: Iterator<QueueNumber> | undefined

  constructor(options: LitePlannerOptions) {
    this.#options = options
    this.#scanner = new Scanner(options, options.pointer)
  }

  plan(request: ClaimRequest, client: ClientHash): LiteDraft {
    const draft = new LiteDraft(request)
    if (this.#options.group.isWildcard) this.#planShared(draft)
    else this.#planSubscribed(draft, client)
    return draft
  }

  #planSubscribed(draft: LiteDraft, client: ClientHash): void {
    const { group, liteRotation } = this.#options
    for (const queue of liteRotation.inOrder(group.id, this.#subscribedWork(client))) {
      if (draft.full) break
      if (!this.#planQueue(draft, queue)) continue
      this.#taken.add(queue)
      liteRotation.taken(group.id, queue)
    }
  }

  #planShared(draft: LiteDraft): void {
    this.#shared ??= this.#sharedWork()
    // Each disk read may fill a place in the reply, so further reads would be wasted.
    for (
      let left = WILDCARD_VISITS_MAX;
      left > 0 && !draft.full && draft.missing.length < draft.room;
      left--
    ) {
      const next = this.#shared.next()
      if (next.done === true) return
      this.#planQueue(draft, next.value)
    }
  }

  /** False if the lite topic adds nothing to the plan. */
  #planQueue(draft: LiteDraft, queue: QueueNumber): boolean {
    const { view, group, topic, now } = this.#options
    const { lanes, cursors, queues } = draft
    const lane = view.lane(group.id, topic.id, laneKeyOf(0, queue))
    const before = lanes.length + cursors.length
    if (lane === undefined) this.#planNew(draft, queue)
    else if (lane.isReady(now)) this.#planLane(draft, lane)
    if (lanes.length + cursors.length === before) return false
    queues.push(queue)
    return true
  }

  /**
   * The lite topics that a wildcard group can deliver now, longest waiting first. Those with redeliveries alternate with those
   * with new messages, so that neither kind starves.
   */
  *#sharedWork(): Generator<QueueNumber> {
    const { view, group, topic, now, busy, liteRotation } = this.#options
    const lanes = view.readyLanes(group.id, topic.id, now, busy.size + WILDCARD_VISITS_MAX)
    const again = lanes.flatMap((lane) => lane.next(1).map(({ queue }) => queue)).values()
    const fresh = view.liteWork(group.id, topic.id).values()
    for (;;) {
      const [first, second] =
        lanes.length > 0 && liteRotation.isRedeliveryNext(group.id) ? [again, fresh] : [fresh, again]
      const queue = nextIdle(first, busy) ?? nextIdle(second, busy)
      if (queue === undefined) return
      yield queue
    }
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
  #planLane(draft: OrderDraft, lane: LaneView): void {
    const messages: QueuePlace[] = []
    for (const { queue, offset } of lane.next(draft.room)) {
      if (!draft.choose(queue, offset, this.#options.pointer(queue, offset))) break
      messages.push({ queue, offset })
    }
    if (messages.length > 0) draft.lanes.push({ key: lane.key, messages })
  }

  /** Plans messages from the cursor on. */
  #planNew(draft: OrderDraft, queue: QueueNumber): void {
    const start = this.#options.view.consumer(this.#options.group.id, queue)?.cursor
    if (start === undefined) return
    const offsets: QueueOffset[] = []
    const end = this.#scanner.scan(draft, queue, start, draft.room, offsets)
    for (const offset of offsets) draft.messages.push({ queue, offset, orderHash: 0, handedOut: true })
    if (end > start) draft.cursors.push({ queue, start, end })
  }
}

function nextIdle(queues: Iterator<QueueNumber>, busy: ReadonlySet<QueueNumber>): QueueNumber | undefined {
  for (let next = queues.next(); next.done !== true; next = queues.next())
    if (!busy.has(next.value)) return next.value
  return undefined
}
