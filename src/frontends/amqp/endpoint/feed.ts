/**
 * Supplies one link with messages in two steps: a fetch gets receipts from the source, and a read gets their messages. `Feed`
 * owns the queue of receipts between the steps, and schedules both. A subclass supplies the source and handles settlements.
 */
import { TAKE_COUNT_MAX } from '../../../base/amqp/amqp-limits.ts'
import { assert } from '../../../base/assert.ts'
import type { Outgoing, Receipt } from '../../../broker/api/amqp.ts'
import { faultOfError } from './faults.ts'
import type { Host } from './host.ts'
import type { Fault } from './ports.ts'
import type { Outcome } from './settlements.ts'

const PAUSE_MS = 1_000

/** The link, as its feed sees it. */
export interface Sink {
  readonly credit: number
  readonly isDraining: boolean
  /** Whether the link can take messages now. If not, the link calls `Feed.pump` once it can. */
  checkReady(): boolean
  /** Sends messages in order, and returns how many the link took. Rule: `receipts[i]` belongs to `messages[i]`. */
  deliver(receipts: readonly Receipt[], messages: readonly (Outgoing | undefined)[]): number
  /** `wake` schedules `Feed.pump` at once, and `retry` at the holder's next tick. */
  wake(): void
  retry(): void
  fail(fault: Fault): void
}

export abstract class Feed {
  /** Whether the log records the outcomes of this feed's deliveries. */
  abstract readonly isClaiming: boolean
  /** How many deliveries the link has sent unsettled, and how many of those have been settled. */
  sentCount = 0
  settledCount = 0
  protected readonly host: Host
  protected readonly sink: Sink
  /** The id of the link in the log. */
  readonly link: number
  /** The receipts whose messages are read and delivered next. Rule: during a read, receipts are only appended. */
  #queued: Receipt[] = []
  #isReading = false
  #isClosed = false
  /** A barrier or a fetch is in flight. */
  #isFetching = false
  #mayHaveMore = true
  #needsBarrier = false
  /** A fetch after the last barrier has found the end of the source. */
  #hasReachedEnd = false

  constructor(host: Host, sink: Sink, link: number) {
    this.host = host
    this.sink = sink
    this.link = link
  }

  abstract settle(receipt: Receipt, outcome: Outcome): void
  /** Calls `done` when a fetch would see the effect of all earlier requests. */
  protected abstract barrier(done: () => void): void
  /** How many messages to ask for now. */
  protected abstract get wantedCount(): number
  /** Asks the source for more receipts. Rule: each call leads to one call of `fetched`. */
  protected abstract fetch(countMax: number): void

  /** Whether every message that was available at the last `synchronize` has been delivered. */
  get isCaughtUp(): boolean {
    return this.#hasReachedEnd && !this.#isFetching && this.#queued.length === 0
  }

  /** The source may have new messages. */
  wake(): void {
    this.#mayHaveMore = true
    if (this.sink.credit > 0) this.sink.wake()
  }

  /** Makes the next fetch wait until all earlier requests of the connection have taken effect. */
  synchronize(): void {
    this.#needsBarrier = true
    this.#hasReachedEnd = false
    this.wake()
  }

