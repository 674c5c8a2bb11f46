/**
 * A running classic consumer keeps its offsets when its topic is created again or its broker group is restored, and the same
 * numbers then mean other messages. For `STALE_OFFSETS_MS` after either, a fence admits only offsets from before the break
 * and those that the reader has since been given. A group's fence ends with its first stored commit. A restored group may
 * stay closed to clients for long, so there the time counts from each queue's first new message.
 */
import { millis, type Millis, type QueueOffset } from '../../base/brand.ts'
import { STALE_OFFSETS_MS, staleOffsetsLease } from '../machine/classic/subscriptions.ts'
import type { GroupId, QueueNumber } from '../machine/commands.ts'
import type { QueueView } from '../machine/view.ts'
import { entryTimeOf, offsetByTime } from '../queue/offset-by-time.ts'
import type { ClassicContext } from './classic-context.ts'
import type { RestorePoint } from './restore-point.ts'

export interface OffsetFence {
  /** Where the reader continues without skipping anything. */
  readonly safeOffset: number
  /** The highest offset that the reader can validly hold. A pull raises it. */
  highestOffset: number
  /** When the fence ends, on the `timeWithLeader` clock. The end is postponed while a restored queue has no new message. */
  endsAt: number
}

/** The queue's content changed its meaning after `time`. */
interface Discontinuity {
  readonly time: Millis
  readonly endsAt: number
}

/** A queue of a topic that is in the backup. */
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
  readonly #fences = new Map<string, OffsetFence>()
  readonly #restoredQueues = new Map<QueueNumber, RestoredQueue>()
  #restored: { readonly point: RestorePoint | undefined } | undefined

  constructor(context: ClassicContext) {
    this.#context = context
  }

  sweep(): void {
    const now = this.#context.timeWithLeader()
    for (const [key, { endsAt }] of this.#fences) if (endsAt < now) this.#fences.delete(key)
  }

  /** `connection` identifies a broadcasting consumer, whose offsets are its own. `undefined`: any offset is plausible. */
  async of(groupId: GroupId, number: QueueNumber, connection?: string): Promise<OffsetFence | undefined> {
    const { view, reader, restorePoint } = this.#context
    this.#restored ??= { point: await restorePoint() }
    const queue = view.queue(number)
    const found = queue && (await this.#discontinuityOf(groupId, queue))
    if (queue === undefined || found === undefined) return undefined
    const stored = connection === undefined ? view.pullOffset(groupId, number) : undefined
    if (stored !== undefined && stored.storedAt > found.time) return undefined
    const key = `${groupId}/${number}/${connection ?? ''}`
    const known = this.#fences.get(key)
    if (known !== undefined) {
      known.endsAt = found.endsAt
      return known
    }
    const firstNew = await offsetByTime(reader, queue, found.time)
    const safeOffset = stored?.offset ?? firstNew
    const fresh = { safeOffset, highestOffset: Math.max(safeOffset, firstNew), endsAt: found.endsAt }
    const fence = this.#fences.get(key) ?? fresh
    this.#fences.set(key, fence)
    return fence
  }

  async #discontinuityOf(groupId: GroupId, queue: QueueView): Promise<Discontinuity | undefined> {
    const { view, timeWithLeader } = this.#context
    const recreated = view.leases.get(staleOffsetsLease(groupId, queue.topicId))
    const restored = this.#restored?.point
    const discontinuities: Discontinuity[] = []
    if (restored !== undefined) {
      const startsAt = Math.max(restored.timeWithLeader, await this.#reopenedAt(queue, restored.time))
      discontinuities.push({ time: restored.time, endsAt: startsAt + STALE_OFFSETS_MS })
    }
    if (recreated !== undefined) discontinuities.push({ time: millis(0), endsAt: recreated.expiresAt })
    return discontinuities.find(({ endsAt }) => endsAt >= timeWithLeader())
  }

  /** When a restored queue got its first new message, on the `timeWithLeader` clock: now if it has none, 0 if that is unknown. */
  async #reopenedAt(queue: QueueView, backupTime: Millis): Promise<number> {
    const { view, reader, now, timeWithLeader } = this.#context
    if ((view.topicById(queue.topicId)?.createdAt ?? Infinity) > backupTime) return 0
    const restored: RestoredQueue = this.#restoredQueues.get(queue.queue) ?? {
      firstNew: await offsetByTime(reader, queue, millis(backupTime + NEW_AFTER_MS)),
    }
    this.#restoredQueues.set(queue.queue, restored)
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
