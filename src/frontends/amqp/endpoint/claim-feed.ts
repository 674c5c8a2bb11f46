/** The feed of a queue or a named subscription. The feed claims messages in the log, up to the link's credit, and then reads them. */
import { TAKE_COUNT_MAX } from '../../../base/amqp/amqp-limits.ts'
import { assert } from '../../../base/assert.ts'
import { isReturn, type Receipt, type Result } from '../../../broker/api/amqp.ts'
import { faultOfResult } from './faults.ts'
import { Feed } from './feed.ts'
import type { Outcome } from './settlements.ts'

export class ClaimFeed extends Feed {
  readonly isClaiming = true

  settle(receipt: Receipt, outcome: Outcome): void {
    this.host.settlements.add(receipt, outcome)
    if (outcome === 'excuse') this.pause()
    // The leader plans a `take` before it applies the batch. A `take` in the batch of this settlement would miss the
    // returned message and deliver newer ones first.
    if (isReturn(outcome)) this.synchronize()
  }

  override pump(): void {
    if (!this.isReading) this.#releaseFrom(this.sink.credit)
    super.pump()
  }

  override close(): void {
    super.close()
    this.#releaseFrom(0)
  }

  protected get wantedCount(): number {
    return this.queuedCount > TAKE_COUNT_MAX ? 0 : this.sink.credit - this.queuedCount
  }

  protected barrier(done: () => void): void {
    this.host.settlements.after(done)
  }

  protected fetch(countMax: number): void {
    const { connection, requests } = this.host
    requests.submit({ type: 'take', connection, link: this.link, countMax }, (result) => this.#taken(result))
  }

  #taken(result: Result): void {
    if (result.type === 'taken') {
      this.enqueue(result.receipts)
      if (!this.isClosed) return this.fetched(result.isExhausted ? 'exhausted' : 'more')
      this.#releaseFrom(0)
      return this.host.settlements.flush()
    }
    const refusal = result.type === 'refused' ? result.refusal : undefined
    if (refusal === 'limit' && this.sink.isDraining) {
      // The limit frees up only through acknowledgements, which a client may send only after its drain has ended.
      this.fetched('exhausted')
      return this.wake()
    }
    if (refusal === 'limit') return this.fetched('limited')
    // After `ended` the feed only retries, until `Watch` reports whether the link or its whole connection has ended.
    if (refusal === 'unavailable' || refusal === 'ended') this.fetched('failed')
    else this.sink.fail(faultOfResult(result))
  }

  #releaseFrom(count: number): void {
    assert(!this.isReading || this.isClosed, 'the receipts of a read in progress stay queued')
    if (this.queuedCount > count)
      for (const receipt of this.truncateQueue(count)) this.settle(receipt, 'release')
  }
}
