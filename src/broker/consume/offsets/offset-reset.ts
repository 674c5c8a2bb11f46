/** Resets a group's offsets in a topic, on the leader: resolves the offsets, then sets them all with one command. */
import { queueCountsOf } from '../../../base/attributes/topic.ts'
import { millis, type Millis, queueOffset, type QueueOffset } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { BrokerContext } from '../../context.ts'
import { proposeInSteps } from '../../bulk-driver.ts'
import { expectReply, type NameResolver } from '../../catalog/name-resolver.ts'
import type { RecentResets } from '../../classic/recent-resets.ts'
import type { LiteOperations } from '../../lite/lite-operations.ts'
import { topicStart } from '../../machine/catalog/topic-start.ts'
import type { QueueNumber, QueuePlace } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { GroupView, QueueView, TopicView } from '../../machine/view.ts'
import { entryTimeOf, offsetByTime } from '../../queue/offset-by-time.ts'
import { allQueuesOf, queueOf } from '../../catalog/topic-queues.ts'
import type { Arrivals } from '../receive/arrivals.ts'
import { startOffset } from './group-start.ts'
import type { ResetEffect } from '../../machine/consume/offsets/restart-positions.ts'
import { binarySearch } from '../../queue/binary-search.ts'

export interface OffsetResetRequest {
  /** 16 bytes. A retry with the same key has no further effect. */
  readonly requestKey: Uint8Array
  readonly group: string
  readonly topic: string
  /** earliest, latest, time, offset, or rewind: a time, but no queue moves forward. */
  readonly to: string
  /** The time in milliseconds since 1970, or the offset. */
  readonly value: number
  /** `undefined`: all queues of the topic. */
  readonly queueId: number | undefined
}

type Target = Pick<OffsetResetRequest, 'to' | 'value' | 'queueId'>

export interface ResetOptions extends Pick<BrokerContext, 'view' | 'log' | 'reader'> {
  readonly names: NameResolver
  readonly lite: Pick<LiteOperations, 'completeBinding'>
  readonly resets: RecentResets
  readonly arrivals: Pick<Arrivals, 'arrived'>
}

/** What a reset would do in one queue. `skipped` includes the group's retry topic in the first queue's figure. */
export interface ResetPreview extends ResetEffect {
  readonly queueId: number
  readonly offset: number
}

export class OffsetReset {
  readonly #options: ResetOptions

  constructor(options: ResetOptions) {
    this.#options = options
  }

  /** Returns the new offset of each queue. */
  async reset(
    request: OffsetResetRequest,
  ): Promise<readonly { readonly queueId: number; readonly offset: number }[]> {
    const { names, view, resets, arrivals } = this.#options
    const topic = await names.topic(request.topic)
    const known = await names.group(request.group)
    // Checked before the contact, which fixes the group's start, so that a refused request changes nothing.
    const places = await this.#places(request, topic, known)
    const isStored = !keepsOffsetsInFiles(view, known, topic)
    if (isStored && known.isPulled(topic.id)) requireNoHiddenBacklog(view, topic, insideQueues(view, places))
    const queues = isStored ? await this.#store(request, topic, known, places) : insideQueues(view, places)
    const { isClassic = false, members = [], popped } = view.groupById(known.id)?.classic ?? {}
    // Pops follow the cursors, which have moved already.
    if ((isClassic || members.length > 0) && popped?.has(topic.id) !== true) {
      resets.add(known.id, queues, request.to === 'rewind')
      arrivals.arrived(new Set([topic.id]))
    }
    return queues
      .filter(({ queue }) => view.queue(queue)?.topicId === topic.id)
      .map(({ queue, offset }) => ({ queueId: view.queue(queue)?.queueId ?? 0, offset }))
  }

