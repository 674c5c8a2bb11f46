/**
 * Chooses messages for waiting receivers before their claims are proposed. The receivers of one round are planned in
 * sequence over shared tentative state, so no message is chosen twice. `apply` validates each choice again.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { type ClaimRequest, Draft } from '../../delivery/draft.ts'
import { QueueOrder } from '../../delivery/queue-order.ts'
import { type PointerLookup, Scanner, type ScannerOptions } from '../../delivery/scanner.ts'
import type { QueueNumber } from '../../machine/commands.ts'
import { attemptOf } from '../../machine/consume/claims/delivery-number.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { ClaimView, ConsumerView, GroupView, TopicView } from '../../machine/view.ts'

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
  readonly #order: QueueOrder<QueueNumber>
  readonly #now: Millis
  readonly #inFlightMax: number
  readonly #pointer: PointerLookup
  readonly #scanner: Scanner
  readonly #isBusy: (queue: QueueNumber) => boolean
  readonly #tentative = new Map<QueueNumber, Tentative>()

  constructor(
    options: ScannerOptions & {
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
    this.#scanner = new Scanner(options, options.pointer)
    this.#isBusy = options.isBusy
    const retries = options.view.retryTopic(options.group.id, options.topic.id)?.queues ?? []
    this.#order = new QueueOrder(options.group, options.topic, retries, options.topic.queues)
  }

  /** Plans for one receiver, starting at the queue that `rotation` selects. */
  plan(request: ClaimRequest, rotation: number): Draft {
    const draft = new Draft(request)
    const { queues, hasPriorities } = this.#order
    const { first, newFirst } = this.#order.start(rotation)
    for (let i = 0; i < queues.length && !draft.full; i++) {
      const queue = queues[(first + i) % queues.length] as QueueNumber
      const isBusy = this.#isBusy(queue)
      if (!isBusy && !this.#view.hasWork(this.#group.id, queue, this.#now)) continue
      const consumer = isBusy ? undefined : this.#view.consumer(this.#group.id, queue)
      if (consumer !== undefined) this.#planQueue(draft, queue, consumer, newFirst)
      // Unknown messages here may outrank all later queues, so stop and leave them to the next round.
      // This also keeps a low priority from losing its rare turn to a disk read.
      if (hasPriorities && (isBusy || draft.missing.length > 0 || this.#hasUnseen(queue))) break
    }
    return draft
  }

  /** Whether the queue has messages that no filter has examined. */
  #hasUnseen(queue: QueueNumber): boolean {
    const tentative = this.#tentative.get(queue)
    if (tentative === undefined || tentative.inFlight >= this.#inFlightMax) return false
    return tentative.cursor < (this.#view.queue(queue)?.nextOffset ?? 0)
  }

  #planQueue(draft: Draft, queue: QueueNumber, consumer: ConsumerView, newFirst: boolean): void {
    const tentative = this.#tentativeOf(queue, consumer)
    const start = tentative.cursor
    const before = newFirst ? this.#planNew(draft, queue, tentative) : undefined
    const again = this.#planAgain(draft, queue, tentative)
    const offsets = before ?? this.#planNew(draft, queue, tentative)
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
      else if (!this.#scanner.mayRedeliver(draft, queue, claim.offset, pointer)) break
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

  /** Plans messages from the cursor on. */
  #planNew(draft: Draft, queue: QueueNumber, tentative: Tentative): QueueOffset[] {
    const offsets: QueueOffset[] = []
    if (tentative.unread) return offsets
    const countMax = this.#inFlightMax - tentative.inFlight
    const missingBefore = draft.missing.length
    tentative.cursor = this.#scanner.scan(draft, queue, tentative.cursor, countMax, offsets)
    tentative.inFlight += offsets.length
    tentative.unread = draft.missing.length > missingBefore && draft.missing.at(-1)?.pointer === undefined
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
