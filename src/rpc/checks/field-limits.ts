/**
 * The limits on the fields of gRPC requests. They bound what decoding allocates and what can reach a command; a handler
 * may accept less. A field without an entry has the defaults, so a new field is bounded. Pure.
 */
import type { ErrorCode } from '../../base/errors.ts'
import {
  FIELD_BYTES_MAX,
  FILTER_BYTES_MAX,
  LIST_ITEMS_MAX,
  LITE_SUBSCRIPTION_QUOTA_MAX,
  LITE_SUBSCRIPTION_SLACK,
  MESSAGE_PROPERTIES_BYTES_MAX,
  NAME_BYTES_MAX,
  REGISTERED_NAMES_MAX,
  REQUEST_BYTES_MAX,
  REQUEST_FIELDS_MAX,
  TOPICS_MAX,
} from '../../base/limits.ts'

export interface FieldLimit {
  /** For a string. On a message field, this and the next two apply to the strings inside it. */
  readonly bytesMax: number
  /** The string is only displayed, so it need not be valid UTF-8. */
  readonly isLenient: boolean
  readonly code: ErrorCode
  /** For a list or a map. */
  readonly itemsMax: number
  /** The 64-bit number is a bound that is only compared, where clients send 2^63 - 1 for "no limit". */
  readonly isOpenEnded: boolean
}

/** The limits that a method declares for the top-level fields of its request. */
export type FieldLimits = Readonly<Record<string, Partial<FieldLimit> | undefined>>

export const DEFAULT_LIMIT: FieldLimit = {
  bytesMax: FIELD_BYTES_MAX,
  isLenient: false,
  code: 'BAD_REQUEST',
  itemsMax: LIST_ITEMS_MAX,
  isOpenEnded: false,
}

export const TOPIC = { bytesMax: NAME_BYTES_MAX, code: 'ILLEGAL_TOPIC' } as const
export const GROUP = { bytesMax: NAME_BYTES_MAX, code: 'ILLEGAL_GROUP' } as const
export const LEDGER = { bytesMax: NAME_BYTES_MAX, code: 'ILLEGAL_LEDGER' } as const
const FILTER = { bytesMax: FILTER_BYTES_MAX }
/** Send validation enforces the exact limits, with an error code for each. */
const MESSAGE_PART = { bytesMax: 4 * MESSAGE_PROPERTIES_BYTES_MAX }
const DISPLAYED = { bytesMax: REQUEST_BYTES_MAX, isLenient: true }
const OPEN_ENDED = { isOpenEnded: true }
/** A position in each queue of a topic, in all broker groups. */
export const QUEUE_POSITIONS_MAX = 16_384

/** By `Message.field`, or else by `field` in any message. */
const LIMITS: ReadonlyMap<string, Partial<FieldLimit>> = new Map<string, Partial<FieldLimit>>([
  ['topic', TOPIC],
  ['topics', { ...TOPIC, itemsMax: TOPICS_MAX }],
  ['group', GROUP],
  ['ledger', LEDGER],
  [
    'liteTopicSet',
    { itemsMax: LITE_SUBSCRIPTION_QUOTA_MAX + LITE_SUBSCRIPTION_SLACK, code: 'LITE_SUBSCRIPTION_QUOTA' },
  ],
  ['subscriptions', { itemsMax: TOPICS_MAX }],

  ['expression', FILTER],
  ['tags', FILTER],
  ['sql', FILTER],
  ['ListMessageRequest.subscription', FILTER],
  ['scrollId', { bytesMax: 128 * QUEUE_POSITIONS_MAX }],

  ['systemProperties', MESSAGE_PART],
  ['userProperties', MESSAGE_PART],
  ['clientProperties', MESSAGE_PART],
  ['extInfo', MESSAGE_PART],
  ['traceContext', MESSAGE_PART],
  ['tag', MESSAGE_PART],
  ['key', MESSAGE_PART],
  ['messageKey', MESSAGE_PART],
  ['keys', { itemsMax: MESSAGE_PROPERTIES_BYTES_MAX }],

  ['ThreadStackTrace.threadStackTrace', DISPLAYED],
  ['Status.message', DISPLAYED],
  ['userAgent', { isLenient: true }],

  // `durationMs` saturates.
  ['Duration.seconds', OPEN_ENDED],
  ['Timestamp.seconds', OPEN_ENDED],
  ['offset', OPEN_ENDED],
  ['beginMs', OPEN_ENDED],
  ['endMs', OPEN_ENDED],
  ['sinceMs', OPEN_ENDED],
  ['fromIndex', OPEN_ENDED],
  ['toIndex', OPEN_ENDED],
  ['fromTimeMs', OPEN_ENDED],

  ['RegisterRequest.group', {}],
  ['RegisterRequest.topics', { itemsMax: REGISTERED_NAMES_MAX }],
  ['ClassicRegistration.consumerGroups', { itemsMax: REGISTERED_NAMES_MAX }],
])

/** The limit of a field of `message`, which is itself the value of a field with the limit `outer`. */
export function limitOf(message: string, field: string, outer: FieldLimit): FieldLimit {
  const { bytesMax, isLenient, code } = outer
  return {
    ...DEFAULT_LIMIT,
    bytesMax,
    isLenient,
    code,
    ...(LIMITS.get(`${message}.${field}`) ?? LIMITS.get(field)),
  }
}

/** The maximum number of fields and list items in a whole request. */
export function fieldsMaxOf(request: string): number {
  return request === 'RegisterRequest' ? 8 * REGISTERED_NAMES_MAX : REQUEST_FIELDS_MAX
}
