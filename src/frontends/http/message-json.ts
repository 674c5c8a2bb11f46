/** The JSON of a received message. */
import { isUtf8 } from 'node:buffer'
import { bufferOf } from '../../base/bytes.ts'
import { onlyFields } from '../../base/encoding/wire-writer.ts'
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
import type { Message, SystemProperties } from '../../rpc/generated/apache-definition.ts'
import { Encoding } from '../../rpc/generated/apache-enums.ts'
import { codecOf } from '../../rpc/protos.ts'

const messages = codecOf<Message>('apache.rocketmq.v2.Message')
const systems = codecOf<SystemProperties>('apache.rocketmq.v2.SystemProperties')
const USER_PROPERTIES = new Set([2])
/** The system properties that the JSON needs. Those that the broker sets are stored unchecked, and may not decode. */
const SHOWN = new Set([1, 2, 3, 5, 11, 17, 22])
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
  const { systemStart, systemLength, bodyStart, bodyLength } = header
  const { userProperties } = messages.decode(onlyFields(USER_PROPERTIES, raw, 0, raw.length))
  const system = systems.decode(onlyFields(SHOWN, raw, systemStart, systemStart + systemLength))
  const body = raw.subarray(bodyStart, bodyStart + bodyLength)
  const plain = system.bodyEncoding === Encoding.GZIP ? gunzipBody(body, budget) : body
  const encoding = plain === undefined ? 'gzip' : classicCompressionOf(stored)
  const bytes = bufferOf(plain ?? body)
  const text = isUtf8(bytes) ? bytes.toString() : undefined
  const { keys } = system
  return {
    messageId: system.messageId,
    receipt,
    ...(text === undefined || BINARY.test(text) ? { bodyBase64: bytes.toString('base64') } : { body: text }),
    tag: system.tag,
    keys: header.isClassic === true ? keys.flatMap((key) => key.replaceAll(SEPARATORS, '') || []) : keys,
    properties:
      encoding === undefined ? userProperties : { ...userProperties, [ENCODED_BODY_PROPERTY]: encoding },
    attempt,
    messageGroup: system.messageGroup,
    priority: system.priority,
    deliverAt: timeOf(durationMs(system.deliveryTimestamp)),
    storedAt: timeOf(header.storedAtMs),
    queueId,
    offset: String(offset),
  }
}

function timeOf(ms: number | undefined): string | undefined {
  const date = new Date(ms ?? Number.NaN)
  return Number.isNaN(date.getTime()) ? undefined : date.toISOString()
}
