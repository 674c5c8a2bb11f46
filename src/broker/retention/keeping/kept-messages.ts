/**
 * The messages that retention must not delete, whatever the size and age of the log: those of a queue from `keptFrom` on,
 * its unowned ones, and the earlier ones that a keeping group has in flight or parked. The latter are kept one by one, so that a message that
 * no selector matches does not keep the consumed messages behind it.
 */
import { millis, queueOffset, type QueueOffset } from '../../../base/brand.ts'
import type { Interval } from '../../../base/gaps.ts'
import { ITEM_UNITS } from '../../../base/scheduler.ts'
import type { RetentionConfig } from '../../../config/config.ts'
import { allQueuesOf } from '../../catalog/topic-queues.ts'
import type { BrokerContext } from '../../context.ts'
import type { QueueNumber, QueuePlace, TopicId } from '../../machine/commands.ts'
import { releasedAmong } from '../../machine/retention/unowned.ts'
import type { QueueView } from '../../machine/view.ts'
import { offsetByTime } from '../../queue/offset-by-time.ts'
import type { IsBarred } from '../../machine/retention/keeping.ts'
import type { BarredReader, TrimmedQueue, UnconsumedEnd } from '../../machine/retention/release-commands.ts'
import type { SubscriptionSync } from '../../subscription/subscription-sync.ts'
import { type Keepers, keepersByTopic, keptFor } from './keepers.ts'
import { QueueScans } from './queue-scans.ts'
import type { ReleaseCheck } from '../../machine/retention/release-mark.ts'

/** The size of the messages that a group holds in a queue is extrapolated from this many. */
const HELD_SAMPLES_MAX = 32

export interface KeptMessagesOptions extends Pick<BrokerContext, 'view' | 'reader' | 'now'> {
  readonly config: RetentionConfig
  readonly isBarred: IsBarred
  readonly sync?: Pick<SubscriptionSync, 'guards' | 'holdOn'>
}

export class KeptMessages {
  readonly #options: KeptMessagesOptions
  readonly #scans: QueueScans

  constructor(options: KeptMessagesOptions) {
    this.#options = options
    this.#scans = new QueueScans(options)
  }

  keepers(): ReadonlyMap<TopicId, Keepers> {
    const { view, config, isBarred } = this.#options
    return keepersByTopic(view, config, isBarred)
  }

