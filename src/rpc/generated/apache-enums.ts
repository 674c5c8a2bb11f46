/**
 * @generated from proto/apache/rocketmq/v2/ by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

/** How the hosts of an access point are written. */
export const AddressScheme = {
  ADDRESS_SCHEME_UNSPECIFIED: 0,
  IPv4: 1,
  IPv6: 2,
  DOMAIN_NAME: 3,
} as const

/** What a client may do with a queue. */
export const Permission = {
  PERMISSION_UNSPECIFIED: 0,
  NONE: 1,
  READ: 2,
  WRITE: 3,
  READ_WRITE: 4,
} as const

/** What a topic holds. A topic accepts messages of its own type only. */
export const MessageType = {
  MESSAGE_TYPE_UNSPECIFIED: 0,
  NORMAL: 1,
  FIFO: 2,
  DELAY: 3,
  TRANSACTION: 4,
  LITE: 5,
  PRIORITY: 6,
} as const

/** How the body is packed. */
export const Encoding = {
  ENCODING_UNSPECIFIED: 0,
  IDENTITY: 1,
  GZIP: 2,
} as const

/** How the checksum of a body is made. */
export const DigestType = {
  DIGEST_TYPE_UNSPECIFIED: 0,
  CRC32: 1,
  MD5: 2,
  SHA1: 3,
} as const

/** What became of a transaction. */
export const TransactionResolution = {
  TRANSACTION_RESOLUTION_UNSPECIFIED: 0,
  COMMIT: 1,
  ROLLBACK: 2,
} as const

/** Who says so: the client by itself, or the client when the broker asked. */
export const TransactionSource = {
  SOURCE_UNSPECIFIED: 0,
  SOURCE_CLIENT: 1,
  SOURCE_SERVER_CHECK: 2,
} as const

/** The language of a filter. */
export const FilterType = {
  FILTER_TYPE_UNSPECIFIED: 0,
  TAG: 1,
  SQL: 2,
} as const

/** Which offset of a queue is asked for. */
export const QueryOffsetPolicy = {
  BEGINNING: 0,
  END: 1,
  TIMESTAMP: 2,
} as const

/** The last read, the oldest, or the newest offset. */
export const OffsetOptionPolicy = {
  LAST: 0,
  MIN: 1,
  MAX: 2,
} as const

/** How a set of lite topics changes a subscription. */
export const LiteSubscriptionAction = {
  PARTIAL_ADD: 0,
  PARTIAL_REMOVE: 1,
  COMPLETE_ADD: 2,
  COMPLETE_REMOVE: 3,
} as const

