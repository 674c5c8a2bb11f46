/** Below `SUBSCRIPTIONS_LEVEL`, the readers of a topic are inferred from the positions that groups have in it. */
import { appendTo } from '../../../base/collections.ts'
import type { GroupId, QueueNumber, TopicId } from '../primitives.ts'
import type { GroupView, QueueView, TopicView } from '../view.ts'

export interface LegacyReadersView {
  groups(): Iterable<GroupView>
  queue(queue: QueueNumber): QueueView | undefined
  pullQueues(groupId: GroupId): Iterable<QueueNumber>
}

/** Valid until the state changes. The first call of `groupsOf` visits every group. */
export class InferredReaders {
  readonly #view: LegacyReadersView
  #byTopic: Map<TopicId, GroupView[]> | undefined

  constructor(view: LegacyReadersView) {
    this.#view = view
  }

  groupsOf({ id }: TopicView): readonly GroupView[] {
    if (this.#byTopic === undefined) {
      this.#byTopic = new Map()
      for (const group of this.#view.groups())
        for (const read of this.topicsOf(group)) appendTo(this.#byTopic, read, group)
    }
    return this.#byTopic.get(id) ?? []
  }

  /** A classic group counts from its first stored offset, because a broadcasting one never stores any. */
  topicsOf(group: GroupView): ReadonlySet<TopicId> {
    const ids = new Set(group.topics.filter((id) => !group.isPulled(id)))
    for (const queue of this.#view.pullQueues(group.id)) ids.add(this.#view.queue(queue)?.topicId ?? 0)
    return ids
  }

  /** A group is a reader only if it has a position. */
  hasRead(): boolean {
    return true
  }
}

/** The topics that a group's clustering consumers announce. Those of a stopped group stay. */
export function announcedTopics(group: GroupView | undefined): string[] {
  const classic = group?.classic
  if (classic === undefined) return []
  const isClustering = classic.members.length === 0 ? classic.isClassic : classic.hasClusteringMembers
  return isClustering ? classic.subscriptions.map(({ topic }) => topic) : []
}
