/** What the CLI and the console share about JMS destinations. */
import { DESTINATION_KINDS, TOPIC_TYPES } from '../attributes/topic.ts'
import { BrokerError } from '../errors.ts'
import { hasWildcard, type Kind, parseAddress } from './address.ts'
import { topicOfAddress } from './names.ts'

/** The request that creates the topic of a destination. Throws BAD_REQUEST unless the address names one of this kind. */
export function destinationTopic(
  address: string,
  kind: Kind,
): { name: string; messageType: number; queueCount: number; destination: number } {
  const destination = DESTINATION_KINDS[kind]
  return {
    name: topicOfAddress(destinationName(address, kind)),
    messageType: TOPIC_TYPES.MIXED,
    queueCount: 1,
    destination,
  }
}

/** Strips the prefix and refuses the other address forms, because a topic of that name would take the form from every client. */
export function destinationName(address: string, wanted: Kind): string {
  const { name, kind, queue, fault } = parseAddress(address, wanted)
  const refusal = (text: string): BrokerError => new BrokerError('BAD_REQUEST', `${address} ${text}`)
  if (fault !== undefined) throw refusal(`is not a destination: ${fault}`)
  if (hasWildcard(name)) throw refusal('has a wildcard: name one destination')
  if (queue !== undefined)
    throw refusal(`is a subscription to ${name}, which its first consumer creates: see "amqp subscription"`)
  if (kind !== wanted) throw refusal(`names a JMS ${kind}`)
  return name
}
