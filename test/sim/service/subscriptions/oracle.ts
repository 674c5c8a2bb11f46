/** What the subscriptions of a topic are promised, given what clients and the operator did. Nothing here reads a broker's state. */
import { assert, broken } from '../../../../src/base/assert.ts'
import type { Filter } from '../keeping/oracle.ts'
import { halfOf } from '../clients/messages.ts'

/** The message of each failure starts with one of these. */
export const ORACLES = {
  order: 'oracle 1: every key arrives in order',
  owed: 'oracle 2: every reader gets what it is owed',
  once: 'oracle 2: a healthy broker group does not deliver an acknowledged or dropped message',
  sends: 'oracle 3: a healthy broker group whose consumers keep up accepts sends',
  hold: 'oracle 3: status names a hold before a send is refused',
  same: 'oracle 4: all broker groups of a topic have the same subscriptions',
  reclaimed: 'oracle 4: a reclaimed consumer group stays gone',
} as const

export type TopicKind = 'keeping' | 'plain' | 'fifo' | 'lite'

export interface Message {
  readonly key: string
  readonly brokerGroup: string
  readonly sentMs: number
  /** The message group or the lite topic; empty for an unordered message. */
  readonly lane: string
}

/** The subscription of one consumer group name, through its deletions and creations. */
export class Subscription {
  /** `unknown` if a fault may have hidden a creation from a deletion, or lost a change. Either outcome is then right. */
  state: 'absent' | 'present' | 'unknown' = 'absent'
  keeps = true
  /** The filters of the consumers: two while a release overlaps with its predecessor. */
  filters: readonly Filter[] = ['*']
  /** Whether the broker groups have had time to exchange the last change. */
  isSettled = true
  /** Whether a consumer may have messages whose invisible time has not ended. */
  mayHold = false
  /** The broker groups that have missed a change. They are promised to catch up, and until then nothing. */
  readonly lagging = new Set<string>()
  /** The broker groups in which a consumer has read. */
  readonly reached = new Set<string>()
  /** With the situation that makes each message owed. */
  readonly owed = new Map<Message, string>()
  readonly delivered = new Set<Message>()
  /** The messages that were acknowledged, or dropped by a declared start. */
  readonly ended = new Set<Message>()

  matches({ key }: Message): boolean {
    return this.filters.some((filter) => filter === '*' || filter === halfOf(key))
  }

  become(state: Subscription['state'], missedBy: readonly string[] = []): void {
    Object.assign(this, { state, keeps: true, isSettled: false })
    for (const set of [this.reached, this.owed, this.delivered, this.ended]) set.clear()
    for (const brokerGroup of missedBy) this.lagging.add(brokerGroup)
  }

  setFilters(filters: readonly Filter[]): void {
    this.filters = filters
    for (const message of this.owed.keys()) if (!this.matches(message)) this.owed.delete(message)
  }

  owedIn(brokerGroup: string): Message[] {
    if (this.lagging.has(brokerGroup)) return []
    return [...this.owed.keys()].filter((one) => one.brokerGroup === brokerGroup)
  }
}

export class TopicOracle {
  readonly name: string
  readonly kind: TopicKind
  /** By the name of the consumer group. */
  readonly subscriptions = new Map<string, Subscription>()
  /** The broker groups that have the topic, and those that take its ordered keys. */
  holders: readonly string[] = []
  placement: readonly string[] = []
  /** Whether the broker groups have had time to learn which of them have the topic. */
  isSettled = false
  /** The broker groups that got the topic when it was created again, and did not have it before. */
  movedTo: readonly string[] = []
  readonly #reach: (situation: string) => void
  readonly #messages = new Map<string, Message>()
  /** The messages that wait for the next reader, with the situation that makes each wait. */
  readonly #waiting = new Map<Message, string>()
  readonly #consumed = new Set<Message>()
  /** The messages whose retention has ended. They stay only while the topic keeps them. */
  readonly #expired = new Set<Message>()

  constructor(name: string, kind: TopicKind, reach: (situation: string) => void) {
    this.name = name
    this.kind = kind
    this.#reach = reach
  }

  /** Whether messages outlast the retention. A lite topic ends when it is idle. */
  get keeps(): boolean {
    return this.kind === 'keeping' || this.kind === 'fifo'
  }

  get isOrdered(): boolean {
    return this.kind === 'fifo' || this.kind === 'lite'
  }

  get lastSentMs(): number {
    return this.#messages.values().reduce((last, { sentMs }) => Math.max(last, sentMs), 0)
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0
  }

  of(group: string): Subscription {
    return this.subscriptions.getOrInsertComputed(group, () => new Subscription())
  }