  pump(): void {
    // A drain completes when a fetch first finds the source empty, so that a fast producer cannot prolong it.
    const mayFetch = this.#mayHaveMore && !this.#isFetching && !(this.sink.isDraining && this.#hasReachedEnd)
    const countMax = mayFetch ? Math.min(this.wantedCount, TAKE_COUNT_MAX) : 0
    const mayRead = this.#queued.length > 0 && !this.#isReading
    if ((countMax <= 0 && !mayRead) || !this.sink.checkReady()) return
    const { pauses } = this.host.shared
    if (pauses.size > 0 && pauses.has(this.#pauseKey)) return this.sink.retry()
    if (countMax > 0) this.#startFetch(countMax)
    if (mayRead) this.read(() => this.#readQueued())
  }

  close(): void {
    this.#isClosed = true
  }

  protected get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether a read is waiting or in progress. */
  protected get isReading(): boolean {
    return this.#isReading
  }

  /** The number of receipts that await delivery. */
  protected get queuedCount(): number {
    return this.#queued.length
  }

  /** Appends fetched receipts to the queue. */
  protected enqueue(receipts: readonly Receipt[]): void {
    this.#queued.push(...receipts)
  }

  /** Puts receipts back for redelivery, and sorts all queued receipts by their position in the source. */
  protected requeue(receipts: readonly Receipt[]): void {
    assert(!this.#isReading, 'the queue is reordered only between reads')
    this.#queued = [...receipts, ...this.#queued].sort((a, b) => a.queue - b.queue || a.offset - b.offset)
  }

  /** Keeps the first `count` queued receipts, and returns the others. */
  protected truncateQueue(count: number): Receipt[] {
    return this.#queued.splice(count)
  }

  /**
   * Delays further deliveries after a rollback that uses no attempt, which would otherwise repeat at full speed. The pause
   * covers the user's other links to the same source, because some containers attach a new link for each message.
   */
  protected pause(): void {
    const { clock, pauses } = this.host.shared
    if (!pauses.has(this.#pauseKey)) pauses.set(this.#pauseKey, clock.mono() + PAUSE_MS)
  }

  /**
   * Ends the fetch in flight. After `failed`, the next fetch waits for the holder's tick. So it does after `limited`, unless the
   * source has changed during the fetch.
   */
  protected fetched(state: 'exhausted' | 'more' | 'failed' | 'limited'): void {
    assert(this.#isFetching, 'each fetch ends once')
    this.#isFetching = false
    const waitsForTick = state === 'failed' || (state === 'limited' && !this.#mayHaveMore)
    if (state !== 'exhausted') this.#mayHaveMore = true
    else if (!this.#needsBarrier) this.#hasReachedEnd = true
    if (waitsForTick) this.sink.retry()
    else this.sink.wake()
  }

  /** Queues `read` among the member's reads. If `read` resolves to false, the next attempt waits for the holder's tick. */
  protected read(read: () => Promise<boolean>): void {
    assert(!this.#isReading, 'a feed has one read in flight')
    this.#isReading = true
    this.host.shared.reads.add(this.host.permissions.user, async () => {
      try {
        const isDone = await read()
        this.#isReading = false
        if (isDone) this.sink.wake()
        else this.sink.retry()
      } catch (error) {
        this.host.fail(faultOfError(error))
      }
    })
  }

  /** Delivers the messages of the first queued receipts, and returns whether the link took any. The rest are read again later. */
  protected deliverQueued(messages: readonly (Outgoing | undefined)[]): boolean {
    assert(this.#isReading, 'only a read delivers, so the messages match the first receipts')
    return this.#queued.splice(0, this.sink.deliver(this.#queued, messages)).length > 0
  }

  get #pauseKey(): string {
    const { permissions, sources } = this.host
    const source = this.isClaiming ? sources.get(this.link) : undefined
    return source === undefined
      ? `${this.link}`
      : `${permissions.user} ${source.address} ${source.subscription?.name}`
  }

  #startFetch(countMax: number): void {
    this.#isFetching = true
    if (this.#needsBarrier) {
      this.#needsBarrier = false
      return this.barrier(() => this.fetched('more'))
    }
    this.#mayHaveMore = false
    this.fetch(countMax)
  }

  async #readQueued(): Promise<boolean> {
    if (this.#isClosed || !this.sink.checkReady()) return true
    const receipts = this.#queued.slice(0, Math.min(this.sink.credit, TAKE_COUNT_MAX))
    const messages = await this.host.shared.read(receipts)
    return this.#isClosed || (messages !== undefined && this.deliverQueued(messages))
  }
}
