/** The field numbers of a stored message, and the rule for the properties that MQTT and AMQP copy into it. Pure. */
import { utf8 } from '../../base/bytes.ts'
import { TIME_TO_LIVE_PROPERTY } from '../consume/settle/time-to-live.ts'
import { isReservedKey } from './reserved-keys.ts'

/** Fields of `apache.rocketmq.v2.Message`. */
export const MESSAGE = { topic: 1, userProperty: 2, system: 3, body: 4 } as const

/** Fields of `apache.rocketmq.v2.SystemProperties`. */
export const SYSTEM = {
  tag: 1,
  keys: 2,
  messageId: 3,
  bodyEncoding: 5,
  bornTimestamp: 7,
  bornHost: 8,
  deliveryTimestamp: 11,
  messageGroup: 17,
  traceContext: 18,
  liteTopic: 21,
  priority: 22,
} as const

/** The end of the range of google.protobuf.Timestamp. */
export const TIMESTAMP_MS_MAX = 253_402_300_799_999

/** Whether RocketMQ allows it as a user property. Classic records separate properties with U+0001 and U+0002. */
export function isCopiedProperty(key: string, value: string): boolean {
  const bytes = utf8(key)
  if (key === '' || value === '' || key === TIME_TO_LIVE_PROPERTY || isReservedKey(bytes, 0, bytes.length))
    return false
  return !/\p{Cc}/u.test(key + value)
}
