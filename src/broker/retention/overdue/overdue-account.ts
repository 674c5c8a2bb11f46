/** One measurement of the overdue messages, by holder and by topic. Pure. */
import type { TopicId } from '../../machine/commands.ts'
import { NEVER } from '../../machine/subscription/progress.ts'
import type { Holder } from './holders.ts'

interface Owed {
  readonly holder: Holder
  /** The overdue messages, and their size. */
  readonly messages: number
  readonly bytes: number
  /** The size with the messages that are not due yet. */
  readonly backlogBytes: number
}

/** What one holder is owed in one queue. */
export interface QueueShare extends Owed {
  /** The shares with one key yield together: a holder's backlog, or else the messages that it has in flight or parked. */
  readonly key: string
}

/** What one holder is owed in all queues. */
export interface Holding extends Owed {
  /** The holder has made no progress for the retention time, so it yields when space is short. */
  readonly isAbsent: boolean
}

export class OverdueAccount {
  static readonly EMPTY = new OverdueAccount([], NEVER)
  readonly absentSince: number
  /** The largest first. */
  readonly holdings: readonly Holding[]
  /** The size of all overdue messages. A message that several holders are owed counts once. */
  readonly bytes: number
  /** The size of what progressing holders are owed. Only this counts toward the quota, so an absent one refuses no send. */
  readonly chargedByTopic: ReadonlyMap<TopicId, number>
  /** The size of the backlogs of absent holders, counted as in `bytes`. */
  readonly absentBytes: number
  readonly #queues: readonly (readonly QueueShare[])[]

  /** Rule: the shares of one queue end at the same offset, so the largest includes the others. */
  constructor(queues: readonly (readonly QueueShare[])[], absentSince: number) {
    this.#queues = queues
    this.absentSince = absentSince
    const byHolder = Map.groupBy<string, Owed>(queues.flat(), ({ holder }) => holder.key)
    this.holdings = Array.from(byHolder.values(), (shares) => shares.reduce(sumOf))
      .map((sum) => ({ ...sum, isAbsent: this.isAbsent(sum.holder) }))
      .sort((one, other) => other.bytes - one.bytes)
    this.bytes = this.bytesWithout(new Set())
    this.absentBytes = queues.reduce(
      (sum, shares) =>
        sum +
        this.#absentAmong(shares).reduce((largest, { backlogBytes }) => Math.max(largest, backlogBytes), 0),
      0,
    )
    const charged = new Map<TopicId, number>()
    for (const shares of queues) {
      const bytes = largestBytes(shares.filter(({ holder }) => !this.isAbsent(holder)))
      const topicId = shares[0]?.holder.topicId
      if (bytes > 0 && topicId !== undefined) charged.set(topicId, (charged.get(topicId) ?? 0) + bytes)
    }
    this.chargedByTopic = charged
  }

  isAbsent({ progressedAt }: Holder): boolean {
    return progressedAt <= Math.max(NEVER, this.absentSince)
  }

  /** The size of the overdue messages that remain if the shares with these keys yield. */
  bytesWithout(keys: ReadonlySet<string>): number {
    return this.#queues.reduce(
      (sum, shares) => sum + largestBytes(shares.filter(({ key }) => !keys.has(key))),
      0,
    )
  }

  /**
   * The keys of the absent holders' shares that must yield so that the others fit `bytesMax`. A holder's whole backlog counts,
   * because copying the start of a backlog that cannot fit would only postpone its loss.
   */
  largestAbsent(bytesMax: number): ReadonlySet<string> {
    const keys = new Set<string>()
    if (this.absentBytes <= bytesMax) return keys
    const absent = this.#queues.flatMap((shares, at) =>
      this.#absentAmong(shares).map(({ key, backlogBytes }) => ({ key, at, backlogBytes })),
    )
    const backlogs = Array.from(
      Map.groupBy(absent, ({ key }) => key),
      ([key, parts]) => ({
        key,
        parts,
        size: parts.reduce((sum, { backlogBytes }) => sum + backlogBytes, 0),
      }),
    )
    const largestByQueue = new Map<number, number>()
    let bytes = 0
    for (const { key, parts } of backlogs.sort((one, other) => one.size - other.size)) {
      for (const { at, backlogBytes } of parts) {
        const counted = largestByQueue.get(at) ?? 0
        bytes += Math.max(0, backlogBytes - counted)
        largestByQueue.set(at, Math.max(backlogBytes, counted))
      }
      if (bytes > bytesMax) keys.add(key)
    }
    return keys
  }

  /** The progressing holder that is owed the most in a topic. */
  slowestIn(topicId: TopicId): Holder | undefined {
    return this.holdings.find(({ holder, isAbsent }) => !isAbsent && holder.topicId === topicId)?.holder
  }

  #absentAmong(shares: readonly QueueShare[]): QueueShare[] {
    return shares.filter(({ holder }) => this.isAbsent(holder))
  }
}

function largestBytes(shares: readonly QueueShare[]): number {
  return Math.round(shares.reduce((largest, { bytes }) => Math.max(largest, bytes), 0))
}

function sumOf(one: Owed, other: Owed): Owed {
  return {
    holder: one.holder,
    messages: one.messages + other.messages,
    bytes: one.bytes + other.bytes,
    backlogBytes: one.backlogBytes + other.backlogBytes,
  }
}