/** The result of an operation. The hundreds follow the HTTP status codes. */
export const Code = {
  CODE_UNSPECIFIED: 0,
  OK: 20000,
  /** The entries of a batch ended differently. */
  MULTIPLE_RESULTS: 30000,
  /** The request is wrong. */
  BAD_REQUEST: 40000,
  ILLEGAL_ACCESS_POINT: 40001,
  ILLEGAL_TOPIC: 40002,
  ILLEGAL_CONSUMER_GROUP: 40003,
  ILLEGAL_MESSAGE_TAG: 40004,
  ILLEGAL_MESSAGE_KEY: 40005,
  ILLEGAL_MESSAGE_GROUP: 40006,
  ILLEGAL_MESSAGE_PROPERTY_KEY: 40007,
  INVALID_TRANSACTION_ID: 40008,
  ILLEGAL_MESSAGE_ID: 40009,
  ILLEGAL_FILTER_EXPRESSION: 40010,
  ILLEGAL_INVISIBLE_TIME: 40011,
  ILLEGAL_DELIVERY_TIME: 40012,
  INVALID_RECEIPT_HANDLE: 40013,
  MESSAGE_PROPERTY_CONFLICT_WITH_TYPE: 40014,
  UNRECOGNIZED_CLIENT_TYPE: 40015,
  MESSAGE_CORRUPTED: 40016,
  CLIENT_ID_REQUIRED: 40017,
  ILLEGAL_POLLING_TIME: 40018,
  ILLEGAL_OFFSET: 40019,
  ILLEGAL_LITE_TOPIC: 40020,
  INVALID_CLIENT_PROPERTIES: 40021,
  /** Who is asking is not known. */
  UNAUTHORIZED: 40100,
  /** Not used here. */
  PAYMENT_REQUIRED: 40200,
  /** Known, but not allowed. */
  FORBIDDEN: 40300,
  /** What the request names does not exist. */
  NOT_FOUND: 40400,
  MESSAGE_NOT_FOUND: 40401,
  TOPIC_NOT_FOUND: 40402,
  CONSUMER_GROUP_NOT_FOUND: 40403,
  OFFSET_NOT_FOUND: 40404,
  /** The time was up before the operation was done. */
  REQUEST_TIMEOUT: 40800,
  /** The message is too large or empty. */
  PAYLOAD_TOO_LARGE: 41300,
  MESSAGE_BODY_TOO_LARGE: 41301,
  MESSAGE_BODY_EMPTY: 41302,
  /** The state of the broker does not allow it. */
  PRECONDITION_FAILED: 42800,
  /** Too much at once: try again later. */
  TOO_MANY_REQUESTS: 42900,
  LITE_TOPIC_QUOTA_EXCEEDED: 42901,
  LITE_SUBSCRIPTION_QUOTA_EXCEEDED: 42902,
  /** Metadata or properties are too large. */
  REQUEST_HEADER_FIELDS_TOO_LARGE: 43100,
  MESSAGE_PROPERTIES_TOO_LARGE: 43101,
  /** The broker failed. */
  INTERNAL_ERROR: 50000,
  INTERNAL_SERVER_ERROR: 50001,
  HA_NOT_AVAILABLE: 50002,
  /** The operation is not offered. */
  NOT_IMPLEMENTED: 50100,
  /** A part of the broker did not answer in time. */
  PROXY_TIMEOUT: 50400,
  MASTER_PERSISTENCE_TIMEOUT: 50401,
  SLAVE_PERSISTENCE_TIMEOUT: 50402,
  /** The client asks for what this version does not know. */
  UNSUPPORTED: 50500,
  VERSION_UNSUPPORTED: 50501,
  VERIFY_FIFO_MESSAGE_UNSUPPORTED: 50502,
  /** The application's own listener failed. */
  FAILED_TO_CONSUME_MESSAGE: 60000,
} as const

/** What kind of client is speaking. */
export const ClientType = {
  CLIENT_TYPE_UNSPECIFIED: 0,
  PRODUCER: 1,
  PUSH_CONSUMER: 2,
  SIMPLE_CONSUMER: 3,
  PULL_CONSUMER: 4,
  LITE_PUSH_CONSUMER: 5,
  LITE_SIMPLE_CONSUMER: 6,
} as const

/** The language that a client is written in. */
export const Language = {
  LANGUAGE_UNSPECIFIED: 0,
  JAVA: 1,
  CPP: 2,
  DOT_NET: 3,
  GOLANG: 4,
  RUST: 5,
  PYTHON: 6,
  PHP: 7,
  NODE_JS: 8,
  RUBY: 9,
  OBJECTIVE_C: 10,
  DART: 11,
  KOTLIN: 12,
} as const

/** From most to least. */
export const ChangeLogLevelRequestLevel = {
  TRACE: 0,
  DEBUG: 1,
  INFO: 2,
  WARN: 3,
  ERROR: 4,
} as const

/** From which network the client comes. */
export const GetTopicRouteRequestNetworkType = {
  INTERNAL: 0,
  INTERNET: 1,
  INTRANET: 2,
} as const

/** How the consumers of a group share messages. */
export const MessageModel = {
  MESSAGE_MODEL_UNSPECIFIED: 0,
  CLUSTERING: 1,
  BROADCASTING: 2,
  LITE_SELECTIVE: 3,
} as const
