/**
 * The attributes of a consumer group. A policy omits attributes that have their default value, and a group without
 * any is written in the format that versions below format level 4 understand.
 *
 * Bytes: u8 priority factor, u32 quota of lite subscriptions.
 */
import type { Reader, Writer } from '../../../base/bytes.ts'
import {
  LITE_SUBSCRIPTION_QUOTA,
  LITE_SUBSCRIPTION_QUOTA_MAX,
  PRIORITY_FACTOR_MAX,
} from '../../../base/limits.ts'

/** An absent attribute has its default value. */
export interface GroupAttributes {
  /** The percentage of receives that take the highest priority first (RocketMQ: priority.factor). */
  readonly priorityFactor?: number
  /** How many lite topics one client may subscribe to (RocketMQ: lite.sub.client.quota). */
  readonly liteSubscriptionQuota?: number
}

/** The effective attributes, including defaults. */
export function attributesOf({
  priorityFactor = PRIORITY_FACTOR_MAX,
  liteSubscriptionQuota = LITE_SUBSCRIPTION_QUOTA,
}: GroupAttributes = {}): Required<GroupAttributes> {
  return { priorityFactor, liteSubscriptionQuota }
}

/** Only the attributes that differ from their defaults. */
export function withoutDefaults(attributes: GroupAttributes): GroupAttributes {
  const { priorityFactor, liteSubscriptionQuota } = attributesOf(attributes)
  return {
    ...(priorityFactor !== PRIORITY_FACTOR_MAX && { priorityFactor }),
    ...(liteSubscriptionQuota !== LITE_SUBSCRIPTION_QUOTA && { liteSubscriptionQuota }),
  }
}

/** Whether any differs from its default. */
export function hasAttributes(attributes: GroupAttributes): boolean {
  return Object.keys(withoutDefaults(attributes)).length > 0
}

/** Why the attributes are invalid; `undefined` if they are valid. */
export function attributesFault(attributes: GroupAttributes): string | undefined {
  const { priorityFactor: factor, liteSubscriptionQuota: quota } = attributesOf(attributes)
  if (factor < 0 || factor > PRIORITY_FACTOR_MAX)
    return `priority.factor is 0 to ${PRIORITY_FACTOR_MAX}, not ${factor}`
  if (quota >= 1 && quota <= LITE_SUBSCRIPTION_QUOTA_MAX) return undefined
  return `lite.sub.client.quota is 1 to ${LITE_SUBSCRIPTION_QUOTA_MAX}, not ${quota}`
}

/** The error message for a client that exceeds its quota. */
export function overQuotaText(quota: number): string {
  return `a client reads at most ${quota} lite topics`
}

/** Writes all attributes, including defaults. */
export function writeAttributes(into: Writer, attributes: GroupAttributes): void {
  const { priorityFactor, liteSubscriptionQuota } = attributesOf(attributes)
  into.uint8(priorityFactor).uint32(liteSubscriptionQuota)
}

/** Reads what `writeAttributes` wrote. Throws `BytesError`. */
export function readAttributes(from: Reader): GroupAttributes {
  return withoutDefaults({ priorityFactor: from.uint8(), liteSubscriptionQuota: from.uint32() })
}
