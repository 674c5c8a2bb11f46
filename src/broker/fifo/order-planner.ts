/**
 * Chooses messages for the waiting receivers of a FIFO group before their claims are proposed. New messages of all
 * queues are scanned in log order, so a message group keeps its order even if it spans two queues after the queue count
 * grew. A message that must wait for an earlier one is parked.
 */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import { LANES_PER_GROUP_TOPIC_MAX, PARKED_PER_GROUP_TOPIC_MAX } from '../../base/limits.ts'
import { type Chosen, Draft, type ClaimRequest } from '../consume/claim-planner.ts'
import { FilterReads, type FilterReadsOptions, type Missing } from '../filter/filter-reads.ts'
import type { ClaimInOrder, NextMessage, Pointer, QueueEntry, QueueNumber } from '../machine/commands.ts'
import { laneKeyOf } from '../machine/index.ts'
import type { GroupView, LaneView, TopicView } from '../machine/view.ts'

/** New messages that one plan scans. */
const SCAN_MAX = 2048

/** Lookups that use only memory. */
interface PointerReader {
  cachedPointer(queue: QueueNumber, offset: QueueOffset): Pointer | undefined
  cachedEntry(queue: QueueNumber, offset: QueueOffset): QueueEntry | undefined
}

/** The state of a queue after the earlier plans of this round. */
interface Tentative {
  readonly queue: QueueNumber
  readonly end: QueueOffset
  /** The cursor before this round. */
  readonly begin: QueueOffset
  cursor: QueueOffset
  inFlight: number
  /** The page's entry at the cursor, whose position gives the order even after a move; `undefined` before the lookup. */
  head: QueueEntry | undefined
}

/** The plan for one receiver. */
export interface OrderPlan {
  readonly lanes: ClaimInOrder['lanes']
  readonly cursors: ClaimInOrder['cursors']
  readonly messages: readonly NextMessage[]
  readonly chosen: readonly Chosen[]
  /** Data that must be read from disk before planning can continue. */
  readonly missing: readonly Missing[]
}

export interface OrderPlannerOptions extends FilterReadsOptions {
  readonly group: GroupView
  readonly topic: TopicView
  readonly now: Millis
  readonly reader: PointerReader
  /** For tests: override the system limits. */
  readonly lanesMax?: number
  readonly parkedMax?: number
}

/** Plans for one group and topic, at one moment. */
export class OrderPlanner {
  readonly #options: OrderPlannerOptions
  readonly #queues: Tentative[]
  /** The lanes used in this round, each with the only receiver that may get more of its messages, if any. */
  readonly #owners = new Map<number, Draft | null>()
  readonly #reads: FilterReads
  readonly #inFlightMax: number
  #parkedRoom: number
  #lanesRoom: number

