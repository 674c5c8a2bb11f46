/**
 * The MQTT name to which a RocketMQ producer has addressed a message, with the user properties of rocketmq-mqtt.
 * A delayed or transactional message reaches the subscriptions that exist when it is due or committed.
 * Rule: `apply` depends on this file, so any other result for the same bytes needs a new format level.
 */
import { WIRE_BYTES, WireError, WireReader } from '../../../base/encoding/wire.ts'
import { nameFault } from '../../../base/mqtt/names.ts'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../catalog/topics.ts'
import { MQTT_DEFERRED_SENDS_LEVEL } from '../levels.ts'
import { readStoredHeader } from '../queue/stored-message.ts'

export const NAME_PROPERTY = 'originMqttTopic'
/** A list of light message queues, such as `%LMQ%orders%eu%17%,%LMQ%orders%+%17%`. */
export const DISPATCH_PROPERTY = 'INNER_MULTI_DISPATCH'

const QUEUE_PREFIX = '%LMQ%'
/** The protobuf field numbers of the user properties in `Message`, and of the key and value in a map entry. */
const USER_PROPERTY = 2
const KEY = 1
const VALUE = 2
/**
 * The decoder keeps a byte order mark. Otherwise a key that starts with one would match a property here, although the checks of
 * the send did not recognize it.
 */
const DECODER = new TextDecoder('utf-8', { ignoreBOM: true })

/**
 * The MQTT name in a message's properties; `undefined` if there is no valid name. Below `MQTT_DEFERRED_SENDS_LEVEL`, a delayed or
 * transactional message never has a name.
 */
export function addressedName(
  stored: Uint8Array,
  level: number = MQTT_DEFERRED_SENDS_LEVEL,
): string | undefined {
  const header = readStoredHeader(stored)
  if (header?.isAddressed !== true) return undefined
  const isDeferred =
    header.messageType === MESSAGE_TYPE_DELAY || header.messageType === MESSAGE_TYPE_TRANSACTION
  if (isDeferred && level < MQTT_DEFERRED_SENDS_LEVEL) return undefined
  const properties = userPropertiesOf(stored)
  const name = properties.get(NAME_PROPERTY)
  const candidates = name === undefined ? dispatchedNames(properties.get(DISPATCH_PROPERTY) ?? '') : [name]
  return candidates.find((candidate) => nameFault(candidate) === undefined)
}

/** The user properties of a stored message; empty if the bytes are malformed. The last value of a repeated key wins. */
export function userPropertiesOf(stored: Uint8Array): Map<string, string> {
  const properties = new Map<string, string>()
  const { headerBytes = 0, rawLength = 0 } = readStoredHeader(stored) ?? {}
  const outer = new WireReader(stored, headerBytes, headerBytes + rawLength)
  const entry = new WireReader(stored)
  try {
    while (outer.next()) {
      if (outer.field !== USER_PROPERTY || outer.wireType !== WIRE_BYTES) continue
      let [key, value] = ['', '']
      entry.reset(outer.valueStart, outer.valueEnd)
      while (entry.next()) {
        if (entry.field === KEY) key = DECODER.decode(stored.subarray(entry.valueStart, entry.valueEnd))
        if (entry.field === VALUE) value = DECODER.decode(stored.subarray(entry.valueStart, entry.valueEnd))
      }
      properties.set(key, value)
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    properties.clear()
  }
  return properties
}

/** Converts the names of light message queues to MQTT names: `%LMQ%orders%eu%` becomes `orders/eu`. */
function dispatchedNames(queues: string): string[] {
  return queues
    .split(',')
    .filter((queue) => queue.startsWith(QUEUE_PREFIX))
    .map((queue) => queue.slice(QUEUE_PREFIX.length).replace(/%$/, '').replaceAll('%', '/'))
}