  sent(message: Message): void {
    const { key, brokerGroup } = message
    this.#messages.set(key, message)
    if (this.#hasNoReader()) this.#wait(message, 'waiting message')
    for (const subscription of this.subscriptions.values()) {
      const { state, reached, filters, owed } = subscription
      const isKnown = reached.has(brokerGroup) || this.keeps
      if (state !== 'present' || !isKnown || !subscription.matches(message)) continue
      if (filters.length > 1) owed.set(message, 'message during a filter change')
      else if (reached.has(brokerGroup)) owed.set(message, 'message')
      else if (this.movedTo.includes(brokerGroup)) owed.set(message, 'message of a recreated, moved topic')
      else owed.set(message, 'message in a broker group that the reader had not reached')
    }
  }

  /** A first use or a declaration. The subscription is owed the waiting messages from `startMs` on. */
  created(group: string, startMs: number, missedBy: readonly string[]): void {
    const subscription = this.of(group)
    if (subscription.lagging.size > 0) this.#reach('subscription created again before its deletion arrived')
    subscription.become('present', missedBy)
    for (const [message, situation] of this.#waiting)
      if (message.sentMs >= startMs && subscription.matches(message))
        subscription.owed.set(message, situation)
  }

  /** A declared start at `latest` drops the earlier messages. */
  dropped(group: string): void {
    const { lagging, ended } = this.of(group)
    for (const message of this.#messages.values()) if (!lagging.has(message.brokerGroup)) ended.add(message)
  }

  /** The backlog and the unacknowledged messages of the last subscription wait for the next one. */
  deleted(group: string, missedBy: readonly string[]): void {
    const subscription = this.of(group)
    const { state, isSettled, delivered } = subscription
    if (state === 'absent' && missedBy.length > 0) return
    const backlog = this.#keptBacklogOf(subscription)
    const held = backlog.filter((one) => delivered.has(one))
    const isComplete = missedBy.length === 0 || (state === 'present' && isSettled)
    if (missedBy.length === 0) subscription.lagging.clear()
    else if (isComplete) this.#reach('deletion that missed a broker group')
    subscription.become(isComplete ? 'absent' : 'unknown', missedBy)
    if (!this.#hasNoReader()) return
    for (const message of backlog) {
      const isParked = held.some(({ lane }) => lane !== '' && lane === message.lane)
      if (!held.includes(message) && !isParked) this.#wait(message, 'backlog of a deleted subscription')
      else
        this.#wait(
          message,
          `${held.includes(message) ? 'in-flight' : 'parked'} message of a deleted subscription`,
        )
    }
  }

  /**
   * The subscription is set to keep nothing, and stays owed only the messages whose retention has not ended. If the topic has no
   * other subscription, the whole backlog waits for a first reader.
   */
  stoppedKeeping(group: string): void {
    const subscription = this.of(group)
    if (this.#hasNoReader(subscription))
      for (const message of this.#keptBacklogOf(subscription))
        this.#wait(message, 'backlog of a subscription that keeps nothing')
    Object.assign(subscription, { keeps: false, isSettled: false })
    for (const message of this.#expired) subscription.owed.delete(message)
  }

  /** A consumer has read in a broker group. `startMs` applies if the read creates the subscription. */
  read(group: string, brokerGroup: string, startMs: number): void {
    const subscription = this.of(group)
    if (subscription.state === 'absent') {
      // A broker group that has missed the deletion serves the read from the deleted subscription.
      if (subscription.lagging.has(brokerGroup)) subscription.become('unknown')
      else this.created(group, startMs, [])
    }
    if (!subscription.reached.has(brokerGroup)) subscription.isSettled = false
    subscription.reached.add(brokerGroup)
  }

  delivered(group: string, key: string, isAcknowledged: boolean): void {
    const subscription = this.of(group)
    const { state, owed, delivered, ended, lagging } = subscription
    const message = this.#messages.get(key) ?? broken('a topic has only the messages sent to it', { key })
    const facts = { topic: this.name, group, ...message }
    assert(!ended.has(message), ORACLES.once, facts)
    if (message.lane !== '' && lagging.size === 0) {
      const overtaken = [...owed.keys()]
        .filter((one) => one.lane === message.lane && one.key < key && !delivered.has(one))
        .map((one) => `${one.key} in ${one.brokerGroup}`)
      assert(overtaken.length === 0, ORACLES.order, { ...facts, overtaken })
      if ([...delivered].some((one) => one.lane === message.lane && one.brokerGroup !== message.brokerGroup))
        this.#reach(`${this.kind} key delivered from two broker groups`)
    }
    delivered.add(message)
    if (!isAcknowledged) return
    const situation = owed.get(message)
    if (situation !== undefined) this.#reach(`owed ${situation}`)
    owed.delete(message)
    this.#waiting.delete(message)
    this.#consumed.add(message)
    if (state === 'present' && !lagging.has(message.brokerGroup)) ended.add(message)
  }

  /** The consumers of a group have found nothing more in a broker group. */
  drained(group: string, brokerGroup: string): void {
    const subscription = this.of(group)
    const missing = subscription.owedIn(brokerGroup).map((one) => `${one.key}: ${subscription.owed.get(one)}`)
    assert(missing.length === 0, ORACLES.owed, { topic: this.name, group, brokerGroup, missing })
  }

  /** Retention may have deleted every message that is not kept. A flood ends the retention of messages only in `floodedGroup`. */
  expired(floodedGroup?: string): void {
    for (const message of this.#messages.values())
      if (floodedGroup === undefined || message.brokerGroup === floodedGroup) this.#expired.add(message)
    if (!this.keeps) this.#waiting.clear()
    for (const { keeps, owed } of this.subscriptions.values()) if (!keeps || !this.keeps) owed.clear()
    // A group's position ends with its lite topic.
    if (this.kind === 'lite') for (const { ended } of this.subscriptions.values()) ended.clear()
  }

  /** The subscriptions outlive the topic, and are owed every message of the new one. */
  recreated(): void {
    this.#forget(() => true)
    for (const { reached } of this.subscriptions.values()) reached.clear()
  }

  /** A broker group has lost everything after `backupMs`, and may deliver the rest again. */
  restored(brokerGroup: string, backupMs: number): void {
    this.#forget((one) => one.brokerGroup === brokerGroup && one.sentMs >= backupMs)
    this.lostContact()
    for (const subscription of this.subscriptions.values()) {
      const { lagging, reached, ended, owed } = subscription
      // Only the broker groups of a topic have its subscriptions.
      if (subscription.state === 'present' && this.kind !== 'lite' && this.holders.join() === brokerGroup)
        subscription.become('unknown')
      Object.assign(subscription, { mayHold: true, isSettled: false })
      lagging.add(brokerGroup)
      reached.delete(brokerGroup)
      for (const one of ended) if (one.brokerGroup === brokerGroup) ended.delete(one)
      if (!this.keeps) for (const one of owed.keys()) if (one.brokerGroup === brokerGroup) owed.delete(one)
      if (ended.size > 0) this.#reach('restore beside acknowledged or dropped messages')
    }
  }

  /** The operator has accepted the loss of the changes that only one broker group knew. */
  lostContact(): void {
    for (const one of this.subscriptions.values()) if (!one.isSettled) one.become('unknown')
  }

  /** Takes the subscriptions that each broker group lists, with whether they keep. Returns how they break the promise. */
  differences(listed: ReadonlyMap<string, ReadonlyMap<string, boolean>>): string[] {
    const names = new Set([
      ...this.subscriptions.keys(),
      ...[...listed.values()].flatMap((one) => [...one.keys()]),
    ])
    return [...names].flatMap((group) => {
      const { state, keeps } = this.of(group)
      const asked = state === 'absent' ? [...listed.keys()] : this.holders
      const found = asked.map((brokerGroup) => listed.get(brokerGroup)?.get(group))
      const expected = { absent: undefined, present: keeps && this.keeps, unknown: found[0] }[state]
      if (found.every((one) => one === expected)) return []
      const where = asked.map((brokerGroup, at) => `${textOf(found[at])} in ${brokerGroup}`).join(', ')
      return `${group} on ${this.name} should be ${state === 'unknown' ? 'alike' : textOf(expected)}, but is ${where}`
    })
  }

  /** All broker groups agree. What they list decides the unknown subscriptions. */
  settled(listed: ReadonlyMap<string, boolean>): void {
    this.isSettled = true
    for (const [group, subscription] of this.subscriptions) {
      if (subscription.state === 'unknown' && this.kind !== 'lite') {
        subscription.become(listed.has(group) ? 'present' : 'absent')
        subscription.keeps = !this.keeps || listed.get(group) !== false
      }
      subscription.isSettled = true
      subscription.lagging.clear()
    }
  }

  #wait(message: Message, situation: string): void {
    if (this.kind !== 'plain') this.#waiting.set(message, situation)
  }

  /** The messages that the topic keeps for a subscription, and that no group has consumed. */
  #keptBacklogOf({ keeps, owed }: Subscription): Message[] {
    return keeps && this.keeps ? [...owed.keys()].filter((one) => !this.#consumed.has(one)) : []
  }

  #hasNoReader(except?: Subscription): boolean {
    return [...this.subscriptions.values()].every(
      (one) => one === except || (one.state === 'absent' && one.lagging.size === 0),
    )
  }

  #forget(isLost: (message: Message) => boolean): void {
    for (const message of [...this.#messages.values()].filter(isLost)) {
      this.#messages.delete(message.key)
      this.#waiting.delete(message)
      for (const { owed } of this.subscriptions.values()) owed.delete(message)
    }
  }
}

function textOf(keeps: boolean | undefined): string {
  return keeps === undefined ? 'absent' : keeps ? 'keeping' : 'not keeping'
}
