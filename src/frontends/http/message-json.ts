/** The JSON of a received message. */
import { isUtf8 } from 'node:buffer'
import { bufferOf } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import {
  classicCompressionOf,
  type DecompressionBudget,
  ENCODED_BODY_PROPERTY,
  gunzipBody,
  readStoredHeader,
} from '../../broker/api/messages.ts'
import type { ClaimedDelivery } from '../../messaging/consume/receive-request.ts'
import { durationMs } from '../../rpc/durations.ts'
import type { Message } from '../../rpc/generated/apache-definition.ts'
import { Encoding } from '../../rpc/generated/apache-enums.ts'
import { codecOf } from '../../rpc/protos.ts'

const messages = codecOf<Message>('apache.rocketmq.v2.Message')
/** The control characters that JSON expands to six bytes each. */
const BINARY = /[^\t\n\r -\uffff]/
/** A classic key is stored with its surplus separators. */
const SEPARATORS = /^ +| +$/g

/** The result keeps no view of the stored bytes. Throws DATA_DAMAGED if they are not a valid message. */
export function messageJson(
  { stored, attempt, queueId, offset }: ClaimedDelivery,
  receipt: string,
  budget: DecompressionBudget,
): object {
  const header = readStoredHeader(stored)
  if (header === undefined) throw new BrokerError('DATA_DAMAGED', 'the log contains a malformed message')
  const raw = bufferOf(stored).subarray(header.headerBytes, header.headerBytes + header.rawLength)
  const { body, userProperties, systemProperties: system } = messages.decode(raw)
  const plain = system?.bodyEncoding === Encoding.GZIP ? gunzipBody(body, budget) : body
  const encoding = plain === undefined ? 'gzip' : classicCompressionOf(stored)
  const bytes = bufferOf(plain ?? body)
  const text = isUtf8(bytes) ? bytes.toString() : undefined
  const keys = system?.keys ?? []
  return {
    messageId: system?.messageId,
    receipt,
    ...(text === undefined || BINARY.test(text) ? { bodyBase64: bytes.toString('base64') } : { body: text }),
    tag: system?.tag,
    keys: header.isClassic === true ? keys.flatMap((key) => key.replaceAll(SEPARATORS, '') || []) : keys,
    properties:
      encoding === undefined ? userProperties : { ...userProperties, [ENCODED_BODY_PROPERTY]: encoding },
    attempt,
    messageGroup: system?.messageGroup,
    priority: system?.priority,
    deliverAt: timeOf(durationMs(system?.deliveryTimestamp)),
    storedAt: timeOf(header.storedAtMs),
    queueId,
    offset: String(offset),
  }
}

function timeOf(ms: number | undefined): string | undefined {
  const date = new Date(ms ?? Number.NaN)
  return Number.isNaN(date.getTime()) ? undefined : date.toISOString()
}
