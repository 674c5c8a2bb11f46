/** The rules of retention at older format levels. */
import { OUTAGE_MS_MIN } from '../../../base/limits.ts'
import { isDeadLetterTopic } from '../catalog/topics.ts'
import type { Refused } from '../commands.ts'
import { below, legacyTable } from '../legacy-table.ts'
import {
  BULK_LEVEL,
  HELD_FOR_NEXT_READER_LEVEL,
  KEPT_MESSAGES_LEVEL,
  LOSS_COUNTERS_LEVEL,
  MERGE_MOVED_LEVEL,
  OVERDUE_LEVEL,
  RELEASE_MARK_LEVEL,
  RETENTION_GRACE_LEVEL,
  SUBSCRIPTIONS_LEVEL,
  TRIM_KEEPS_PARKED_LEVEL,
} from '../levels.ts'
import { InferredReaders, type LegacyReadersView } from '../subscription/legacy-readers.ts'
import type { TopicView } from '../view.ts'
import type { Grace } from './legacy-grace.ts'

export const LEGACY_RETENTION = legacyTable({
  /** A rising floor drops the parked messages of FIFO groups. */
  dropsParked: below(TRIM_KEEPS_PARKED_LEVEL, true),
  /** A floor or a trim is applied in one step. */
  stepCostMax: below(BULK_LEVEL, Number.POSITIVE_INFINITY),
  omitsLossCounters: below(LOSS_COUNTERS_LEVEL, true),
  /** The log cannot hold a grace period, so only the leader knows of one. */
  omitsGrace: below(RETENTION_GRACE_LEVEL, true),
  /** The entries of ledgers do not expire for a while after an outage (`legacy-grace.ts`). */
  hasGrace: below(OVERDUE_LEVEL, true),
  omitsProgress: below(OVERDUE_LEVEL, true),
  /** A durable JMS subscription keeps its messages as `keepUnconsumed` does, unless the topic has its own retention time. */
  keepsForDurable: below(OVERDUE_LEVEL, true),
  /** No topic keeps messages beyond the retention of the log. */
  omitsKeeping: below(KEPT_MESSAGES_LEVEL, true),
  mergeMoved: below(MERGE_MOVED_LEVEL, refuseMerge),
  /** Only the leader protects kept messages, so commands state no barred readers for `apply` to check. */
  omitsReleaseMarks: below(RELEASE_MARK_LEVEL, true),
  /** What a topic kept for its first reader is not marked as unowned. */
  omitsUnowned: below(SUBSCRIPTIONS_LEVEL, true),
  /** The messages that a deleted last subscription had in flight or parked are released. */
  releasesHeld: below(HELD_FOR_NEXT_READER_LEVEL, true),
  readers: below(SUBSCRIPTIONS_LEVEL, (view: LegacyReadersView) => new InferredReaders(view)),
  decidingPosition: below(SUBSCRIPTIONS_LEVEL, furthestForDeadLetters),
})

interface GraceState {
  readonly level: number
  readonly grace: Grace
  readonly timeWithLeader: number
  readonly pausedMs: number
}

export function isInGrace(state: GraceState): boolean {
  const legacy = LEGACY_RETENTION[state.level]
  if (legacy?.hasGrace !== true || legacy.omitsGrace) return false
  const { grace, timeWithLeader, pausedMs } = state
  return pausedMs - grace.reviewedPausedMs >= OUTAGE_MS_MIN || timeWithLeader < grace.endsAt
}

function refuseMerge(): Refused {
  const message = `merging moved rows needs format level ${MERGE_MOVED_LEVEL}`
  return { type: 'refused', code: 'NOT_IMPLEMENTED', message }
}

/** A dead letter is kept until one reader has received it, and any other message until all have. */
function furthestForDeadLetters({ name, keepUnconsumed }: TopicView): (one: number, other: number) => number {
  return isDeadLetterTopic(name) && !keepUnconsumed ? Math.max : Math.min
}
