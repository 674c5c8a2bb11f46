/** Receives, acknowledges and extends. A receipt names no connection, so each request can go to any member. */
import { FIELD_BYTES_MAX, FILTER_BYTES_MAX } from '../../base/limits.ts'
import { DecompressionBudget } from '../../broker/api/messages.ts'
import { ACKNOWLEDGE } from '../../messaging/consume/acknowledge.ts'
import { EXTEND } from '../../messaging/consume/extend.ts'
import type { WrittenFilter } from '../../messaging/consume/filter.ts'
import { type Handle, handleText, parseHandle } from '../../messaging/consume/handle.ts'
import { handlesOf, type Received } from '../../messaging/consume/receive-request.ts'
import { RECEIVE } from '../../messaging/consume/receive.ts'
import { commonStatus, OK, statusOf } from '../../messaging/status.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { badRequest, errorOfStatus, HttpError } from './errors.ts'
import { isEmptyJson, parseJson, parseQuery } from './input.ts'
import { messageJson } from './message-json.ts'
import type { RestCall, RestResult } from './rest-call.ts'
import { ACK, EXTEND as EXTEND_BODY, NO_QUERY, RECEIVE_QUERY } from './schemas.ts'
import { WorkerCall } from './worker-call.ts'

/** A claim must commit within the wait, so a shorter one could miss the messages that are ready. */
const WAIT_MS_MIN = 500
/** Each extension is a call of its own, and all clients share the member's limit of waiting calls. */
const EXTENSIONS_AT_ONCE = 32

interface Delivered {
  readonly messages: readonly object[]
  readonly receipts: readonly string[]
  /** The handles of `messages`, followed by those of the messages that did not fit. */
  readonly handles: readonly Handle[]
}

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
  const { service, topic, group } = call
  const filter: WrittenFilter = { language: sql === undefined ? 'tag' : 'sql', expression: sql ?? tag ?? '*' }
  const invisibleMs = Math.ceil(invisible * 1000)
  const worker = new WorkerCall(call, call.query.length, filter)
  const reply = await service.call(RECEIVE, worker.caller, {
    request: {
      topic,
      group,
      filter,
      messagesMax: max,
      invisibleMs,
      // No session would end the renewal.
      autoRenew: false,
      pollMs: Math.max(WAIT_MS_MIN, Math.ceil(wait * 1000)),
      brokerGroup: '',
      attemptId: '',
    },
    checkSizes: () => worker.checkSizes('a filter', [filter.expression], FILTER_BYTES_MAX),
    encode: (received) => deliveredOf(received, service.messaging.decodedBodyBytesMax),
    codeOf: ({ messages }) => (messages.length === 0 ? Code.MESSAGE_NOT_FOUND : Code.OK),
  })
  worker.end(
    reply instanceof HttpError ? undefined : { ended: [], held: reply.receipts, heldMs: invisibleMs },
  )
  if (reply instanceof HttpError) {
    // A half-close cancels the wait, but its client still reads the result.
    if (call.context.signal.aborted && reply.status >= 500) return { json: { messages: [] } }
    throw reply
  }
  const { messages, handles } = reply
  service.messaging.release(worker.caller, handles.slice(messages.length))
  // A part of a JSON document is useless, so all its messages are released. The byte budget is charged for the JSON text
  // alone, so `onLost` must not keep the messages in memory.
  const held = handles.slice(0, messages.length)
  return { json: { messages }, onLost: () => service.messaging.release(worker.caller, held) }
}

export async function acknowledge(call: RestCall): Promise<RestResult> {
  parseQuery(NO_QUERY, call.query)
  const { receipts } = parseJson(ACK, call.body)
  if (receipts.length === 0) return resultOf([])
  const { service, topic, group } = call
  const worker = new WorkerCall(call, call.body.length)
  const reply = await service.call(ACKNOWLEDGE, worker.caller, {
    request: { topic, group, handles: receipts.map(parseHandle), isDeferrable: false },
    checkSizes: () => worker.checkSizes('a receipt', receipts, FIELD_BYTES_MAX),
    encode: (failures) => failures.map((failure) => (failure === undefined ? OK : statusOf(failure))),
    codeOf: (statuses) => commonStatus(statuses).code,
  })
  const errors =
    reply instanceof HttpError
      ? receipts.map(() => reply)
      : reply.map((status) => (status === OK ? undefined : errorOfStatus(status)))
  const ended = receipts.filter((_, at) => errors[at] === undefined)
  worker.end(ended.length === 0 ? undefined : { ended, held: [], heldMs: 0 })
  return resultOf(receipts.map((receipt, at) => ({ receipt, error: errors[at] })))
}

export async function extend(call: RestCall): Promise<RestResult> {
  parseQuery(NO_QUERY, call.query)
  const { receipts, invisible } = parseJson(EXTEND_BODY, call.body)
  const { service, topic, group } = call
  const invisibleMs = Math.ceil(invisible * 1000)
  let outage: HttpError | undefined
  const extendOne = async (receipt: string): Promise<ReceiptResult> => {
    if (outage !== undefined) return { receipt, error: outage }
    const worker = new WorkerCall(call, receipt.length)
    const reply = await service.call(EXTEND, worker.caller, {
      request: { topic, group, handle: parseHandle(receipt), invisibleMs, suspend: false },
      checkSizes: () => worker.checkSizes('a receipt', [receipt], FIELD_BYTES_MAX),
      encode: handleText,
    })
    const hasFailed = reply instanceof HttpError
    worker.end(hasFailed ? undefined : { ended: [receipt], held: [reply], heldMs: invisibleMs })
    return hasFailed ? { receipt, error: reply } : { receipt: reply, error: undefined }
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

/** The reply ends with the message whose decompressed body fills it. */
function deliveredOf(received: Received, bodyBytesMax: number | undefined): Delivered {
  const budget = new DecompressionBudget(bodyBytesMax)
  const messages: object[] = []
  const receipts: string[] = []
  for (const message of received.messages) {
    if (budget.isSpent) break
    const receipt = handleText({ receipt: message.receipt, issuer: received.issuer })
    messages.push(messageJson(message, receipt, budget))
    receipts.push(receipt)
  }
  return { messages, receipts, handles: handlesOf(received) }
}
