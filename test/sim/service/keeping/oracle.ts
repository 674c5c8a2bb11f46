/**
 * The rule of keeping, applied to what clients and the operator did. Nothing here reads a broker's state.
 *
 * 1. A message stays until every subscription that is owed it has ended it.
 * 2. A message that arrived while there was no subscription waits for the first that consumes it.
 * 3. A later message that matches no subscription may go.
 */
import { assert, broken } from '../../../../src/base/assert.ts'
import { halfOf } from '../clients/messages.ts'

export type Filter = '*' | 'even' | 'odd'

export interface Message {
  readonly key: string
  readonly brokerGroup: string
  readonly sentMs: number
}

class Subscription {
  filter: Filter
  /** Its consumers may disagree on the filter, so its position no longer proves what it has consumed. */
  hasChangedFilter = false
  /** The messages that must be delivered. */
  readonly owed = new Set<Message>()
  /** The messages that the subscription may not have passed yet, whether or not they match. */
  readonly ahead = new Set<Message>()
  readonly held = new Set<Message>()
  /** The messages whose wait this subscription has ended. */
  readonly consumedFirst = new Set<Message>()
  /** The broker groups that certainly know the subscription. */
  readonly knownIn = new Set<string>()
  /** The messages that only a declaration covers, in a broker group that cannot know the declaration yet. */
  readonly deferred = new Set<Message>()

  constructor(filter: Filter) {
    this.filter = filter
  }

  matches({ key }: Message): boolean {
    return this.filter === '*' || this.filter === halfOf(key)
  }
}

/** A topic that keeps unconsumed messages. */
export class KeepingOracle {
  readonly name: string
  isRecreated = false
  /** By the name of the consumer group. */
  readonly #subscriptions = new Map<string, Subscription>()
  readonly #messages = new Map<string, Message>()
  /** The messages of rule 2. */
  readonly #waiting = new Set<Message>()
  /** The waiting messages, and those that a broker group cannot tell from them. */
  readonly #mayWait = new Set<Message>()
  readonly #delivered = new Set<Message>()

  constructor(name: string) {
    this.name = name
  }

  has(group: string): boolean {
    return this.#subscriptions.has(group)
  }

  hasReached(group: string, brokerGroup: string): boolean {
    return this.#subscriptions.get(group)?.knownIn.has(brokerGroup) === true
  }

