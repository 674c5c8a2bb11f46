/**
 * Decides on the leader whether a topic's own retention outranks the size limit (`RETENTION_KINDS`).
 *
 * A best-effort retention delays the floor instead of moving messages, so it needs no quota and refuses no sends. The
 * cost is that a small topic holds whole segments.
 */
import { RETENTION_KINDS } from '../../base/attributes/topic.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { RetentionConfig } from '../../config/config.ts'
import type { TopicView } from '../machine/view.ts'

/** The kind of a retention that is set now. Lowering a best-effort one guarantees nothing, so that it refuses no sends. */
export function retentionKindOf(retentionMs: number, logRetentionMs: number, before?: TopicView): number {
  if (before !== undefined && isBestEffort(before) && retentionMs < before.retentionMs)
    return RETENTION_KINDS.bestEffort
  return retentionMs > logRetentionMs ? RETENTION_KINDS.guaranteed : RETENTION_KINDS.bestEffort
}

export function isBestEffort({ retentionKind }: Pick<TopicView, 'retentionKind'>): boolean {
  return retentionKind === RETENTION_KINDS.bestEffort
}

/**
 * The time for which a topic keeps messages whatever the size of the log; 0 if it does not. Under `retention.hoursMax` no segment
 * waits for a best-effort retention, so every longer one is guaranteed.
 */
export function guaranteedMs(topic: TopicView, { hours, hoursMax }: RetentionConfig): number {
  const isGuaranteed = !isBestEffort(topic) || hoursMax !== undefined
  return topic.retentionMs > hours * HOUR_MS && isGuaranteed ? topic.retentionMs : 0
}

/** The age at which a message ends although a reader is owed it, unless it is kept. Infinite by default. */
export function hardLimitMs(topic: TopicView | undefined, { hoursMax = Infinity }: RetentionConfig): number {
  return topic !== undefined && topic.retentionMs > 0 ? topic.retentionMs : hoursMax * HOUR_MS
}

/** Equal for two configurations that retain the same messages. */
export function rulesOf({ hours, hoursMax, bytes }: RetentionConfig): string {
  return `${hours} ${hoursMax} ${bytes}`
}
