/**
 * Validates the `client_properties` of a client's settings against the limits in the protocol definition. The Java
 * client applies the same checks before it sends them.
 *
 * Pure.
 */
import { utf8 } from '../../../base/bytes.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { refuse } from '../../../messaging/refusal.ts'

const PAIRS_MAX = 32
const KEY_LENGTH_MAX = 64
const VALUE_LENGTH_MAX = 256
const BYTES_MAX = 4 * 1024
const KEY = /^[a-zA-Z][a-zA-Z0-9_.-]*$/
const RESERVED_PREFIX = 'rocketmq.'
/** A length below this takes one varint byte. Any other takes two, because no pair exceeds 16 KiB. */
const SHORT_LENGTH_END = 128

/** Throws INVALID_CLIENT_PROPERTIES for a map that is too large or has an illegal pair. */
export function checkClientProperties(properties: Readonly<Record<string, string>>): void {
  const pairs = Object.entries(properties)
  if (pairs.length > PAIRS_MAX) refuseProperties(`at most ${PAIRS_MAX} are allowed, not ${pairs.length}`)
  let bytes = 0
  for (const [key, value] of pairs) {
    if (key.length > KEY_LENGTH_MAX || !KEY.test(key)) {
      refuseProperties(`a key has 1 to ${KEY_LENGTH_MAX} letters, digits and _.-, a letter first`)
    }
    if (key.startsWith(RESERVED_PREFIX)) refuseProperties(`keys with ${RESERVED_PREFIX} are reserved`)
    if (value.length > VALUE_LENGTH_MAX) {
      refuseProperties(`the value of ${key} has more than ${VALUE_LENGTH_MAX} characters`)
    }
    bytes += fieldBytes(fieldBytes(key.length) + fieldBytes(utf8(value).byteLength))
  }
  if (bytes > BYTES_MAX) refuseProperties(`together they have at most ${BYTES_MAX} bytes, not ${bytes}`)
}

/** The encoded size of a length-delimited protobuf field: tag, length and content. */
function fieldBytes(length: number): number {
  return 1 + (length < SHORT_LENGTH_END ? 1 : 2) + length
}

function refuseProperties(why: string): never {
  refuse(Code.INVALID_CLIENT_PROPERTIES, `the client properties are illegal: ${why}`)
}
