/**
 * A running classic consumer keeps its offsets when its topic is created again or its broker group is restored, and the same
 * numbers then mean other messages. For `STALE_OFFSETS_MS` after either, a fence admits only offsets from before the break
 * and those that the reader has since been given. A group's fence ends with its first stored commit.
 */
import { millis, type Millis } from '../../base/brand.ts'
import { STALE_OFFSETS_MS, staleOffsetsLease } from '../machine/classic/subscriptions.ts'
import type { GroupId, QueueNumber } from '../machine/commands.ts'
import type { QueueView } from '../machine/view.ts'
import { offsetByTime } from '../queue/offset-by-time.ts'
import type { ClassicContext } from './classic-context.ts'
import type { RestorePoint } from './restore-point.ts'

export interface OffsetFence {
  /** Where the reader continues without skipping anything. */
  readonly safeOffset: number
  /** The highest offset that the reader can validly hold. A pull raises it. */
  highestOffset: number
  /** In time with a leader. */
  readonly endsAt: number
}

/** The queue's content changed its meaning after `time`. */
interface Break {
  readonly time: Millis
  readonly endsAt: number
}

export class OffsetFences {
  readonly #context: ClassicContext
  /** A new leader starts without them, which can repeat messages but skips none. */
  readonly #fences = new Map<string, OffsetFence>()
  #restored: { readonly point: RestorePoint | undefined } | undefined

  constructor(context: ClassicContext) {
    this.#context = context
  }

  sweep(): void {
    const now = this.#context.ledNow()
    for (const [key, { endsAt }] of this.#fences) if (endsAt < now) this.#fences.delete(key)
  }

  /** `connection` identifies a broadcasting consumer, whose offsets are its own. `undefined`: any offset is plausible. */
  async of(groupId: GroupId, number: QueueNumber, connection?: string): Promise<OffsetFence | undefined> {
    const { view, reader, restorePoint } = this.#context
    this.#restored ??= { point: await restorePoint() }
    const queue = view.queue(number)
    const found = queue && this.#breakOf(groupId, queue)
    if (queue === undefined || found === undefined) return undefined
    const stored = connection === undefined ? view.pullOffset(groupId, number) : undefined
    if (stored !== undefined && stored.storedAt > found.time) return undefined
    const key = `${groupId}/${number}/${connection ?? ''}`
    const known = this.#fences.get(key)
    if (known !== undefined) return known
    const firstNew = await offsetByTime(reader, queue, found.time)
    const safeOffset = stored?.offset ?? firstNew
    const fresh = { safeOffset, highestOffset: Math.max(safeOffset, firstNew), endsAt: found.endsAt }
    const fence = this.#fences.get(key) ?? fresh
    this.#fences.set(key, fence)
    return fence
  }

  #breakOf(groupId: GroupId, { topicId }: QueueView): Break | undefined {
    const { view, ledNow } = this.#context
    const recreated = view.leases.get(staleOffsetsLease(groupId, topicId))
    const restored = this.#restored?.point
    const breaks: Break[] = []
    if (restored !== undefined)
      breaks.push({ time: restored.time, endsAt: restored.ledTime + STALE_OFFSETS_MS })
    if (recreated !== undefined) breaks.push({ time: millis(0), endsAt: recreated.expiresAt })
    return breaks.find(({ endsAt }) => endsAt >= ledNow())
  }
}
