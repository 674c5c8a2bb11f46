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
  readonly situation: string
  /** Otherwise the debt ends when the message has aged. */
  isKept: boolean
}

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
  readonly owed = new Map<Message, Debt>()
  readonly delivered = new Set<Message>()
  /** The messages that were acknowledged, or dropped by a declared start. */
  readonly ended = new Set<Message>()
  /** The kept messages that a redrive must return. */
  readonly deadLetters = new Set<Message>()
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

  become(state: Subscription['state'], missedBy: readonly string[] = []): void {
    // A subscription in an unknown state may have any past.
    const hasChangedFilter = state === 'unknown' || (state === 'present' && this.state === 'unknown')
    Object.assign(this, { state, keeps: true, isSettled: false, hasChangedFilter, hasOwnOffsets: false })
    for (const set of [this.reached, this.owed, this.delivered, this.ended, this.deadLetters, this.rejected])
      set.clear()
    for (const brokerGroup of missedBy) this.lagging.add(brokerGroup)
  }

  /** Ends the debts that `isEnded` selects, and returns their messages. */
  cancel(isEnded: (message: Message, debt: Debt) => boolean): Message[] {
    const messages = [...this.owed].flatMap(([message, debt]) => (isEnded(message, debt) ? message : []))
    for (const message of messages) this.owed.delete(message)
    return messages
  }

  /** The topic no longer keeps anything for the subscription. */
  release(): void {
    for (const debt of this.owed.values()) debt.isKept = false
    this.cancel(({ isAged }) => isAged)
    this.deadLetters.clear()
  }
}
