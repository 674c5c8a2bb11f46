/** The shapes of requests, for validation and for the OpenAPI file. The messaging service checks the rules of messages. */
import { z } from 'zod'
import {
  BATCH_MESSAGES_MAX,
  INVISIBLE_MS_MAX,
  INVISIBLE_MS_MIN,
  LIST_ITEMS_MAX,
  MESSAGE_ID_BYTES_MAX,
  POLLING_MS_DEFAULT,
  POLLING_MS_MAX,
  RECEIVE_MESSAGES_MAX,
} from '../../base/limits.ts'

const SECONDS_EXPECTED = 'expected seconds, or a duration such as 90s or 5m'
const TIME_EXPECTED =
  'expected a time with its zone, such as 2026-11-01T12:00:00Z, or epoch seconds or milliseconds'
const seconds = (msMin: number, msMax: number): z.ZodNumber => {
  const [min, max] = [msMin / 1000, msMax / 1000]
  const range = `must be from ${min} to ${max} seconds`
  return z.number(SECONDS_EXPECTED).min(min, range).max(max, range)
}
const TEXT = z.string().min(1)
const KEYS = z.array(TEXT).optional().describe('The keys by which a query finds the message.')

export const IDEMPOTENCY_KEY = z
  .string()
  .max(MESSAGE_ID_BYTES_MAX)
  .regex(/^[ -~]+$/, 'an idempotency key is printable ASCII and not empty')
  .optional()
  .describe(
    'Becomes the message id, or KEY#0, KEY#1 and so on for a whole batch. A retry with the same key and content is stored once.',
  )

const ATTRIBUTES = {
  tag: TEXT.optional().describe('The tag that consumers filter by.'),
  messageGroup: TEXT.optional().describe('For a FIFO topic: messages of one group are delivered in order.'),
  delay: seconds(0, 1000 * 2 ** 32)
    .optional()
    .describe('For a DELAY topic: seconds until delivery.'),
  deliverAt: z.iso
    .datetime({ offset: true, error: TIME_EXPECTED })
    .optional()
    .describe('For a DELAY topic: the time of delivery.'),
  priority: z.int32().min(0).optional().describe('For a PRIORITY topic.'),
}

export const NO_QUERY = z.strictObject({})
export const SEND_QUERY = z.strictObject({
  ...ATTRIBUTES,
  key: KEYS,
  header: z
    .array(z.string().regex(/^[A-Za-z0-9][A-Za-z0-9_.-]*$/, 'expected the name of a header'))
    .optional()
    .describe('Headers to store as properties, besides Content-Type and ce-*. Credentials are refused.'),
})

export const MESSAGE = z.strictObject({
  body: TEXT.optional().describe('A text body. Set either this or bodyBase64.'),
  // The pattern of `z.base64` overflows the stack on a body of megabytes.
  bodyBase64: z
    .string()
    .regex(/^[A-Za-z0-9+/_\r\n-]+(?:=[\r\n]*){0,2}$/, 'expected base64')
    .refine((text) => base64Digits(text) % 4 !== 1, 'truncated base64')
    .optional(),
  ...ATTRIBUTES,
  keys: KEYS,
  properties: z.record(z.string(), z.string()).optional(),
  idempotencyKey: IDEMPOTENCY_KEY,
})
export const BATCH = z.strictObject({ messages: z.array(MESSAGE).min(1).max(BATCH_MESSAGES_MAX) })

export const RECEIVE_QUERY = z.strictObject({
  max: z.int().min(1).max(RECEIVE_MESSAGES_MAX).default(1).describe('The most messages to return.'),
  wait: seconds(0, POLLING_MS_MAX)
    .default(POLLING_MS_DEFAULT / 1000)
    .describe('Seconds to wait for a message.'),
  invisible: seconds(INVISIBLE_MS_MIN, INVISIBLE_MS_MAX)
    .default(30)
    .describe('Seconds until an unacknowledged message is delivered again.'),
  tag: TEXT.optional().describe('A tag filter, such as `paid||shipped`.'),
  sql: TEXT.optional().describe('An SQL filter, instead of a tag filter.'),
})

export const ACK = z.strictObject({ receipts: z.array(TEXT).max(LIST_ITEMS_MAX) })
export const EXTEND = ACK.extend({
  invisible: seconds(0, INVISIBLE_MS_MAX).describe(
    'Seconds from now until the messages are delivered again.',
  ),
})

/** The length without padding and line breaks. */
function base64Digits(text: string): number {
  const end = text.includes('=') ? text.indexOf('=') : text.length
  if (!text.includes('\n') && !text.includes('\r')) return end
  let digits = 0
  for (let at = 0; at < end; at++) if (text.charCodeAt(at) > 0x20) digits++
  return digits
}
