/**
 * A running classic consumer keeps its offsets when its topic is created again or its broker group's log forks, and the same
 * numbers then mean other messages. For `STALE_OFFSETS_MS` after either, a fence admits only the offsets that are safe in
 * every history, and those that this leader has since given to the same connection. No commit ends a fence: a consumer pulls
 * ahead of its commits, and another member of its group can return later. A restored group may stay closed to clients for
 * long, so there the time counts from each queue's first new message.
 */
import { millis, type Millis, type QueueOffset } from '../../base/brand.ts'
import { STALE_OFFSETS_MS, staleOffsetsLease } from '../machine/classic/subscriptions.ts'
import type { GroupId, QueueNumber } from '../machine/commands.ts'
import type { QueueView } from '../machine/view.ts'
import { entryTimeOf, offsetByTime } from '../queue/offset-by-time.ts'
import type { ClassicContext } from './classic-context.ts'
import type { Fork } from './forks.ts'

export interface OffsetFence {
  /** Where the reader continues without skipping anything. */
  readonly safeOffset: number
  /** Whether the reader may drop its unconsumed messages, because none of them is below `safeOffset`. */
  readonly mayDropHeld: boolean
  /** The highest offset that the reader can validly hold. */
  readonly highestOffset: number
  /** Records an offset that the reader has reached from an admitted one. */
  readonly give: (offset: number) => void
}

export interface FencedReader {
  readonly groupId: GroupId
  readonly peer: string | undefined
  /** A broadcasting consumer has its own offsets, so those of its group prove nothing. */
  readonly isBroadcasting: boolean
}

/** The queue's content changed its meaning after `time`. */
interface Discontinuity {
  readonly time: Millis
  /** On the `timeWithLeader` clock. The end is postponed while a restored queue has no new message. */
  endsAt: number
}

/** The highest offset that a connection was given, until the end of the fence. */
interface Given {
  offset: number
  endsAt: number
}

/** A queue of a topic that existed at a fork. */
interface RestoredQueue {
  readonly firstNew: QueueOffset
  /** When that message entered the queue, on the `timeWithLeader` clock; set once it exists. */
  enteredAt?: number
}

/** Late pointers have their time in whole seconds, so only what is this much later than the backup is certainly new. */
const NEW_AFTER_MS = 1_000

export class OffsetFences {
  readonly #context: ClassicContext
  /** A new leader starts without them, which can repeat messages but skips none. */
  readonly #given = new Map<string, Given>()
  /** Both by queue number and time of the discontinuity. */
  readonly #restoredQueues = new Map<string, RestoredQueue>()
  readonly #commonEnds = new Map<string, QueueOffset>()
  #forks: readonly Fork[] | undefined

  constructor(context: ClassicContext) {
    this.#context = context
  }

  sweep(): void {
    const now = this.#context.timeWithLeader()
    for (const [key, { endsAt }] of this.#given) if (endsAt < now) this.#given.delete(key)
  }

  /** `undefined`: any offset is plausible. */
  async of(
    { groupId, peer = '', isBroadcasting }: FencedReader,
    number: QueueNumber,
  ): Promise<OffsetFence | undefined> {
    const { view, timeWithLeader } = this.#context
    const forks = (this.#forks ??= await this.#context.forks())
    const queue = view.queue(number)
    const found = queue && (await this.#discontinuityOf(groupId, queue, forks))
    if (queue === undefined || found === undefined) return undefined
    const commonEnd = await this.#commonEnd(queue, found.time)
    const stored = isBroadcasting ? undefined : view.pullOffset(groupId, number)?.offset
    const safeOffset = stored ?? commonEnd
    // Only the stored offset is safe on a branch that this member has never heard of, such as an earlier restore.
    const isRecent = (forks.at(-1)?.timeWithLeader ?? -Infinity) + STALE_OFFSETS_MS >= timeWithLeader()
    const key = `${groupId}/${number}/${peer}`
    const given = this.#given.get(key) ?? { offset: 0, endsAt: 0 }
    given.endsAt = found.endsAt
    this.#given.set(key, given)
    return {
      safeOffset,
      mayDropHeld: stored !== undefined || safeOffset <= queue.minOffset,
      highestOffset: Math.max(safeOffset, isRecent ? queue.minOffset : commonEnd, given.offset),
      give: (offset) => {
        given.offset = Math.max(given.offset, offset)
      },
    }
  }

  /** The earliest time, and the latest end, of the discontinuities whose fences are open. */
  async #discontinuityOf(
    groupId: GroupId,
    queue: QueueView,
    forks: readonly Fork[],
  ): Promise<Discontinuity | undefined> {
    const { view, timeWithLeader } = this.#context
    const all: Discontinuity[] = []
    for (const { time, timeWithLeader: forkedAt, mayHaveEarlierBranch } of forks) {
      const endsAt = forkedAt + STALE_OFFSETS_MS
      // A consumer that an earlier fence has not corrected yet gets the whole time again.
      for (const earlier of all)
        if (earlier.endsAt >= forkedAt) earlier.endsAt = Math.max(earlier.endsAt, endsAt)
      all.push({ time, endsAt: Math.max(endsAt, (await this.#reopenedAt(queue, time)) + STALE_OFFSETS_MS) })
      if (mayHaveEarlierBranch) all.push({ time: millis(0), endsAt })
    }
    const recreated = view.leases.get(staleOffsetsLease(groupId, queue.topicId))
    if (recreated !== undefined) all.push({ time: millis(0), endsAt: recreated.expiresAt })
    const now = timeWithLeader()
    const open = all.filter(({ endsAt }) => endsAt >= now)
    if (open.length === 0) return undefined
    return {
      time: millis(Math.min(...open.map(({ time }) => time))),
      endsAt: Math.max(...open.map(({ endsAt }) => endsAt)),
    }
  }

  /** The first offset that may have another message in another history. */
  async #commonEnd(queue: QueueView, time: Millis): Promise<number> {
    if (time === 0) return queue.minOffset
    const key = `${queue.queue}/${time}`
    const end = this.#commonEnds.get(key) ?? (await offsetByTime(this.#context.reader, queue, time))
    this.#commonEnds.set(key, end)
    return Math.max(end, queue.minOffset)
  }

  /** When a restored queue got its first new message, on the `timeWithLeader` clock: now if it has none, 0 if that is unknown. */
  async #reopenedAt(queue: QueueView, backupTime: Millis): Promise<number> {
    const { view, reader, now, timeWithLeader } = this.#context
    if ((view.topicById(queue.topicId)?.createdAt ?? Infinity) > backupTime) return 0
    const key = `${queue.queue}/${backupTime}`
    const restored: RestoredQueue = this.#restoredQueues.get(key) ?? {
      firstNew: await offsetByTime(reader, queue, millis(backupTime + NEW_AFTER_MS)),
    }
    this.#restoredQueues.set(key, restored)
    const { firstNew } = restored
    // Retention may have deleted the first new message.
    if (queue.minOffset > 0 && queue.minOffset >= firstNew) return 0
    if (firstNew >= queue.nextOffset) return timeWithLeader()
    if (restored.enteredAt === undefined) {
      const time = await entryTimeOf(reader, queue.queue, firstNew)
      restored.enteredAt = time === undefined ? 0 : timeWithLeader() - (now() - time)
    }
    return restored.enteredAt
  }
}
