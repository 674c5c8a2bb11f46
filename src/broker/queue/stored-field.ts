/** Reads string fields of stored messages. The front end validated the bytes before they were stored. Pure. */
import { utf8Text } from '../../base/bytes.ts'
import { WIRE_BYTES, WireError, WireReader } from '../../base/encoding/wire.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'

/** `Message.topic` and `Resource.name`. */
const TOPIC_FIELD = 1
const NAME_FIELD = 2
/** `SystemProperties.message_id`, `.born_timestamp` and `.lite_topic`. */
const MESSAGE_ID_FIELD = 3
const BORN_TIME_FIELD = 7
const LITE_TOPIC_FIELD = 21

/** The id that the producer assigned; `undefined` if the bytes are not a message. */
export function messageIdOf(stored: Uint8Array): string | undefined {
  return systemText(stored, MESSAGE_ID_FIELD)
}

export function hasBornTime(stored: Uint8Array): boolean {
  return (systemText(stored, BORN_TIME_FIELD) ?? '') !== ''
}

/** The lite topic that a message was sent to; empty when it names none. */
export function liteTopicOf(stored: Uint8Array): string {
  return systemText(stored, LITE_TOPIC_FIELD) ?? ''
}

/** The topic that a message was sent to; `undefined` if the bytes are not a message. */
export function topicOf(stored: Uint8Array): string | undefined {
  const header = readStoredHeader(stored)
  if (header === undefined) return undefined
  const range = rangeIn(stored, header.headerBytes, header.headerBytes + header.rawLength, TOPIC_FIELD)
  return range === undefined ? undefined : textIn(stored, range[0], range[1], NAME_FIELD)
}

function systemText(stored: Uint8Array, field: number): string | undefined {
  const header = readStoredHeader(stored)
  if (header === undefined) return undefined
  const start = header.headerBytes + header.systemStart
  return textIn(stored, start, start + header.systemLength, field)
}

function textIn(bytes: Uint8Array, start: number, end: number, field: number): string | undefined {
  const range = rangeIn(bytes, start, end, field)
  return range === undefined ? undefined : utf8Text(bytes.subarray(range[0], range[1]))
}

/** The value range of the last length-delimited field with this number. */
function rangeIn(
  bytes: Uint8Array,
  start: number,
  end: number,
  field: number,
): readonly [number, number] | undefined {
  let found: readonly [number, number] | undefined
  try {
    const reader = new WireReader(bytes, start, end)
    while (reader.next()) {
      const isWanted = reader.field === field && reader.wireType === WIRE_BYTES
      if (isWanted) found = [reader.valueStart, reader.valueEnd]
    }
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
  return found
}
