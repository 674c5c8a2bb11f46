/** Decides on the leader whether a topic's own retention outranks the size limit (`RETENTION_KINDS`). */
import { RETENTION_KINDS } from '../../base/attributes/topic.ts'
import type { BrokerContext } from '../context.ts'
import { encodeCommand } from '../machine/index.ts'
import { RETENTION_KIND_LEVEL } from '../machine/levels.ts'
import type { TopicView } from '../machine/view.ts'

const TOPICS_PER_ROUND = 1_024

/** The kind of a retention that is set now. Lowering a best-effort one guarantees nothing, so that it refuses no sends. */
export function retentionKindOf(retentionMs: number, logRetentionMs: number, before?: TopicView): number {
  if (before !== undefined && isBestEffort(before) && retentionMs < before.retentionMs)
    return RETENTION_KINDS.bestEffort
  return retentionMs > logRetentionMs ? RETENTION_KINDS.guaranteed : RETENTION_KINDS.bestEffort
}

export function isBestEffort({ retentionKind }: Pick<TopicView, 'retentionKind'>): boolean {
  return retentionKind === RETENTION_KINDS.bestEffort
}

/** The time for which a topic keeps messages whatever the size of the log; 0 if it does not. */
export function guaranteedMs(topic: TopicView, logRetentionMs: number): number {
  return topic.retentionMs > logRetentionMs && !isBestEffort(topic) ? topic.retentionMs : 0
}

/** Gives each retention from an earlier format level the kind that it has in effect. `apply` does not know `retention.hours`. */
export async function recordRetentionKinds(
  { view, log }: Pick<BrokerContext, 'view' | 'log'>,
  logRetentionMs: number,
): Promise<void> {
  if (view.level < RETENTION_KIND_LEVEL) return
  const unchanged = { type: 'updateTopic', queueCount: null, permission: null, retentionMs: null } as const
  const topics = [...view.topics()].filter(
    (one) => one.retentionMs > 0 && one.retentionKind === RETENTION_KINDS.none,
  )
  await Promise.all(
    topics
      .slice(0, TOPICS_PER_ROUND)
      .map(({ name, retentionMs }) =>
        log.propose(
          encodeCommand({ ...unchanged, name, retentionKind: retentionKindOf(retentionMs, logRetentionMs) }),
        ),
      ),
  )
}
