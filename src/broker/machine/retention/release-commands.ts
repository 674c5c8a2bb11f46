/** The commands that end the keeping of messages (`release-mark.ts`). */
import type { QueueOffset } from '../../../base/brand.ts'
import type { QueueNumber, OffsetRange } from '../primitives.ts'

/** A user whom the leader's access policy bars from a topic, so that the topic keeps nothing for the user's wildcards. */
export interface BarredReader {
  readonly user: string
  readonly topic: string
}

/** Why retention ends a kept message that nobody has consumed: its time to live has ended, or it cannot be read. */
export const UNCONSUMED_ENDS = ['expired', 'lost'] as const
export type UnconsumedEnd = (typeof UNCONSUMED_ENDS)[number]

export interface TrimmedQueue {
  readonly queue: QueueNumber
  readonly minOffset: QueueOffset
  /** The topic's own retention time when the leader decided. No message is released if it has another one now. */
  readonly retentionMs?: number | undefined
  /** The messages from `from` to the new minimum need no keeping. */
  readonly ended?: { readonly from: QueueOffset; readonly reason: UnconsumedEnd } | undefined
  /** `ReleaseCheck.firstOwed` when the leader decided. Nothing is deleted if a subscription has since gone back into the range. */
  readonly owedFrom?: QueueOffset | undefined
  /** Leaves the minimum, and deletes only the messages from the end of the unowned range to `minOffset` (`cut-gaps.ts`). */
  readonly asGap?: boolean | undefined
}

export interface ReleasedQueue {
  readonly queue: QueueNumber
  readonly end: QueueOffset
  readonly retentionMs: number
  /** What the leader has found with the readers' filters. */
  readonly matches?: FilterMatches | undefined
}

export interface FilterMatches {
  /** Unowned messages that a reader has consumed, or that have expired. */
  readonly consumed: readonly OffsetRange[]
  /** The messages from `keptFrom` to `end` that match no filter. */
  readonly unmatched: number
}

/** Raises the release marks of queues past consumed messages, without deleting any. */
export interface ReleaseKept {
  readonly type: 'releaseKept'
  readonly queues: readonly ReleasedQueue[]
  readonly barred: readonly BarredReader[]
}

/** Ends messages below the minimum of their queue, for every group that has them in flight or parked. */
export interface EndStranded {
  readonly type: 'endStranded'
  readonly reason: UnconsumedEnd
  readonly queue: QueueNumber
  readonly offsets: readonly QueueOffset[]
}
