/**
 * The leader's view of *overdue* messages: those that the retention of the log would delete, but that a holder (`holders.ts`) is
 * still owed. Trims spare them, and a rising floor moves them, exactly as it does kept messages. Unlike those, they end at
 * a hard limit, and when their holder yields (`rise-plan.ts`, `topic-limits.ts`).
 *
 * The account follows from the trims that were held back, so consumers that keep up cost no measurement and no log entry.
 */
import { millis, queueOffset, type QueueOffset } from '../../../base/brand.ts'
import { presentCount } from '../../../base/gaps.ts'
import { ITEM_UNITS } from '../../../base/scheduler.ts'
import type { RetentionConfig } from '../../../config/config.ts'
import type { BrokerContext } from '../../context.ts'
import type { GroupId, QueueNumber, QueuePlace } from '../../machine/commands.ts'
import { NO_TOPIC } from '../../machine/queue/light-queues.ts'
import { type IsBarred, Keeping } from '../../machine/retention/keeping.ts'
import type { TrimmedQueue } from '../../machine/retention/release-commands.ts'
import type { QueueView } from '../../machine/view.ts'
import { entryTimeOf, offsetByTime } from '../../queue/offset-by-time.ts'
import { QueueScans } from '../keeping/queue-scans.ts'
import { hardLimitMs } from '../retention-kinds.ts'
import { debtsIn, type Holder, holdingGroups, subscriber } from './holders.ts'
import { OverdueAccount, type QueueShare } from './overdue-account.ts'
import { isNearLiteLimit, isNearStoredQuota } from './topic-limits.ts'

/** The keys of the shares (`QueueShare`) that are not spared. */
export type Yielding = ReadonlySet<string>
export const NOBODY: Yielding = new Set()

export interface OverdueMessagesOptions extends Pick<BrokerContext, 'view' | 'reader' | 'now'> {
  readonly config: RetentionConfig
  readonly isBarred: IsBarred
}

/** What a group has in flight or parked below the minimum of a queue. */
interface Stranded {
  readonly holder: Holder
  /** These messages yield apart from the backlog, so a handler at work does not lose them with it. */
  readonly key: string
  readonly offsets: readonly QueueOffset[]
}

export class OverdueMessages {
  /** The latest measurement. */
  account = OverdueAccount.EMPTY
  readonly #options: OverdueMessagesOptions
  readonly #scans: QueueScans
  /** For each queue in which a holder has stopped a trim, the end of the messages that were due. */
  readonly #dueEnds = new Map<QueueNumber, number>()

  constructor(options: OverdueMessagesOptions) {
    this.#options = options
    this.#scans = new QueueScans(options)
  }

  /** How far a queue may be trimmed, if its messages before `dueEnd` are due for deletion. */
  async trimLimit(
    queue: QueueView,
    dueEnd: QueueOffset,
    yielding: Yielding,
  ): Promise<Pick<TrimmedQueue, 'minOffset' | 'ended'>> {
    const { view, reader } = this.#options
    const isShort = isNearLiteLimit(view, queue) || isNearStoredQuota(view, queue)
    const yields = (holder: Holder): boolean =>
      yielding.has(holder.key) || (isShort && this.account.isAbsent(holder))
    const owedFrom = debtsIn(view, this.#keeping(), queue, dueEnd).reduce<number>(
      (first, { holder, start }) => (yields(holder) ? first : Math.min(first, start)),
      dueEnd,
    )
    if (owedFrom === dueEnd) return { minOffset: dueEnd }
    const since = this.#hardSince(queue)
    const hardEnd = since > 0 ? await offsetByTime(reader, queue, millis(since)) : 0
    const from = queueOffset(Math.max(owedFrom, hardEnd))
    if (from >= dueEnd) return { minOffset: dueEnd }
    const { end, reason } = await this.#scans.endedFrom(queue, from, 0, dueEnd)
    if (end < dueEnd) this.#dueEnds.set(queue.queue, Math.max(dueEnd, this.#dueEnds.get(queue.queue) ?? 0))
    return { minOffset: queueOffset(Math.min(end, dueEnd)), ended: end > from ? { from, reason } : undefined }
  }

