/** The deliveries of one session that the client has not settled, and what its dispositions do to them. */
import { REASON_BYTES_MAX } from '../../../base/amqp/amqp-limits.ts'
import { assert } from '../../../base/assert.ts'
import type { Receipt } from '../../../broker/api/amqp.ts'
import { attemptOf } from '../../../broker/api/delivery.ts'
import type { AmqpError, Disposition, Outcome as WireOutcome } from '../codec/performatives.ts'
import { CONDITION, faultOf } from './faults.ts'
import type { Feed } from './feed.ts'
import type { Host } from './host.ts'
import type { Outcome } from './settlements.ts'
import type { Acquired, Transaction } from './transactions.ts'

/** Only topic subscribers and browsers can reach this limit, because the log has a lower limit on claimed messages. */
export const UNSETTLED_PER_SESSION_MAX = 131_072
/** The estimated memory of an unsettled delivery. */
const DELIVERY_BYTES = 192
const UNDELIVERABLE = 'the consumer marked the message as undeliverable'

export const WIRE_OUTCOMES: Readonly<Record<Outcome, WireOutcome>> = {
  accept: { type: 'accepted' },
  release: { type: 'released' },
  fail: { type: 'modified', deliveryFailed: true },
  reject: { type: 'rejected' },
  excuse: { type: 'modified', deliveryFailed: true },
}

export interface Delivery {
  readonly id: number
  readonly feed: Feed
  /** The number of earlier deliveries of the link. */
  readonly ordinal: number
  readonly receipt: Receipt
  readonly expiresAtMs: number
  /** The outcome that applies if the client settles the delivery without stating one. */
  readonly defaultOutcome: WireOutcome
  /** The transaction in which the client has acknowledged the delivery. */
  transaction: Transaction | undefined
}

export class Unsettled {
  readonly #host: Host
  readonly #channel: number
  readonly #byId = new Map<number, Delivery>()
  #isClosed = false
  /** Whether the client has ever acknowledged in a transaction. */
  #isTransacted = false

  constructor(host: Host, channel: number) {
    this.#host = host
    this.#channel = channel
  }

