/**
 * Which messages of a topic each subscription is owed, by the manual's rules:
 *
 * 1. A subscription is owed the messages from its start on that match its filter. The first one starts at the oldest by default.
 * 2. Age alone ends no debt, and no dead letter. A hard limit does, and so does a shortage of space while the reader is absent.
 * 3. A topic that keeps unconsumed messages yields only to a time to live. It also keeps what arrives without a subscription, and
 *    the backlog of the last one, until a reader consumes it.
 * 4. A command may end a debt if its preview has counted the message.
 */
import { assert, broken, unreachable } from '../../../../../src/base/assert.ts'
import {
  type Declared,
  type Filter,
  type Listed,
  OLDEST_IF_FIRST,
  type Read,
  type Repositioned,
  type Sent,
  type Start,
  type TopicEvent,
} from './history.ts'
import { PROMISES } from './promises.ts'
import { type Debt, type Excuse, type Message, Subscription } from './subscription-model.ts'

const USUAL = 'message'
const RESTORED = 'restored message'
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
  /** Whether rule 3 applies. */
  keeps = false
  /** Messages wait for a first reader, but only until they have aged, because an idle lite topic ends. */
  isLite = false
  /** Whether a broker group is down or cut off. */
  isApart = false
  /** By broker group, the messages of each queue when it was last browsed. */
  readonly #browsed = new Map<string, readonly (readonly Message[])[]>()
  /** The broker groups that may be short of space. */
  readonly #short: ReadonlySet<string>
  readonly #reach: (situation: string) => void

  constructor(name: string, short: ReadonlySet<string>, reach: (situation: string) => void) {
    this.name = name
    this.#short = short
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
    this.#apply(event)
    this.excuseLosses()
  }

  /** Applies rule 2. A broker group that does not know a reader holds nothing for it, and cannot count its loss. */
  excuseLosses(): void {
    for (const subscription of this.subscriptions.values()) {
      const { owed, excused, deadLetters, excusedDeadLetters, progressing, keeps } = subscription
      for (const [message, debt] of owed) {
        const excuse = this.#excuseOf(message, debt, progressing.has(message.brokerGroup), keeps)
        if (excuse === undefined && (debt.isKept || debt.isKnown || !message.isAged)) continue
        owed.delete(message)
        if (excuse !== undefined && debt.isKnown) excused.set(message, excuse)
      }
      // Nobody makes progress in dead letters.
      for (const [message, debt] of deadLetters) {
        const excuse = this.#excuseOf(message, debt, false, true)
        if (excuse === undefined) continue
        deadLetters.delete(message)
        excusedDeadLetters.set(message, excuse)
      }
    }
  }

  /** A dead letter has no time to live. */
  #excuseOf(message: Message, debt: Debt, isProgressing: boolean, keeps: boolean): Excuse | undefined {
    if (message.isExpired && debt.situation !== REDRIVEN) return 'time to live'
    if (debt.isKept || !message.isAged) return undefined
    if (message.isLimited) return 'hard limit'
    if (!keeps) return 'keeping nothing'
    return this.#short.has(message.brokerGroup) && !isProgressing ? 'shortage of space' : undefined
  }

  #apply(event: TopicEvent): void {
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
      case 'limited':
        for (const message of this.#find(event.keys)) message.isLimited = true
        return
      case 'absent':
      case 'abandoned':
        if (event.type === 'abandoned') this.of(event.group).abandoned.add(event.brokerGroup)
        return void this.of(event.group).progressing.delete(event.brokerGroup)
      case 'purged':
        return this.#purge(event.announced, event.announcedKept)
      case 'topicDeleted':
        // The subscriptions outlive the topic, and are owed every message of the next one with its name.
        for (const subscription of this.subscriptions.values()) subscription.forgetPlaces()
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
      // These are for `Refusals`, `Balances` and `Losses`.
      case 'refused':
      case 'holdNamed':
      case 'counted':
      case 'lossesCounted':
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
      const { state, lagging, owed, excused, ended } = subscription
      // Only the broker groups of a topic have its subscriptions.
      if (state === 'present' && !this.isLite && this.holders.join() === brokerGroup)
        subscription.become('unknown')
      subscription.isSettled = false
      lagging.add(brokerGroup)
      subscription.forgetPlaces(brokerGroup)
      for (const message of ended) if (isThere(message)) ended.delete(message)
      for (const message of excused.keys()) if (isThere(message)) excused.delete(message)
      // The backup certainly has the subscription only if a message in it was sent after the reader had come.
      for (const [message, debt] of owed) {
        if (!isThere(message)) continue
        debt.isKnown = !this.isLite && [USUAL, RESTORED].includes(debt.situation)
        if (debt.isKnown) debt.situation = RESTORED
        else if (!this.keeps) owed.delete(message)
      }
      if (ended.size > 0) this.#reach('restore beside acknowledged or dropped messages')
    }
    this.excuseLosses()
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
      this.#copy(subscription)
    }
  }

  /**
   * The browsed messages that nothing keeps once every subscription has caught up. A queue may keep everything between two
   * waiting messages, and a reader without commits may keep all.
   */
  needless(): string[] {
    if (this.isLite || this.subscriptions.values().some(({ hasOwnOffsets }) => hasOwnOffsets)) return []
    return [...this.#browsed.values()].flat().flatMap((messages) => {
      const mayWait = messages.map(({ wait }) => this.keeps && wait === 'possible')
      const [first, last] = [mayWait.indexOf(true), mayWait.lastIndexOf(true)]
      return messages.filter(({ isAged }, at) => isAged && (at < first || at > last)).map(({ key }) => key)
    })
  }

  /** The first browsed message of each queue, if a hard limit has ended it. A time to live frees messages only from the front. */
  outlived(): string[] {
    const isEnded = (one: Message): boolean => one.isAged && (one.isExpired || (one.isLimited && !this.keeps))
    return [...this.#browsed.values()].flat().flatMap(([first]) => (first && isEnded(first) ? first.key : []))
  }

  #send({ keys, brokerGroup, lane, bodyBytes }: Sent): void {
    const subscriptions = [...this.subscriptions.values()]
    const waitsAs = (this.keeps || this.isLite) && this.#hasNoReader() ? 'waiting message' : undefined
    const hasKeeper = subscriptions.some((one) => one.keeps && one.isKnownIn(brokerGroup))
    for (const key of keys) {
      const states = {
        isAged: false,
        isExpired: false,
        isLimited: false,
        isDelivered: false,
        isConsumed: false,
      }
      const wait = hasKeeper ? 'impossible' : 'possible'
      const message: Message = { key, brokerGroup, lane, bodyBytes, ...states, waitsAs, wait }
      this.messages.set(key, message)
      for (const subscription of subscriptions) {
        const { state, reached, copied, filters, keeps, owed } = subscription
        const isReached = reached.has(brokerGroup)
        if (state !== 'present' || (this.isLite && !isReached) || !subscription.matches(message)) continue
        const usual = isReached ? USUAL : 'message in a broker group that the reader had not reached'
        const situation = filters.length > 1 ? 'message during a filter change' : usual
        // A group has a position in a lite topic only from its next read on, because an idle lite topic ends.
        const isKnown =
          !this.isLite && subscription.isCurrentIn(brokerGroup) && (isReached || copied.has(brokerGroup))
        owed.set(message, { situation, isKept: keeps && this.keeps, isKnown })
      }
    }
  }

  #subscribe(subscription: Subscription, stated: Start, missedBy: readonly string[]): void {
    const isFirst = stated === OLDEST_IF_FIRST && this.#hasNoReader()
    const start = isFirst ? '' : (stated ?? undefined)
    if (subscription.lagging.size > 0) this.#reach('subscription created again before its deletion arrived')
    subscription.become('present', missedBy)
    for (const message of this.messages.values()) {
      if (message.isExpired || message.key < (start ?? '') || !subscription.matches(message)) continue
      const unread = this.#debtsForUnread(message)
      const situation =
        message.waitsAs ?? (unread.some(({ isKept }) => isKept) ? 'unread message of another reader' : '')
      if (situation !== '') subscription.owed.set(message, { situation, isKept: this.keeps, isKnown: false })
      else if (start !== undefined && (!message.isAged || unread.length > 0) && !this.isLite)
        subscription.owed.set(message, { situation: RETAINED, isKept: false, isKnown: false })
      if (!subscription.owed.has(message) || message.isAged) subscription.wanted.add(message)
    }
    const isRetained = ({ situation }: Debt): boolean => situation === RETAINED
    if (
      isFirst &&
      subscription.owed.values().some(isRetained) &&
      this.#select(({ isAged }) => isAged).length > 0
    )
      this.#reach('first subscription after a deletion by age')
  }

  /** All broker groups of the topic that have missed no change have the subscription. */
  #copy(subscription: Subscription): void {
    for (const holder of this.isLite ? [] : this.holders) {
      if (subscription.isCurrentIn(holder)) subscription.copied.add(holder)
      subscription.makeKnownIn(holder)
    }
  }

  #declare({ group, start, dropsEarlier, missedBy }: Declared): void {
    const subscription = this.of(group)
    this.#subscribe(subscription, start, missedBy)
    this.#copy(subscription)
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
    subscription.makeKnownIn(brokerGroup)
    if (handling === 'uncommitted') subscription.hasOwnOffsets = true
    // A filter finishes the messages that it skips.
    const finishes = keys.length > 0 && (handling === 'acknowledged' || handling === 'uncommitted')
    if (finishes || !subscription.filters.includes('*')) subscription.abandoned.delete(brokerGroup)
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
    if (debt?.isKept === false && message.isAged) this.#reach(`overdue ${debt.situation}`)
    owed.delete(message)
    subscription.excused.delete(message)
    Object.assign(message, { isConsumed: true, waitsAs: undefined })
    if (handling === 'deadLettered') rejected.add(message)
    if (handling === 'deadLettered' && debt !== undefined)
      deadLetters.set(message, { situation: REDRIVEN, isKept: debt.isKept, isKnown: true })
    if (handling !== 'acknowledged' || !subscription.isCurrentIn(message.brokerGroup)) return
    // The copy of a dead letter says nothing about the original in its queue.
    if (rejected.has(message)) return
    ended.add(message)
    subscription.progressing.add(message.brokerGroup)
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
    subscription.abandoned.delete(brokerGroup)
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
  }

  #expire(messages: readonly Message[]): void {
    for (const message of messages) Object.assign(message, { isExpired: true, waitsAs: undefined })
  }

  /** Dead letters stay, because they are in another topic. */
  #purge(announced: number, announcedKept: number): void {
    const { kept } = this
    const young = this.#select(({ isAged, isExpired }) => !isAged && !isExpired)
    this.#checkAnnounced('topic purge', announced, new Set([...kept, ...young]).size)
    this.#checkAnnounced('topic purge, as unconsumed', announcedKept, kept.size)
    for (const message of this.messages.values())
      Object.assign(message, { isAged: true, isExpired: true, waitsAs: undefined })
    for (const subscription of this.subscriptions.values()) subscription.cancel(() => true)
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
        (one.waitsAs !== undefined || this.#debtsForUnread(one).length > 0 || !(one.isAged || one.isExpired)),
    ).map(({ key }) => key)
    assert(missing.length === 0, PROMISES.stored, { topic: this.name, brokerGroup, missing })
    this.#browsed.set(brokerGroup, found)
  }

  #checkAnnounced(command: string, announced: number | undefined, ended: number): void {
    assert((announced ?? ended) >= ended, PROMISES.announced, { topic: this.name, command, announced, ended })
  }

  /** The debts of the subscriptions that have certainly not passed the message. An ordered one may be parked. */
  #debtsForUnread(message: Message): Debt[] {
    if (message.isDelivered || message.lane !== '') return []
    return [...this.subscriptions.values()].flatMap((one) =>
      one.isCurrentIn(message.brokerGroup) ? (one.owed.get(message) ?? []) : [],
    )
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

function redrive({ owed, excused, deadLetters, excusedDeadLetters }: Subscription): void {
  for (const [message, debt] of deadLetters) owed.set(message, debt)
  for (const [message, excuse] of excusedDeadLetters) excused.set(message, excuse)
  deadLetters.clear()
  excusedDeadLetters.clear()
}

function textOf(keeps: boolean | undefined): string {
  return keeps === undefined ? 'absent' : keeps ? 'keeping' : 'not keeping'
}
