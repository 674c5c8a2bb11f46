/** Decides whether the consumers of a stopped member's state had finished a message. An uncertain message counts as unconsumed. */
import { queueOffset } from '../base/brand.ts'
import { mqttMessageOf } from '../broker/api/messages.ts'
import { neededFrom } from '../broker/api/mqtt.ts'
import { headerOf } from '../broker/api/queries.ts'
import type { GroupView, TopicView } from '../broker/api/state.ts'
import { isFinished, type QueuePlace, type SavedPointer, type Tables } from './saved-topic.ts'

export interface Consumption {
  /** The message had at least one reader, and all its readers had finished it. */
  readonly consumed: boolean
  /** The consumer groups that had finished it, including those of JMS queues and subscriptions. */
  readonly consumedBy: readonly string[]
}

export const UNCONSUMED: Consumption = { consumed: false, consumedBy: [] }

/** The consumer groups that read a topic, by any protocol. Older states and retry topics have only positions. */
export function readersOf({ view }: Pick<Tables, 'view'>, topic: TopicView): GroupView[] {
  return [...view.groups()].filter(
    ({ id, topics, subscriptions }) =>
      subscriptions.byTopicId.has(topic.id) ||
      topics.includes(topic.id) ||
      topic.queues.some((queue) => view.pullOffset(id, queue) !== undefined),
  )
}

/** `place` is missing for a delayed message. The caller accounts for `owedToMqtt`, retries and dead letters. */
export function consumptionOf(
  state: Tables,
  readers: readonly GroupView[],
  place: QueuePlace | undefined,
  stored: Uint8Array,
): Consumption {
  if (place === undefined) return UNCONSUMED
  const { mqtt, brokerGroups } = state.view
  const consumedBy = readers
    .filter((group) => isFinished(state, group, place.queue, place.offset))
    .map(({ name }) => name)
  const unowned = state.view.queue(place.queue)?.unowned
  if (unowned?.ranges.some(({ start, end }) => start <= place.offset && place.offset < end) === true)
    return { consumed: false, consumedBy }
  const { isMqtt, isAddressed } = headerOf(stored)
  // The subscribers of an addressed message may be in another broker group.
  if (consumedBy.length < readers.length || (isAddressed === true && brokerGroups.groups.size > 1))
    return { consumed: false, consumedBy }
  const name = isMqtt === true || isAddressed === true ? mqttMessageOf(stored)?.name : undefined
  const hasSubscriber = name !== undefined && mqtt.filterTree.filtersOf(name).length > 0
  return { consumed: readers.length > 0 || hasSubscriber, consumedBy }
}

/** The messages that an MQTT subscription has not finished. One that matches several filters is repeated. */
export async function* owedToMqtt({
  view,
  kv,
}: Tables): AsyncGenerator<Pick<SavedPointer, 'pointer' | 'order'>> {
  for (const filter of view.mqtt.filters.values()) {
    const { queue } = filter
    let page: Uint8Array | undefined
    for (let at = Math.max(neededFrom(filter), queue.minOffset); at < queue.nextOffset; at++) {
      const offset = queueOffset(at)
      if (page === undefined || view.entryInPage(page, offset) === undefined)
        page = await kv.get(view.pageKey(queue.queue, offset))
      const pointer = queue.pointerInMemory(offset) ?? (page && view.pointerInPage(page, offset))
      const entry = queue.entryInMemory(offset) ?? (page && view.entryInPage(page, offset))
      if (pointer !== undefined) yield { pointer, order: entry?.position ?? 0 }
    }
  }
}
