/**
 * Merges the subscriptions of one connection: first their retained messages, then their feeds in the order of the log. A
 * subscription without messages costs no work.
 *
 * The merge runs in rounds, each up to the ends that the feeds had at its start. No message can be sent until the next
 * message of every feed is known, so without rounds a steady stream over many feeds would postpone all deliveries.
 */
import { ClaimHeap, type Timed } from '../../../broker/api/delivery.ts'
import type { Task } from '../../../core/holder/work-queue.ts'
import type { SubscriptionReader } from './reader.ts'

/** The number of subscriptions that read at the same time. */
const READING_MAX = 16
/** The number of subscriptions that one call of `earliest` sorts, after which other connections get their turn. */
const SORTED_MAX = 512
/** The feeds of a round together read this many messages ahead, so that their pages do not displace each other in the cache. */
const READ_AHEAD_MESSAGES = 4_096
const NO_READERS: readonly SubscriptionReader[] = []

/** The next message of a subscription. The entry is stale once the subscription's next message has another order. */
interface Head extends Timed {
  readonly reader: SubscriptionReader
  readonly order: number
}

export class FeedMerge {
  readonly #wake: Task
  readonly #owingRetained = new Set<SubscriptionReader>()
  readonly #nextRound = new Set<SubscriptionReader>()
  /** Rule: a subscription of the current round is in either `#unsorted` or `#heads`, once. */
  readonly #unsorted: SubscriptionReader[] = []
  readonly #heads = new ClaimHeap<Head>()
  /** Orders wrap around, so the heap sorts by the distance from this one. */
  #baseOrder = 0

  constructor(wake: Task) {
    this.#wake = wake
  }

  /** How many messages one read of a feed should return at most. */
  get readCountMax(): number {
    return Math.ceil(READ_AHEAD_MESSAGES / (1 + this.#unsorted.length + this.#heads.size))
  }

  /** Call it whenever a subscription may have more to send. */
  add(reader: SubscriptionReader): void {
    if (reader.owesRetained) this.#owingRetained.add(reader)
    this.#nextRound.add(reader)
    this.#wake()
  }

  delete(reader: SubscriptionReader): void {
    this.#owingRetained.delete(reader)
    this.#nextRound.delete(reader)
  }

  /** The subscription whose message is next. After `undefined`, the connection is woken when there may be one. */
  earliest(): SubscriptionReader | undefined {
    if (this.#owingRetained.size > 0) {
      const reader = this.#firstOwingRetained()
      if (reader !== undefined) return reader
    }
    const unsorted = this.#unsorted
    let reading = 0
    for (let step = 0; step < SORTED_MAX; step++) {
      const at = unsorted.length - 1 - reading
      const reader = at < 0 ? undefined : unsorted[at]
      if (reader !== undefined && reading < READING_MAX) {
        const order = reader.peekOrder()
        if (order === 'unknown') reading++
        else if (order !== 'none' && unsorted.length + this.#heads.size === 1) return reader
        else this.#sort(at, reader, order)
        continue
      }
      if (reading > 0) return undefined
      const head = this.#heads.peek()
      if (head === undefined) {
        if (!this.#startRound()) return undefined
      } else if (head.reader.peekOrder() === head.order) return head.reader
      else {
        this.#heads.pop()
        unsorted.push(head.reader)
      }
    }
    this.#wake()
    return undefined
  }

  /** The other subscriptions whose next message is the same as that of `reader`, which `earliest` has just returned. */
  overlapping(reader: SubscriptionReader): readonly SubscriptionReader[] {
    const first = this.#heads.peek()
    if (first === undefined || reader.owesRetained) return NO_READERS
    const readers = this.#heads.popUntil(first.visibleAt, Number.POSITIVE_INFINITY).map((head) => head.reader)
    this.#unsorted.push(...readers)
    return readers.filter((other) => other !== reader && other.peekOrder() === first.order)
  }

  /** While the first subscription waits for a read, the following ones start theirs. */
  #firstOwingRetained(): SubscriptionReader | undefined {
    let first: SubscriptionReader | undefined
    let count = 0
    for (const reader of this.#owingRetained) {
      if (!reader.owesRetained) this.#owingRetained.delete(reader)
      else {
        first ??= reader
        if ((reader.loadRetained() && reader === first) || ++count === READING_MAX) break
      }
    }
    return first
  }

  #sort(at: number, reader: SubscriptionReader, order: number | 'none'): void {
    this.#unsorted.splice(at, 1)
    if (order === 'none') return
    if (this.#heads.size === 0) this.#baseOrder = order
    const visibleAt = (order - this.#baseOrder) | 0
    this.#heads.push({ reader, order, visibleAt, offset: reader.id, turn: 0, gone: false })
  }

  /** Returns whether the round has any subscription. */
  #startRound(): boolean {
    if (this.#nextRound.size === 0) return false
    for (const reader of this.#nextRound) if (reader.startRound()) this.#unsorted.push(reader)
    this.#nextRound.clear()
    return this.#unsorted.length > 0
  }
}
