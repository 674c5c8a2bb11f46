/** Records on the leader what `apply` cannot see of a subscription's use: its filter, its empty polls and its pulls. */
import { rethrowInvariant } from '../../base/assert.ts'
import { type Millis, type QueueOffset, queueOffset } from '../../base/brand.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import type { BrokerContext } from '../context.ts'
import { encodeCommand } from '../machine/codec/command-encode.ts'
import { isLiteQueue } from '../machine/lite/lite-queue-id.ts'
import type { OffsetRange, TopicId } from '../machine/primitives.ts'
import type { UnownedView } from '../machine/retention/unowned.ts'
import {
  type FilterText,
  type NoteUse,
  isSameFilterText,
} from '../machine/subscription/subscription-commands.ts'
import type { SubscriptionView } from '../machine/subscription/subscriptions.ts'
import type { GroupView, QueueView, TopicView } from '../machine/view.ts'
import { ignoreDiskFull } from '../retention/space/group-disk-space.ts'

/** An empty poll is recorded this often. `apply` records the uses that move a position. */
const IDLE_USE_MS = 3_600_000
/** Consumers of one group that disagree on the filter cause at most one log entry in this time. */
const NOTE_INTERVAL_MS = 60_000

/**
 * A group that goes on pulling for this long behind an uncommitted message stores its offsets itself. While kept data is filling its quota, the
 * shorter time applies: twice the interval at which RocketMQ's clients commit.
 */
const NO_COMMIT_MS = 600_000
const NO_COMMIT_MS_MIN = 10_000

/** The offsets that a group has pulled in sequence with one filter. */
interface PullRun {
  readonly start: QueueOffset
  end: QueueOffset
  readonly filter: FilterText
  /** The group's stored offset when the run began, which proves nothing about the run. */
  readonly storedBefore: QueueOffset | undefined
}

/** The pulls of a group without a stored offset. */
interface Reads {
  /** A subscription outlives its topic, but these offsets mean nothing in a new topic with the same name. */
  readonly topicId: TopicId
  /** By queue id, where the group has last asked to pull. */
  readonly offsets: Map<number, QueueOffset>
  /** When this leader saw the first pull. Going back, as after a crash, starts anew. */
  startedAt: Millis
  /** When the group first passed a message without committing it, since `startedAt`. */
  advancedAt: Millis | undefined
  pulledAt: Millis
}

/** Whether kept data is filling the quota, or the quota already refuses sends that a release could admit. */
export type QuotaPressure = 'none' | 'filling' | 'refusing'

type Options = Pick<BrokerContext, 'view' | 'log' | 'now'>

export class SubscriptionUses {
  readonly #options: Options
  #reads = new WeakMap<SubscriptionView, Reads>()
  #notedAt = new WeakMap<SubscriptionView, Millis>()
  #runs = new WeakMap<QueueView, WeakMap<GroupView, PullRun>>()

  constructor(options: Options) {
    this.#options = options
  }