  sent(message: Message): void {
    const subscriptions = [...this.#subscriptions.values()]
    this.#messages.set(message.key, message)
    if (subscriptions.length === 0) this.#waiting.add(message)
    if (!this.#hasReaderIn(message.brokerGroup)) this.#mayWait.add(message)
    for (const subscription of subscriptions) {
      subscription.ahead.add(message)
      if (subscription.matches(message)) subscription.owed.add(message)
    }
  }

  /** A broker group has answered a use or a declaration. Only the first one sets the start. */
  subscribed(group: string, brokerGroup: string, filter: Filter, startMs: number): void {
    const subscription = this.#subscriptions.get(group) ?? this.#newSubscription(filter, startMs)
    this.#subscriptions.set(group, subscription)
    subscription.knownIn.add(brokerGroup)
  }

  /** Only one broker group has got a declaration. Until `caughtUp`, the others may start the subscription at `firstUseMs`. */
  declaredApart(group: string, brokerGroup: string, firstUseMs: number): void {
    for (const message of this.#messages.values())
      if (message.brokerGroup !== brokerGroup && message.sentMs < firstUseMs)
        this.#subscription(group).deferred.add(message)
  }

  get hasDeferred(): boolean {
    return [...this.#subscriptions.values()].some(({ deferred }) => deferred.size > 0)
  }

  /** Every broker group knows the declarations. One that had missed a declaration may deliver its messages again. */
  caughtUp(): void {
    for (const { deferred, ahead } of this.#subscriptions.values()) {
      const late = new Set(Array.from(deferred, ({ brokerGroup }) => brokerGroup))
      for (const message of this.#messages.values()) if (late.has(message.brokerGroup)) ahead.add(message)
      deferred.clear()
    }
  }

  /** The backlog of the last subscription waits for the next one. */
  unsubscribed(group: string): void {
    const subscription = this.#subscriptions.get(group)
    if (subscription === undefined) return
    this.#subscriptions.delete(group)
    this.#forgetReading(subscription)
    for (const message of this.#messages.values())
      if (!this.#hasReaderIn(message.brokerGroup)) this.#mayWait.add(message)
    if (this.#subscriptions.size > 0) return
    for (const message of subscription.owed) if (!this.#delivered.has(message)) this.#waiting.add(message)
  }

  filterChanged(group: string, filter: Filter): void {
    const subscription = this.#subscriptions.get(group)
    if (subscription === undefined || subscription.filter === filter) return
    subscription.filter = filter
    subscription.hasChangedFilter = true
    for (const message of subscription.owed)
      if (!subscription.matches(message)) subscription.owed.delete(message)
    this.#forgetReading(subscription)
  }

  /** A reset or a seek has ended a subscription's backlog in a broker group, without consuming it. */
  skipped(group: string, brokerGroup: string): void {
    const subscription = this.#subscription(group)
    for (const message of subscription.owed)
      if (message.brokerGroup === brokerGroup) subscription.owed.delete(message)
    this.#forgetReading(subscription)
  }

  /** A seek past messages that the client has pulled is the same request as their commit. */
  sought(group: string, brokerGroup: string): void {
    for (const message of this.#subscription(group).held)
      if (message.brokerGroup === brokerGroup) this.#waiting.delete(message)
    this.skipped(group, brokerGroup)
  }

  /** The subscriptions outlive the topic, and are owed every message of the new one. */
  recreated(): void {
    for (const { owed } of this.#subscriptions.values()) owed.clear()
    this.#messages.clear()
    this.isRecreated = true
  }

  delivered(group: string, key: string): void {
    this.#subscription(group).held.add(this.#message(key))
    this.#delivered.add(this.#message(key))
  }

  consumed(group: string, key: string): void {
    const [message, { owed, ahead, held, consumedFirst, hasChangedFilter }] = [
      this.#message(key),
      this.#subscription(group),
    ]
    for (const set of [this.#waiting, owed, ahead, held]) set.delete(message)
    if (!hasChangedFilter && this.#mayWait.delete(message)) consumedFirst.add(message)
  }

  owedTo(group: string, brokerGroup: string): Message[] {
    const { owed = [], deferred } = this.#subscriptions.get(group) ?? {}
    return [...owed].filter((one) => one.brokerGroup === brokerGroup && !deferred?.has(one))
  }

  /** Whether a message that the group's filter matches may still be ahead of it, owed or not. */
  mayAwait(group: string, brokerGroup: string): boolean {
    const subscription = this.#subscription(group)
    return [...subscription.ahead].some((one) => one.brokerGroup === brokerGroup && subscription.matches(one))
  }

  /** The consumer group has found nothing more to consume in a broker group. */
  drained(group: string, brokerGroup: string): void {
    const missing = this.owedTo(group, brokerGroup).map(({ key }) => key)
    const facts = { topic: this.name, group, brokerGroup, missing }
    assert(missing.length === 0, 'a subscription gets every message that it is owed', facts)
    const { ahead } = this.#subscription(group)
    for (const message of ahead) if (message.brokerGroup === brokerGroup) ahead.delete(message)
  }

  /**
   * Takes the keys that one queue still has after the retention time, in order, and returns those that should be gone. A
   * queue may keep everything from its slowest subscription on, and everything between two waiting messages.
   */
  needless(keys: readonly string[]): string[] {
    const messages = keys.map((key) => this.#message(key))
    const subscriptions = [...this.#subscriptions.values()]
    const slowest = messages.findIndex((one) => subscriptions.some(({ ahead }) => ahead.has(one)))
    const passed = slowest < 0 ? keys : keys.slice(0, slowest)
    const waits = messages.map(
      (one, at) =>
        this.#mayWait.has(one) ||
        (at >= passed.length && subscriptions.some(({ consumedFirst }) => consumedFirst.has(one))),
    )
    const first = waits.indexOf(true)
    return passed.filter((_, at) => at < first || at > waits.lastIndexOf(true))
  }

  /** Of the earlier messages, a subscription is owed those that wait, and those that are kept and were never delivered. */
  #newSubscription(filter: Filter, startMs: number): Subscription {
    const subscription = new Subscription(filter)
    const others = [...this.#subscriptions.values()]
    for (const message of this.#messages.values()) {
      const isUnread = !this.#delivered.has(message) && others.some(({ owed }) => owed.has(message))
      const isWanted = message.sentMs >= startMs && subscription.matches(message)
      if (isWanted && (isUnread || this.#waiting.has(message))) subscription.owed.add(message)
      subscription.ahead.add(message)
    }
    return subscription
  }

  /** A position and its filter are the only proof of what a subscription has consumed. Without them, a message may wait again. */
  #forgetReading({ consumedFirst }: Subscription): void {
    for (const message of consumedFirst) this.#mayWait.add(message)
  }

  #hasReaderIn(brokerGroup: string): boolean {
    return [...this.#subscriptions.values()].some(({ knownIn }) => knownIn.has(brokerGroup))
  }

  #subscription(group: string): Subscription {
    return this.#subscriptions.get(group) ?? broken('a reader has a subscription', { group })
  }

  #message(key: string): Message {
    return (
      this.#messages.get(key) ??
      broken('a topic has only messages that were sent since its creation', { key })
    )
  }
}