  /** What `reset` would do now. It changes nothing. */
  async preview(request: Omit<OffsetResetRequest, 'requestKey'>): Promise<readonly ResetPreview[]> {
    const { names, view } = this.#options
    const topic = await names.topic(request.topic)
    const group = await names.group(request.group)
    const starts = await this.#firstStarts(group, topic)
    const previews: ResetPreview[] = []
    let skippedRetries = 0
    for (const { queue: number, offset } of await this.#places(request, topic, group)) {
      const queue = view.queue(number)
      if (queue === undefined) continue
      const inside = queueOffset(Math.max(offset, queue.minOffset))
      const effect = view.previewReset(group.id, number, offset)
      const start = starts.get(number)
      const skipped = start === undefined ? effect.skipped : Math.max(0, inside - start)
      if (queue.topicId === topic.id)
        previews.push({ queueId: queue.queueId, offset: inside, ...effect, skipped })
      else skippedRetries += skipped
    }
    return previews.map((one, at) => (at === 0 ? { ...one, skipped: one.skipped + skippedRetries } : one))
  }

  /** Where a group whose start is not fixed yet would start. The reset makes that contact, and skips from there. */
  async #firstStarts(group: GroupView, topic: TopicView): Promise<ReadonlyMap<QueueNumber, QueueOffset>> {
    const { names, view, reader } = this.#options
    const starts = new Map<QueueNumber, QueueOffset>()
    if (!needsContact(view, group, topic)) return starts
    const start = await names.startOf(group.name, topic)
    const offered = topicStart(view, topic)
    for (const number of topic.queues) {
      const queue = view.queue(number)
      if (queue !== undefined && group.subscriptions.byTopicId.get(topic.id)?.startIn(queue) === undefined)
        starts.set(number, await startOffset(reader, queue, start, offered.byDefault(queue)))
    }
    return starts
  }

  /** Moves a classic group in one queue. The log resets a FIFO group only in all queues, so the others get their own offsets. */
  async moveClassic(
    requestKey: Uint8Array,
    group: GroupView,
    topic: TopicView,
    place: QueuePlace,
  ): Promise<void> {
    const { view, resets, arrivals } = this.#options
    const queues = (group.fifo ? topic.queues : [place.queue]).map((queue) =>
      queue === place.queue
        ? place
        : { queue, offset: queueOffset(view.pullOffset(group.id, queue)?.offset ?? 0) },
    )
    const { reply } = await proposeInSteps(this.#options, {
      type: 'resetOffsets',
      request: requestKey,
      groupId: group.id,
      queues,
      isSkip: true,
    })
    resets.add(group.id, expectReply(reply, 'reset').queues, false)
    arrivals.arrived(new Set([topic.id]))
  }

  async #store(
    request: OffsetResetRequest,
    topic: TopicView,
    known: GroupView,
    queues: readonly QueuePlace[],
  ): Promise<readonly QueuePlace[]> {
    const { names, view } = this.#options
    const group = needsContact(view, known, topic) ? await names.contact(request.group, topic) : known
    if (view.incompleteBinding(group.id) !== undefined) await this.#options.lite.completeBinding(group.id)
    const { reply } = await proposeInSteps(this.#options, {
      type: 'resetOffsets',
      request: request.requestKey,
      groupId: group.id,
      queues,
    })
    return expectReply(reply, 'reset').queues
  }

  /** An offset below a queue's minimum names the held messages that the reset keeps. */
  async #places(request: Target, topic: TopicView, group: GroupView): Promise<QueuePlace[]> {
    const places: QueuePlace[] = []
    for (const queue of queuesOf(this.#options.view, request, topic, group)) {
      places.push({ queue, offset: await this.#offset(request, group, queue) })
    }
    // Resetting the whole topic to `latest` also skips the group's retry topic.
    const retry = this.#options.view.retryTopic(group.id, topic.id)
    if (request.to !== 'latest' || request.queueId !== undefined || retry === undefined) return places
    for (const queue of retry.queues)
      places.push({ queue, offset: await this.#offset(request, group, queue) })
    return places
  }

  async #offset({ to, value }: Target, group: GroupView, number: QueueNumber): Promise<QueueOffset> {
    const queue = this.#options.view.queue(number)
    if (queue === undefined) throw new BrokerError('TOPIC_NOT_FOUND', 'the topic was deleted meanwhile')
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new BrokerError('BAD_REQUEST', 'an offset or a time must be a non-negative integer')
    }
    switch (to) {
      case 'earliest':
        return queueOffset(0)
      case 'latest':
        return queue.nextOffset
      case 'time':
        return this.#offsetByTime(group, queue, millis(value))
      case 'rewind': {
        const { view } = this.#options
        const byTime = await this.#offsetByTime(group, queue, millis(value))
        // A group can have both positions, and the one that it does not use stays behind.
        const [pulled, received] = [view.pullOffset(group.id, number), view.consumer(group.id, number)]
        if (pulled === undefined && received === undefined) return byTime
        return queueOffset(Math.min(byTime, Math.max(pulled?.offset ?? 0, received?.committed ?? 0)))
      }
      case 'offset':
        return queueOffset(Math.min(value, queue.nextOffset))
      default:
        throw new BrokerError(
          'BAD_REQUEST',
          `a group is reset to earliest, latest, a time or an offset: ${to}`,
        )
    }
  }

  /** Searches the queue, and then the older messages that the group holds. */
  async #offsetByTime(group: GroupView, queue: QueueView, time: Millis): Promise<QueueOffset> {
    const { view, reader } = this.#options
    const inQueue = await offsetByTime(reader, queue, time)
    if (inQueue > queue.minOffset) return inQueue
    const held = [...view.strandedIn(group.id, queue.queue)].sort((one, other) => one - other)
    // A message that cannot be read now counts as recent, which skips nothing.
    const isRecent = async (at: number): Promise<boolean> =>
      ((await entryTimeOf(reader, queue.queue, held[at] ?? inQueue)) ?? time) >= time
    return held[await binarySearch(queueOffset(0), queueOffset(held.length), isRecent)] ?? inQueue
  }
}

