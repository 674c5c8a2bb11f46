/**
 * Chooses redriven dead letters of lite topics for waiting receivers. Each goes only to a client that subscribes to its
 * lite topic. They share one queue, so a message for another client is parked, in one lane per lite topic, until a
 * subscriber receives.
 */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import { utf8 } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import {
  IN_FLIGHT_PER_GROUP_QUEUE_MAX,
  LANES_PER_GROUP_TOPIC_MAX,
  PARKED_PER_GROUP_TOPIC_MAX,
} from '../../base/limits.ts'
import { Draft, type ClaimRequest } from '../consume/claim-planner.ts'
import {
  FilterReads,
  type FilterReadsOptions,
  type Missing,
  type PointerLookup,
} from '../filter/filter-reads.ts'
import type { ClaimInOrder, ClientHash, NextMessage, QueueNumber, QueuePlace } from '../machine/commands.ts'
import { laneKeyOf } from '../machine/index.ts'
import { orderHashOf } from '../machine/queue/stored-message.ts'
import type { GroupView, LaneView, TopicView } from '../machine/view.ts'
import type { OrderPlan } from '../fifo/order-planner.ts'
import { liteTopicOf } from '../queue/stored-field.ts'

/** New messages that one plan scans. */
const SCAN_MAX = 2048

const NO_QUEUES: ReadonlySet<QueueNumber> = new Set()

export interface LiteRedriveOptions extends FilterReadsOptions {
  readonly group: GroupView
  /** The parent, of type LITE. */
  readonly topic: TopicView
  /** The group's retry topic for `topic`. */
  readonly retry: TopicView
  readonly now: Millis
  readonly pointer: PointerLookup
}

/** Plans for one group and topic, at one moment. */
export class LiteRedrivePlanner {
  readonly #options: LiteRedriveOptions
  readonly #reads: FilterReads
  /** Lanes and queues that earlier plans of this round have used. */
  readonly #taken = new Set<number>()
  readonly #moved = new Set<QueueNumber>()

  constructor(options: LiteRedriveOptions) {
    this.#options = options
    this.#reads = new FilterReads(options, options.pointer)
  }

  plan(request: ClaimRequest, client: ClientHash): OrderPlan {
    const { view, group, retry } = this.#options
    const draft = new Draft(request.messagesMax)
    const subscribed = view.liteSubscription(group.id, client)?.queues ?? NO_QUEUES
    const lanes: ClaimInOrder['lanes'][number][] = []
    const cursors: ClaimInOrder['cursors'][number][] = []
    const messages: NextMessage[] = []
    const hasLanes = view.orderLoad(group.id, retry.id).lanes > 0
    for (const queue of retry.queues) {
      if (hasLanes) this.#planLanes(draft, queue, subscribed, lanes)
      if (!this.#moved.has(queue)) this.#planNew(draft, queue, subscribed, cursors, messages)
    }
    return { lanes, cursors, messages, chosen: draft.chosen, missing: draft.missing }
  }

  /** Plans parked messages and redeliveries of the client's lite topics, and those without a lite topic. */
  #planLanes(
    draft: Draft,
    queue: QueueNumber,
    subscribed: ReadonlySet<QueueNumber>,
    into: ClaimInOrder['lanes'][number][],
  ): void {
    const { view, group, retry, now } = this.#options
    const names = [...subscribed].map((lite) => view.liteTopicOf(lite)?.name ?? '')
    for (const key of new Set(['', ...names].map((name) => keyOf(name, queue)))) {
      if (draft.full) return
      const lane = this.#taken.has(key) ? undefined : view.lane(group.id, retry.id, key)
      if (lane?.isReady(now) === true) this.#planLane(draft, lane, subscribed, into)
    }
  }

