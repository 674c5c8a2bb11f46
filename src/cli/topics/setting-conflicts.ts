/** The rules between the settings of a topic, in the words of their flags. The broker enforces them. */
import { settingsIn } from '../../base/attributes/attribute.ts'
import {
  DESTINATION_KINDS,
  queueCountsOf,
  TOPIC_ATTRIBUTES,
  TOPIC_TYPES,
  type TopicSettings,
} from '../../base/attributes/topic.ts'
import type { TopicSummary } from '../../rpc/generated/admin-types.ts'

/** Why a new topic cannot have these settings together. */
export function conflictOf(
  wanted: Partial<TopicSettings> & Pick<TopicSettings, 'queueCount'>,
): string | undefined {
  const { messageType, queueCount, destination, jmsPriority } = wanted
  const { writeQueueNums, readQueueNums } = queueCountsOf(wanted)
  if (Math.max(writeQueueNums, readQueueNums) > queueCount)
    return `--write-queues and --read-queues cannot exceed --queues, which is ${queueCount}`
  if (writeQueueNums > readQueueNums)
    return `--read-queues ${readQueueNums} needs --write-queues ${readQueueNums} or fewer`
  const isQueue = destination === DESTINATION_KINDS.queue || destination === DESTINATION_KINDS.undecided
  if (jmsPriority === true && (!isQueue || queueCount > 1 || messageType === TOPIC_TYPES.PRIORITY))
    return '--jms-priority needs --destination queue, --queues 1 and a --type other than PRIORITY'
  return undefined
}

/** What to type instead of an update that the broker has refused. */
export function updateRemedy(
  summary: TopicSummary | null,
  given: Partial<TopicSettings>,
): string | undefined {
  const current = settingsIn(TOPIC_ATTRIBUTES, summary)
  const { queueCount = current.queueCount, liteExpirationMs = 0, jmsPriority = false } = given
  if (queueCount < current.queueCount)
    return `use --write-queues ${queueCount}, and --read-queues ${queueCount} once the other queues are consumed`
  if (liteExpirationMs > 0 && current.messageType !== TOPIC_TYPES.LITE) return 'omit --lite-expiration'
  return conflictOf({ ...current, ...given, jmsPriority })
}
