/**
 * The feed of a topic subscriber or a browser. It scans from a cursor in this member's memory, and writes nothing to the
 * log. Messages that a subscriber returns are redelivered in order, before any new message, until their attempts are used up.
 */
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../../base/limits.ts'
import { type Cursor, isReturn, type Receipt } from '../../../broker/api/amqp.ts'
import { Feed, type Sink } from './feed.ts'
import type { Host } from './host.ts'
import type { Outcome } from './settlements.ts'

/** The estimated memory of a receipt that awaits delivery. */
const RECEIPT_BYTES = 64

export class CopyFeed extends Feed {
  readonly isClaiming = false
  readonly #redelivers: boolean
  #cursor: Cursor
  /** The receipts that the client has returned. They move to `queued` when no read is in progress. */
  #returned: Receipt[] = []
  #keptCount = 0

  constructor(host: Host, sink: Sink, link: number, cursor: Cursor, redelivers: boolean) {
    super(host, sink, link)
    this.#cursor = cursor
    this.#redelivers = redelivers
  }

  override get isDry(): boolean {
    return super.isDry && this.#returned.length === 0
  }

  settle(receipt: Receipt, outcome: Outcome): void {
    if (this.isClosed || !this.#redelivers || !isReturn(outcome)) return
    if (outcome === 'excuse') this.pause()
    // One counter serves for deliveries and attempts, so an excuse only marks the message as redelivered.
    const attempt =
      outcome === 'fail' ? receipt.attempt + 1 : Math.max(receipt.attempt, outcome === 'excuse' ? 2 : 1)
    if (attempt > DELIVERY_ATTEMPTS_DEFAULT) return
    this.#returned.push({ ...receipt, attempt })
    this.sink.wake()
  }

  override pump(): void {
    if (!this.isReading && this.#returned.length > 0) {
      this.queued = [...this.#returned, ...this.queued].sort(
        (a, b) => a.queue - b.queue || a.offset - b.offset,
      )
      this.#returned = []
    }
    this.#keep(this.queued.length + this.#returned.length)
    super.pump()
  }

  override close(): void {
    super.close()
    this.#keep(0)
  }

  protected get wantedCount(): number {
    return this.isReading || this.queued.length > 0 ? 0 : this.sink.credit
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
    this.queued.push(...page.receipts)
    if (!this.isClosed && this.#returned.length === 0 && page.messages.length > 0)
      this.deliverQueued(page.messages)
    this.#cursor = page.cursor
    this.host.shared.counters.skipped += page.skipped
    return page.isExhausted ? 'exhausted' : 'more'
  }

  #keep(count: number): void {
    if (count !== this.#keptCount) this.host.memory.keep(RECEIPT_BYTES * (count - this.#keptCount))
    this.#keptCount = count
  }
}
