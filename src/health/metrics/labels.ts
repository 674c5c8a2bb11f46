/** The labels that RocketMQ's metrics share. */
import { isSystemGroup, isSystemTopic } from '../../base/text/system-names.ts'
import type { Labels } from '../../observe/prometheus.ts'

/** The topic or group of an overflow series. No real name can contain parentheses. */
export const OTHER = '(other)'

export function subscriptionLabels(topic: string, group: string, isRetry?: boolean): Labels {
  const is_system = String(isSystemTopic(topic) || isSystemGroup(group))
  if (isRetry === undefined) return { topic, consumer_group: group, is_system }
  return { topic, consumer_group: group, is_retry: String(isRetry), is_system }
}
