/** Sends one connection the messages of its subscriptions, merged in the order of the log. */
import type { Delivery, Qos } from '../../broker/machine/mqtt/operations.ts'
import { unfinishedMaxAt } from '../../broker/machine/mqtt/subscriptions.ts'
import type { StoredSubscription } from '../../broker/mqtt/mqtt-store.ts'
import { encodePublishHead } from '../codec/encode.ts'
import type { AckPacket } from '../codec/packets.ts'
import type { CachedMessage } from './message-cache.ts'
import { Progress } from './progress.ts'
import { SubscriptionReader } from './reader.ts'
import { type Outgoing, SendWindow } from './send-window.ts'
import type { SessionHost } from './session-host.ts'
import type { Task } from '../../core/holder/work-queue.ts'

/** Steps in one run of `#pump`, after which other connections get their turn. A message takes two. */
const PUMP_STEPS_MAX = 512

export class Outbox {
  readonly #host: SessionHost
  readonly #mayDeliver: () => boolean
  readonly #readers = new Map<string, SubscriptionReader>()
  readonly #progress: Progress
  readonly #window: SendWindow
  /** Delivery stopped for lack of a permission or of memory, and is tried again in the next `review`. */
  #isDeferred = false
  #isClosed = false

  constructor(host: SessionHost, mayDeliver: () => boolean) {
    this.#host = host
    this.#mayDeliver = mayDeliver
    this.#progress = new Progress(host, this.#readers, (deliveries) => {
      if (this.#isClosed) return
      this.#window.recorded(deliveries)
      this.wake()
    })
    this.#window = new SendWindow(host, this.#progress)
  }

  /** How many messages the client can take at once. */
  get window(): number {
    return this.#window.size
  }

  /** The shared subscriptions whose suspension or resumption has not been submitted to the log. */
  get unreportedMembers(): SubscriptionReader[] {
    return [...this.#readers.values()].filter(
      (one) => one.isShared && one.isSuspended !== one.isSuspendedInLog,
    )
  }

  /** Suspends the subscriptions that the user may not have, and resumes the others. */
  authorize(): void {
    for (const [text, reader] of this.#readers)
      reader.isSuspended = this.#host.permissions.subscribeFault(text) !== undefined
    this.#window.followSuspensions()
    // Progress is reported before the suspension, because the share reassigns every message that the log has as unfinished.
    if (this.unreportedMembers.length > 0) this.#progress.report()
    this.wake()
  }

  /** Queues the unfinished deliveries of an earlier connection ahead of new messages. Call it after `subscribed`. */
  resume(deliveries: readonly Delivery[], level: number): void {
    this.#window.unfinishedMax = unfinishedMaxAt(level)
    const readers = new Map(Array.from(this.#readers.values(), (reader) => [reader.id, reader]))
    for (const delivery of deliveries) this.#window.resume(delivery, readers.get(delivery.subscription))
    if (deliveries.length > 0) this.wake()
  }

  /** Adds or replaces a subscription. The caller must then pass the current end of its feed to `reached`. */
  subscribed(subscription: StoredSubscription): void {
    if (this.#isClosed) return
    const known = this.#readers.get(subscription.text)
    if (known !== undefined) known.replace(subscription)
    else this.#readers.set(subscription.text, new SubscriptionReader(subscription, this.#host, this.#pump))
  }

  /** Records the end of each subscription's feed, as read from the stored session. */
  reached(subscriptions: readonly StoredSubscription[]): void {
    for (const subscription of subscriptions) this.#readers.get(subscription.text)?.reached(subscription)
    this.wake()
  }

  unsubscribed(text: string): void {
    const reader = this.#readers.get(text)
    if (reader === undefined) return
    if (reader.isShared) this.#progress.report()
    reader.close()
    this.#readers.delete(text)
    this.#window.followSuspensions()
    this.wake()
  }

  acknowledged(packet: AckPacket): void {
    this.#window.acknowledged(packet)
    this.wake()
  }

  wake(): void {
    this.#host.shared.work.add(this.#pump)
  }

  /** Retries deferred deliveries and schedules overdue progress reports. Call it each second. */
  review(): void {
    if (this.#isDeferred) this.wake()
    this.#progress.review()
  }

  /** `reports` is false if the connection no longer exists in the log. */
  close(reports: boolean): void {
    this.#isClosed = true
    if (reports) this.#progress.report()
    this.#progress.close()
    for (const reader of this.#readers.values()) reader.close()
    this.#readers.clear()
  }

  readonly #pump: Task = () => {
    const { output, failed } = this.#host
    try {
      if (!this.#isClosed) this.#deliver()
      output.flush()
      if (!this.#isClosed) this.#progress.schedule()
    } catch (error) {
      failed(error)
    }
  }

  #deliver(): void {
    this.#isDeferred = !this.#mayDeliver()
    for (let step = 0; step < PUMP_STEPS_MAX; step++) {
      if (this.#isDeferred || this.#host.output.isBlocked || !(this.#sendNext() || this.#takeNext())) return
    }
    this.wake()
  }

  /** Sends or skips the next message of the window. Returns false if no message can be sent now. */
  #sendNext(): boolean {
    const outgoing = this.#window.next
    if (outgoing === undefined) return false
    const { reader, delivery } = outgoing
    if (reader !== undefined && delivery.stage !== 'awaitsPubcomp') {
      const found = reader.messageAt(delivery)
      if (found === undefined) return false
      if ('message' in found) return this.#publish(outgoing, reader, found)
    }
    this.#window.skipped(outgoing)
    return true
  }

  /** A packet that is too large for the client counts as delivered (MQTT 5.0, 3.1.2.11.4). */
  #publish(outgoing: Outgoing, { options }: SubscriptionReader, found: CachedMessage): boolean {
    const { dialect, output, shared } = this.#host
    const { message, nameBytes, expiresMono } = found
    const { packetId, stage, isRetained } = outgoing.delivery
    const qos: Qos = packetId === 0 ? 0 : stage === 'awaitsPuback' ? 1 : 2
    const head = encodePublishHead(dialect, {
      name: nameBytes,
      qos,
      isRetained: isRetained || (options.retainAsPublished && message.isRetained),
      isDuplicate: outgoing.isDuplicate,
      packetId,
      identifier: options.identifier,
      expirySeconds:
        expiresMono === undefined
          ? undefined
          : Math.max(0, Math.round((expiresMono - shared.clock.mono()) / 1000)),
      properties: message.properties,
      payloadBytes: message.payload.length,
    })
    if (head.length + message.payload.length > dialect.packetBytesMax) {
      shared.counters.skipped++
      this.#window.skipped(outgoing)
    } else if (output.publish(head, message.payload)) {
      shared.counters.delivered++
      this.#window.sent(outgoing)
    } else this.#isDeferred = true
    return !this.#isDeferred
  }

  /** Moves the earliest message of all subscriptions into the window. False if there is none or no room for it. */
  #takeNext(): boolean {
    const reader = this.#window.hasRoom ? this.#earliestReader() : undefined
    const found = reader?.peek() ?? 'unknown'
    if (reader === undefined || typeof found === 'string') return found === 'skipped'
    const { message, expiresMono } = found
    const { clientId, shared } = this.#host
    const { place, options } = reader
    reader.advance()
    const isOwn = options.noLocal && message.clientId === clientId
    const isExpired = expiresMono !== undefined && expiresMono <= shared.clock.mono()
    if (!isOwn && !isExpired) this.#window.add(reader, place, Math.min(options.qos, message.qos))
    return true
  }

  /** The subscription whose next message is the oldest; `undefined` if none has a message, or a next message is still being read. */
  #earliestReader(): SubscriptionReader | undefined {
    let earliest: SubscriptionReader | undefined
    let earliestOrder = 0
    let isKnown = true
    for (const reader of this.#readers.values()) {
      const order = reader.peekOrder()
      if (order === 'first') return reader
      if (order === 'unknown') isKnown = false
      if (typeof order === 'string' || (earliest !== undefined && ((order - earliestOrder) | 0) >= 0))
        continue
      earliest = reader
      earliestOrder = order
    }
    return isKnown ? earliest : undefined
  }
}
