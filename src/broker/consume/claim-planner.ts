/**
 * Chooses messages for waiting receivers before their claims are proposed. The receivers of one round are planned in
 * sequence over shared tentative state, so no message is chosen twice. `apply` validates each choice again.
 */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import {
  FilterReads,
  type FilterReadsOptions,
  type Missing,
  type PointerLookup,
} from '../filter/filter-reads.ts'
import type { ClaimPart, Pointer, QueueNumber } from '../machine/commands.ts'
import { attemptOf } from '../machine/consume/delivery-number.ts'
import { attributesOf, MESSAGE_TYPE_PRIORITY } from '../machine/index.ts'
import type { ClaimView, ConsumerView, GroupView, MachineView, TopicView } from '../machine/view.ts'
import type { MessageFilter } from '../filter/message-filter.ts'
import { priorityTurn } from './priority-turn.ts'
import { endsReply, fitsReply } from './reply-size.ts'

/** New messages that one plan scans per queue. */
const SCAN_MAX = 2048

/** A chosen message, with its pointer to save a second lookup. */
export interface Chosen {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  readonly pointer: Pointer
}

export interface Plan {
  readonly parts: readonly ClaimPart[]
  readonly chosen: readonly Chosen[]
  /** Data that must be read from disk before planning can continue. */
  readonly missing: readonly Missing[]
}

export interface ClaimRequest {
  readonly filter: MessageFilter
  readonly messagesMax: number
}

/** The state of a queue after the earlier plans of this round. */
interface Tentative {
  cursor: QueueOffset
  inFlight: number
  /** The pointer at the cursor is not in memory, so later plans skip the lookup. */
  unread: boolean
  /** The messages that are visible again, at most `redeliveriesMax`. */
  again: readonly ClaimView[]
  redeliveriesMax: number
  /** How many of them were examined. Each is examined once per round. */
  againSeen: number
}

/** Plans for one group and topic, at one moment. */
export class ClaimPlanner {
  readonly #view: MachineView
  readonly #group: GroupView
  readonly #byPriority: boolean
  /** 0 for a topic without priorities. */
  readonly #priorityFactor: number
  /** The queues of the group's retry topic, then those of the topic; with priorities, the highest first. */
  readonly #queues: readonly QueueNumber[]
  readonly #returned: number
  readonly #now: Millis
  readonly #inFlightMax: number
  readonly #pointer: PointerLookup
  readonly #reads: FilterReads
  readonly #isBusy: (queue: QueueNumber) => boolean
  readonly #tentative = new Map<QueueNumber, Tentative>()

  constructor(
    options: FilterReadsOptions & {
      readonly group: GroupView
      readonly topic: TopicView
      readonly now: Millis
      readonly pointer: PointerLookup
      /** Claims on the queue are in progress, so its state is unknown. */
      readonly isBusy: (queue: QueueNumber) => boolean
    },
  ) {
    this.#view = options.view
    this.#group = options.group
    this.#now = options.now
    this.#inFlightMax = options.view.inFlightMax(options.group.id)
    this.#pointer = options.pointer
    this.#reads = new FilterReads(options, options.pointer)
    this.#isBusy = options.isBusy
    const { queues, messageType } = options.topic
    this.#byPriority = messageType === MESSAGE_TYPE_PRIORITY
    this.#priorityFactor = this.#byPriority ? attributesOf(options.group.policy).priorityFactor : 0
    const inOrder = this.#byPriority ? queues.toReversed() : queues
    const retry = options.view.retryTopic(options.group.id, options.topic.id)
    this.#returned = retry?.queues.length ?? 0
    this.#queues = retry === undefined ? inOrder : [...retry.queues, ...inOrder]
  }

