/** How `src/routing/sends` reads a `SendMessageRequest` and its response. Concatenated requests form one valid request. */
import { FNV_START, fnv } from '../../../base/encoding/hash64.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../../base/encoding/wire.ts'
import { BrokerError } from '../../../base/errors.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'
import type { Send, SendFormat } from '../../../messaging/send/send-combiner.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { Refusal } from '../../../messaging/refusal.ts'
import type { Range } from '../../../messaging/send/scan-message.ts'
import { outlineOf } from '../../../messaging/send/send-outline.ts'

/** Field numbers: `SendMessageRequest.messages`, `Message.topic`, and the status and entries of the response. */
const MESSAGES = 1
const TOPIC = 1
const STATUS = 1
const ENTRIES = 2
const STATUS_CODE = 1
/** Longer names are truncated here, because the leader refuses them anyway. */
const TEXT_BYTES_MAX = 256

export const SEND_FORMAT: SendFormat = { topicHashOf, countOf, split, isUnknown, isUndone }

/**
 * The distinct message groups of a `SendMessageRequest`, as keys that include the client id and the topic. Empty if
 * there are none, or if the request is malformed, which the leader will report.
 */
export function messageGroupsOf(request: Uint8Array, clientId: string): readonly string[] {
  let groups: Set<string> | undefined
  try {
    for (const { topic, messageGroup } of outlineOf(request).keyed) {
      if (messageGroup.end === messageGroup.start) continue
      groups ??= new Set()
      groups.add(`${clientId}\0${textIn(request, topic)}\0${textIn(request, messageGroup)}`)
    }
  } catch (error) {
    if (!(error instanceof WireError || error instanceof Refusal)) throw error
    return []
  }
  return groups === undefined ? [] : [...groups]
}

/** Reads a range as one character per byte. */
function textIn(bytes: Uint8Array, { start, end }: Range): string {
  const codes: number[] = []
  for (let at = start; at < Math.min(end, start + TEXT_BYTES_MAX); at += 1) codes.push(bytes[at] as number)
  return String.fromCharCode(...codes)
}

/** A truncated request must not be combined, because the next one would complete it. */
function topicHashOf(request: Uint8Array): number | undefined {
  const reader = new WireReader(request)
  try {
    if (!reader.next() || reader.field !== MESSAGES || reader.wireType !== WIRE_BYTES) return undefined
    if (reader.valueEnd !== request.length) return undefined
    reader.reset(reader.valueStart, reader.valueEnd)
    while (reader.next()) {
      if (reader.field === TOPIC) return fnv(request, reader.valueStart, reader.valueEnd, FNV_START) >> 2
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
  }
  return undefined
}

function isUndone(error: unknown): boolean {
  return error instanceof Refusal || (error instanceof BrokerError && error.outcome === 'none')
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
function split(answer: Uint8Array, sends: readonly Send[]): Uint8Array[] | undefined {
  const reader = new WireReader(answer)
  const isNext = (field: number): boolean => reader.next() && reader.field === field
  if (!isNext(STATUS)) return undefined
  const statusEnd = reader.valueEnd
  const answers: Uint8Array[] = []
  for (const { count } of sends) {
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
function countOf(request: Uint8Array): number {
  const reader = new WireReader(request)
  let count = 0
  while (reader.next()) if (reader.field === MESSAGES && reader.wireType === WIRE_BYTES) count++
  return count
}
