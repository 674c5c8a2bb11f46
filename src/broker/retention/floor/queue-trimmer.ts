/** Finds each queue's new minimum offset for a rising floor, and proposes the deletion of earlier pointers. */
import { millis, queueOffset, type LogPosition, type Millis, type QueueOffset } from '../../../base/brand.ts'
import { presentCount, skipGap } from '../../../base/gaps.ts'
import { PAGES_DROPPED_MAX, QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { Logger } from '../../../base/ports.ts'
import { proposeUntilFinished } from '../../bulk-driver.ts'
import type { QueueEntry, QueueNumber, Trim } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import { isRetryTopic } from '../../machine/catalog/topics.ts'
import { ownerGroupOf } from '../../machine/retention/owner-group.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { QueueView, TopicView } from '../../machine/view.ts'
import type { MessageReader } from '../../queue/message-reader.ts'
import type { ReplicatedLog } from '../../replicated-log.ts'
import { searchQueue } from '../../queue/binary-search.ts'
import { entryTimeOf, offsetByTime } from '../../queue/offset-by-time.ts'
import { snapshotOf } from '../../queue/queue-snapshot.ts'
import { allQueuesOf } from '../../catalog/topic-queues.ts'
import type { KeptMessages } from '../keeping/kept-messages.ts'
import { isBestEffort } from '../retention-kinds.ts'

/** Applying a trim visits every group for each queue. */
export const QUEUES_PER_COMMAND = 32
/**
 * A busy leader completes one read or commit per turn of its event loop. Taken one by one, thousands of queues would
 * delay the next round by minutes, while the log grows.
 */
const SEARCHES_MAX = 8
const DROPS_MAX = 256

/** The topic of a queue. A light queue has none. */
type Owner = Pick<TopicView, 'name' | 'retentionMs' | 'retentionKind'>
const NO_OWNER: Owner = { name: '', retentionMs: 0, retentionKind: 0 }

/** A floor: its position, and the log time of the first entry at or after it. */
export interface FloorMark {
  readonly position: LogPosition
  readonly stampMs: Millis
  /** The mark only ends the log's retention time, and no segment is deleted. */
  readonly isByAge?: boolean
}

/** The expired dead letters or retries `[start, end)` that a queue keeps for a consumer group, if they get move budget. */
export interface ExpiredRange {
  readonly group: string
  readonly queue: QueueNumber
  readonly start: number
  readonly end: number
}

export class QueueTrimmer {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #reader: MessageReader
  readonly #logger: Logger
  readonly #kept: KeptMessages

  constructor(
    view: MachineView,
    log: ReplicatedLog,
    reader: MessageReader,
    logger: Logger,
    kept: KeptMessages,
  ) {
    this.#kept = kept
    this.#view = view
    this.#log = log
    this.#reader = reader
    this.#logger = logger
  }

  /**
   * Trims every queue to the first message that entered it after `floor`. A group's dead letter and retry topics are
   * trimmed to the first that entered at or after `deadSince`, and past expired retries that the group has taken.
   * Returns the expired messages that they keep.
   */
  async trim(floor: FloorMark, deadSince: Millis): Promise<ExpiredRange[]> {
    const { queues, kept } = await this.plan(floor, deadSince)
    await this.trimTo(queues)
    return kept
  }

  /** What `trim` does, without doing it. */
  async plan(floor: FloorMark, deadSince: Millis): Promise<{ queues: Trim['queues']; kept: ExpiredRange[] }> {
    const queues: Trim['queues'][number][] = []
    const kept: ExpiredRange[] = []
    for await (const { topic, queue, end } of this.#endsAt(floor)) {
      if (floor.isByAge === true && isBestEffort(topic)) continue
      const group = ownerGroupOf(topic.name)
      let start = end
      if (group !== undefined) {
        start = await offsetByTime(this.#reader, queue, deadSince)
        if (isBestEffort(topic) && start > end) start = end
        if (isRetryTopic(topic.name))
          start = queueOffset(Math.max(start, Math.min(end, this.#takenEnd(group, queue))))
        if (start < end) kept.push({ group, queue: queue.queue, start, end })
      }
      if (start > queue.minOffset) queues.push({ queue: queue.queue, minOffset: start })
    }
    return { queues: await this.#sparingKept(queues), kept }
  }

  /** Lowers the trims so that they remove no kept message, and adds the gaps that they can cut behind unowned ones. */
  async #sparingKept(trims: Trim['queues']): Promise<Trim['queues']> {
    if (trims.length === 0) return trims
    const all = this.#kept.keepers()
    const retentionTimes = new Map(
      Array.from(this.#view.topics(), ({ id, retentionMs }) => [id, retentionMs]),
    )
    const spared: Trim['queues'][number][] = []
    for (const trim of trims) {
      const queue = this.#view.queue(trim.queue)
      if (queue === undefined) continue
      const keepers = all.get(queue.topicId)
      const limit = keepers === undefined ? trim : await this.#kept.trimLimit(keepers, queue)
      const minOffset = queueOffset(Math.min(limit.minOffset, trim.minOffset))
      const retentionMs = retentionTimes.get(queue.topicId)
      if (minOffset > queue.minOffset && trim.asGap !== true)
        spared.push({ ...limit, minOffset, retentionMs })
      const gap =
        keepers && minOffset < trim.minOffset ? await this.#kept.gapLimit(keepers, queue) : undefined
      if (gap === undefined) continue
      const end = queueOffset(Math.min(gap.minOffset, trim.minOffset))
      if (this.#view.canCutGap(queue.queue, end)) spared.push({ ...gap, minOffset: end, retentionMs })
    }
    return spared
  }

  /** Each queue, with the end of its messages that entered before the floor. */
  async *#endsAt(floor: FloorMark): AsyncGenerator<{ topic: Owner; queue: QueueView; end: QueueOffset }> {
    const all = this.#queues()
    for (let at = 0; at < all.length; at += SEARCHES_MAX) {
      yield* await Promise.all(
        all
          .slice(at, at + SEARCHES_MAX)
          .map(async ([topic, queue]) => ({ topic, queue, end: await this.#firstAfterFloor(queue, floor) })),
      )
    }
  }

  /**
   * The offset of the first message that entered the queue after the floor; every message before it entered earlier.
   * A message is compared by its position if it entered when it was sent, and otherwise by the time at which it entered.
   * Rule: from the result on, only late pointers lead below the floor.
   */
  async #firstAfterFloor(queue: QueueView, floor: FloorMark): Promise<QueueOffset> {
    const isAfter = async (offset: QueueOffset): Promise<boolean> => {
      const entry = await this.#reader.entry(queue.queue, offset)
      if (entry === undefined) return false
      return entry.sinceSeconds > 0 ? enqueuedSince(entry, floor.stampMs) : entry.position >= floor.position
    }
    // The result is usually near the start, so the pages that are read need not depend on the length of the queue.
    let end = queue.minOffset
    while (end < queue.nextOffset && !(await isAfter(end)))
      end = skipGap(queue.gaps, end + Math.max(QUEUE_PAGE_POINTERS, presentCount(queue, 0, end)))
    let first = await searchQueue(queue, queueOffset(Math.min(end, queue.nextOffset)), isAfter)
    // Times are whole seconds and can be set back, so the search can stop at a late pointer that precedes expired messages.
    const afterFloorMs = millis(floor.stampMs + this.#view.setBackMs + 1000)
    for (let at: number = first; at < queue.nextOffset; at = skipGap(queue.gaps, at + 1)) {
      const entry = await this.#reader.entry(queue.queue, queueOffset(at))
      if (entry === undefined || entry.position >= floor.position || enqueuedSince(entry, afterFloorMs)) break
      if (entry.sinceSeconds === 0) first = queueOffset(at + 1)
    }
    return first
  }

  /** The offset before which a group has taken every message. Those still in flight are moved up separately. */
  #takenEnd(group: string, { queue }: QueueView): number {
    const id = this.#view.group(group)?.id
    if (id === undefined) return 0
    return this.#view.consumer(id, queue)?.cursor ?? this.#view.pullOffset(id, queue)?.offset ?? 0
  }

  /** Trims the topics that have their own retention time. */
  async trimTopics(now: Millis): Promise<void> {
    const queues: Trim['queues'][number][] = []
    for (const [topic, queue] of this.#queues()) {
      if (topic.retentionMs === 0 || queue.minOffset === queue.nextOffset) continue
      const since = millis(Math.max(0, now - topic.retentionMs))
      const minOffset = await offsetByTime(this.#reader, queue, since)
      if (minOffset > queue.minOffset) queues.push({ queue: queue.queue, minOffset })
    }
    await this.trimTo(queues)
  }

  /**
   * Trims the messages that a compaction moved from below `floor` and that entered their queue before `since`. Their
   * segments are gone, so no rise of the floor marks the end of their retention time.
   */
  async trimCompacted(floor: FloorMark, since: Millis): Promise<void> {
    await this.trimTo(await this.planCompacted(floor, since))
  }

  /** What `trimCompacted` does, without doing it. */
  async planCompacted(floor: FloorMark, since: Millis): Promise<Trim['queues']> {
    const queues: Trim['queues'][number][] = []
    for (const [topic, queue] of this.#queues()) {
      if (isBestEffort(topic) || !this.#view.isAmongMoved(queue.queue, queue.minOffset)) continue
      if (((await entryTimeOf(this.#reader, queue.queue, queue.minOffset)) ?? since) >= since) continue
      const end = await this.#firstAfterFloor(queue, floor)
      const minOffset = queueOffset(Math.min(end, await offsetByTime(this.#reader, queue, since)))
      if (minOffset > queue.minOffset) queues.push({ queue: queue.queue, minOffset })
    }
    return this.#sparingKept(queues)
  }

  /** Raises the minimum offsets of the given queues, but not past a kept message. */
  async trimTo(wanted: Trim['queues']): Promise<void> {
    const queues = await this.#sparingKept(wanted)
    for (let at = 0; at < queues.length; at += QUEUES_PER_COMMAND) {
      await this.#propose(queues.slice(at, at + QUEUES_PER_COMMAND))
    }
  }

  /** Proposes a trim, and logs the groups that miss messages because of it. */
  async #propose(queues: Trim['queues']): Promise<void> {
    const before = this.#missed(queues)
    const topicIds = new Set(queues.map(({ queue }) => this.#view.queue(queue)?.topicId ?? 0))
    await proposeUntilFinished(this.#log, { type: 'trim', queues, barred: this.#kept.barredFrom(topicIds) })
    for (const [place, missed] of this.#missed(queues)) {
      const messages = missed - (before.get(place) ?? 0)
      if (messages > 0)
        this.#logger.warn({ place, messages }, 'retention deleted messages that a group had not received')
    }
  }

  /** The count of missed messages, by a readable label of group and queue. */
  #missed(queues: Trim['queues']): Map<string, number> {
    const missed = new Map<string, number>()
    for (const { queue } of queues) {
      const { topicId = 0, queueId = 0 } = this.#view.queue(queue) ?? {}
      const topic = this.#view.topicById(topicId)?.name ?? ''
      for (const { id, name } of this.#view.groups()) {
        const count = this.#view.missed(id, queue)
        if (count > 0) missed.set(`${name} in ${topic}:${queueId}`, count)
      }
    }
    return missed
  }

  /** Deletes the pages before the minimum of each queue, unless they are still needed. */
  async dropPages(): Promise<void> {
    let drops: Promise<void>[] = []
    let pages = 0
    for (const [, { queue, minOffset, firstPage }] of this.#queues()) {
      const endPage = Math.floor(minOffset / QUEUE_PAGE_POINTERS)
      if (firstPage === undefined || firstPage >= endPage) continue
      drops.push(this.#dropPagesOf(queue, endPage))
      pages += endPage - firstPage
      if (drops.length < DROPS_MAX && pages < PAGES_DROPPED_MAX) continue
      await Promise.all(drops)
      drops = []
      pages = 0
    }
    await Promise.all(drops)
  }

  async #dropPagesOf(queue: QueueNumber, endPage: number): Promise<void> {
    for (let before = -1; ;) {
      const first = this.#view.queue(queue)?.firstPage
      if (first === undefined || first >= endPage || first === before) return
      before = first
      await this.#log.propose(encodeCommand({ type: 'dropPages', queue, endPage }))
    }
  }

  /** A copy of the list of all queues, because topics may be created or deleted during the iteration. */
  #queues(): [Owner, QueueView][] {
    const found: [Owner, QueueView][] = []
    const add = (owner: Owner, view: QueueView | undefined): void => {
      if (view === undefined) return
      found.push([owner, snapshotOf(view)])
    }
    for (const topic of this.#view.topics())
      for (const number of allQueuesOf(this.#view, topic)) add(topic, this.#view.queue(number))
    for (const { queue } of this.#view.mqtt.filters.values()) add(NO_OWNER, queue)
    add(NO_OWNER, this.#view.mqtt.relayQueue)
    for (const { queue } of this.#view.amqp.temporaries.values()) add(NO_OWNER, queue)
    return found
  }
}

/** Whether a late pointer entered its queue at or after `time`, compared in whole seconds. */
function enqueuedSince({ sinceSeconds }: QueueEntry, time: Millis): boolean {
  return sinceSeconds >= Math.floor(time / 1000)
}
