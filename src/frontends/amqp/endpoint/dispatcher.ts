/** Passes the messages of a feed to one link, as its credit allows, and answers `drain` (AMQP 1.0, section 2.6.7). */
import { assert } from '../../../base/assert.ts'
import type { Outgoing, Receipt } from '../../../broker/api/amqp.ts'
import type { Task } from '../../../core/holder/work-queue.ts'
import type { Flow, Outcome } from '../codec/performatives.ts'
import { CONDITION, faultOf, faultOfError } from './faults.ts'
import type { Feed, Sink } from './feed.ts'
import type { Host } from './host.ts'
import type { LinkSession } from './link.ts'
import type { Queued, Sender } from './outbox.ts'
import type { Fault } from './ports.ts'

export interface DispatcherOptions {
  readonly session: LinkSession
  readonly handle: number
  readonly isPresettled: boolean
  /** The `max-message-size` that the client set for the link. */
  readonly messageBytesMax: number
  readonly defaultOutcome: Outcome
  /** Detaches the link. */
  readonly fail: (fault: Fault) => void
  /** A link that only looks up a subscription has no feed. */
  readonly feedOf: (sink: Sink) => Feed | undefined
}

export class Dispatcher implements Sink, Sender {
  readonly handle: number
  readonly isPresettled: boolean
  readonly feed: Feed | undefined
  readonly fail: (fault: Fault) => void
  credit = 0
  isDraining = false
  readonly #options: DispatcherOptions
  readonly #host: Host
  #deliveryCount = 0
  /** The deliveries that have used credit and wait for the session's window. */
  #queuedCount = 0
  /** The size of the last message if it did not fit the memory for clients, or else 0. */
  #deferredBytes = 0
  #owesEcho = false
  #isClosed = false

  constructor(options: DispatcherOptions) {
    this.#options = options
    this.#host = options.session.host
    this.handle = options.handle
    this.isPresettled = options.isPresettled
    this.fail = options.fail
    this.feed = options.feedOf(this)
  }

  flow({ deliveryCount = 0, linkCredit, drain = false, echo = false }: Flow): void {
    const unseenCount = (this.#deliveryCount - deliveryCount) >>> 0
    if (linkCredit !== undefined) this.credit = Math.max(0, linkCredit - unseenCount)
    if (drain && !this.isDraining) this.feed?.synchronize()
    this.isDraining = drain
    this.#owesEcho ||= echo
    this.wake()
  }

  wake(): void {
    this.#host.shared.work.add(this.#pump)
  }

  retry(): void {
    this.#host.shared.retries.add(this.#pump)
  }

  checkReady(): boolean {
    const { writer, blocked, permissions } = this.#host
    if (this.#queuedCount > 0 || this.credit === 0) return false
    if (writer.isBlocked) blocked.add(this.#pump)
    else if (permissions.isSuspended || !this.#hasMemory()) this.retry()
    else return true
    return false
  }

  deliver(receipts: readonly Receipt[], messages: readonly (Outgoing | undefined)[]): number {
    const { permissions, review, fail } = this.#host
    const fault = review()
    if (fault !== undefined) fail(fault)
    if (fault !== undefined || this.#isClosed || permissions.isSuspended) return 0
    let count = 0
    while (count < messages.length && this.#deliverOne(receipts[count] as Receipt, messages[count])) count++
    return count
  }

  sent({ receipt, message: { bytes, expiresAtMs } }: Queued, id: number): void {
    const { feed } = this
    const { session, defaultOutcome } = this.#options
    assert(this.#queuedCount > 0, 'a delivery is queued before it is sent')
    this.#host.deliveries.release(bytes.length)
    this.#host.shared.counters.delivered++
    if (--this.#queuedCount === 0) this.wake()
    if (feed === undefined) return
    if (this.isPresettled) feed.settle(receipt, 'accept')
    else
      session.unsettled.add({
        id,
        feed,
        ordinal: feed.sentCount++,
        receipt,
        expiresAtMs,
        defaultOutcome,
        transaction: undefined,
      })
  }

  /** Stops the deliveries, and returns the messages that the client has not received to their source. */
  close(): void {
    this.#isClosed = true
    this.#host.blocked.delete(this.#pump)
    for (const { receipt, message } of this.#options.session.outbox.remove(this)) {
      this.#host.deliveries.release(message.bytes.length)
      this.feed?.settle(receipt, 'release')
    }
    this.feed?.close()
  }

  readonly #pump: Task = () => {
    if (this.#isClosed) return
    try {
      this.feed?.pump()
      this.#answerFlow()
    } catch (error) {
      this.#host.fail(faultOfError(error))
    }
  }

  /** Answers a drain or an echo. The `flow` counts the queued deliveries, so it waits until they have been written. */
  #answerFlow(): void {
    if (this.#queuedCount > 0 || this.#isClosed) return
    const drain = this.isDraining
    const isDrained = drain && (this.credit === 0 || this.feed?.isCaughtUp !== false)
    if (!isDrained && !this.#owesEcho) return
    if (isDrained) {
      this.#useCredit(this.credit)
      this.isDraining = false
    }
    this.#owesEcho = false
    const { handle, credit: linkCredit } = this
    this.#options.session.sendFlow({ handle, deliveryCount: this.#deliveryCount, linkCredit, drain })
  }

  /** Whether the message that last lacked memory would fit now. Reading it again any earlier would waste uncharged memory. */
  #hasMemory(): boolean {
    if (this.#deferredBytes === 0) return true
    const fits = this.#host.deliveries.reserve(this.#deferredBytes)
    if (fits) this.#host.deliveries.release(this.#deferredBytes)
    return fits
  }

  #useCredit(count: number): void {
    assert(count <= this.credit, 'a link sends within its credit')
    this.credit -= count
    this.#deliveryCount = (this.#deliveryCount + count) >>> 0
  }

  /**
   * Leaves a message that exceeds the link's limit to other links, and returns true. A link that reads copies is detached
   * instead, because nothing else would report the gap.
   */
  #passOver(receipt: Receipt, { expiresAtMs }: Outgoing): boolean {
    const { feed } = this
    if (feed?.isClaiming === true) {
      this.#host.requests.submit({ type: 'bar', link: feed.link, receipt, expiresAtMs }, () => undefined)
      feed.settle(receipt, 'fail')
      return true
    }
    const text = `a message exceeds the link's limit of ${this.#options.messageBytesMax} bytes`
    this.#host.shared.work.add(() => this.fail(faultOf(CONDITION.messageSize, text)))
    return false
  }

  #deliverOne(receipt: Receipt, message: Outgoing | undefined): boolean {
    const { session, messageBytesMax } = this.#options
    if (message === undefined) {
      this.#host.shared.counters.skipped++
      this.feed?.settle(receipt, 'accept')
      return true
    }
    if (this.credit === 0) return false
    if (message.bytes.length > messageBytesMax) return this.#passOver(receipt, message)
    const fits = this.#host.deliveries.reserve(message.bytes.length)
    this.#deferredBytes = fits ? 0 : message.bytes.length
    if (!fits) return false
    assert(!this.#isClosed, 'only an open link queues a delivery')
    this.#useCredit(1)
    this.#queuedCount++
    session.outbox.add({ sender: this, receipt, message })
    session.outbox.write()
    return true
  }
}