  #planLane(
    draft: Draft,
    lane: LaneView,
    subscribed: ReadonlySet<QueueNumber>,
    into: ClaimInOrder['lanes'][number][],
  ): void {
    const messages: ClaimInOrder['lanes'][number]['messages'][number][] = []
    const next = lane.next(draft.room).map((place) => this.#read(place))
    const missing = next.filter(({ stored }) => stored === undefined)
    // Read them all together, or the receiver would get them one at a time.
    if (missing.length > 0) return void draft.missing.push(...missing)
    for (const { queue, offset, pointer, stored } of next) {
      // Two lite topics may share a lane.
      if (pointer === undefined || stored === undefined) break
      if (!this.#isFor(liteTopicOf(stored), subscribed)) break
      if (messages.length >= lane.opened && !this.#hasRoom(draft, queue)) break
      if (!draft.choose(queue, offset, pointer)) break
      messages.push({ queue, offset })
    }
    if (messages.length === 0) return
    into.push({ key: lane.key, messages })
    this.#taken.add(lane.key)
  }

  #read({ queue, offset }: QueuePlace): Missing & { readonly stored: Uint8Array | undefined } {
    const pointer = this.#options.pointer(queue, offset)
    return { queue, offset, pointer, stored: pointer && this.#options.stored(pointer) }
  }

  /** Delivers or parks messages from the cursor on. */
  #planNew(
    draft: Draft,
    queue: QueueNumber,
    subscribed: ReadonlySet<QueueNumber>,
    cursors: ClaimInOrder['cursors'][number][],
    into: NextMessage[],
  ): void {
    const { view, group, retry, pointer: pointerOf } = this.#options
    const start = view.consumer(group.id, queue)?.cursor
    if (start === undefined) return
    const { lanes, parked } = view.orderLoad(group.id, retry.id)
    const room = Math.min(
      PARKED_PER_GROUP_TOPIC_MAX - parked,
      view.parkedRoom(group.id),
      LANES_PER_GROUP_TOPIC_MAX - lanes,
    )
    const scanEnd = Math.min(view.queue(queue)?.nextOffset ?? 0, start + Math.min(SCAN_MAX, room))
    /** Lanes that this plan has used: true while all their messages go to this receiver. */
    const begun = new Map<number, boolean>()
    let end = start
    for (; end < scanEnd && !draft.full; end = (end + 1) as QueueOffset) {
      const pointer = pointerOf(queue, end)
      if (pointer === undefined) draft.missing.push({ queue, offset: end, pointer })
      const stored = pointer && this.#reads.read(queue, end, pointer, draft.missing)
      if (pointer === undefined || stored === undefined) break
      const name = liteTopicOf(stored)
      const key = keyOf(name, queue)
      const isFree = begun.get(key) ?? view.lane(group.id, retry.id, key) === undefined
      const handedOut = isFree && this.#isFor(name, subscribed) && this.#hasRoom(draft, queue)
      if (handedOut && !draft.choose(queue, end, pointer)) break
      begun.set(key, handedOut)
      into.push({ queue, offset: end, orderHash: orderHashIn(name), handedOut })
    }
    if (end === start) return
    cursors.push({ queue, start, end })
    this.#moved.add(queue)
    for (const key of begun.keys()) this.#taken.add(key)
  }

  /** A message without a lite topic was originally sent to another topic, and goes to any client. */
  #isFor(name: string, subscribed: ReadonlySet<QueueNumber>): boolean {
    const { view, topic } = this.#options
    return name === '' || subscribed.has(view.liteTopic(topic.id, name)?.queue ?? 0)
  }

  #hasRoom({ chosen }: Draft, queue: QueueNumber): boolean {
    const { inFlight = 0 } = this.#options.view.consumer(this.#options.group.id, queue) ?? {}
    return inFlight + chosen.length < IN_FLIGHT_PER_GROUP_QUEUE_MAX
  }
}

function orderHashIn(name: string): number {
  return name === '' ? 0 : orderHashOf(crc32(utf8(name)))
}

function keyOf(name: string, queue: QueueNumber): number {
  return laneKeyOf(orderHashIn(name), queue)
}
