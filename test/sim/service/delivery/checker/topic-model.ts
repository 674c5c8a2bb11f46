/**
 * Which messages of a topic each subscription is owed, by the manual's rules:
 *
 * 1. A subscription is owed the messages from its start on that match its filter.
 * 2. A debt ends when the message has aged, unless the topic keeps unconsumed messages for that subscription.
 * 3. Such a topic keeps what arrives without a subscription, and the backlog of the last one, until a reader consumes it.
 * 4. A command may end a debt if its preview has counted the message.
 */
import { assert, broken, unreachable } from '../../../../../src/base/assert.ts'
import type { Declared, Filter, Listed, Read, Repositioned, Sent, Start, TopicEvent } from './history.ts'
import { PROMISES } from './promises.ts'
import { type Message, Subscription } from './subscription-model.ts'

const RETAINED = 'retained message'
const REDRIVEN = 'redriven message'

export class TopicModel {
  readonly name: string
  /** By the name of the consumer group. */
  readonly subscriptions = new Map<string, Subscription>()
  readonly messages = new Map<string, Message>()
  /** The broker groups that have the topic. */
  holders: readonly string[] = []
  /** Whether the broker groups were seen to agree after the topic got its holders. */
  isSettled = false
  /** Whether rules 2 and 3 apply. */
  keeps = false
  /** Messages wait for a first reader, but only until they have aged, because an idle lite topic ends. */
  isLite = false
  /** Whether a broker group is down or cut off. */
  isApart = false
  /** By broker group, the messages of each queue when it was last browsed. */
  readonly #browsed = new Map<string, readonly (readonly Message[])[]>()
  readonly #reach: (situation: string) => void

  constructor(name: string, reach: (situation: string) => void) {
    this.name = name
    this.#reach = reach
  }

  get waiting(): Message[] {
    return this.#select(({ waitsAs }) => waitsAs !== undefined)
  }

  /** The messages that the topic keeps for a subscription or for a first reader. */
  get kept(): Set<Message> {
    const owed = [...this.subscriptions.values()].flatMap(({ keptMessages }) => keptMessages)
    return new Set([...this.waiting, ...owed])
  }

  of(group: string): Subscription {
    return this.subscriptions.getOrInsertComputed(group, () => new Subscription())
  }

  apply(event: TopicEvent): void {
    switch (event.type) {
      case 'placed':
        return void Object.assign(this, { holders: event.holders, isLite: event.isLite, isSettled: false })
      case 'keepingSet':
        return this.#setKeeping(event.keeps, event.announced)
      case 'sent':
        return this.#send(event)
      case 'aged':
        return this.#age(this.#find(event.keys), event.announced)
      case 'expired':
        return this.#expire(this.#find(event.keys))
      case 'purged':
        return this.#purge(event.announced, event.announcedKept)
      case 'topicDeleted':
        // The subscriptions outlive the topic, and are owed every message of the next one with its name.
        for (const { reached } of this.subscriptions.values()) reached.clear()
        return this.#forget(() => true)
      case 'declared':
        return this.#declare(event)
      case 'read':
        return this.#read(event)
      case 'filtersSet':
        return this.#setFilters(this.of(event.group), event.filters)
      case 'repositioned':
        return this.#reposition(event)
      case 'redriven':
        return redrive(this.of(event.group))
      case 'stoppedKeeping':
        return this.#stopKeeping(this.of(event.group))
      case 'unsubscribed':
        return this.#unsubscribe(this.of(event.group), event.missedBy, event.announced)
      case 'reported':
        return this.#checkBacklog(event.group, event.brokerGroup, event.backlog)
      case 'browsed':
        return this.#checkStored(event.brokerGroup, event.queues)
      // These are for `Refusals` and `Balances`.
      case 'refused':
      case 'holdNamed':
      case 'counted':
        return
      default:
        return unreachable(event)
    }
  }