  /** The offset that no trim may pass. */
  async keptFrom(keepers: Keepers, queue: QueueView): Promise<QueueOffset> {
    return (await this.#limitFor(keepers, queue)).minOffset
  }

  /**
   * The furthest trim of a queue, with the facts that `apply` needs to accept it. In a cluster it does not pass the marks,
   * because only a release round has asked the other broker groups for their subscriptions.
   */
  trimLimit(keepers: Keepers, queue: QueueView): Promise<TrimmedQueue> {
    return this.#limitFor(keepers, queue, this.#options.sync?.guards(keepers) === true)
  }

  async #limitFor(keepers: Keepers, queue: QueueView, stopsAtMarks = false): Promise<TrimmedQueue> {
    const { view } = this.#options
    const needed = keptFor(view, stopsAtMarks ? fromMarks(keepers) : keepers, queue)
    let from = queueOffset(needed?.neededFrom ?? queue.nextOffset)
    let ended = await this.#scans.endedFrom(queue, from, 0)
    // Held messages must not keep the expired ones behind them, whose number has no bound.
    const heldFrom = ended.end === from ? (keptFor(view, keepers, queue)?.mostlyHeldFrom ?? from) : from
    if (heldFrom < from) {
      from = queueOffset(heldFrom)
      ended = await this.#scans.endedFrom(queue, from, 2)
    }
    const { end, reason } = ended
    const minOffset = queueOffset(
      Math.min(end, Math.max(queue.keptFrom, await this.#youngFrom(keepers, queue))),
    )
    return { queue: queue.queue, minOffset, ended: end > from ? { from, reason } : undefined }
  }

  /** As `trimLimit`, for the messages behind the unowned range; `undefined` if no such range holds them back. */
  async gapLimit(keepers: Keepers, queue: QueueView): Promise<TrimmedQueue | undefined> {
    const { unowned, keptFrom: from } = queue
    if (!keepers.isForAll || unowned === undefined || from < (unowned.ranges[0]?.end ?? 0)) return undefined
    const { end, reason } = await this.#scans.endedFrom(queue, from, 1)
    const minOffset = queueOffset(
      end > from ? Math.max(from, Math.min(end, await this.#youngFrom(keepers, queue))) : from,
    )
    return {
      queue: queue.queue,
      minOffset,
      ended: minOffset > from ? { from, reason } : undefined,
      asGap: true,
    }
  }

  /** The messages after `from`, the result of `keptFrom`, that are not kept: those between the unowned and the owed ones. */
  async unkeptAfter(keepers: Keepers, queue: QueueView, from: QueueOffset): Promise<Interval | undefined> {
    const start = queue.unowned?.end
    if (start === undefined || !keepers.isForAll) return undefined
    const end = Math.max(
      await this.owedFrom(keepers, queue),
      (await this.gapLimit(keepers, queue))?.minOffset ?? 0,
    )
    return Math.max(start, from) < end ? { start: Math.max(start, from), end } : undefined
  }

  /** The offset from which the topic keeps every message, for its present readers or by time. The marks may rise to it. */
  async owedFrom(keepers: Keepers, queue: QueueView): Promise<QueueOffset> {
    const unconsumed = keptFor(this.#options.view, keepers, queue)?.undeliveredFrom ?? queue.nextOffset
    return queueOffset(Math.max(queue.keptFrom, Math.min(unconsumed, await this.#youngFrom(keepers, queue))))
  }

  /** Whether a message's time to live has ended, or it was deleted. */
  async hasExpired(queue: QueueNumber, offset: QueueOffset): Promise<boolean> {
    return (await this.#scans.expiryOf(queue, offset)) <= this.#options.now()
  }

  /** The first message that the topic keeps by time. */
  async #youngFrom({ longerMs }: Keepers, queue: QueueView): Promise<number> {
    const { reader, now } = this.#options
    return longerMs === 0
      ? Number.POSITIVE_INFINITY
      : offsetByTime(reader, queue, millis(Math.max(0, now() - longerMs)))
  }

  releaseCheck(): ReleaseCheck {
    return this.#options.view.releaseCheck(this.#options.isBarred)
  }

  /** The users who are barred from these topics, as far as that affects what the topics keep or owe. */
  barredFrom(topicIds: Iterable<TopicId>): BarredReader[] {
    const { view, isBarred } = this.#options
    const found = new Map<string, BarredReader>()
    const { keeping } = view.releaseCheck((user, topic) => {
      const result = isBarred(user, topic)
      if (result) found.set(`${topic} ${user}`, { user, topic })
      return result
    })
    for (const id of topicIds) {
      const topic = view.topicById(id)
      if (topic === undefined) continue
      keeping.of(topic)
      keeping.groupsOf(topic)
    }
    return [...found.values()]
  }

  /** The kept messages below the minimum of their queue, once for each group that holds them. */
  async *stranded(): AsyncGenerator<QueuePlace> {
    for await (const { place, end } of this.heldByKeepers()) if (end === undefined) yield place
  }

  /** As `stranded`, and also the messages that need no keeping any more, with the reason. */
  async *heldByKeepers(): AsyncGenerator<{ place: QueuePlace; end: UnconsumedEnd | undefined }> {
    const { view, now } = this.#options
    const all = this.keepers()
    for (const group of new Set([...all.values()].flatMap(({ groups }) => groups ?? []))) {
      for (const place of Array.from(view.stranded(group.id))) {
        if (all.get(view.queue(place.queue)?.topicId ?? 0)?.groups?.includes(group) !== true) continue
        const expiresAt = await this.#scans.expiryOf(place.queue, place.offset)
        yield { place, end: expiresAt > now() ? undefined : expiresAt === 0 ? 'lost' : 'expired' }
      }
    }
  }

  /** The size of what a topic keeps. */
  async bytesOf(known: Keepers): Promise<number> {
    const { view, reader, sync } = this.#options
    const keepers = sync?.holdOn(known.topic.id) === undefined || !known.isForAll ? known : fromMarks(known)
    let bytes = 0
    for (const number of Array.from(allQueuesOf(view, keepers.topic))) {
      const queue = view.queue(number)
      if (queue === undefined || queue.nextOffset === 0) continue
      await reader.pace(ITEM_UNITS)
      const from = await this.keptFrom(keepers, queue)
      const unkept = await this.unkeptAfter(keepers, queue, from)
      const owedFrom = queueOffset(unkept?.end ?? from)
      bytes +=
        (await this.#scans.bytesFrom(queue, owedFrom)) + (await this.#heldBytes(known, number, owedFrom))
      if (unkept !== undefined)
        bytes +=
          (await this.#scans.bytesBetween(queue, from, queueOffset(unkept.start), 1)) +
          view.uncutBytes(number)
      for (const [at, { start, end }] of releasedAmong(queue, from).entries())
        bytes -= await this.#scans.bytesBetween(queue, queueOffset(start), queueOffset(end), 3 + 2 * at)
    }
    return bytes
  }

  /** An estimate for the messages in flight or parked below `end`, by the group that holds the most. */
  async #heldBytes({ groups = [] }: Keepers, queue: QueueNumber, end: QueueOffset): Promise<number> {
    const { view, reader } = this.#options
    let bytesMax = 0
    for (const { id } of groups) {
      const { inFlight = 0, parked = 0, cursor = 0 } = view.consumer(id, queue) ?? {}
      if (inFlight + parked === 0) continue
      const claims = view.claimsIn(id, queue, HELD_SAMPLES_MAX).map(({ offset }) => offset)
      const samples = claims.length > 0 ? claims : [queueOffset(cursor - 1)]
      let bytes = 0
      await reader.pace(samples.length * ITEM_UNITS)
      for (const offset of samples)
        if (offset < end) bytes += (await reader.pointer(queue, offset))?.size ?? 0
      bytesMax = Math.max(bytesMax, Math.round((bytes / samples.length) * (inFlight + parked)))
    }
    return bytesMax
  }
}

/** A topic without readers keeps everything from its marks on, as it must for a subscription that is not known yet. */
function fromMarks(keepers: Keepers): Keepers {
  return { ...keepers, groups: [], forwards: [] }
}
