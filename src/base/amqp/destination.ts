/** What the CLI and the console share about JMS destinations. */
import { DESTINATION_KINDS, TOPIC_TYPES } from '../attributes/topic.ts'
import { topicOfAddress } from './names.ts'

/** The request that creates the topic of a destination. */
export function destinationTopic(
  address: string,
  kind: 'queue' | 'topic',
): { name: string; messageType: number; queueCount: number; destination: number } {
  const destination = DESTINATION_KINDS[kind]
  return { name: topicOfAddress(address), messageType: TOPIC_TYPES.MIXED, queueCount: 1, destination }
}
