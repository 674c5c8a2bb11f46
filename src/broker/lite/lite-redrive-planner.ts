/**
 * Chooses redriven dead letters of lite topics for waiting receivers. Each goes only to a client that subscribes to its
 * lite topic. They share one queue, so a message for another client is parked, in one lane per lite topic, until a
 * subscriber receives. In a wildcard group, each goes to any client.
 */
import type { Millis } from '../../base/brand.ts'
import { utf8 } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import { NO_GAPS, skipGap } from '../../base/gaps.ts'
import {
  IN_FLIGHT_PER_GROUP_QUEUE_MAX,
  LANES_PER_GROUP_TOPIC_MAX,
  PARKED_PER_GROUP_TOPIC_MAX,
} from '../../base/limits.ts'
import { type ClaimRequest, type Missing, OrderDraft } from '../delivery/draft.ts'
import { type PointerLookup, SCAN_MAX, Scanner, type ScannerOptions } from '../delivery/scanner.ts'
import type { ClientHash, QueueNumber, QueuePlace } from '../machine/commands.ts'
import { laneKeyOf } from '../machine/index.ts'
import { orderHashOf } from '../machine/queue/stored-message.ts'
import type { GroupView, LaneView, TopicView } from '../machine/view.ts'
import { liteTopicOf } from '../queue/stored-field.ts'
import { WILDCARD_VISITS_MAX } from './lite-planner.ts'

const NO_QUEUES: ReadonlySet<QueueNumber> = new Set()

export interface LiteRedriveOptions extends ScannerOptions {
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
  readonly #scanner: Scanner
  /** Lanes and queues that earlier plans of this round have used. */
  readonly #taken = new Set<number>()
  readonly #moved = new Set<QueueNumber>()
  #readyKeys: readonly number[] | undefined

  constructor(options: LiteRedriveOptions) {
    this.#options = options
    this.#scanner = new Scanner(options, options.pointer)
  }

  plan(request: ClaimRequest, client: ClientHash): OrderDraft {
    const { view, group, retry } = this.#options
    const draft = new OrderDraft(request)
    const subscribed = view.liteSubscription(group.id, client)?.queues ?? NO_QUEUES
    const hasLanes = view.orderLoad(group.id, retry.id).lanes > 0
    for (const queue of retry.queues) {
      if (hasLanes) this.#planLanes(draft, queue, subscribed)
      if (!this.#moved.has(queue)) this.#planNew(draft, queue, subscribed)
    }
    return draft
  }

  /** Plans parked messages and redeliveries of the client's lite topics, and those without a lite topic. */
  #planLanes(draft: OrderDraft, queue: QueueNumber, subscribed: ReadonlySet<QueueNumber>): void {
    const { view, group, retry, now } = this.#options
    for (const key of this.#laneKeys(queue, subscribed)) {
      if (draft.full) return
      const lane = this.#taken.has(key) ? undefined : view.lane(group.id, retry.id, key)
      if (lane?.isReady(now) === true) this.#planLane(draft, lane, subscribed)
    }
  }

  #laneKeys(queue: QueueNumber, subscribed: ReadonlySet<QueueNumber>): Iterable<number> {
    const { view, group, retry, now } = this.#options
    if (group.isWildcard) {
      this.#readyKeys ??= view.readyLanes(group.id, retry.id, now, WILDCARD_VISITS_MAX).map(({ key }) => key)
      return this.#readyKeys
    }
    const names = [...subscribed].map((lite) => view.liteTopicOf(lite)?.name ?? '')
    return new Set(['', ...names].map((name) => keyOf(name, queue)))
  }

  #planLane(draft: OrderDraft, lane: LaneView, subscribed: ReadonlySet<QueueNumber>): void {
    const messages: QueuePlace[] = []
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
    draft.lanes.push({ key: lane.key, messages })
    this.#taken.add(lane.key)
  }

  #read({ queue, offset }: QueuePlace): Missing & { readonly stored: Uint8Array | undefined } {
    const pointer = this.#options.pointer(queue, offset)
    return { queue, offset, pointer, stored: pointer && this.#options.stored(pointer) }
  }

  /** Delivers or parks messages from the cursor on. */
  #planNew(draft: OrderDraft, queue: QueueNumber, subscribed: ReadonlySet<QueueNumber>): void {
    const { view, group, retry, pointer: pointerOf } = this.#options
    const start = view.consumer(group.id, queue)?.cursor
    if (start === undefined) return
    const { lanes, parked } = view.orderLoad(group.id, retry.id)
    const room = Math.min(
      PARKED_PER_GROUP_TOPIC_MAX - parked,
      view.parkedRoom(group.id),
      LANES_PER_GROUP_TOPIC_MAX - lanes,
    )
    const { nextOffset = 0, gaps = NO_GAPS } = view.queue(queue) ?? {}
    const scanEnd = Math.min(nextOffset, start + Math.min(SCAN_MAX, room))
    /** Lanes that this plan has used: true while all their messages go to this receiver. */
    const begun = new Map<number, boolean>()
    let end = start
    for (; end < scanEnd && !draft.full; end = skipGap(gaps, end + 1)) {
      const pointer = pointerOf(queue, end)
      if (!draft.isLocated(queue, end, pointer)) break
      const stored = this.#scanner.read(draft, queue, end, pointer)
      if (stored === undefined) break
      const name = liteTopicOf(stored)
      const key = keyOf(name, queue)
      const isFree = begun.get(key) ?? view.lane(group.id, retry.id, key) === undefined
      const handedOut = isFree && this.#isFor(name, subscribed) && this.#hasRoom(draft, queue)
      if (handedOut && !draft.choose(queue, end, pointer)) break
      begun.set(key, handedOut)
      draft.messages.push({ queue, offset: end, orderHash: orderHashIn(name), handedOut })
    }
    if (end === start) return
    draft.cursors.push({ queue, start, end })
    this.#moved.add(queue)
    for (const key of begun.keys()) this.#taken.add(key)
  }

  /** A message without a lite topic was originally sent to another topic, and goes to any client. */
  #isFor(name: string, subscribed: ReadonlySet<QueueNumber>): boolean {
    const { view, group, topic } = this.#options
    return name === '' || group.isWildcard || subscribed.has(view.liteTopic(topic.id, name)?.queue ?? 0)
  }

  #hasRoom({ chosen }: OrderDraft, queue: QueueNumber): boolean {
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
