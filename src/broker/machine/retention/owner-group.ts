/** Which consumer group owns a dead letter or retry topic. */
import { DEAD_LETTER_PREFIX, isDeadLetterTopic, isRetryTopic, RETRY_PREFIX } from '../catalog/topics.ts'

/** The name of the group whose dead letters or redriven messages a topic holds; `undefined` for other topics. */
export function ownerGroupOf(topic: string): string | undefined {
  if (isDeadLetterTopic(topic)) return topic.slice(DEAD_LETTER_PREFIX.length)
  return isRetryTopic(topic) ? topic.slice(RETRY_PREFIX.length).split('+')[0] : undefined
}

/** A group reads its own retry topics without a subscription. */
export function isOwnRetryTopic(group: string, topic: string): boolean {
  return isRetryTopic(topic) && ownerGroupOf(topic) === group
}
