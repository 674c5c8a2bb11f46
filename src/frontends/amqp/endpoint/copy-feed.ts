/**
 * The feed of a topic subscriber or a browser. It scans from a cursor in this member's memory, and writes nothing to the
 * log. Messages that a subscriber returns are redelivered in order, before any new message, until their attempts are used up.
 *
 * This class owns the cursor and the returned receipts. `Feed` owns the queue of receipts that await delivery.
 */
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../../base/limits.ts'
import { type Cursor, isReturn, type Receipt } from '../../../broker/api/amqp.ts'
import { Feed, type Sink } from './feed.ts'
import type { Host } from './host.ts'
import type { Outcome } from './settlements.ts'

/** The estimated memory of a receipt that awaits delivery. */
const RECEIPT_BYTES = 64
const FIRST_ATTEMPT = 1
/** The lowest attempt that a client sees as a redelivery. */
const REDELIVERED_ATTEMPT = 2

export class CopyFeed extends Feed {
  readonly isClaiming = false
  /** False for a browser, whose settlements have no effect. */
  readonly #redelivers: boolean
  /** The position at which the next scan starts. */
  #cursor: Cursor
  /** The receipts that the client has returned. `pump` requeues them when no read is in progress. */
  #returned: Receipt[] = []
  /** The number of receipts that are charged to the connection's memory. */
  #chargedCount = 0

  constructor(host: Host, sink: Sink, link: number, cursor: Cursor, redelivers: boolean) {
    super(host, sink, link)
    this.#cursor = cursor
    this.#redelivers = redelivers
  }

  override get isCaughtUp(): boolean {
    return super.isCaughtUp && this.#returned.length === 0
  }

  settle(receipt: Receipt, outcome: Outcome): void {
    if (this.isClosed || !this.#redelivers || !isReturn(outcome)) return
    // The outcome `excuse` returns a message for a reason that is not the consumer's fault, such as a transaction that the
    // broker rolled back at a limit. No limit on attempts ends such redeliveries, so the feed slows them down.
    if (outcome === 'excuse') this.pause()
    const attempt = nextAttempt(receipt.attempt, outcome)
    if (attempt > DELIVERY_ATTEMPTS_DEFAULT) return
    this.#returned.push({ ...receipt, attempt })
    this.sink.wake()
  }

  override pump(): void {
    if (!this.isReading && this.#returned.length > 0) {
      this.requeue(this.#returned)
      this.#returned = []
    }
    this.#chargeMemory(this.queuedCount + this.#returned.length)
    super.pump()
  }

  override close(): void {
    super.close()
    this.#chargeMemory(0)
  }

  /** A scan also reads its messages, so it starts only after all earlier receipts have been delivered. */
  protected get wantedCount(): number {
    return this.isReading || this.queuedCount > 0 ? 0 : this.sink.credit
  }

  protected barrier(done: () => void): void {
    this.host.requests.submit({ type: 'nothing' }, done)
  }

  protected fetch(countMax: number): void {
    this.read(async () => {
      const state = await this.#scan(countMax)
      this.fetched(state)
      return state !== 'failed'
    })
  }

  async #scan(countMax: number): Promise<'exhausted' | 'more' | 'failed'> {
    if (this.isClosed || !this.sink.checkReady()) return 'more'
    const page = await this.host.shared.scan({ link: this.link, cursor: this.#cursor, countMax })
    if (page === undefined) return 'failed'
    this.enqueue(page.receipts)
    // Messages that were returned during the scan go first. The scanned messages are then read again later.
    if (!this.isClosed && this.#returned.length === 0 && page.messages.length > 0)
      this.deliverQueued(page.messages)
    this.#cursor = page.cursor
    this.host.shared.counters.skipped += page.skipped
    return page.isExhausted ? 'exhausted' : 'more'
  }

  /** Sets the connection's memory charge for this feed to `count` receipts. */
  #chargeMemory(count: number): void {
    if (count !== this.#chargedCount) this.host.memory.keep(RECEIPT_BYTES * (count - this.#chargedCount))
    this.#chargedCount = count
  }
}

/** The attempt number with which a returned message is delivered again. Only the outcome `fail` counts as a failed attempt. */
function nextAttempt(attempt: number, outcome: Outcome): number {
  if (outcome === 'fail') return attempt + 1
  // The application may have seen an excused message, and the attempt number is the only mark of a redelivery.
  if (outcome === 'excuse') return Math.max(attempt, REDELIVERED_ATTEMPT)
  // A released message counts as never delivered.
  return Math.max(attempt, FIRST_ATTEMPT)
}