  /**
   * Call it before a read, and wait for the result if there is one. A read with another filter than the recorded one must
   * not count as consuming unowned messages.
   */
  note(group: GroupView, topic: TopicView, filter: FilterText): Promise<void> | undefined {
    const subscription = group.subscriptions.byTopicId.get(topic.id)
    if (subscription === undefined) return undefined
    const { fields } = subscription
    const now = this.#options.now()
    if (isSameFilterText(fields.filter, filter)) {
      if (fields.usedAt > 0 && now - fields.usedAt < IDLE_USE_MS) return undefined
    } else if (this.#readsUnowned(group, topic)) return this.#propose(group, topic.id, filter, [])
    if (Math.abs(now - (this.#notedAt.get(subscription) ?? -Infinity)) < NOTE_INTERVAL_MS) return undefined
    this.#notedAt.set(subscription, now)
    // A later read repeats a note that fails.
    this.#propose(group, topic.id, filter, []).catch(rethrowInvariant)
    return undefined
  }

  /**
   * A pull has passed these offsets. Wait for the result, if there is one, before answering: the next leader needs the
   * record to tell a commit from a seek.
   */
  pulled(
    group: GroupView,
    queue: QueueView,
    range: OffsetRange,
    filter: FilterText,
  ): Promise<void> | undefined {
    const { unowned, topicId } = queue
    const subscription = group.subscriptions.byTopicId.get(topicId)
    const isSubscribed = subscription !== undefined
    const stored = this.#options.view.pullOffset(group.id, queue.queue)?.offset
    if (isSubscribed && stored === undefined && !isLiteQueue(queue))
      this.#noteRead(subscription, queue, range.start)
    // A group without a subscription may yet become the queue's first reader.
    if (unowned === undefined && isSubscribed) return undefined
    const { start, end } = range
    const runs = this.#runs.getOrInsertComputed(queue, () => new WeakMap())
    const run = runs.get(group)
    if (run !== undefined && run.start <= start && start <= run.end && isSameFilterText(run.filter, filter))
      run.end = queueOffset(Math.max(run.end, end))
    else runs.set(group, { start, end, filter, storedBefore: stored })
    if (unowned === undefined || !isSubscribed || !extendsReading(unowned, group, range, stored ?? start))
      return undefined
    return this.#propose(group, topicId, filter, [{ queue: queue.queue, start, end }])
  }

  /** Records the committed pulls that `pulled` could not: those before a subscription, and those behind a stored offset. */
  async recordPulls(queue: QueueView, groups: readonly GroupView[]): Promise<void> {
    const { unowned } = queue
    const runs = this.#runs.get(queue)
    if (unowned === undefined || runs === undefined) return
    const notes = groups.flatMap((group) => {
      const run = runs.get(group)
      const stored = this.#options.view.pullOffset(group.id, queue.queue)?.offset
      if (run === undefined || stored === undefined || stored === run.storedBefore || stored > run.end)
        return []
      const [start, end] = [run.start, queueOffset(Math.min(stored, unowned.end))]
      const known = unowned.readings.get(group.id)
      if (end <= start || (known !== undefined && known.start <= start && end <= (known.end ?? 0))) return []
      return [this.#propose(group, queue.topicId, run.filter, [{ queue: queue.queue, start, end }])]
    })
    await Promise.all(notes)
  }

  /** Records how far the groups that never commit have pulled, so that the topic need not keep what lies before. */
  async recordReads(topic: TopicView, groups: readonly GroupView[], quota: QuotaPressure): Promise<void> {
    const { view, log, now } = this.#options
    const notes = groups.flatMap(({ id: groupId, subscriptions, classic }) => {
      const subscription = subscriptions.byTopicId.get(topic.id)
      const reads = subscription && this.#reads.get(subscription)
      if (subscription === undefined || reads?.topicId !== topic.id) return []
      if (topic.queues.some((queue) => view.pullOffset(groupId, queue) !== undefined)) {
        this.#reads.delete(subscription)
        return []
      }
      const { readOffsets } = subscription.fields
      const waitMs = readOffsets.length > 0 ? 0 : quota === 'none' ? NO_COMMIT_MS : NO_COMMIT_MS_MIN
      const offsets = topic.queues.map((_, id) => reads.offsets.get(id) ?? readOffsets[id] ?? queueOffset(0))
      // Without new messages, a group may stop pulling. A client that is still connected would have committed nonetheless.
      const runningAt =
        quota === 'refusing' && classic?.hasClusteringMembers === true ? now() : reads.pulledAt
      // The group may have passed all messages under an earlier leader. While sends are refused, it cannot pass another.
      const isAhead = quota === 'refusing' && this.#isAhead(subscription, topic, offsets)
      const readingMs = runningAt - (reads.advancedAt ?? (isAhead ? reads.startedAt : runningAt))
      if (readingMs < waitMs || offsets.every((offset, id) => offset === (readOffsets[id] ?? 0))) return []
      return log.propose(encodeCommand({ type: 'noteReads', groupId, topicId: topic.id, offsets }))
    })
    await Promise.all(notes)
  }

  /** Called when the leadership ends. */
  clear(): void {
    this.#reads = new WeakMap()
    this.#notedAt = new WeakMap()
    this.#runs = new WeakMap()
  }

  #noteRead(subscription: SubscriptionView, { topicId, queueId }: QueueView, offset: QueueOffset): void {
    const now = this.#options.now()
    if (this.#reads.get(subscription)?.topicId !== topicId) this.#reads.delete(subscription)
    const reads = this.#reads.getOrInsertComputed(subscription, () => ({
      topicId,
      offsets: new Map(),
      startedAt: now,
      advancedAt: undefined,
      pulledAt: now,
    }))
    const before = reads.offsets.get(queueId) ?? offset
    if (offset !== before) reads.advancedAt = offset > before ? (reads.advancedAt ?? now) : undefined
    if (offset < before) reads.startedAt = now
    reads.offsets.set(queueId, offset)
    reads.pulledAt = now
  }

  /** Whether one of these offsets, by queue id, has passed a message that the topic keeps for the subscription. */
  #isAhead(subscription: SubscriptionView, { queues }: TopicView, offsets: readonly QueueOffset[]): boolean {
    return queues.some((number, id) => {
      const queue = this.#options.view.queue(number)
      return (
        queue !== undefined && (offsets[id] ?? 0) > Math.max(queue.keptFrom, subscription.unreadFrom(queue))
      )
    })
  }

  #readsUnowned({ id }: GroupView, topic: TopicView): boolean {
    const { view } = this.#options
    for (const queue of allQueuesOf(view, topic))
      if (view.queue(queue)?.unowned?.readings.has(id) === true) return true
    return false
  }

  async #propose(
    { id: groupId }: GroupView,
    topicId: TopicId,
    filter: FilterText,
    pulled: NoteUse['pulled'],
  ): Promise<void> {
    const proposed = this.#options.log.propose(
      encodeCommand({ type: 'noteUse', groupId, topicId, filter, pulled }),
    )
    // A full disk must stop no pull and no release. `recordPulls` repeats the note in a later round.
    await (pulled.length > 0 ? proposed.catch(ignoreDiskFull) : proposed)
  }
}

/** Whether a pull adds to a group's reading of unowned messages, and lies wholly ahead of the group's stored offset. */
function extendsReading(
  unowned: UnownedView,
  { id }: GroupView,
  { start, end }: OffsetRange,
  stored: number,
): boolean {
  if (start >= end || stored > start || stored >= unowned.end || end <= unowned.start) return false
  const known = unowned.readings.get(id)
  if (known?.end !== undefined && known.start <= start && start <= known.end) return end > known.end
  return start < unowned.end
}
