/**
 * Records when a subscription last finished a message, so that every leader can tell a slow reader from an absent one. A poll,
 * a retry and a dead letter are no progress. Times are on the `timeWithLeader` clock, so an outage makes no reader absent.
 */
import type { ConsumerGroup } from '../consume/consumer.ts'
import type { TopicId } from '../primitives.ts'
import { LEGACY_RETENTION } from '../retention/legacy.ts'
import type { MachineState } from '../state.ts'
import type { SubscriptionFields } from './subscriptions.ts'

/** The time of a reader that has never finished a message. */
export const NEVER = 0
/** A recorded time advances in steps of at least this, so that a busy reader's row is rarely written. */
const RESOLUTION_MS = 60_000

type Times = Readonly<Record<'level' | 'now' | 'timeWithLeader', number>>

export function markProgress(state: MachineState, group: ConsumerGroup, topicId: TopicId): void {
  const subscription = group.subscriptions.byTopicId.get(topicId)
  const progressedAt = subscription && nextProgress(state, subscription.fields.progressedAt)
  if (subscription !== undefined && progressedAt !== undefined)
    state.subscriptions.update(subscription, { progressedAt })
}

/** The time to record for progress now; `undefined` if the recorded one stays. */
export function nextProgress({ level, timeWithLeader }: Times, recordedAt: number): number | undefined {
  if (recordedAt !== NEVER && timeWithLeader - recordedAt < RESOLUTION_MS) return undefined
  return LEGACY_RETENTION[level]?.omitsProgress ? undefined : Math.max(NEVER + 1, timeWithLeader)
}

export function progressOf(times: Times, fields: Readonly<SubscriptionFields>): number {
  return LEGACY_RETENTION[times.level]?.omitsProgress ? lastUseOf(times, fields) : fields.progressedAt
}

/** Below `OVERDUE_LEVEL`, the last use stands for the last progress. */
export function lastUseOf({ now, timeWithLeader }: Times, { usedAt }: Readonly<SubscriptionFields>): number {
  return usedAt === 0 ? NEVER : Math.max(NEVER + 1, timeWithLeader - (now - usedAt))
}