  constructor(options: OrderPlannerOptions) {
    const { view, group, topic, reader } = options
    this.#options = options
    this.#reads = new FilterReads(options, (queue, offset) => reader.cachedEntry(queue, offset))
    this.#queues = topic.queues.flatMap((queue) => {
      const consumer = view.consumer(group.id, queue)
      const end = view.queue(queue)?.nextOffset
      if (consumer === undefined || end === undefined) return []
      const { cursor, inFlight } = consumer
      return [{ queue, end, begin: cursor, cursor, inFlight, head: undefined }]
    })
    const { parked, lanes } = view.orderLoad(group.id, topic.id)
    const { lanesMax = LANES_PER_GROUP_TOPIC_MAX, parkedMax = PARKED_PER_GROUP_TOPIC_MAX } = options
    this.#parkedRoom = Math.min(parkedMax - parked, view.parkedRoom(group.id))
    this.#inFlightMax = view.inFlightMax(group.id)
    this.#lanesRoom = lanesMax - lanes
  }

  /** Plans for one receiver. New messages and waiting lanes alternate in coming first, so that neither starves. */
  plan(request: ClaimRequest, rotation: number): OrderPlan {
    const draft = new Draft(request.messagesMax)
    const starts = this.#queues.map(({ cursor }) => cursor)
    const lanes: ClaimInOrder['lanes'][number][] = []
    const messages: NextMessage[] = []
    if (rotation % 2 === 0) this.#planLanes(draft, lanes)
    this.#planNew(draft, messages, request)
    if (rotation % 2 === 1) this.#planLanes(draft, lanes)
    return { lanes, cursors: this.#moved(starts), messages, chosen: draft.chosen, missing: draft.missing }
  }

  /**
   * The cursor moves of a plan. It also lists the cursors that earlier plans of this round moved: if one of those plans
   * is rejected, this one must be too, or later messages of a message group could overtake earlier ones in another
   * queue.
   */
  #moved(starts: readonly QueueOffset[]): ClaimInOrder['cursors'] {
    if (this.#queues.every(({ cursor }, at) => cursor === starts[at])) return []
    return this.#queues.flatMap(({ queue, begin, cursor: end }, at) => {
      return begin === end ? [] : [{ queue, start: starts[at] ?? end, end }]
    })
  }

  #planLanes(draft: Draft, into: ClaimInOrder['lanes'][number][]): void {
    const { view, group, topic, now } = this.#options
    if (draft.full) return
    for (const lane of view.readyLanes(group.id, topic.id, now, draft.room + this.#owners.size)) {
      if (draft.full) break
      if (!this.#owners.has(lane.key)) this.#planLane(draft, lane, into)
    }
  }

  #planLane(draft: Draft, lane: LaneView, into: ClaimInOrder['lanes'][number][]): void {
    const messages: { readonly queue: QueueNumber; readonly offset: QueueOffset }[] = []
    for (const { queue, offset } of lane.next(draft.room)) {
      const tentative = this.#queues.find((one) => one.queue === queue)
      const isParked = messages.length >= lane.opened
      if (tentative === undefined) break
      if (isParked && tentative.inFlight >= this.#inFlightMax) break
      const pointer = this.#options.reader.cachedPointer(queue, offset)
      if (pointer === undefined) {
        draft.missing.push({ queue, offset, pointer })
        break
      }
      if (!draft.choose(queue, offset, pointer)) break
      if (isParked) tentative.inFlight++
      messages.push({ queue, offset })
    }
    if (messages.length === 0) return
    into.push({ key: lane.key, messages })
    this.#owners.set(lane.key, messages.length === lane.size ? draft : null)
  }

  /** Messages from the cursors on, in the order of the log. */
  #planNew(draft: Draft, into: NextMessage[], request: ClaimRequest): void {
    for (let scanned = 0; scanned < SCAN_MAX && !draft.full; scanned++) {
      if (!this.#findHeads(draft)) return
      const next = this.#earliest()
      if (next?.head === undefined) return
      const { queue, cursor, head } = next
      const matches = this.#reads.matches(request.filter, queue, cursor, head, draft.missing)
      if (matches === undefined || (matches && !this.#take(draft, into, next, head))) return
      next.cursor = (next.cursor + 1) as QueueOffset
      next.head = undefined
    }
  }

  /** Looks up the entry at each cursor. False if one must first be read from disk. */
  #findHeads(draft: Draft): boolean {
    let found = true
    for (const tentative of this.#queues) {
      if (tentative.head !== undefined || tentative.cursor >= tentative.end) continue
      tentative.head = this.#options.reader.cachedEntry(tentative.queue, tentative.cursor)
      if (tentative.head !== undefined) continue
      draft.missing.push({ queue: tentative.queue, offset: tentative.cursor, pointer: undefined })
      found = false
    }
    return found
  }

  #earliest(): Tentative | undefined {
    let earliest: Tentative | undefined
    for (const tentative of this.#queues) {
      const { head } = tentative
      if (head === undefined) continue
      if (earliest?.head === undefined || head.position < earliest.head.position) earliest = tentative
    }
    return earliest
  }

  /** Delivers or parks a message. False if a limit prevents it. */
  #take(draft: Draft, into: NextMessage[], from: Tentative, head: QueueEntry): boolean {
    const { queue, cursor: offset } = from
    const { orderHash } = head
    const key = laneKeyOf(orderHash, queue)
    const owner = this.#ownerOf(key)
    const handedOut = owner === undefined || owner === draft
    if (handedOut) {
      if (from.inFlight >= this.#inFlightMax) return false
      if (owner === undefined && this.#lanesRoom <= 0) return false
      if (!draft.choose(queue, offset, head)) return false
      from.inFlight++
      if (owner === undefined) this.#lanesRoom--
    } else if (--this.#parkedRoom < 0) {
      return false
    }
    this.#owners.set(key, handedOut ? draft : null)
    into.push({ queue, offset, orderHash, handedOut })
    return true
  }

  /** `undefined`: the lane is free. `null`: no receiver may get its messages now. */
  #ownerOf(key: number): Draft | null | undefined {
    const owner = this.#owners.get(key)
    if (owner !== undefined) return owner
    const { view, group, topic } = this.#options
    return view.lane(group.id, topic.id, key) === undefined ? undefined : null
  }
}