  add(delivery: Delivery): void {
    assert(!this.#isClosed, 'only an open session sends a delivery')
    this.#byId.set(delivery.id, delivery)
    this.#host.memory.keep(DELIVERY_BYTES)
    if (this.#byId.size <= UNSETTLED_PER_SESSION_MAX) return
    const text = `a session has at most ${UNSETTLED_PER_SESSION_MAX} unsettled deliveries`
    const { shared, sources } = this.#host
    shared.work.add(() => sources.get(delivery.feed.link)?.fail(faultOf(CONDITION.limit, text)))
  }

  dispose({ first, last = first, settled = false, state }: Disposition): void {
    const isTransactional = state?.type === 'transactional'
    this.#isTransacted ||= isTransactional
    const stated = isTransactional ? state.outcome : state?.type === 'received' ? undefined : state
    if (stated === undefined && !settled) return
    const count = ((last - first) >>> 0) + 1
    const deliveries = this.#within(first, count)
    const transaction = isTransactional ? this.#host.transactions.find(state.txnId) : undefined
    if (deliveries.length < count)
      transaction?.doom('it acknowledged a delivery that its link no longer held')
    const toConfirm: [number, Outcome][] = []
    for (const delivery of deliveries) {
      if (delivery.transaction !== undefined) {
        if (settled) this.#delete(delivery)
        if (delivery.transaction !== transaction)
          transaction?.doom('a delivery belongs to another transaction')
        continue
      }
      const outcome = this.#outcomeOf(stated ?? delivery.defaultOutcome, delivery)
      if (settled) this.#delete(delivery)
      if (transaction !== undefined) {
        delivery.transaction = transaction
        transaction.acquire(this.#acquired(delivery, outcome, settled))
        continue
      }
      // A transaction that no longer exists has been rolled back.
      const applied = isTransactional ? 'fail' : outcome
      delivery.feed.settle(delivery.receipt, applied)
      if (!settled && this.#delete(delivery)) toConfirm.push([delivery.id, applied])
    }
    if (toConfirm.length > 0)
      this.#host.settlements.after(() => toConfirm.forEach(([id, outcome]) => this.#confirm(id, outcome)))
  }

  /** Returns the deliveries of an ended link to their source, except for deliveries that a transaction has acquired. */
  returnAll(feed: Feed, outcome: Outcome): void {
    for (const delivery of this.#byId.values()) {
      if (delivery.feed !== feed) continue
      this.#delete(delivery)
      if (delivery.transaction === undefined) feed.settle(delivery.receipt, outcome)
    }
  }

  /** Returns the claimed deliveries without using an attempt. */
  excuseAll(): void {
    for (const { feed, receipt } of this.#byId.values())
      if (feed.isClaiming) this.#host.settlements.add(receipt, 'excuse')
  }

  /** The session has ended, and its channel may be reused. */
  close(): void {
    assert(this.#byId.size === 0, 'the links of a session return their deliveries before it ends')
    this.#isClosed = true
  }

  /** The deliveries in a range of ids. A range can span 2^32 ids, so the loop visits the range or the table, whichever is smaller. */
  #within(first: number, count: number): Delivery[] {
    const found: Delivery[] = []
    if (count > this.#byId.size) {
      for (const delivery of this.#byId.values())
        if ((delivery.id - first) >>> 0 < count) found.push(delivery)
      return found
    }
    for (let step = 0; step < count; step++) {
      const delivery = this.#byId.get((first + step) >>> 0)
      if (delivery !== undefined) found.push(delivery)
    }
    return found
  }

  /** Translates the client's outcome, and submits its details ahead of the settlement. */
  #outcomeOf(stated: WireOutcome, delivery: Delivery): Outcome {
    if (stated.type === 'accepted') return 'accept'
    if (stated.type === 'rejected') return this.#reject(delivery, stated.error && reasonOf(stated.error))
    if (stated.type !== 'modified') return this.#hasListenerFailed(delivery) ? 'fail' : 'release'
    if (stated.undeliverableHere === true) return this.#bar(delivery)
    return stated.deliveryFailed === true ? 'fail' : 'release'
  }

  /**
   * Qpid JMS releases a message whose listener threw under `AUTO_ACKNOWLEDGE`. It also releases prefetched messages that the
   * application has not seen, but only in a transacted session or behind a delivery that is still unsettled.
   */
  #hasListenerFailed({ feed, ordinal }: Delivery): boolean {
    return this.#host.isJms && !this.#isTransacted && ordinal <= feed.settledCount
  }

  /**
   * Applies `undeliverable-here`. Qpid JMS sets it for a message that has expired by the client's clock, which another consumer
   * may still take, and for one that it cannot decode or that exceeds its redelivery policy, which becomes a dead letter.
   */
  #bar(delivery: Delivery): Outcome {
    const { feed, receipt, expiresAtMs } = delivery
    const { isJms, requests, shared } = this.#host
    if (expiresAtMs > 0 && expiresAtMs <= shared.clock.wall()) return 'accept'
    const isGivenUp = isJms && (expiresAtMs === 0 || attemptOf(receipt.attempt) > 1)
    if (isGivenUp || !feed.isClaiming) return this.#reject(delivery, UNDELIVERABLE)
    requests.submit({ type: 'bar', link: feed.link, receipt, expiresAtMs }, () => undefined)
    // The attempt bounds the redeliveries under a leader that does not know the bar.
    return 'fail'
  }

  #reject({ feed, receipt }: Delivery, reason: string | undefined): Outcome {
    const { connection, requests } = this.#host
    if (reason !== undefined && feed.isClaiming)
      requests.submit({ type: 'explain', connection, receipt, reason }, () => undefined)
    return 'reject'
  }

  #acquired(delivery: Delivery, outcome: Outcome, isSettled: boolean): Acquired {
    const { id, feed, receipt } = delivery
    if (isSettled) return { feed, receipt, outcome, decided: undefined }
    const decided = (applied: Outcome): void => {
      if (this.#delete(delivery)) this.#confirm(id, applied)
    }
    return { feed, receipt, outcome, decided }
  }

  #confirm(id: number, outcome: Outcome): void {
    if (!this.#isClosed) this.#host.writer.settle(this.#channel, 'sender', id, WIRE_OUTCOMES[outcome])
  }

  #delete({ id, feed }: Delivery): boolean {
    if (!this.#byId.delete(id)) return false
    this.#host.memory.keep(-DELIVERY_BYTES)
    feed.settledCount++
    return true
  }
}

/** One line within the limit. The result is a copy, so it does not keep a long description in memory. */
function reasonOf({ condition, description }: AmqpError): string {
  const text = [condition, description].flatMap((part) => part?.slice(0, REASON_BYTES_MAX) || []).join(': ')
  const bytes = Buffer.alloc(REASON_BYTES_MAX)
  return bytes.toString('utf8', 0, bytes.write(text.replace(/\p{Cc}+/gu, ' ')))
}