  /** A restored broker group may deliver again what it had delivered since its backup. */
  restore(brokerGroup: string, lostFrom: string): void {
    const isThere = (message: Message): boolean => message.brokerGroup === brokerGroup
    this.#forget((message) => isThere(message) && message.key >= lostFrom)
    this.loseUnsettledChanges()
    for (const subscription of this.subscriptions.values()) {
      const { state, lagging, reached, ended } = subscription
      // Only the broker groups of a topic have its subscriptions.
      if (state === 'present' && !this.isLite && this.holders.join() === brokerGroup)
        subscription.become('unknown')
      subscription.isSettled = false
      lagging.add(brokerGroup)
      reached.delete(brokerGroup)
      for (const message of ended) if (isThere(message)) ended.delete(message)
      if (!this.keeps) subscription.cancel(isThere)
      if (ended.size > 0) this.#reach('restore beside acknowledged or dropped messages')
    }
  }

  /** The operator has accepted the loss of the changes that only one broker group knew. */
  loseUnsettledChanges(): void {
    for (const one of this.subscriptions.values()) if (!one.isSettled) one.become('unknown')
    this.#doubtWaits('impossible')
  }

  /** How the listed subscriptions differ from the promised ones. */
  differences(all: readonly Listed[]): string[] {
    const rows = this.isLite ? [] : all.filter(({ topic }) => topic === this.name)
    const groups = new Set([
      ...(this.isLite ? [] : this.subscriptions.keys()),
      ...rows.map((row) => row.group),
    ])
    return [...groups].flatMap((group) => {
      const { state, keeps } = this.of(group)
      const own = rows.filter((row) => row.group === group)
      const asked = state === 'absent' ? own.map((row) => row.brokerGroup) : this.holders
      const found = asked.map((name) => textOf(own.find((row) => row.brokerGroup === name)?.keeps))
      const expected = { absent: 'absent', present: textOf(keeps && this.keeps), unknown: found[0] }[state]
      if (found.every((one) => one === expected)) return []
      const where = asked.map((brokerGroup, at) => `${found[at]} in ${brokerGroup}`).join(', ')
      return `${group} on ${this.name} should be ${state === 'unknown' ? 'alike' : expected}, but is ${where}`
    })
  }

  /** All broker groups agree. What they list decides the unknown subscriptions. */
  settle(rows: readonly Listed[]): void {
    this.isSettled = true
    for (const [group, subscription] of this.subscriptions) {
      if (subscription.state === 'unknown' && !this.isLite) {
        const row = rows.find(
          (one) => one.topic === this.name && one.group === group && this.holders.includes(one.brokerGroup),
        )
        subscription.become(row === undefined ? 'absent' : 'present')
        subscription.keeps = !this.keeps || row?.keeps !== false
      }
      subscription.isSettled = true
      subscription.lagging.clear()
    }
  }

