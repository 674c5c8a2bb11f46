/** The stored form of a message, its parts for each protocol, and filters. */
export type { DroppedRepeats } from '../dedupe/dropped-repeats.ts'
export type { MessageFilter } from '../filter/message-filter.ts'
export { legalFilter, parseFilter } from '../filter/parse-filter.ts'
export { tagHash } from '../filter/tag-filter.ts'
export {
  attributeHashes,
  propertyTerm,
  systemTerm,
} from '../machine/dedupe/attributes-hash.ts'
export {
  readStoredHeader,
  STORED_HEADER_BYTES,
  storedAtOf,
  type StoredHeader,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../machine/queue/stored-message.ts'
export { REASON_PROPERTY } from '../message/amqp-dead-letter.ts'
export { AMQP_PART_FIELD, amqpPartOf } from '../message/amqp-part.ts'
export { destinationKindOf, destinationOf } from '../message/amqp-sections.ts'
export {
  CLASSIC_PART_FIELD,
  type ClassicPart,
  producerGroupOf,
  readClassicPart,
  RESERVED_PROPERTY_FIELD,
  writeClassicPart,
} from '../message/classic-part.ts'
export { DecompressionBudget, ENCODED_BODY_PROPERTY, gunzipBody } from '../message/compression.ts'
export { MESSAGE, SYSTEM, TIMESTAMP_MS_MAX } from '../message/message-fields.ts'
export { MessageIdentity } from '../message/message-identity.ts'
export {
  fingerprintOf,
  MQTT_PART_FIELD,
  type MqttMessage,
  mqttMessageOf,
  PART_FIELDS,
  type Publication,
  type UserProperty,
} from '../message/mqtt-message.ts'
export { classicCompressionOf, plainMessage } from '../message/plain-message.ts'
export { encodeRecallHandle, parseRecallHandle } from '../message/recall-handle.ts'
export { isReservedKey } from '../message/reserved-keys.ts'
export type { MessageReader } from '../queue/message-reader.ts'
export { hasBornTime, liteTopicOf, messageIdOf, topicOf } from '../queue/stored-field.ts'
