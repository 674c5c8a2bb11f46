/** The attributes of a consumer group on the command line: their options, and what `group describe` says of them. */
import type { Command } from 'commander'
import {
  LITE_SUBSCRIPTION_QUOTA,
  LITE_SUBSCRIPTION_QUOTA_MAX,
  PRIORITY_FACTOR_MAX,
} from '../../base/limits.ts'
import type { GroupSummary } from '../../rpc/generated/admin-types.ts'
import { countText } from '../output/format.ts'
import { whole } from '../options/whole-option.ts'

type Attributes = Pick<GroupSummary, 'priorityFactor' | 'liteSubscriptionQuota'>

/** What `withAttributeOptions` adds. */
export interface AttributeOptions {
  readonly priorityFactor?: number
  readonly liteQuota?: number
}

/** Adds the options to `group create` or `group update`. */
export function withAttributeOptions(command: Command): Command {
  return command
    .option(
      '--priority-factor <N>',
      'percentage of receives served by priority (initially 100)',
      whole(0, PRIORITY_FACTOR_MAX),
    )
    .option(
      '--lite-quota <N>',
      `lite topic subscriptions per client (initially ${LITE_SUBSCRIPTION_QUOTA})`,
      whole(1, LITE_SUBSCRIPTION_QUOTA_MAX),
    )
}

/** The fields of a request: what is given, else what the group had `before`, else the default. */
export function attributeUpdate(options: AttributeOptions, before: Attributes | null): Required<Attributes> {
  return {
    priorityFactor: options.priorityFactor ?? before?.priorityFactor ?? PRIORITY_FACTOR_MAX,
    // A member that knows no quota answers 0.
    liteSubscriptionQuota: options.liteQuota ?? (before?.liteSubscriptionQuota || LITE_SUBSCRIPTION_QUOTA),
  }
}

/** A sentence, with a space before it, for each attribute that is not at its default. */
export function attributeText(group: Attributes | null): string {
  const { priorityFactor: factor, liteSubscriptionQuota: quota } = attributeUpdate({}, group)
  const share = factor === PRIORITY_FACTOR_MAX ? '' : ` ${factor}% of its receives are served by priority.`
  if (quota === LITE_SUBSCRIPTION_QUOTA) return share
  return `${share} A client can subscribe to at most ${countText(quota, 'lite topic')}.`
}