  /**
   * Plans for one receiver, starting at the queue that `rotation` selects, so that no queue starves. In a priority
   * topic, the share of plans given by the group's priority factor starts at the highest priority, and serves the retry
   * queues alternately first and last.
   */
  plan(request: ClaimRequest, rotation: number): Plan {
    const draft = new Draft(request.messagesMax)
    const queues = this.#queues
    const { byPriority, turn } = priorityTurn(rotation, this.#priorityFactor)
    const first = byPriority ? (turn % 2 === 0 ? this.#returned : 0) : turn
    // New messages and redeliveries alternate in coming first, so that neither starves.
    const newFirst = Math.floor(turn / queues.length) % 2 === 1
    for (let i = 0; i < queues.length && !draft.full; i++) {
      const queue = queues[(first + i) % queues.length] as QueueNumber
      const isBusy = this.#isBusy(queue)
      if (!isBusy && !this.#view.hasWork(this.#group.id, queue, this.#now)) continue
      const consumer = isBusy ? undefined : this.#view.consumer(this.#group.id, queue)
      if (consumer !== undefined) this.#planQueue(draft, queue, consumer, request.filter, newFirst)
      // Unknown messages here may outrank all later queues, so stop and leave them to the next round.
      // This also keeps a low priority from losing its rare turn to a disk read.
      if (this.#byPriority && (isBusy || draft.missing.length > 0 || this.#hasUnseen(queue))) break
    }
    return draft
  }

  /** Whether the queue has messages that no filter has examined. */
  #hasUnseen(queue: QueueNumber): boolean {
    const tentative = this.#tentative.get(queue)
    if (tentative === undefined || tentative.inFlight >= this.#inFlightMax) return false
    return tentative.cursor < (this.#view.queue(queue)?.nextOffset ?? 0)
  }

  #planQueue(
    draft: Draft,
    queue: QueueNumber,
    consumer: ConsumerView,
    filter: MessageFilter,
    newFirst: boolean,
  ): void {
    const tentative = this.#tentativeOf(queue, consumer)
    const start = tentative.cursor
    const before = newFirst ? this.#planNew(draft, queue, tentative, filter) : undefined
    const again = this.#planAgain(draft, queue, tentative)
    const offsets = before ?? this.#planNew(draft, queue, tentative, filter)
    if (again.length === 0 && tentative.cursor === start) return
    draft.parts.push({ queue, start, end: tentative.cursor, offsets, again })
  }

  /** Plans redeliveries: messages that were delivered before and are visible again. */
  #planAgain(draft: Draft, queue: QueueNumber, tentative: Tentative): QueueOffset[] {
    const again: QueueOffset[] = []
    for (; !draft.full; tentative.againSeen++) {
      const claim = this.#nextRedelivery(draft, queue, tentative)
      if (claim === undefined) break
      if (attemptOf(claim.attempt) >= this.#group.attemptsMax) continue
      const pointer = this.#pointer(queue, claim.offset)
      if (pointer === undefined) draft.lack({ queue, offset: claim.offset, pointer })
      else if (draft.choose(queue, claim.offset, pointer)) again.push(claim.offset)
      else break
    }
    return again
  }

  /** The first unexamined redelivery. The lookup size doubles each time, which amortizes its cost. */
  #nextRedelivery(draft: Draft, queue: QueueNumber, tentative: Tentative): ClaimView | undefined {
    const seen = tentative.againSeen
    if (seen === tentative.redeliveriesMax) {
      tentative.redeliveriesMax += Math.max(seen, draft.room)
      tentative.again = this.#view.visibleClaims(this.#group.id, queue, this.#now, tentative.redeliveriesMax)
    }
    return tentative.again[seen]
  }

  /** Plans messages from the cursor on. Those that do not match the filter are skipped permanently. */
  #planNew(draft: Draft, queue: QueueNumber, tentative: Tentative, filter: MessageFilter): QueueOffset[] {
    const offsets: QueueOffset[] = []
    if (tentative.unread) return offsets
    const end = this.#view.queue(queue)?.nextOffset ?? 0
    const scanEnd = Math.min(end, tentative.cursor + SCAN_MAX)
    while (tentative.cursor < scanEnd && !draft.full) {
      if (tentative.inFlight >= this.#inFlightMax) break
      const offset = tentative.cursor
      const pointer = this.#pointer(queue, offset)
      if (pointer === undefined) {
        draft.missing.push({ queue, offset, pointer })
        tentative.unread = true
        break
      }
      const matches = this.#reads.matches(filter, queue, offset, pointer, draft.missing)
      if (matches === undefined) break
      if (matches) {
        if (!draft.choose(queue, offset, pointer)) break
        offsets.push(offset)
        tentative.inFlight++
      }
      tentative.cursor = (offset + 1) as QueueOffset
    }
    return offsets
  }

  #tentativeOf(queue: QueueNumber, consumer: ConsumerView): Tentative {
    let tentative = this.#tentative.get(queue)
    if (tentative === undefined) {
      const { cursor, inFlight } = consumer
      tentative = { cursor, inFlight, unread: false, again: [], redeliveriesMax: 0, againSeen: 0 }
      this.#tentative.set(queue, tentative)
    }
    return tentative
  }
}

/** One receiver's plan under construction, limited by count and bytes. */
export class Draft implements Plan {
  readonly parts: ClaimPart[] = []
  readonly chosen: Chosen[] = []
  readonly missing: Missing[] = []
  /** The number of messages that still fit. */
  room: number
  #bytes = 0
  #bytesFull = false

  constructor(messagesMax: number) {
    this.room = messagesMax
  }

  get full(): boolean {
    return this.#bytesFull || this.room <= 0
  }

  /** Reserves room for a message whose pointer must be read first. */
  lack(missing: Missing): void {
    this.room--
    this.missing.push(missing)
  }

  /** False if the message would make the reply too large. The first message always fits. */
  choose(queue: QueueNumber, offset: QueueOffset, pointer: Pointer): boolean {
    if (this.#bytesFull || !fitsReply(this.#bytes, pointer.size)) {
      this.#bytesFull = true
      return false
    }
    this.#bytes += pointer.size
    this.#bytesFull = endsReply(pointer.size)
    this.room--
    this.chosen.push({ queue, offset, pointer })
    return true
  }
}
