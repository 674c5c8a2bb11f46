/**
 * A group's receivers that wait for messages of lite topics, indexed by client. Thousands may wait, each for its own
 * lite topics, so the lookup starts from the lite topics that have messages.
 */
import type { Millis } from '../../base/brand.ts'
import { keyText } from '../consume/client-liveness.ts'
import type { ClientHash, QueueNumber } from '../machine/commands.ts'
import { laneKeyOf, MESSAGE_TYPE_LITE } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, TopicView } from '../machine/view.ts'

export interface LiteWaitList {
  readonly view: MachineView
  readonly group: GroupView
  /** The parent, of type LITE. */
  readonly topic: TopicView
  readonly now: Millis
  /** Queues with claims in progress. */
  readonly busy: ReadonlySet<QueueNumber>
}

/** Whether each client reads its own lite topics. The receivers of a wildcard group are interchangeable, and need no index. */
export function hasLiteSubscribers(group: GroupView | undefined, topic: TopicView | undefined): boolean {
  return topic?.messageType === MESSAGE_TYPE_LITE && group?.isWildcard !== true
}

export class LiteLongPolls<T extends { readonly receiver: { readonly client: ClientHash } }> {
  readonly #byClient = new Map<string, Set<T>>()
  /** Receivers that have not yet been checked against the group's redriven messages. */
  readonly #unchecked = new Set<T>()
  /** The redriven messages may have changed since all receivers were last checked. */
  #hasChanged = true

  add(waiting: T): void {
    this.#unchecked.add(waiting)
    const key = keyText(waiting.receiver.client)
    const others = this.#byClient.get(key)
    if (others === undefined) this.#byClient.set(key, new Set([waiting]))
    else others.add(waiting)
  }

  remove(waiting: T): void {
    this.#unchecked.delete(waiting)
    const key = keyText(waiting.receiver.client)
    const all = this.#byClient.get(key)
    all?.delete(waiting)
    if (all?.size === 0) this.#byClient.delete(key)
  }

  /** Marks a receiver for another check, because its plan found messages or needs a disk read. */
  recheck(waiting: T): void {
    this.#unchecked.add(waiting)
  }

  /** The client's lite subscription changed. */
  subscribed(client: ClientHash): void {
    for (const waiting of this.#byClient.get(keyText(client)) ?? []) this.#unchecked.add(waiting)
  }

  /** Messages were redriven to the group, or redriven messages became available. */
  onRetryArrived(): void {
    this.#hasChanged = true
  }

  /**
   * The receivers to plan for: those whose client subscribes to a lite topic that is ready, and those that may get a
   * redriven message. A redriven message can wait long for a subscriber, so a receiver that found nothing is skipped
   * until something changes.
   */
  due(waitList: LiteWaitList, all: ReadonlySet<T>): ReadonlySet<T> {
    const { view, group, topic, busy } = waitList
    // The group has become a wildcard group since the list was opened.
    if (group.isWildcard) return all
    const returned = returnedTo(waitList)
    const found = new Set<T>(returned === 'nothing' ? [] : this.#unchecked)
    this.#unchecked.clear()
    if (returned === 'moving' || (returned === 'parked' && this.#hasChanged)) {
      this.#hasChanged = false
      return all
    }
    for (const queue of view.liteWork(group.id, topic.id)) {
      const lite = view.liteTopicOf(queue)
      if (lite === undefined || busy.has(queue) || !isOpen(waitList, queue)) continue
      for (const { groupId, client } of lite.readers) {
        if (groupId !== group.id) continue
        for (const waiting of this.#byClient.get(keyText(client)) ?? []) found.add(waiting)
      }
    }
    return found
  }
}

/**
 * The state of the group's redriven messages. `moving`: some are new or in flight. `parked`: all wait for a client that
 * subscribes to their lite topic.
 */
function returnedTo({ view, group, topic }: LiteWaitList): 'nothing' | 'parked' | 'moving' {
  let returned: 'nothing' | 'parked' = 'nothing'
  for (const queue of view.retryTopic(group.id, topic.id)?.queues ?? []) {
    const consumer = view.consumer(group.id, queue)
    if (consumer === undefined) continue
    const isNew = consumer.cursor < (view.queue(queue)?.nextOffset ?? 0)
    if (isNew || consumer.inFlight > 0) return 'moving'
    if (consumer.parked > 0) returned = 'parked'
  }
  return returned
}

/** Whether no receiver holds a message of the lite topic. */
function isOpen({ view, group, topic, now }: LiteWaitList, queue: QueueNumber): boolean {
  return view.lane(group.id, topic.id, laneKeyOf(0, queue))?.isReady(now) ?? true
}
