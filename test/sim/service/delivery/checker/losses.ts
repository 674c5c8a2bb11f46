/** Compares the loss counters of a consumer group with the messages that it may have lost. */
import { assert } from '../../../../../src/base/assert.ts'
import type { Event, LossesCounted } from './history.ts'
import { PROMISES } from './promises.ts'
import type { TopicModel } from './topic-model.ts'

export class Losses {
  /** The broker groups that have been short of space or have applied a hard limit. The counters never fall. */
  readonly #lossyPlaces = new Set<string>()
  /** The consumer groups that have been set to keep nothing. */
  readonly #lossyGroups = new Set<string>()
  readonly #topicOf: (name: string) => TopicModel
  readonly #reach: (situation: string) => void

  constructor(topicOf: (name: string) => TopicModel, reach: (situation: string) => void) {
    this.#topicOf = topicOf
    this.#reach = reach
  }

  /** Call it after the model of the event's topic has applied the event. */
  apply(event: Event): void {
    if (event.type === 'space' && event.isShort) this.#lossyPlaces.add(event.brokerGroup)
    else if (event.type === 'limited')
      for (const holder of this.#topicOf(event.topic).holders) this.#lossyPlaces.add(holder)
    else if (event.type === 'stoppedKeeping') this.#lossyGroups.add(event.group)
    else if (event.type === 'lossesCounted') this.#check(event)
  }

  #check(event: LossesCounted): void {
    const { topic, group, brokerGroup, unfinished, lost, expired } = event
    const mayLose = this.#lossyPlaces.has(brokerGroup) || this.#lossyGroups.has(group)
    assert(lost === 0 || mayLose, PROMISES.excused, { ...event })
    const subscription = this.#topicOf(topic).of(group)
    if (!subscription.isKnownIn(brokerGroup)) return
    const missing = [...subscription.excused]
      .filter(([message]) => message.brokerGroup === brokerGroup)
      .filter(([{ isExpired }]) => expired !== undefined || !isExpired)
    const keys = missing.map(([{ key }]) => key)
    assert(unfinished + lost + (expired ?? 0) >= keys.length, PROMISES.counted, { ...event, keys })
    for (const excuse of new Set(unfinished === 0 ? missing.map(([, one]) => one) : []))
      this.#reach(`counted loss: ${excuse}`)
  }
}
