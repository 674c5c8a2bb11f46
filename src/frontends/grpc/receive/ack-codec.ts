/**
 * Reads an `AckMessageRequest` and writes its response without decoding the entries, which the response only echoes.
 *
 *   request   1 group { 2 name }, 2 topic { 2 name }, 3 repeated { 1 message id, 2 receipt handle }
 *   response  1 status, 2 repeated { 1 message id, 2 receipt handle, 3 status }
 */
import { bufferOf } from '../../../base/bytes.ts'
import { fieldBytes, putBytes, putHead, putRange } from '../../../base/encoding/wire-put.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../../base/encoding/wire.ts'
import { BrokerError } from '../../../base/errors.ts'
import { smallBytes } from '../../../base/memory/small-bytes.ts'
import { type ClientStatus, OK } from '../../../messaging/status.ts'
import { statusBytes } from '../status-reply.ts'

const GROUP = 1
const TOPIC = 2
const ENTRY = 3
const OK_BYTES = statusBytes(OK)

/** Where the strings of an entry are in its request. */
export interface AckEntry {
  readonly idStart: number
  readonly idEnd: number
  readonly handleStart: number
  readonly handleEnd: number
}

export interface AckOutline {
  readonly bytes: Buffer
  readonly group: string
  readonly topic: string
  readonly entries: readonly AckEntry[]
}

/** As in the decoder, the last copy of a field replaces the others. Throws BAD_REQUEST for malformed bytes. */
export function readAckRequest(request: Uint8Array): AckOutline {
  try {
    return outlineOf(request instanceof Buffer ? request : bufferOf(request))
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause
    throw new BrokerError('BAD_REQUEST', 'the bytes are not a valid apache.rocketmq.v2.AckMessageRequest', {
      cause,
    })
  }
}

function outlineOf(bytes: Buffer): AckOutline {
  const reader = new WireReader(bytes)
  const entries: AckEntry[] = []
  let group = ''
  let topic = ''
  while (reader.next()) {
    const { field } = reader
    if (field > ENTRY) continue
    const strings = readStrings(reader, bytes.length)
    // A resource has its name where an entry has its handle.
    if (field === GROUP) group = bytes.toString(undefined, strings.handleStart, strings.handleEnd)
    else if (field === TOPIC) topic = bytes.toString(undefined, strings.handleStart, strings.handleEnd)
    else entries.push(strings)
  }
  return { bytes, group, topic, entries }
}

/** Finds fields 1 and 2 within the reader's current field, and leaves the reader after that field. */
function readStrings(reader: WireReader, requestEnd: number): AckEntry {
  const { wireType, valueStart, valueEnd } = reader
  if (wireType !== WIRE_BYTES) throw new WireError('a message has the wrong wire type')
  const entry = { idStart: 0, idEnd: 0, handleStart: 0, handleEnd: 0 }
  reader.reset(valueStart, valueEnd)
  while (reader.next()) {
    if (reader.field > 2) continue
    if (reader.wireType !== WIRE_BYTES) throw new WireError('a string has the wrong wire type')
    if (reader.field === 1) {
      entry.idStart = reader.valueStart
      entry.idEnd = reader.valueEnd
    } else {
      entry.handleStart = reader.valueStart
      entry.handleEnd = reader.valueEnd
    }
  }
  reader.reset(valueEnd, requestEnd)
  return entry
}

/** Encodes the response, with one of `statuses` for each entry. */
export function ackResponse(
  { bytes, entries }: AckOutline,
  statuses: readonly ClientStatus[],
  status: ClientStatus,
): Uint8Array {
  const overall = encoded(status)
  const results = statuses.map(encoded)
  let length = fieldBytes(overall.length)
  for (let i = 0; i < entries.length; i++)
    length += fieldBytes(resultBytes(entries[i] as AckEntry, results[i] as Uint8Array))
  const into = smallBytes(length)
  let at = putBytes(into, putHead(into, 0, 1, overall.length), overall)
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i] as AckEntry
    const result = results[i] as Uint8Array
    const { idStart, idEnd, handleStart, handleEnd } = entry
    at = putHead(into, at, 2, resultBytes(entry, result))
    at = putRange(into, putHead(into, at, 1, idEnd - idStart), bytes, idStart, idEnd)
    at = putRange(into, putHead(into, at, 2, handleEnd - handleStart), bytes, handleStart, handleEnd)
    at = putBytes(into, putHead(into, at, 3, result.length), result)
  }
  return into
}

function encoded(status: ClientStatus): Uint8Array {
  return status === OK ? OK_BYTES : statusBytes(status)
}

function resultBytes({ idStart, idEnd, handleStart, handleEnd }: AckEntry, status: Uint8Array): number {
  return fieldBytes(idEnd - idStart) + fieldBytes(handleEnd - handleStart) + fieldBytes(status.length)
}
