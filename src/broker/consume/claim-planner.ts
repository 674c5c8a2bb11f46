/**
 * Chooses messages for waiting receivers, before anything is proposed. Several receivers of one turn are
 * planned one after the other over the same tentative state, so that no message is chosen twice; applying
 * the claims checks again that the choice still holds.
 */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import { FilterReads, type MessageLookup, type Missing, type PointerLookup } from '../filter/filter-reads.ts'
import type { ClaimPart, Pointer, QueueNumber } from '../machine/commands.ts'
import { attemptOf } from '../machine/consume/delivery-number.ts'
import { attributesOf, MESSAGE_TYPE_PRIORITY } from '../machine/index.ts'
import type { ClaimView, ConsumerView, GroupView, MachineView, TopicView } from '../machine/view.ts'
import type { MessageFilter } from '../filter/message-filter.ts'
import { priorityTurn } from './priority-turn.ts'
import { endsReply, fitsReply } from './reply-size.ts'

/** New messages that one plan looks at in one queue before it claims what it has. */
const SCAN_MAX = 2048

/** A message that was chosen, with its pointer, so that it need not be looked up again. */
export interface Chosen {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  readonly pointer: Pointer
}

export interface Plan {
  readonly parts: readonly ClaimPart[]
  readonly chosen: readonly Chosen[]
  /** What must be read from the disk before more can be planned. */
  readonly missing: readonly Missing[]
}

export interface Wish {
  readonly filter: MessageFilter
  readonly messagesMax: number
}

/** What the receivers planned before in this turn have taken from a queue. */
interface Tentative {
  cursor: QueueOffset
  inFlight: number
  /** The pointer at the cursor has to be read first: whoever comes next need not find that out again. */
  unread: boolean
  /** Messages that are visible again, as far as they were asked for. */
  again: readonly ClaimView[]
  againAsked: number
  /** How many of them were looked at: each is, once in a turn. */
  againSeen: number
}

/** Plans for one group and topic, at one moment. */
export class ClaimPlanner {
  readonly #view: MachineView
  readonly #group: GroupView
  readonly #byPriority: boolean
  /** 0 for a topic without priorities. */
  readonly #priorityFactor: number
  /** Of what comes back to the group, then those of the topic; of priorities the highest first. */
  readonly #queues: readonly QueueNumber[]
  readonly #returned: number
  readonly #now: Millis
  readonly #inFlightMax: number
  readonly #pointer: PointerLookup
  readonly #reads: FilterReads
  readonly #isBusy: (queue: QueueNumber) => boolean
  readonly #tentative = new Map<QueueNumber, Tentative>()

  constructor(options: {
    readonly view: MachineView
    readonly group: GroupView
    readonly topic: TopicView
    readonly now: Millis
    readonly pointer: PointerLookup
    readonly stored: MessageLookup
    /** Claims on the queue are under way: its state is not known. */
    readonly isBusy: (queue: QueueNumber) => boolean
  }) {
    this.#view = options.view
    this.#group = options.group
    this.#now = options.now
    this.#inFlightMax = options.view.inFlightMax(options.group.id)
    this.#pointer = options.pointer
    this.#reads = new FilterReads(options.view, options.pointer, options.stored)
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
   * Chooses for one receiver, beginning with the queue at `rotation`, so that no queue starves. Of a topic with
   * priorities the highest first, as often as the group says, and then turn by turn before or after all of them
   * what came back to the group.
   */
  plan(wish: Wish, rotation: number): Plan {
    const draft = new Draft(wish.messagesMax)
    const queues = this.#queues
    const { byPriority, turn } = priorityTurn(rotation, this.#priorityFactor)
    const first = byPriority ? (turn % 2 === 0 ? this.#returned : 0) : turn
    // Turn by turn new messages or those that come again are first, so that neither starves.
    const newFirst = Math.floor(turn / queues.length) % 2 === 1
    for (let i = 0; i < queues.length && !draft.full; i++) {
      const queue = queues[(first + i) % queues.length] as QueueNumber
      const isBusy = this.#isBusy(queue)
      if (!isBusy && !this.#view.hasWork(this.#group.id, queue, this.#now)) continue
      const consumer = isBusy ? undefined : this.#view.consumer(this.#group.id, queue)
      if (consumer !== undefined) this.#planQueue(draft, queue, consumer, wish.filter, newFirst)
      // What is not known yet may be of a higher priority than all that follows: the next round looks there again.
      // Nor does a low priority lose its rare turn because it must be read from the disk.
      if (this.#byPriority && (isBusy || draft.missing.length > 0 || this.#hasUnseen(queue))) break
    }
    return draft
  }

  /** Whether messages are left in the queue that no filter has been asked about. */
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

  /** Messages that were handed out before and are visible again. */
  #planAgain(draft: Draft, queue: QueueNumber, tentative: Tentative): QueueOffset[] {
    const again: QueueOffset[] = []
    for (; !draft.full; tentative.againSeen++) {
      const claim = this.#nextAgain(draft, queue, tentative)
      if (claim === undefined) break
      if (attemptOf(claim.attempt) >= this.#group.attemptsMax) continue
      const pointer = this.#pointer(queue, claim.offset)
      if (pointer === undefined) draft.lack({ queue, offset: claim.offset, pointer })
      else if (draft.choose(queue, claim.offset, pointer)) again.push(claim.offset)
      else break
    }
    return again
  }

  /** The first one that nobody has looked at. Each time twice as many are asked for, so that each costs little. */
  #nextAgain(draft: Draft, queue: QueueNumber, tentative: Tentative): ClaimView | undefined {
    const seen = tentative.againSeen
    if (seen === tentative.againAsked) {
      tentative.againAsked += Math.max(seen, draft.room)
      tentative.again = this.#view.visibleClaims(this.#group.id, queue, this.#now, tentative.againAsked)
    }
    return tentative.again[seen]
  }

  /** Messages from the cursor on; those that do not match the filter are passed over for good. */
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
      tentative = { cursor, inFlight, unread: false, again: [], againAsked: 0, againSeen: 0 }
      this.#tentative.set(queue, tentative)
    }
    return tentative
  }
}

/** One receiver's plan while it grows, limited by count and bytes. */
export class Draft implements Plan {
  readonly parts: ClaimPart[] = []
  readonly chosen: Chosen[] = []
  readonly missing: Missing[] = []
  /** How many more messages it takes. */
  room: number
  #bytes = 0
  #bytesFull = false

  constructor(messagesMax: number) {
    this.room = messagesMax
  }

  get full(): boolean {
    return this.#bytesFull || this.room <= 0
  }

  /** Keeps room for a message whose pointer must be read first. */
  lack(missing: Missing): void {
    this.room--
    this.missing.push(missing)
  }

  /** False when the message would make the answer too large; the first one always fits. */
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
