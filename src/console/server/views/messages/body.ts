/** Turns stored messages into what the console shows: a short preview for lists, or the whole decoded body. */
import { isUtf8 } from 'node:buffer'
import { constants, unzipSync } from 'node:zlib'
import {
  type DecompressionBudget,
  ENCODED_BODY_PROPERTY,
  gunzipBody,
} from '../../../../broker/api/messages.ts'
import type { StoredMessage } from '../../../../rpc/generated/query-types.ts'

const PREVIEW_BYTES_MAX = 200
const HEX_PREVIEW_BYTES_MAX = 24
/** Enough input for a preview. It inflates to at most about 1 MiB. */
const COMPRESSED_PREVIEW_BYTES_MAX = 1_024
const PREVIEW_KEYS_MAX = 8
/** `apache.rocketmq.v2.Encoding.GZIP`. */
const GZIP = 2

/** The start of a body. `omitted`: the body did not fit the broker's response. */
export interface Preview {
  readonly type: 'text' | 'hex' | 'omitted'
  readonly text: string
  readonly truncated: boolean
}

/** A message in a list. It has a bounded number of keys and no properties. */
export interface MessageRow
  extends Pick<
    StoredMessage,
    'topic' | 'queueId' | 'queueOffset' | 'messageId' | 'keys' | 'storedMs' | 'bodyBytes'
  > {
  readonly tag: string
  /** Empty outside a cluster. */
  readonly brokerGroup: string
  /** Empty unless the message is a dead letter. */
  readonly originalTopic: string
  readonly keyCount: number
  readonly preview: Preview
}

/** A whole body. */
export interface Body {
  readonly bytes: Uint8Array
  /** The algorithm with which it is stored; empty for none, and for a classic body that the broker decompressed. */
  readonly compression: string
  /** True if `bytes` are still compressed, because they are corrupt or would exceed the size limit. */
  readonly isCompressed: boolean
}

export interface MessageDetail extends Omit<StoredMessage, 'body' | 'bodyEncoding'> {
  readonly body: Body
}

/** `message` must have been read with its body. */
export function rowOf(message: StoredMessage): MessageRow {
  const { topic, queueId, queueOffset, messageId, keys, storedMs, bodyBytes, body } = message
  const { tag = '', brokerGroup = '', originalTopic = '' } = message
  const preview: Preview = lacksBody(message)
    ? { type: 'omitted', text: '', truncated: true }
    : previewOf(message.bodyEncoding === GZIP ? inflateStart(body) : body)
  const shownKeys = { keys: keys.slice(0, PREVIEW_KEYS_MAX), keyCount: keys.length }
  return {
    topic,
    brokerGroup,
    queueId,
    queueOffset,
    messageId,
    tag,
    ...shownKeys,
    storedMs,
    bodyBytes,
    originalTopic,
    preview,
  }
}

/** `message` must have been read with its body. */
export function detailOf(
  { body, bodyEncoding, ...message }: StoredMessage,
  budget?: DecompressionBudget,
): MessageDetail {
  const classic = message.properties[ENCODED_BODY_PROPERTY]
  if (classic === undefined) return { ...message, body: bodyOf(body, bodyEncoding === GZIP, budget) }
  return { ...message, body: { bytes: body, compression: classic, isCompressed: true } }
}

/** Decompresses a body that a gRPC producer compressed. */
export function bodyOf(bytes: Uint8Array, isGzip: boolean, budget?: DecompressionBudget): Body {
  if (!isGzip) return { bytes, compression: '', isCompressed: false }
  const plain = gunzipBody(bytes, budget)
  return { bytes: plain ?? bytes, compression: 'gzip', isCompressed: plain === undefined }
}

/** Whether the broker left the body out to keep its response within the size limit. */
export function lacksBody({ body, bodyBytes }: StoredMessage): boolean {
  return body.byteLength === 0 && bodyBytes > 0
}

/** Text if the bytes start with UTF-8 that has no NUL, and otherwise hexadecimal. */
export function previewOf(bytes: Uint8Array): Preview {
  let end = Math.min(bytes.byteLength, PREVIEW_BYTES_MAX)
  // A UTF-8 character has up to three continuation bytes, and the cut must not separate them from it.
  while (end > PREVIEW_BYTES_MAX - 3 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--
  const start = Buffer.from(bytes.subarray(0, end))
  if (isUtf8(start) && !start.includes(0)) {
    return { type: 'text', text: start.toString(), truncated: end < bytes.byteLength }
  }
  const text = start.toString('hex', 0, HEX_PREVIEW_BYTES_MAX).replace(/(..)(?=.)/g, '$1 ')
  return { type: 'hex', text, truncated: bytes.byteLength > HEX_PREVIEW_BYTES_MAX }
}

/** The start of the plain body, or the body itself if it is corrupt. */
function inflateStart(body: Uint8Array): Uint8Array {
  try {
    return unzipSync(body.subarray(0, COMPRESSED_PREVIEW_BYTES_MAX), { finishFlush: constants.Z_SYNC_FLUSH })
  } catch {
    return body
  }
}