/** Whether the group has no position in the topic, and does not choose its own start as pull consumers do. */
function needsContact(view: MachineView, group: GroupView, topic: TopicView): boolean {
  if (group.classic?.isClassic === true || group.topics.includes(topic.id)) return false
  return topic.queues.every((queue) => view.pullOffset(group.id, queue) === undefined)
}

function insideQueues(view: MachineView, places: readonly QueuePlace[]): QueuePlace[] {
  return places.map(({ queue, offset }) => ({
    queue,
    offset: queueOffset(Math.max(offset, view.queue(queue)?.minOffset ?? 0)),
  }))
}

/**
 * Whether only broadcasting consumers read the topic. A stored position would then show as lag for ever. Throws
 * ILLEGAL_OPERATION if they are stopped, because the reset would change nothing.
 */
function keepsOffsetsInFiles(view: MachineView, group: GroupView, topic: TopicView): boolean {
  const { classic, name, id, topics } = group
  if (classic === undefined || classic.hasClusteringMembers || topics.includes(topic.id)) return false
  if (topic.queues.some((queue) => view.pullOffset(id, queue) !== undefined)) return false
  if (!classic.subscriptions.some((one) => one.topic === topic.name)) return false
  if (classic.members.length > 0) return true
  if (classic.isClassic || topics.length > 0) return false
  throw new BrokerError(
    'ILLEGAL_OPERATION',
    `consumer group "${name}" has no offsets here, because broadcasting consumers keep their own; reset it while its consumers run`,
  )
}

/** Consumers that pull do not see the queues from the read count on, so a backlog there would stay for ever. */
function requireNoHiddenBacklog(view: MachineView, topic: TopicView, places: readonly QueuePlace[]): void {
  const hidden = new Set(topic.queues.slice(queueCountsOf(topic).readQueueNums))
  for (const { queue, offset } of places) {
    const { queueId = 0, nextOffset = 0 } = view.queue(queue) ?? {}
    if (!hidden.has(queue) || offset >= nextOffset) continue
    const text = `the reset would leave a backlog in queue ${queueId} of topic "${topic.name}", which classic consumers do not see: raise the read count first`
    throw new BrokerError('ILLEGAL_OPERATION', text)
  }
}

function queuesOf(
  view: MachineView,
  { queueId }: Target,
  topic: TopicView,
  group: GroupView,
): readonly QueueNumber[] {
  if (queueId === undefined) return [...allQueuesOf(view, topic)]
  const queue = queueOf(view, topic, queueId)
  if (queue === undefined) {
    throw new BrokerError(
      'BAD_REQUEST',
      `topic "${topic.name}" has the queues 0 to ${topic.queues.length - 1}`,
    )
  }
  if (group.fifo && topic.queues.length > 1 && view.liteTopicOf(queue) === undefined) {
    throw new BrokerError('BAD_REQUEST', `group "${group.name}" is FIFO: reset all queues together`)
  }
  return [queue]
}