  /**
   * The browsed messages that nothing keeps once every subscription has caught up. A queue may keep everything between two
   * waiting messages, and a reader without commits may keep all.
   */
  needless(): string[] {
    if (!this.keeps || this.subscriptions.values().some(({ hasOwnOffsets }) => hasOwnOffsets)) return []
    return [...this.#browsed.values()].flat().flatMap((messages) => {
      const mayWait = messages.map(({ wait }) => wait === 'possible')
      const [first, last] = [mayWait.indexOf(true), mayWait.lastIndexOf(true)]
      return messages.filter(({ isAged }, at) => isAged && (at < first || at > last)).map(({ key }) => key)
    })
  }

  #send({ keys, brokerGroup, lane, bodyBytes }: Sent): void {
    const subscriptions = [...this.subscriptions.values()]
    const waitsAs = (this.keeps || this.isLite) && this.#hasNoReader() ? 'waiting message' : undefined
    const hasKeeper = subscriptions.some((one) => one.keeps && one.isKnownIn(brokerGroup))
    for (const key of keys) {
      const states = { isAged: false, isExpired: false, isDelivered: false, isConsumed: false }
      const wait = hasKeeper ? 'impossible' : 'possible'
      const message: Message = { key, brokerGroup, lane, bodyBytes, ...states, waitsAs, wait }
      this.messages.set(key, message)
      for (const subscription of subscriptions) {
        const { state, reached, filters, keeps, owed } = subscription
        const isReached = reached.has(brokerGroup)
        if (state !== 'present' || !(isReached || this.keeps) || !subscription.matches(message)) continue
        const usual = isReached ? 'message' : 'message in a broker group that the reader had not reached'
        const situation = filters.length > 1 ? 'message during a filter change' : usual
        owed.set(message, { situation, isKept: keeps && this.keeps })
      }
    }
  }

  #subscribe(subscription: Subscription, start: Start, missedBy: readonly string[]): void {
    if (subscription.lagging.size > 0) this.#reach('subscription created again before its deletion arrived')
    subscription.become('present', missedBy)
    for (const message of this.messages.values()) {
      if (message.isExpired || message.key < (start ?? '') || !subscription.matches(message)) continue
      const situation = message.waitsAs ?? (this.#isUnread(message) ? 'unread message of another reader' : '')
      if (situation !== '') subscription.owed.set(message, { situation, isKept: this.keeps })
      else if (start !== undefined && !message.isAged && !this.isLite)
        subscription.owed.set(message, { situation: RETAINED, isKept: false })
    }
  }

  #declare({ group, start, dropsEarlier, missedBy }: Declared): void {
    const subscription = this.of(group)
    this.#subscribe(subscription, start, missedBy)
    for (const message of dropsEarlier ? this.messages.values() : [])
      if (subscription.isCurrentIn(message.brokerGroup)) subscription.ended.add(message)
  }

  #read({ group, brokerGroup, start, keys, handling }: Read): void {
    const subscription = this.of(group)
    // A broker group that reaches all others catches up before it serves a read.
    if (!this.isApart && subscription.lagging.delete(brokerGroup))
      this.#reach('read in a broker group that has just returned')
    if (subscription.state === 'absent') {
      // A broker group that has missed the deletion serves the read from the deleted subscription.
      if (subscription.lagging.has(brokerGroup)) subscription.become('unknown')
      else this.#subscribe(subscription, start, [])
    }
    if (!subscription.reached.has(brokerGroup)) subscription.isSettled = false
    subscription.reached.add(brokerGroup)
    if (handling === 'uncommitted') subscription.hasOwnOffsets = true
    for (const message of this.#find(keys)) {
      this.#checkDelivery(group, message)
      subscription.delivered.add(message)
      message.isDelivered = true
      if (handling !== 'held') this.#consume(subscription, message, handling)
    }
  }

  #checkDelivery(group: string, message: Message): void {
    const { owed, delivered, ended, lagging, hasOwnOffsets } = this.of(group)
    const { key, lane, brokerGroup } = message
    const facts = { topic: this.name, group, key, brokerGroup }
    assert(hasOwnOffsets || !ended.has(message), PROMISES.once, facts)
    if (lane === '' || lagging.size > 0) return
    // A message group can move to another broker group once its messages are released.
    const overtaken = [...owed]
      .filter(([one]) => one.lane === lane && one.key < key && !delivered.has(one))
      .filter(([one, { situation }]) => situation !== RETAINED || one.brokerGroup === brokerGroup)
      .map(([one]) => `${one.key} in ${one.brokerGroup}`)
    assert(overtaken.length === 0, PROMISES.order, { ...facts, overtaken })
    if (delivered.values().some((one) => one.lane === lane && one.brokerGroup !== brokerGroup))
      this.#reach(`${this.isLite ? 'lite' : 'fifo'} key delivered from two broker groups`)
  }

  #consume(subscription: Subscription, message: Message, handling: Read['handling']): void {
    const { owed, ended, deadLetters, rejected, keeps, hasChangedFilter } = subscription
    const debt = owed.get(message)
    if (debt !== undefined) this.#reach(`owed ${debt.situation}`)
    owed.delete(message)
    Object.assign(message, { isConsumed: true, waitsAs: undefined })
    if (handling === 'deadLettered') rejected.add(message)
    if (handling === 'deadLettered' && debt?.isKept === true) deadLetters.add(message)
    if (handling !== 'acknowledged' || !subscription.isCurrentIn(message.brokerGroup)) return
    // The copy of a dead letter says nothing about the original in its queue.
    if (rejected.has(message)) return
    ended.add(message)
    if (keeps && !hasChangedFilter && message.wait === 'possible') message.wait = 'ended'
  }

  #setFilters(subscription: Subscription, filters: readonly Filter[]): void {
    subscription.filters = filters
    if (subscription.state === 'absent') return
    subscription.hasChangedFilter = true
    subscription.cancel((message) => !subscription.matches(message))
    this.#doubtWaits('ended')
  }

  #reposition({ group, brokerGroup, start, by, announced }: Repositioned): void {
    const subscription = this.of(group)
    const skipped = subscription.cancel((one) => one.brokerGroup === brokerGroup && one.key < start)
    if (subscription.isKnownIn(brokerGroup)) this.#checkAnnounced(by, announced, skipped.length)
    if (by === 'replay') subscription.ended.clear()
    for (const message of by === 'seek' ? subscription.delivered : [])
      if (message.brokerGroup === brokerGroup)
        Object.assign(message, { isConsumed: true, waitsAs: undefined })
    this.#doubtWaits('ended')
  }

  #stopKeeping(subscription: Subscription): void {
    if (this.#hasNoReader(subscription))
      for (const message of backlogLeftBy(subscription))
        message.waitsAs ??= 'backlog of a subscription that keeps nothing'
    Object.assign(subscription, { keeps: false, isSettled: false })
    subscription.release()
    this.#doubtWaits('impossible')
  }

  #unsubscribe(subscription: Subscription, missedBy: readonly string[], announced?: number): void {
    const { state, isSettled, delivered } = subscription
    if (state === 'absent' && missedBy.length > 0) return
    const known = [...subscription.owed.keys()].filter((one) => subscription.isKnownIn(one.brokerGroup))
    this.#checkAnnounced('group delete', announced, known.length)
    const backlog = backlogLeftBy(subscription)
    const held = backlog.filter((one) => delivered.has(one))
    // A deletion covers only the creations that the broker groups which it reaches have seen.
    const isSeen = isSettled && this.isSettled && this.holders.some((one) => !missedBy.includes(one))
    const isComplete = missedBy.length === 0 || (state === 'present' && isSeen)
    if (missedBy.length === 0) subscription.lagging.clear()
    else if (isComplete) this.#reach('deletion that missed a broker group')
    subscription.become(isComplete ? 'absent' : 'unknown', missedBy)
    this.#doubtWaits('impossible')
    for (const message of this.#hasNoReader() ? backlog : []) {
      const isParked = held.some(({ lane }) => lane !== '' && lane === message.lane)
      const kind = held.includes(message) ? 'in-flight message' : isParked ? 'parked message' : 'backlog'
      message.waitsAs ??= `${kind} of a deleted subscription`
    }
  }

  #setKeeping(keeps: boolean, announced?: number): void {
    if (keeps === this.keeps) return
    this.keeps = keeps
    this.#checkAnnounced('topic update --no-keep-unconsumed', announced, this.kept.size)
    for (const message of this.messages.values()) message.waitsAs = undefined
    for (const subscription of this.subscriptions.values()) subscription.release()
    this.#doubtWaits('impossible')
  }

  #age(messages: readonly Message[], announced?: number): void {
    this.#checkAnnounced('topic update --retention', announced, messages.length)
    for (const message of messages) {
      message.isAged = true
      if (!this.isLite) continue
      message.waitsAs = undefined
      // A group's position ends with its lite topic.
      for (const { ended } of this.subscriptions.values()) ended.delete(message)
    }
    for (const one of this.subscriptions.values()) one.cancel(({ isAged }, { isKept }) => isAged && !isKept)
  }

  /** A dead letter has no time to live. */
  #expire(messages: readonly Message[]): void {
    for (const message of messages) Object.assign(message, { isExpired: true, waitsAs: undefined })
    for (const one of this.subscriptions.values())
      one.cancel(({ isExpired }, { situation }) => isExpired && situation !== REDRIVEN)
  }

  /** Dead letters stay, because they are in another topic. */
  #purge(announced: number, announcedKept: number): void {
    const { kept } = this
    const young = this.#select(({ isAged, isExpired }) => !isAged && !isExpired)
    this.#checkAnnounced('topic purge', announced, new Set([...kept, ...young]).size)
    this.#checkAnnounced('topic purge, as unconsumed', announcedKept, kept.size)
    for (const message of this.messages.values())
      Object.assign(message, { isAged: true, isExpired: true, waitsAs: undefined })
    for (const { owed } of this.subscriptions.values()) owed.clear()
  }

  /** A redriven message is in the backlog of a retry topic. */
  #checkBacklog(group: string, brokerGroup: string, backlog: number): void {
    const subscription = this.of(group)
    if (!subscription.isKnownIn(brokerGroup)) return
    const owed = [...subscription.owed]
      .filter(([one, { situation }]) => one.brokerGroup === brokerGroup && situation !== REDRIVEN)
      .map(([{ key }, { situation }]) => `${key}: ${situation}`)
    assert(backlog >= owed.length, PROMISES.backlog, { topic: this.name, group, brokerGroup, backlog, owed })
  }

  #checkStored(brokerGroup: string, queues: readonly (readonly string[])[]): void {
    const found = queues.map((keys) => this.#find(keys))
    const stored = new Set(found.flat())
    const missing = this.#select(
      (one) =>
        one.brokerGroup === brokerGroup &&
        !stored.has(one) &&
        (one.waitsAs !== undefined || this.#isUnread(one) || !(one.isAged || one.isExpired)),
    ).map(({ key }) => key)
    assert(missing.length === 0, PROMISES.stored, { topic: this.name, brokerGroup, missing })
    this.#browsed.set(brokerGroup, found)
  }

  #checkAnnounced(command: string, announced: number | undefined, ended: number): void {
    assert((announced ?? ended) >= ended, PROMISES.announced, { topic: this.name, command, announced, ended })
  }

  /** Whether the message is kept for a subscription that has certainly not passed it. An ordered one may be parked. */
  #isUnread(message: Message): boolean {
    if (message.isDelivered || message.lane !== '') return false
    return this.subscriptions
      .values()
      .some((one) => one.isCurrentIn(message.brokerGroup) && one.owed.get(message)?.isKept === true)
  }

  #hasNoReader(except?: Subscription): boolean {
    return this.subscriptions
      .values()
      .every((one) => one === except || (one.state === 'absent' && one.lagging.size === 0))
  }

  /** The proof that a wait has `ended` is lost. With `impossible`, any message may also have begun to wait. */
  #doubtWaits(upTo: 'ended' | 'impossible'): void {
    for (const message of this.messages.values())
      if (upTo === 'impossible' || message.wait === 'ended') message.wait = 'possible'
  }

  #forget(isLost: (message: Message) => boolean): void {
    for (const { key } of this.#select(isLost)) this.messages.delete(key)
    for (const subscription of this.subscriptions.values()) subscription.cancel(isLost)
    this.#browsed.clear()
  }

  #select(isWanted: (message: Message) => boolean): Message[] {
    return this.messages.values().filter(isWanted).toArray()
  }

  #find(keys: readonly string[]): Message[] {
    return keys.map((key) => this.messages.get(key) ?? broken(PROMISES.sent, { topic: this.name, key }))
  }
}

/** What waits for the next reader. Retention may have deleted the neighbors of an aged message that is in flight or parked. */
function backlogLeftBy({ keptMessages, delivered }: Subscription): Message[] {
  return keptMessages.filter(
    (one) => !one.isConsumed && !(one.isAged && (delivered.has(one) || one.lane !== '')),
  )
}

function redrive({ owed, deadLetters }: Subscription): void {
  for (const message of deadLetters) owed.set(message, { situation: REDRIVEN, isKept: true })
  deadLetters.clear()
}

function textOf(keeps: boolean | undefined): string {
  return keeps === undefined ? 'absent' : keeps ? 'keeping' : 'not keeping'
}
