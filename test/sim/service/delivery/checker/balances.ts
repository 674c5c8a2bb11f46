/** Compares the balance of a consumer group that reads one topic in one broker group with what its clients did. */
import { assert } from '../../../../../src/base/assert.ts'
import type { Counted, Event } from './history.ts'
import { PROMISES } from './promises.ts'
import type { Subscription } from './subscription-model.ts'
import type { TopicModel } from './topic-model.ts'

interface Account {
  readonly topic: string
  entered: number
  acknowledged: number
  deadLettered: number
  /** The entered messages that have a time to live. */
  mortal: number
  /** The messages that commands announced to skip. */
  announced: number
  /** The group has had messages that retention may take. */
  mayLose: boolean
  /** Messages have entered the group that the history does not show. */
  hasUnknownPast: boolean
}

export class Balances {
  /** By the name of the consumer group. */
  readonly #accounts = new Map<string, Account>()
  readonly #topicOf: (name: string) => TopicModel

  constructor(topicOf: (name: string) => TopicModel) {
    this.#topicOf = topicOf
  }

  /** Call it after the model of the event's topic has applied the event. */
  apply(event: Event): void {
    if (!('topic' in event)) return
    const topic = this.#topicOf(event.topic)
    if (event.type === 'read' && !this.#accounts.has(event.group)) {
      const hasUnknownPast = (event.start ?? '') === ''
      const counts = { acknowledged: 0, deadLettered: 0, mortal: 0, announced: 0 }
      const entered = topic.of(event.group).owed.size
      const mayLose = hasUnknownPast
      this.#accounts.set(event.group, { topic: topic.name, entered, ...counts, mayLose, hasUnknownPast })
    }
    if (event.type === 'unsubscribed') this.#accounts.delete(event.group)
    for (const [group, account] of this.#accounts)
      if (account.topic === topic.name && (!('group' in event) || event.group === group))
        enter(account, event, topic.of(group))
  }
}

function enter(account: Account, event: Event, { owed, excused }: Subscription): void {
  account.mayLose ||= excused.values().some((excuse) => excuse !== 'time to live')
  if (event.type === 'sent') {
    account.entered += event.keys.length
    if (event.hasTimeToLive) account.mortal += event.keys.length
  } else if (event.type === 'read') {
    if (event.handling === 'acknowledged' || event.handling === 'deadLettered')
      account[event.handling] += event.keys.length
  } else if (event.type === 'redriven') account.entered += event.count
  else if (event.type === 'purged') account.announced += event.announced
  else if (event.type === 'repositioned') {
    account.announced += event.announced ?? 0
    if (event.by === 'replay') account.mayLose = account.hasUnknownPast = true
  } else if (event.type === 'counted') check(account, event, owed.size)
}

function check(account: Account, { group, byMember, isByOffset }: Counted, owedCount: number): void {
  const { hasUnknownPast, mayLose } = account
  for (const balance of byMember) {
    const { entered, waiting, inFlight, acknowledged, filtered, deadLettered, expired, skipped, lost } =
      balance
    const rules = {
      'is equal on all members': JSON.stringify(balance) === JSON.stringify(byMember[0]),
      'sums up':
        entered === waiting + inFlight + acknowledged + filtered + deadLettered + expired + skipped + lost,
      'has every owed message as waiting or in flight': waiting + inFlight >= owedCount,
      'counts the messages that entered': hasUnknownPast
        ? entered >= account.entered
        : entered === account.entered,
      'counts the acknowledgements': isByOffset
        ? acknowledged >= account.acknowledged
        : acknowledged === account.acknowledged,
      'counts the dead letters': deadLettered === account.deadLettered,
      'has no filtered message without a filter': filtered === 0,
      'has only messages with a time to live as expired': hasUnknownPast || expired <= account.mortal,
      'skips no more than commands announced': skipped <= account.announced,
      'loses no message without an excuse': mayLose || lost === 0,
    }
    const brokenRules = Object.entries(rules).flatMap(([rule, holds]) => (holds ? [] : rule))
    assert(brokenRules.length === 0, PROMISES.balance, { group, brokenRules, balance, account, owedCount })
  }
}
