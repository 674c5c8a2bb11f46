/** What the history says about one message, and about the subscription of one consumer group name. */
import { halfOf } from '../../clients/messages.ts'
import type { Filter } from './history.ts'

export interface Message {
  readonly key: string
  readonly brokerGroup: string
  readonly lane: string
  readonly bodyBytes: number
  isAged: boolean
  isExpired: boolean
  /** Whether it may be past the topic's retention time, or past `retention.hoursMax`. */
  isLimited: boolean
  /** Both by any consumer group. */
  isDelivered: boolean
  isConsumed: boolean
  /** The situation in which the message must wait for the next reader. */
  waitsAs: string | undefined
  /** Whether its broker group may take it for a waiting message. A wait that has `ended` can begin again. */
  wait: 'impossible' | 'possible' | 'ended'
}

/** Why a subscription is owed a message. */
export interface Debt {
  situation: string
  /** A kept message outlasts a shortage of space and `retention.hoursMax`. */
  isKept: boolean
  /** Whether the message's broker group certainly knows the reader. Only then must another message outlast its age. */
  isKnown: boolean
}

/** Why a reader may lose a message that it was owed. */
export type Excuse = 'time to live' | 'hard limit' | 'shortage of space' | 'keeping nothing'

/** It follows the subscription through its deletions and creations. */
export class Subscription {
  /** `unknown` if a fault may have hidden a creation from a deletion, or lost a change. Either outcome is then right. */
  state: 'absent' | 'present' | 'unknown' = 'absent'
  keeps = true
  filters: readonly Filter[] = ['*']
  /** Whether the broker groups were seen to agree after the last change. */
  isSettled = true
  /** A position proves what the subscription has consumed only while it has had one filter. */
  hasChangedFilter = false
  hasOwnOffsets = false
  /** The broker groups that have missed a change. Nothing is promised of one until it serves a read while none is apart, or all agree. */
  readonly lagging = new Set<string>()
  /** The broker groups in which a consumer has read. */
  readonly reached = new Set<string>()
  /** The broker groups that have certainly copied the subscription from another. */
  readonly copied = new Set<string>()
  /** The broker groups in which the reader is certainly not absent, and those in which it certainly is. */
  readonly progressing = new Set<string>()
  readonly abandoned = new Set<string>()
  readonly owed = new Map<Message, Debt>()
  /** The former debts. Each of these messages either arrives, or is counted as lost. */
  readonly excused = new Map<Message, Excuse>()
  /** The earlier messages that its start may have covered, if retention had not deleted them yet. */
  readonly wanted = new Set<Message>()
  readonly delivered = new Set<Message>()
  /** The messages that were acknowledged, or dropped by a declared start. */
  readonly ended = new Set<Message>()
  /** The messages that a redrive must return, and those that it returns unless they are counted as lost. */
  readonly deadLetters = new Map<Message, Debt>()
  readonly excusedDeadLetters = new Map<Message, Excuse>()
  /** All former dead letters. After a replay, the original and its redriven copies may each arrive. */
  readonly rejected = new Set<Message>()

  matches({ key }: Message): boolean {
    return this.filters.some((filter) => filter === '*' || filter === halfOf(key))
  }

  /** Whether the subscription exists, and the broker group has missed none of its changes. */
  isCurrentIn(brokerGroup: string): boolean {
    return this.state === 'present' && !this.lagging.has(brokerGroup)
  }

  /** Whether the broker group certainly has the subscription as it is now. */
  isKnownIn(brokerGroup: string): boolean {
    return this.isCurrentIn(brokerGroup) && this.reached.has(brokerGroup)
  }

  owedIn(brokerGroup: string): Message[] {
    if (this.lagging.has(brokerGroup)) return []
    return [...this.owed.keys()].filter((one) => one.brokerGroup === brokerGroup)
  }

  get keptMessages(): Message[] {
    return [...this.owed].flatMap(([message, { isKept }]) => (isKept ? message : []))
  }

  /** The aged messages that a broker group may still hold for the reader. One wanted message that arrived proves the later ones. */
  overdueIn(brokerGroup: string): Message[] {
    const isThere = (one: Message): boolean => one.brokerGroup === brokerGroup
    const wanted = [...this.wanted].filter(isThere)
    const first = wanted.findIndex((one) => this.delivered.has(one))
    return [...this.owed.keys(), ...this.excused.keys(), ...(first < 0 ? [] : wanted.slice(first))].filter(
      (one) => isThere(one) && one.isAged && !this.delivered.has(one),
    )
  }

  become(state: Subscription['state'], missedBy: readonly string[] = []): void {
    // A subscription in an unknown state may have any past.
    const hasChangedFilter = state === 'unknown' || (state === 'present' && this.state === 'unknown')
    Object.assign(this, { state, keeps: true, isSettled: false, hasChangedFilter, hasOwnOffsets: false })
    this.forgetPlaces()
    for (const map of [this.owed, this.excused, this.deadLetters, this.excusedDeadLetters]) map.clear()
    for (const set of [this.wanted, this.delivered, this.ended, this.rejected]) set.clear()
    for (const brokerGroup of missedBy) this.lagging.add(brokerGroup)
  }

  /** Nothing is certain any more of what one broker group, or any, knows of the reader. */
  forgetPlaces(brokerGroup?: string): void {
    for (const set of [this.reached, this.copied, this.progressing, this.abandoned])
      if (brokerGroup === undefined) set.clear()
      else set.delete(brokerGroup)
  }

  /** The broker group now has the subscription, unless it has missed a change. */
  makeKnownIn(brokerGroup: string): void {
    if (!this.isCurrentIn(brokerGroup)) return
    for (const [message, debt] of this.owed) debt.isKnown ||= message.brokerGroup === brokerGroup
  }

  /** Ends the debts and excuses that `isEnded` selects, and returns the messages of the debts. */
  cancel(isEnded: (message: Message) => boolean): Message[] {
    const messages = [...this.owed.keys()].filter(isEnded)
    for (const message of messages) this.owed.delete(message)
    for (const others of [this.excused, this.wanted])
      for (const message of others.keys()) if (isEnded(message)) others.delete(message)
    return messages
  }

  /** The topic no longer keeps anything for the subscription. */
  release(): void {
    for (const debt of [...this.owed.values(), ...this.deadLetters.values()]) debt.isKept = false
  }
}
