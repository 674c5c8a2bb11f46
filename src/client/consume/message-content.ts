/** Decodes the fields that a message's producer has set, for deliveries and for transaction checks. */
import { gunzipSync } from 'node:zlib'
import { durationMs } from '../../rpc/durations.ts'
import type { Message as WireMessage, Resource } from '../../rpc/generated/apache-definition.ts'
import { Encoding } from '../../rpc/generated/apache-enums.ts'
import type { CheckedMessage } from '../api/transaction-api.ts'

const INFLATED_BYTES_MAX = 64 * 1024 * 1024

/** A message of `topic` carries `writtenTopic`, the name under which the application knows that topic. */
export function contentOf(message: WireMessage, topic: Resource, writtenTopic: string): CheckedMessage {
  const name = message.topic?.name ?? topic.name
  const system = message.systemProperties
  const body = bodyOf(message)
  return {
    messageId: system?.messageId ?? '',
    topic: name === topic.name ? writtenTopic : name,
    body,
    tag: system?.tag,
    keys: system?.keys ?? [],
    properties: message.userProperties,
    bornAt: new Date(durationMs(system?.bornTimestamp) ?? 0),
    text: () => body.toString(),
  }
}

/** Other producers can compress a body. One that does not inflate is delivered as stored, so that it blocks nothing. */
function bodyOf({ body, systemProperties }: WireMessage): Buffer {
  if (systemProperties?.bodyEncoding !== Encoding.GZIP) return Buffer.from(body)
  try {
    return gunzipSync(body, { maxOutputLength: INFLATED_BYTES_MAX })
  } catch {
    return Buffer.from(body)
  }
}