  /** The overdue messages below the minimum of their queue, each once. */
  async *stranded(yielding: Yielding): AsyncGenerator<QueuePlace> {
    const { view, reader } = this.#options
    for (const [number, groupIds] of view.strandedGroups()) {
      const queue = view.queue(number)
      if (queue === undefined) continue
      const isShort = isNearLiteLimit(view, queue)
      const spared = this.#strandedIn(queue, groupIds).filter(
        ({ holder, key }) => !yielding.has(key) && !(isShort && this.account.isAbsent(holder)),
      )
      for (const offset of new Set(spared.flatMap(({ offsets }) => offsets))) {
        await reader.pace(ITEM_UNITS)
        yield { queue: number, offset }
      }
    }
  }

  /** For each queue, the messages below its minimum that are past their hard limit, unless the topic keeps them. */
  async *pastHardLimit(): AsyncGenerator<{
    readonly queue: QueueNumber
    readonly offsets: readonly QueueOffset[]
  }> {
    const { view, reader } = this.#options
    for (const [number, groupIds] of view.strandedGroups()) {
      const queue = view.queue(number)
      const topic = view.topicById(queue?.topicId ?? NO_TOPIC)
      if (queue === undefined || topic === undefined) continue
      const since = this.#hardSince(queue)
      if (since <= 0 || this.#keeping().of(topic) !== undefined) continue
      const held = new Set(groupIds.flatMap((id) => [...view.strandedIn(id, number, { withAcked: true })]))
      const offsets: QueueOffset[] = []
      for (const offset of [...held].sort((one, other) => one - other)) {
        await reader.pace(ITEM_UNITS)
        // A message that cannot be read is left to the floor, which counts it.
        const enteredAt = await entryTimeOf(reader, number, offset)
        if (enteredAt === undefined) continue
        if (enteredAt >= since) break
        offsets.push(offset)
      }
      if (offsets.length > 0) yield { queue: number, offsets }
    }
  }

  /** Renews `account`. A holder is absent if it has made no progress after `absentSince`, on the `timeWithLeader` clock. */
  async measure(absentSince = this.account.absentSince): Promise<OverdueAccount> {
    const { view, reader } = this.#options
    const shares: QueueShare[][] = []
    for (const [number, dueEnd] of Array.from(this.#dueEnds)) {
      await reader.pace(ITEM_UNITS)
      const queued = await this.#queuedShares(view.queue(number), queueOffset(dueEnd))
      if (queued.length > 0) shares.push(queued)
      else if (this.#dueEnds.get(number) === dueEnd) this.#dueEnds.delete(number)
    }
    for (const [number, groupIds] of view.strandedGroups()) {
      await reader.pace(ITEM_UNITS)
      shares.push(await this.#strandedShares(view.queue(number), groupIds))
    }
    this.account = new OverdueAccount(shares, absentSince)
    return this.account
  }

  /** Call it when the leadership ends, or the retention of the log changes. */
  clear(): void {
    this.#dueEnds.clear()
    this.account = OverdueAccount.EMPTY
  }

  /** The sizes of single holders are estimated from the average size of the queue's overdue messages. */
  async #queuedShares(queue: QueueView | undefined, dueEnd: QueueOffset): Promise<QueueShare[]> {
    if (queue === undefined) return []
    const debts = debtsIn(this.#options.view, this.#keeping(), queue, dueEnd)
    const first = queueOffset(debts.reduce<number>((least, { start }) => Math.min(least, start), dueEnd))
    const count = presentCount(queue, first, dueEnd)
    if (count === 0) return []
    const messageBytes = (await this.#scans.bytesBetween(queue, first, dueEnd, 0)) / count
    return debts.map(({ holder, start }) => {
      const messages = presentCount(queue, start, dueEnd)
      const backlogBytes = presentCount(queue, start) * messageBytes
      return { holder, key: holder.key, messages, bytes: messages * messageBytes, backlogBytes }
    })
  }

  /** The sizes are extrapolated from one message of each group. */
  async #strandedShares(queue: QueueView | undefined, groupIds: readonly GroupId[]): Promise<QueueShare[]> {
    const shares: QueueShare[] = []
    if (queue === undefined) return shares
    for (const { holder, key, offsets } of this.#strandedIn(queue, groupIds)) {
      const [sample] = offsets
      const pointer =
        sample === undefined ? undefined : await this.#options.reader.pointer(queue.queue, sample)
      const bytes = offsets.length * (pointer?.size ?? 0)
      if (bytes > 0) shares.push({ holder, key, messages: offsets.length, bytes, backlogBytes: bytes })
    }
    return shares
  }

  /** Leaves out the groups whose subscription keeps nothing, and those for which the messages are kept anyway. */
  #strandedIn(queue: QueueView, groupIds: readonly GroupId[]): Stranded[] {
    const { view } = this.#options
    const [topic, keeping] = [view.topicById(queue.topicId), this.#keeping()]
    if (topic === undefined) return []
    const keepers = keeping.of(topic)?.groups ?? []
    return holdingGroups(keeping, topic)
      .filter((group) => groupIds.includes(group.id) && !keepers.includes(group))
      .map((group) => {
        const holder = subscriber(view, group, topic, queue)
        const offsets = [...view.strandedIn(group.id, queue.queue, { withAcked: true })]
        return { holder, key: `held ${holder.key}`, offsets }
      })
  }

  /** The log time before which the queue's messages are past their hard limit; not positive without one. */
  #hardSince({ topicId }: QueueView): number {
    const { view, config, now } = this.#options
    return now() - hardLimitMs(view.topicById(topicId), config)
  }

  #keeping(): Keeping {
    return new Keeping(this.#options.view, this.#options.isBarred)
  }
}
