/**
 * Stores several sends of one client with one call. Their concatenated requests form one valid request, which is stored
 * atomically, so its response either has every send's own result or says that they must be sent separately.
 */
import { WIRE_BYTES, WireReader } from '../../../base/encoding/wire.ts'
import { BrokerError } from '../../../base/errors.ts'
import { bufferPool } from '../../../base/memory/buffer-pool.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'
import { isRetryable } from '../../../routing/retry.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { Refusal } from '../refusal.ts'

/** Field numbers: `SendMessageRequest.messages`, and the status and entries of the response. */
const MESSAGES = 1
const STATUS = 1
const ENTRIES = 2
const STATUS_CODE = 1

/** A send that may join another. */
export interface Waiting {
  /** `undefined` if the send spans several message groups. A batch then ends before it. */
  readonly request: Uint8Array | undefined
  /** It was included in a batch, so it may have been stored. */
  taken: boolean
  /** Its share of the batch's response. */
  answer: Uint8Array | undefined
}

/** Returns the response to `request`, or `undefined` if it must be sent alone. The others get theirs in `answer`. */
export async function sendTogether(
  own: Waiting,
  request: Uint8Array,
  others: readonly Waiting[],
  send: (request: Uint8Array) => Promise<Uint8Array>,
  messageCountOf: (request: Uint8Array) => number = countOf,
): Promise<Uint8Array | undefined> {
  if (others.length === 0) return undefined
  const requests = [request, ...others.map((one) => one.request ?? new Uint8Array())]
  const takenBefore = others.map((one) => one.taken)
  for (const one of others) one.taken = true
  const restore = (): void => {
    for (const [i, one] of others.entries()) one.taken = takenBefore[i] ?? false
  }
  const joined = joinInPool(requests)
  const answer = await send(joined).catch((error: unknown) => {
    if (isUndone(error)) restore()
    if (!isUndone(error) || isRetryable(error)) throw error
  })
  // After an error the bytes may still be in use.
  if (answer !== undefined) bufferPool.release(joined)
  const answers = answer && cutAnswer(answer, requests.map(messageCountOf))
  if (answer !== undefined && answers === undefined && isUnknown(answer)) {
    // One request hit a defect, possibly after the batch was stored. Sent separately, only that one fails.
    own.taken = true
  } else if (answers === undefined) {
    // Refused, because one request is invalid or the batch is too large. This attempt stored nothing.
    restore()
  }
  for (const [i, one] of others.entries()) one.answer = answers?.[i + 1]
  return answers?.[0]
}

/** Whether a send that failed with this error has certainly stored nothing. */
export function isUndone(error: unknown): boolean {
  return error instanceof Refusal || (error instanceof BrokerError && error.outcome === 'none')
}

/** The caller holds the result. */
export function joinInPool(requests: readonly Uint8Array[]): Uint8Array {
  const joined = bufferPool.take(requests.reduce((bytes, { length }) => bytes + length, 0))
  bufferPool.hold(joined)
  let at = 0
  for (const request of requests) {
    joined.set(request, at)
    at += request.length
  }
  return joined
}

/** The error of a send's own attempt, with the outcome `unknown` if a joint request may have stored it. */
export function errorFor({ taken }: Waiting, error: unknown): unknown {
  if (!taken || !(error instanceof BrokerError) || error.outcome === 'unknown') return error
  const message = `sendMessage: it was sent together with others and not confirmed, and now: ${error.message}`
  return new BrokerError(error.code, message, { outcome: 'unknown', cause: error })
}

function isUnknown(answer: Uint8Array): boolean {
  const response = new WireReader(answer)
  while (response.next()) {
    if (response.field !== STATUS) continue
    const status = new WireReader(answer.subarray(response.valueStart, response.valueEnd))
    return status.next() && status.field === STATUS_CODE && status.low === Code.PROXY_TIMEOUT
  }
  return false
}

/** Splits a `SendMessageResponse` into one per request; `undefined` unless it has one entry per message. */
function cutAnswer(answer: Uint8Array, counts: readonly number[]): Uint8Array[] | undefined {
  const reader = new WireReader(answer)
  const isNext = (field: number): boolean => reader.next() && reader.field === field
  if (!isNext(STATUS)) return undefined
  const statusEnd = reader.valueEnd
  const answers: Uint8Array[] = []
  for (const count of counts) {
    const start = reader.valueEnd
    for (let n = 0; n < count; n++) if (!isNext(ENTRIES)) return undefined
    const end = reader.valueEnd
    // For these few bytes, loops cost less than the views that `set` needs.
    const part = smallBytes(statusEnd + end - start)
    for (let at = 0; at < statusEnd; at++) part[at] = answer[at] as number
    for (let at = start, to = statusEnd; at < end; at++, to++) part[to] = answer[at] as number
    answers.push(part)
  }
  return reader.next() ? undefined : answers
}

/** Counts the messages of a request that has already been parsed once. */
export function countOf(request: Uint8Array): number {
  const reader = new WireReader(request)
  let count = 0
  while (reader.next()) if (reader.field === MESSAGES && reader.wireType === WIRE_BYTES) count++
  return count
}
