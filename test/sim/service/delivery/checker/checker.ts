/**
 * Judges the history of the delivery ring. It reads no clock and no broker.
 *
 * `add` throws at the first event that breaks a promise, so safety has no deadline. `unmet`, `undeleted` and `unresumed` say
 * what has yet to happen. The ring asks them once, after it has healed all faults (`finish.ts`).
 */
import { Balances } from './balances.ts'
import type { Event, Listed } from './history.ts'
import { Losses } from './losses.ts'
import { PROMISES } from './promises.ts'
import { type Place, Refusals } from './refusals.ts'
import { TopicModel } from './topic-model.ts'

export class Checker {
  readonly #topics = new Map<string, TopicModel>()
  readonly #refusals = new Refusals((name) => this.topic(name))
  readonly #balances = new Balances((name) => this.topic(name))
  readonly #losses = new Losses(
    (name) => this.topic(name),
    (situation) => this.#reach(situation),
  )
  /** The broker groups that may be short of space. */
  readonly #short = new Set<string>()
  readonly #reach: (situation: string) => void
  #differences: readonly string[] = []

  /** `reach` is told of each situation that the history has put to the test. */
  constructor(reach: (situation: string) => void) {
    this.#reach = reach
  }

  /** Whether the broker groups had the promised subscriptions when they were last compared. */
  get isAgreed(): boolean {
    return this.#differences.length === 0
  }

  get refusing(): Place[] {
    return this.#refusals.refusing
  }

  /** Workloads read a model to choose their next step, and change it only with events. */
  topic(name: string): TopicModel {
    return this.#topics.getOrInsertComputed(name, () => new TopicModel(name, this.#short, this.#reach))
  }

  add(event: Event): void {
    if (event.type === 'compared') this.#compare(event.rows)
    else if (event.type === 'restored')
      for (const topic of this.#topics.values()) topic.restore(event.brokerGroup, event.lostFrom)
    else if (event.type === 'holdEnded')
      for (const topic of this.#topics.values()) topic.loseUnsettledChanges()
    else if (event.type === 'apart')
      for (const topic of this.#topics.values()) topic.isApart = event.brokerGroup !== undefined
    else if (event.type === 'space') this.#setSpace(event.brokerGroup, event.isShort)
    else if ('topic' in event) this.topic(event.topic).apply(event)
    this.#refusals.apply(event)
    this.#balances.apply(event)
    this.#losses.apply(event)
  }

  /** The deliveries and agreements that are still outstanding. */
  unmet(): string[] {
    const undelivered = [...this.#topics.values()].flatMap(({ name, subscriptions }) =>
      [...subscriptions].flatMap(([group, { owed }]) =>
        Array.from(
          owed,
          ([{ key, brokerGroup }, { situation }]) =>
            `${group} lacks ${key} of ${name} in ${brokerGroup} (${situation})`,
        ),
      ),
    )
    return [
      ...this.#differences.map((text) => `${PROMISES.agreed}: ${text}`),
      ...undelivered.map((text) => `${PROMISES.delivered}: ${text}`),
    ]
  }

  /** The deletions that were outstanding when each topic was last browsed, provided that all its consumers had caught up. */
  undeleted(): string[] {
    return [...this.#topics.values()].flatMap((topic) =>
      topic.needless().map((key) => `${PROMISES.deleted}: ${key} of ${topic.name}`),
    )
  }

  /** The refusals that have not ended, provided that no message waits for a first reader any more. */
  unresumed(): string[] {
    return this.refusing.map(({ topic, brokerGroup }) => `${PROMISES.resumed}: ${topic} in ${brokerGroup}`)
  }

  #setSpace(brokerGroup: string, isShort: boolean): void {
    if (isShort) this.#short.add(brokerGroup)
    else this.#short.delete(brokerGroup)
    for (const topic of this.#topics.values()) topic.excuseLosses()
  }

  #compare(rows: readonly Listed[]): void {
    const topics = [...this.#topics.values()]
    this.#differences = topics.flatMap((topic) => topic.differences(rows))
    if (this.isAgreed) for (const topic of topics) topic.settle(rows)
  }
}
