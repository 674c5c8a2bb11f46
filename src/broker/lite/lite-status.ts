/** The status of lite topics for operators: a bounded list, largest first. Pure. */
import { extentOf, gapsField, presentCount, type DescribedExtent } from '../../base/gaps.ts'
import type { HeldMessages } from '../catalog/held-messages.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicView } from '../machine/view.ts'

/** Lite topics in one response. */
export const LITE_TOPICS_LISTED_MAX = 1_000

export interface LiteTopicStatus extends DescribedExtent {
  readonly name: string
  readonly queueId: number
  readonly heldMessages?: number
  /** Clients that subscribe to it. */
  readonly subscribers: number
  readonly createdMs: number
}

/** The lite topics of a topic with the most messages. */
export function liteTopicStatuses(
  view: MachineView,
  { id }: TopicView,
  held: HeldMessages,
): readonly LiteTopicStatus[] {
  const all: LiteTopicStatus[] = []
  for (const { name, queue, subscribers, createdAt } of view.liteTopics(id)) {
    const { queueId = 0, minOffset = 0, nextOffset = 0, gaps } = view.queue(queue) ?? {}
    all.push({
      name,
      queueId,
      minOffset,
      nextOffset,
      subscribers,
      createdMs: createdAt,
      ...gapsField(gaps),
      ...held.fieldOf([queue]),
    })
  }
  return mostFirst(all, (lite) => presentCount(extentOf(lite)))
}

/** The first `LITE_TOPICS_LISTED_MAX` items by descending count, then by queue id. */
export function mostFirst<T extends { readonly queueId: number }>(
  all: readonly T[],
  countOf: (one: T) => number,
): readonly T[] {
  const sorted = all.toSorted((one, other) => countOf(other) - countOf(one) || one.queueId - other.queueId)
  return sorted.slice(0, LITE_TOPICS_LISTED_MAX)
}
