/** Finds each queue's new minimum offset for a rising floor, and proposes the deletion of earlier pointers. */
import { millis, queueOffset, type LogPosition, type Millis, type QueueOffset } from '../../../base/brand.ts'
import { presentCount, skipGap } from '../../../base/gaps.ts'
import { PAGES_DROPPED_MAX, QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { Logger } from '../../../base/ports.ts'
import { proposeUntilFinished } from '../../bulk-driver.ts'
import type { BrokerContext } from '../../context.ts'
import type { QueueEntry, QueueNumber, Trim } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { TrimmedQueue } from '../../machine/retention/release-commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { QueueView, TopicView } from '../../machine/view.ts'
import type { MessageReader } from '../../queue/message-reader.ts'
import type { ReplicatedLog } from '../../replicated-log.ts'
import { searchQueue } from '../../queue/binary-search.ts'
import { entryTimeOf, offsetByTime } from '../../queue/offset-by-time.ts'
import { snapshotOf } from '../../queue/queue-snapshot.ts'
import { allQueuesOf } from '../../catalog/topic-queues.ts'
import type { KeptMessages } from '../keeping/kept-messages.ts'
import { NOBODY, type OverdueMessages, type Yielding } from '../overdue/overdue-messages.ts'
import { statesOwedFrom } from '../legacy.ts'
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
type Owner = Pick<TopicView, 'retentionMs' | 'retentionKind'>
const NO_OWNER: Owner = { retentionMs: 0, retentionKind: 0 }

/** The messages of a queue before `end` are due for deletion. */
interface Due {
  readonly queue: QueueNumber
  readonly end: QueueOffset
}

/** A floor: its position, and the log time of the first entry at or after it. */
export interface FloorMark {
  readonly position: LogPosition
  readonly stampMs: Millis
  /** The mark only ends the log's retention time, and no segment is deleted. */
  readonly isByAge?: boolean
}

export interface QueueTrimmerOptions extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'logger'> {
  readonly kept: KeptMessages
  readonly overdue: OverdueMessages
}

export class QueueTrimmer {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #reader: MessageReader
  readonly #logger: Logger
  readonly #kept: KeptMessages
  readonly #overdue: OverdueMessages

  constructor({ view, log, reader, logger, kept, overdue }: QueueTrimmerOptions) {
    this.#view = view
    this.#log = log
    this.#reader = reader
    this.#logger = logger
    this.#kept = kept
    this.#overdue = overdue
  }

  /** Trims every queue to the first message that entered it after `floor`, or is kept or overdue. */
  async trim(floor: FloorMark, yielding = NOBODY): Promise<void> {
    await this.#proposeAll(await this.plan(floor, yielding))
  }

  /** What `trim` does, without doing it. */
  async plan(floor: FloorMark, yielding = NOBODY): Promise<Trim['queues']> {
    const due: Due[] = []
    for await (const { topic, queue, end } of this.#endsAt(floor)) {
      if (floor.isByAge === true && isBestEffort(topic)) continue
      if (end > queue.minOffset) due.push({ queue: queue.queue, end })
    }
    return this.#sparing(due, yielding)
  }

  /** The trims that remove no kept or overdue message, with the gaps that they can cut behind unowned ones. */
  async #sparing(due: readonly Due[], yielding = NOBODY): Promise<Trim['queues']> {
    if (due.length === 0) return []
    const all = this.#kept.keepers()
    const retentionTimes = new Map(
      Array.from(this.#view.topics(), ({ id, retentionMs }) => [id, retentionMs]),
    )
    const trims: TrimmedQueue[] = []
    for (const { queue: number, end } of due) {
      const queue = this.#view.queue(number)
      if (queue === undefined) continue
      const keepers = all.get(queue.topicId)
      const retentionMs = retentionTimes.get(queue.topicId)
      const limit = keepers ? await this.#kept.trimLimit(keepers, queue) : { queue: number, minOffset: end }
      const trim = await this.#sparingOverdue(queue, limit, end, yielding)
      if (trim.minOffset > queue.minOffset) trims.push({ ...trim, retentionMs })
      const gapLimit =
        keepers && limit.minOffset < end ? await this.#kept.gapLimit(keepers, queue) : undefined
      const gap = gapLimit && (await this.#sparingOverdue(queue, gapLimit, end, yielding))
      if (gap !== undefined && this.#view.canCutGap(number, gap.minOffset))
        trims.push({ ...gap, retentionMs })
    }
    return trims
  }

  /** Lowers the furthest trim that keeping allows to `dueEnd`, and then to the first overdue message. */
  async #sparingOverdue(
    queue: QueueView,
    limit: TrimmedQueue,
    dueEnd: QueueOffset,
    yielding: Yielding,
  ): Promise<TrimmedQueue> {
    const owedFrom = statesOwedFrom(this.#view) ? this.#kept.releaseCheck().firstOwed(queue) : undefined
    const end = queueOffset(Math.min(limit.minOffset, dueEnd))
    const { minOffset, ended } = await this.#overdue.trimLimit(queue, end, yielding)
    const isEarlier = ended !== undefined && ended.from < (limit.ended?.from ?? Infinity)
    return { ...limit, minOffset, ended: isEarlier ? ended : limit.ended, owedFrom }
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

  /** Trims the topics that have their own retention time. */
  async trimTopics(now: Millis): Promise<void> {
    const due: Due[] = []
    for (const [topic, queue] of this.#queues()) {
      if (topic.retentionMs === 0 || queue.minOffset === queue.nextOffset) continue
      const since = millis(Math.max(0, now - topic.retentionMs))
      const end = await offsetByTime(this.#reader, queue, since)
      if (end > queue.minOffset) due.push({ queue: queue.queue, end })
    }
    await this.#proposeAll(await this.#sparing(due))
  }

  /**
   * Trims the messages that a compaction moved from below `floor` and that entered their queue before `since`. Their
   * segments are gone, so no rise of the floor marks the end of their retention time.
   */
  async trimCompacted(floor: FloorMark, since: Millis): Promise<void> {
    await this.#proposeAll(await this.planCompacted(floor, since))
  }

  /** What `trimCompacted` does, without doing it. */
  async planCompacted(floor: FloorMark, since: Millis): Promise<Trim['queues']> {
    const due: Due[] = []
    for (const [topic, queue] of this.#queues()) {
      if (isBestEffort(topic) || !this.#view.isAmongMoved(queue.queue, queue.minOffset)) continue
      if (((await entryTimeOf(this.#reader, queue.queue, queue.minOffset)) ?? since) >= since) continue
      const byFloor = await this.#firstAfterFloor(queue, floor)
      const end = queueOffset(Math.min(byFloor, await offsetByTime(this.#reader, queue, since)))
      if (end > queue.minOffset) due.push({ queue: queue.queue, end })
    }
    return this.#sparing(due)
  }

  async #proposeAll(queues: Trim['queues']): Promise<void> {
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
