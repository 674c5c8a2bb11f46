/** Judges the sends that were refused because of kept or overdue messages. A cause, once seen, excuses later refusals too. */
import { assert } from '../../../../../src/base/assert.ts'
import type { Event } from './history.ts'
import { PROMISES } from './promises.ts'
import type { Message } from './subscription-model.ts'
import type { TopicModel } from './topic-model.ts'

/** A topic whose backlog is below this part of the quota is certainly within its share. */
const BACKLOG_SHARE_MIN = 1 / 3

export interface Place {
  readonly topic: string
  readonly brokerGroup: string
}

export class Refusals {
  /** The places that have accepted no send since their last refusal. */
  readonly #refusing = new Map<string, Place>()
  /** The places that have had a large backlog. */
  readonly #backlogged = new Set<string>()
  /** The broker groups whose releases another has held back. All their topics share the quota. */
  readonly #held = new Set<string>()
  readonly #topicOf: (name: string) => TopicModel
  #quotaBytes = Infinity
  /** The broker group that may hold back the releases of the others. */
  #silent: string | undefined

  constructor(topicOf: (name: string) => TopicModel) {
    this.#topicOf = topicOf
  }

  get refusing(): Place[] {
    return [...this.#refusing.values()]
  }

  /** Call it after the model of the event's topic has applied the event. */
  apply(event: Event): void {
    if (event.type === 'quotaSet') this.#quotaBytes = event.quotaBytes
    else if (event.type === 'apart') this.#silent = event.brokerGroup
    else if (event.type === 'holdEnded') this.#silent = undefined
    else if (event.type === 'holdNamed') {
      const { holders, isSettled } = this.#topicOf(event.topic)
      if (event.holder === this.#silent && (holders.includes(event.holder) || !isSettled))
        this.#held.add(event.brokerGroup)
    } else if (event.type === 'sent') {
      this.#refusing.delete(nameOf(event))
      this.#noteBacklog(event, unreadIn(this.#topicOf(event.topic)))
    } else if (event.type === 'aged') {
      for (const brokerGroup of this.#topicOf(event.topic).holders)
        this.#noteOverdue({ topic: event.topic, brokerGroup })
    } else if (event.type === 'repositioned' && event.by === 'replay') {
      // A replay returns a held message to its queue, which keeps it with the history behind it.
      this.#noteBacklog(event, this.#topicOf(event.topic).of(event.group).keptMessages)
    } else if (event.type === 'topicDeleted') {
      for (const [name, { topic }] of this.#refusing) if (topic === event.topic) this.#refusing.delete(name)
    } else if (event.type === 'refused') {
      const { topic, brokerGroup, reason } = event
      this.#noteOverdue(event)
      const hasCause = this.#held.has(brokerGroup) || this.#backlogged.has(nameOf(event))
      assert(hasCause, PROMISES.accepted, { topic, brokerGroup, reason })
      this.#refusing.set(nameOf(event), { topic, brokerGroup })
    }
  }

  /** The overdue messages of an abandoned reader are no cause. */
  #noteOverdue(place: Place): void {
    const overdue = [...this.#topicOf(place.topic).subscriptions.values()]
      .filter(({ keeps, abandoned }) => keeps && !abandoned.has(place.brokerGroup))
      .flatMap((one) => one.overdueIn(place.brokerGroup))
    this.#noteBacklog(place, overdue, true)
  }

  /** A queue keeps everything from the first of the `blocking` messages on. Of an overdue backlog, only the aged part counts. */
  #noteBacklog(place: Place, blocking: readonly Message[], isOverdue = false): void {
    const isThere = ({ brokerGroup }: Message): boolean => brokerGroup === place.brokerGroup
    const [first] = blocking
      .filter(isThere)
      .map(({ key }) => key)
      .sort()
    if (first === undefined) return
    const bytes = this.#topicOf(place.topic)
      .messages.values()
      .reduce(
        (sum, one) =>
          sum + (isThere(one) && one.key >= first && (one.isAged || !isOverdue) ? one.bodyBytes : 0),
        0,
      )
    if (bytes >= BACKLOG_SHARE_MIN * this.#quotaBytes) this.#backlogged.add(nameOf(place))
  }
}

/** The kept messages that have not been delivered to a subscription which is owed them. */
function unreadIn({ subscriptions }: TopicModel): Message[] {
  return [...subscriptions.values()].flatMap(({ keptMessages, delivered }) =>
    keptMessages.filter((one) => !delivered.has(one)),
  )
}

function nameOf({ topic, brokerGroup }: Place): string {
  return `${topic} in ${brokerGroup}`
}
