/**
 * The receivers of a group that wait for messages of lite topics, by their clients. Thousands may wait, each for lite
 * topics of its own, so they are found from the lite topics of which there is something to get.
 */
import type { Millis } from '../../base/brand.ts'
import type { ClientHash, QueueNumber } from '../machine/commands.ts'
import { laneKeyOf } from '../machine/index.ts'
import type { GroupView, MachineView, TopicView } from '../machine/view.ts'

export interface LiteRoom {
  readonly view: MachineView
  readonly group: GroupView
  /** The parent, of type LITE. */
  readonly topic: TopicView
  readonly now: Millis
  /** Queues with claims under way. */
  readonly busy: ReadonlySet<QueueNumber>
}

export class LiteLongPolls<T extends { readonly receiver: { readonly client: ClientHash } }> {
  readonly #byClient = new Map<string, Set<T>>()
  /** Those for whom nobody has looked yet whether a message that came back to the group is theirs. */
  readonly #unsure = new Set<T>()
  /** Something may be there for anybody that was not when all were looked at. */
  #hasChanged = true

  add(waiting: T): void {
    this.#unsure.add(waiting)
    const key = keyOf(waiting.receiver.client)
    const others = this.#byClient.get(key)
    if (others === undefined) this.#byClient.set(key, new Set([waiting]))
    else others.add(waiting)
  }

  remove(waiting: T): void {
    this.#unsure.delete(waiting)
    const key = keyOf(waiting.receiver.client)
    const all = this.#byClient.get(key)
    all?.delete(waiting)
    if (all?.size === 0) this.#byClient.delete(key)
  }

  /** It was looked at, and something was found or is still to be read: to be looked at again. */
  lookAgain(waiting: T): void {
    this.#unsure.add(waiting)
  }

  /** The client subscribes to other lite topics than before. */
  subscribed(client: ClientHash): void {
    for (const waiting of this.#byClient.get(keyOf(client)) ?? []) this.#unsure.add(waiting)
  }

  /** Messages came back to the group, or others that did are free now. */
  cameBack(): void {
    this.#hasChanged = true
  }

  /**
   * Those whose clients subscribe to a lite topic that can be received from now, and those for whom something may be
   * among what came back to the group. That can lie there for long, until somebody subscribes to its lite topic, so who
   * was looked at in vain is left alone until there is something new.
   */
  due(room: LiteRoom, all: ReadonlySet<T>): ReadonlySet<T> {
    const { view, group, topic, busy } = room
    const returned = returnedTo(room)
    const found = new Set<T>(returned === 'nothing' ? [] : this.#unsure)
    this.#unsure.clear()
    if (returned === 'moving' || (returned === 'parked' && this.#hasChanged)) {
      this.#hasChanged = false
      return all
    }
    for (const queue of view.liteWork(group.id, topic.id)) {
      const lite = view.liteTopicOf(queue)
      if (lite === undefined || busy.has(queue) || !isOpen(room, queue)) continue
      for (const { groupId, client } of lite.readers) {
        if (groupId !== group.id) continue
        for (const waiting of this.#byClient.get(keyOf(client)) ?? []) found.add(waiting)
      }
    }
    return found
  }
}

/**
 * Of the dead letters that were given back to the group: whether some are new or with clients, or all wait for clients
 * that subscribe to their lite topics.
 */
function returnedTo({ view, group, topic }: LiteRoom): 'nothing' | 'parked' | 'moving' {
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

/** Nobody holds a message of the lite topic. */
function isOpen({ view, group, topic, now }: LiteRoom, queue: QueueNumber): boolean {
  return view.lane(group.id, topic.id, laneKeyOf(0, queue))?.isReady(now) ?? true
}

function keyOf(client: ClientHash): string {
  return Buffer.from(client.buffer, client.byteOffset, client.byteLength).toString('latin1')
}
