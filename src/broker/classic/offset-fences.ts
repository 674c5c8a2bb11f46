/**
 * A consumer that pulls keeps its offsets when its topic is created again or its broker group's log forks, and the same
 * numbers then mean other messages. For `STALE_OFFSETS_MS` after either, a fence admits only the offsets that are safe in
 * every history, and those that this leader has since given to the same reader. No commit ends a fence: a consumer pulls
 * ahead of its commits, and another member of its group can return later. A restored group may stay closed to clients for
 * long, so there the time counts from each queue's first new message.
 *
 * After a site failover, consumers can arrive from the other site for as long as it is absent. The fence then lingers, but
 * only for readers that have not yet shown a valid offset.
 */
import { millis, type Millis, type QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { BrokerContext } from '../context.ts'
import { STALE_OFFSETS_MS, staleOffsetsLease } from '../machine/classic/subscriptions.ts'
import type { GroupId, QueueNumber } from '../machine/commands.ts'
import type { Fork } from '../machine/consume/claims/fork-table.ts'
import type { QueueView } from '../machine/view.ts'
import { entryTimeOf, offsetByTime } from '../queue/offset-by-time.ts'
import type { ForkKeeper } from './fork-keeper.ts'

export interface OffsetFencesOptions extends Pick<BrokerContext, 'view' | 'reader' | 'now'> {
  readonly timeWithLeader: () => number
  readonly keeper: Pick<ForkKeeper, 'forks' | 'mayHaveForks'>
}

export interface OffsetFence {
  /** Where the reader continues without skipping anything. */
  readonly safeOffset: number
  /** Whether the reader may drop its unconsumed messages, because none of them is below `safeOffset`. */
  readonly mayDropHeld: boolean
  /** Whether the reader can validly hold the offset. The fence remembers a refusal. */
  readonly admits: (offset: number) => boolean
  /** Records an offset that the reader has reached from an admitted one. */
  readonly give: (offset: number) => void
}

export interface FencedReader {
  /** The group need not exist: its creation may have been lost. */
  readonly group: string
  /** The connection of a classic client, or the id of a gRPC client. */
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

/** An offset that a reader got from this leader, remembered until `endsAt` on the `timeWithLeader` clock. */
interface Answered {
  offset: number
  endsAt: number
}

/** The highest offset that a reader was given. */
interface Given extends Answered {
  wasRefused: boolean
  /** When a lingering fence ends for the reader. A corrected reader may still commit its stale offset for a while. */
  trustedAt: number
}

/** A queue of a topic that existed at a fork. */
interface RestoredQueue {
  readonly firstNew: QueueOffset
  /** When that message entered the queue, on the `timeWithLeader` clock; set once it exists. */
  enteredAt?: number
}

/** Late pointers have their time in whole seconds, so only what is this much later than the backup is certainly new. */
const NEW_AFTER_MS = 1_000
/** A consumer pulls from the offset that it has asked for within this time. */
const QUERIED_MS = 60_000

export class OffsetFences {
  readonly #context: OffsetFencesOptions
  /** A new leader starts without them, which can repeat messages but skips none. */
  readonly #given = new Map<string, Given>()
  /** The latest answer to an offset query, by queue number and peer. */
  readonly #queried = new Map<string, Answered>()
  /** This map and the next are keyed by queue number and time of the discontinuity. */
  readonly #restoredQueues = new Map<string, RestoredQueue>()
  readonly #commonEnds = new Map<string, QueueOffset>()

  constructor(context: OffsetFencesOptions) {
    this.#context = context
  }

  sweep(): void {
    const now = this.#context.timeWithLeader()
    for (const answers of [this.#given, this.#queried])
      for (const [key, { endsAt }] of answers) if (endsAt < now) answers.delete(key)
  }

  /** A lingering fence admits the offset that a peer has just asked for, so that a new consumer can start there. */
  noteQuery(peer: string, number: QueueNumber, offset: number): void {
    const { view, timeWithLeader } = this.#context
    const now = timeWithLeader()
    if (view.forks.some((fork) => lingers(fork, now)))
      this.#queried.set(`${number}/${peer}`, { offset, endsAt: now + QUERIED_MS })
  }

  /** Rejects with ILLEGAL_OFFSET for an offset that the reader cannot validly hold. Wait for the result, if there is one. */
  checkCommit(
    reader: FencedReader,
    number: QueueNumber,
    topic: string,
    offset: number,
  ): Promise<void> | undefined {
    return this.of(reader, number)?.then((fence) => {
      if (fence?.admits(offset) !== false) return
      const text = `offset ${offset} may be from before topic "${topic}" was created again or restored; to move the group, reset it`
      throw new BrokerError('ILLEGAL_OFFSET', text)
    })
  }

  /** `undefined`, at once or after the wait: any offset is plausible. */
  of(reader: FencedReader, number: QueueNumber): Promise<OffsetFence | undefined> | undefined {
    const { view, keeper } = this.#context
    const recreatedUntil = this.#recreatedUntil(view.group(reader.group)?.id, view.queue(number))
    return keeper.mayHaveForks || recreatedUntil !== undefined ? this.#fence(reader, number) : undefined
  }

  /** When the group's fence for a topic that was created again ends, on the `timeWithLeader` clock. */
  #recreatedUntil(groupId: GroupId | undefined, queue: QueueView | undefined): number | undefined {
    if (groupId === undefined || queue === undefined) return undefined
    return this.#context.view.leases.get(staleOffsetsLease(groupId, queue.topicId))?.expiresAt
  }

  async #fence(
    { group, peer = '', isBroadcasting }: FencedReader,
    number: QueueNumber,
  ): Promise<OffsetFence | undefined> {
    const { view, timeWithLeader } = this.#context
    const forks = await this.#context.keeper.forks()
    const groupId = view.group(group)?.id
    const queue = view.queue(number)
    if (queue === undefined) return undefined
    const open = await this.#openDiscontinuities(groupId, queue, forks)
    const now = timeWithLeader()
    const lingering = forks.filter((fork) => lingers(fork, now))
    if (open.length === 0 && lingering.length === 0) return undefined
    const time = millis(Math.min(...open.map((one) => one.time), ...lingering.map((fork) => fork.branchTime)))
    const commonEnd = await this.#commonEnd(queue, time)
    const stored =
      isBroadcasting || groupId === undefined ? undefined : view.pullOffset(groupId, number)?.offset
    const safeOffset = stored ?? commonEnd
    // Only the stored offset is safe on a branch that this member has never heard of, such as an earlier restore.
    const isRecent = (forks.at(-1)?.timeWithLeader ?? -Infinity) + STALE_OFFSETS_MS >= now
    const key = `${group}/${number}/${peer}`
    const given = this.#given.get(key) ?? { offset: 0, endsAt: 0, wasRefused: false, trustedAt: Infinity }
    given.endsAt = Math.max(now + STALE_OFFSETS_MS, ...open.map(({ endsAt }) => endsAt))
    this.#given.set(key, given)
    const highestOffset = Math.max(safeOffset, isRecent ? queue.minOffset : commonEnd, given.offset)
    const isTrusted = (offset: number): boolean =>
      given.trustedAt <= now || this.#queried.get(`${number}/${peer}`)?.offset === offset
    return {
      safeOffset,
      mayDropHeld: stored !== undefined || safeOffset <= queue.minOffset,
      admits: (offset) => {
        const isAdmitted = offset <= highestOffset || (open.length === 0 && isTrusted(offset))
        given.wasRefused ||= !isAdmitted
        return isAdmitted && offset <= (view.queue(number)?.nextOffset ?? 0)
      },
      give: (offset) => {
        given.offset = Math.max(given.offset, offset)
        given.trustedAt = Math.min(given.trustedAt, given.wasRefused ? now + STALE_OFFSETS_MS : now)
      },
    }
  }

  async #openDiscontinuities(
    groupId: GroupId | undefined,
    queue: QueueView,
    forks: readonly Fork[],
  ): Promise<Discontinuity[]> {
    const { timeWithLeader } = this.#context
    const all: Discontinuity[] = []
    for (const { time, timeWithLeader: forkedAt, branchTime } of forks) {
      const endsAt = forkedAt + STALE_OFFSETS_MS
      // A consumer that an earlier fence has not corrected yet gets the whole time again.
      for (const earlier of all)
        if (earlier.endsAt >= forkedAt) earlier.endsAt = Math.max(earlier.endsAt, endsAt)
      all.push({ time, endsAt: Math.max(endsAt, (await this.#reopenedAt(queue, time)) + STALE_OFFSETS_MS) })
      if (branchTime < time) all.push({ time: branchTime, endsAt })
    }
    const recreatedUntil = this.#recreatedUntil(groupId, queue)
    if (recreatedUntil !== undefined) all.push({ time: millis(0), endsAt: recreatedUntil })
    const now = timeWithLeader()
    return all.filter(({ endsAt }) => endsAt >= now)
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

function lingers({ otherSiteUntil = Infinity }: Fork, timeWithLeader: number): boolean {
  return otherSiteUntil !== 0 && otherSiteUntil + STALE_OFFSETS_MS >= timeWithLeader
}
