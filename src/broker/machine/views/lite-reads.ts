/** The part of `MachineView` that reads lite topics and their subscriptions. */
import type { Millis } from '../../../base/brand.ts'
import type { ClientHash, GroupId, QueueNumber, TopicId } from '../commands.ts'
import { keyText } from '../state.ts'
import { isNearLiteLimit, isUnused } from '../lite/lite-idle.ts'
import { liteKeyOf } from '../lite/lite-topics.ts'
import type { LiteSubscriptionView, LiteTopicView } from '../view.ts'
import { FifoReads } from './fifo-reads.ts'

const NO_QUEUES: ReadonlySet<QueueNumber> = new Set()

export abstract class LiteReads extends FifoReads {
  liteTopic(topicId: TopicId, name: string): LiteTopicView | undefined {
    const lite = this.state.lite.find(topicId, liteKeyOf(name))
    return lite?.name === name ? lite : undefined
  }

  liteTopicOf(queue: QueueNumber): LiteTopicView | undefined {
    return this.state.lite.byQueue.get(queue)
  }

  liteTopics(topicId: TopicId): Iterable<LiteTopicView> {
    return this.state.lite.of(topicId).values()
  }

  /** The number of lite topics in a topic, and in total. */
  liteCounts(topicId: TopicId): { readonly mine: number; readonly all: number } {
    return { mine: this.state.lite.of(topicId).size, all: this.state.lite.byQueue.size }
  }

  liteSubscription(groupId: GroupId, client: ClientHash): LiteSubscriptionView | undefined {
    return this.state.lite.subscription(groupId, keyText(client))
  }

  *liteSubscriptions(): Generator<LiteSubscriptionView> {
    for (const ofGroup of this.state.lite.subscriptions.values()) yield* ofGroup.values()
  }

  /** Whether a lite topic is empty, has no subscribers and may be deleted at this time. */
  isLiteUnused(queue: QueueNumber, now: Millis): boolean {
    const lite = this.state.lite.byQueue.get(queue)
    return lite !== undefined && isUnused(this.state, lite, now)
  }

  isNearLiteLimit(topicId: TopicId): boolean {
    return isNearLiteLimit(this.state, topicId)
  }

  /** Whether a queue is a lite topic to which no client of this group subscribes. A wildcard group reads all of them. */
  isLiteLeft(groupId: GroupId, queue: QueueNumber): boolean {
    const position = this.state.lite.byQueue.get(queue)?.positions.get(groupId)
    return position?.readers === 0 && !position.group.isWildcard
  }

  /** The parent of a wildcard group that still lacks a position in some lite topic. */
  incompleteBinding(groupId: GroupId): TopicId | undefined {
    const { lite } = this.state
    return lite.lackedBy(groupId) > 0 ? lite.wildcards.get(groupId)?.topicId : undefined
  }

  /** The groups that have an `incompleteBinding`. */
  *incompleteWildcards(): Generator<GroupId> {
    const { lite } = this.state
    for (const groupId of lite.wildcards.keys()) if (lite.lackedBy(groupId) > 0) yield groupId
  }

  /** As `LaneSet.work`. */
  liteWork(groupId: GroupId, topicId: TopicId): ReadonlySet<QueueNumber> {
    return this.state.groups.byId.get(groupId)?.laneSet(topicId)?.work ?? NO_QUEUES
  }
}
