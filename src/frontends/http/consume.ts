/** Receives, acknowledges and extends. A receipt names no connection, so each request can go to any member. */
import { isUtf8 } from 'node:buffer'
import { bufferOf } from '../../base/bytes.ts'
import { DecompressionBudget, ENCODED_BODY_PROPERTY, gunzipBody } from '../../broker/api/messages.ts'
import { durationMs, durationOf } from '../../rpc/durations.ts'
import type { Message, Timestamp } from '../../rpc/generated/apache-definition.ts'
import { Code, Encoding, FilterType } from '../../rpc/generated/apache-enums.ts'
import { SMALL_CALL_BYTES_MAX } from '../../rpc/limits/byte-budget.ts'
import { badRequest, errorOfStatus, HttpError, httpErrorOf, requireOk } from './errors.ts'
import { isEmptyJson, parseJson, parseQuery } from './input.ts'
import {
  ackMessage,
  changeInvisible,
  receiveMessage,
  receiveResponses,
  type RestCall,
  type RestResult,
} from './messaging.ts'
import { ACK, EXTEND, NO_QUERY, RECEIVE_QUERY } from './schemas.ts'

/** A claim must commit within the wait, so a shorter one could miss the messages that are ready. */
const WAIT_MS_MIN = 500
/** Each extension is a call of its own, and all clients share the member's limit of waiting calls. */
const EXTENSIONS_AT_ONCE = 32
/** The control characters that JSON expands to six bytes each. */
const BINARY = /[^\t\n\r -\uffff]/

interface ReceiptResult {
  readonly receipt: string
  readonly error: HttpError | undefined
}

export async function receive(call: RestCall): Promise<RestResult> {
  const { max, wait, invisible, tag, sql } = parseQuery(RECEIVE_QUERY, call.query)
  if (tag !== undefined && sql !== undefined) throw badRequest('a receive filters by tag or by sql, not both')
  if (!isEmptyJson(call.body)) {
    throw badRequest('a receive takes its parameters in the query, and has no body')
  }
  const { items, onLost, detachOnLost } = await receiveMessage(call, {
    group: call.group,
    messageQueue: { topic: call.topic },
    filterExpression: {
      type: sql === undefined ? FilterType.TAG : FilterType.SQL,
      expression: sql ?? tag ?? '*',
    },
    batchSize: max,
    invisibleDuration: durationOf(Math.ceil(invisible * 1000)),
    longPollingTimeout: durationOf(Math.max(WAIT_MS_MIN, Math.ceil(wait * 1000))),
    // No session would end the renewal.
    autoRenew: false,
  })
  const messages: object[] = []
  const budget = new DecompressionBudget()
  let bytes = 0
  for (const [at, item] of items.entries()) {
    bytes += item.length
    if (budget.isSpent) {
      onLost?.(at)
      break
    }
    const { status, message } = receiveResponses.decode(item)
    if (message !== undefined) messages.push(jsonOf(message, budget))
    else if (status !== undefined && status.code !== Code.MESSAGE_NOT_FOUND) requireOk(status)
  }
  // The byte budget is charged for the JSON alone, so an unread reply must not keep the items too.
  const release = bytes > SMALL_CALL_BYTES_MAX && detachOnLost !== undefined ? detachOnLost() : onLost
  // A part of a JSON document is useless, so all its messages are released.
  return { json: { messages }, onLost: () => release?.(0) }
}

export async function acknowledge(call: RestCall): Promise<RestResult> {
  parseQuery(NO_QUERY, call.query)
  const { receipts } = parseJson(ACK, call.body)
  if (receipts.length === 0) return resultOf([])
  const { status, entries } = await ackMessage(call, {
    topic: call.topic,
    group: call.group,
    entries: receipts.map((receiptHandle) => ({ receiptHandle })),
  })
  if (entries.length === 0) requireOk(status)
  return resultOf(receipts.map((receipt, at) => ({ receipt, error: errorOfStatus(entries[at]?.status) })))
}

export async function extend(call: RestCall): Promise<RestResult> {
  parseQuery(NO_QUERY, call.query)
  const { receipts, invisible } = parseJson(EXTEND, call.body)
  const request = {
    topic: call.topic,
    group: call.group,
    invisibleDuration: durationOf(Math.ceil(invisible * 1000)),
  }
  let outage: HttpError | undefined
  const extendOne = async (receipt: string): Promise<ReceiptResult> => {
    if (outage !== undefined) return { receipt, error: outage }
    try {
      const { status, receiptHandle } = await changeInvisible(call, { ...request, receiptHandle: receipt })
      return { receipt: receiptHandle || receipt, error: errorOfStatus(status) }
    } catch (error) {
      return { receipt, error: httpErrorOf(error) }
    }
  }
  const results: ReceiptResult[] = []
  for (let at = 0; at < receipts.length; at += EXTENSIONS_AT_ONCE) {
    const slice = await Promise.all(receipts.slice(at, at + EXTENSIONS_AT_ONCE).map(extendOne))
    results.push(...slice)
    // Without a leader, each further slice would wait for its own timeout.
    if (slice.every(({ error }) => error !== undefined && error.status >= 500)) {
      outage ??= new HttpError(503, 'UNAVAILABLE', 'not tried, because the receipts before it failed')
    }
  }
  return resultOf(results)
}

/** A failure that all receipts share, and that is not about a receipt, fails the request. */
function resultOf(results: readonly ReceiptResult[]): RestResult {
  const first = results[0]?.error
  const isShared = first !== undefined && results.every(({ error }) => error?.code === first.code)
  if (isShared && first.code !== 'INVALID_RECEIPT_HANDLE') throw first
  return { json: { results } }
}

function jsonOf(
  { body, userProperties, systemProperties: system }: Message,
  budget: DecompressionBudget,
): object {
  const plain = system?.bodyEncoding === Encoding.GZIP ? gunzipBody(body, budget) : body
  const bytes = bufferOf(plain ?? body)
  const text = isUtf8(bytes) ? bytes.toString() : undefined
  return {
    messageId: system?.messageId,
    receipt: system?.receiptHandle,
    ...(text === undefined || BINARY.test(text) ? { bodyBase64: bytes.toString('base64') } : { body: text }),
    tag: system?.tag,
    keys: system?.keys,
    properties: plain === undefined ? { ...userProperties, [ENCODED_BODY_PROPERTY]: 'gzip' } : userProperties,
    attempt: system?.deliveryAttempt,
    messageGroup: system?.messageGroup,
    priority: system?.priority,
    deliverAt: timeOf(system?.deliveryTimestamp),
    storedAt: timeOf(system?.storeTimestamp),
    queueId: system?.queueId,
    offset: String(system?.queueOffset ?? 0),
  }
}

function timeOf(timestamp: Timestamp | undefined): string | undefined {
  const date = new Date(durationMs(timestamp) ?? Number.NaN)
  return Number.isNaN(date.getTime()) ? undefined : date.toISOString()
}
