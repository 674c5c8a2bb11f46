/** The grace period and the loss counters of retention, as `status` reports them. */
import type { Broker } from '../../broker/broker.ts'
import { ALL_GROUPS, NO_LOSSES } from '../../broker/machine/retention/losses.ts'
import type { RetentionStatus } from '../../rpc/generated/admin-types.ts'

const GROUPS_NAMED_MAX = 5

/** Names the consumer groups with the most recent losses, the latest first. */
export function retentionStatus({ machine, grace }: Pick<Broker, 'machine' | 'grace'>): RetentionStatus {
  const losses = machine.losses()
  const latestFirst = [...losses].sort(([, one], [, other]) => other.lastAtMs - one.lastAtMs)
  return {
    graceRemainingMs: grace.remainingMs,
    losses: losses.get(ALL_GROUPS) ?? NO_LOSSES,
    groups: latestFirst.flatMap(([id]) => machine.groupById(id)?.name ?? []).slice(0, GROUPS_NAMED_MAX),
  }
}
