/** Rewrites a stored message for another topic, with that topic's name and a new store time. Pure. */
import type { Millis } from '../../base/brand.ts'
import { utf8 } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import { WireError, WireReader } from '../../base/encoding/wire.ts'
import { WireWriter } from '../../base/encoding/wire-writer.ts'
import { forwardedType, MESSAGE_TYPE_NORMAL } from '../machine/index.ts'
import {
  readStoredHeader,
  STORED_HEADER_BYTES,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../machine/queue/stored-message.ts'
import type { TopicView } from '../machine/view.ts'

/** `Message.topic` and `Resource.name`. */
const TOPIC_FIELD = 1
const NAME_FIELD = 2

/** Returns a copy, with its header. Throws DATA_DAMAGED if `stored` is not a message. */
export function forwardedMessage(stored: Uint8Array, to: TopicView, now: Millis): Uint8Array {
  const header = readStoredHeader(stored)
  if (header === undefined) throw new BrokerError('DATA_DAMAGED', 'the log contains a malformed message')
  const raw = stored.subarray(header.headerBytes, header.headerBytes + header.rawLength)
  const [start, end] = topicField(raw)
  const name = new WireWriter().bytes(NAME_FIELD, utf8(to.name)).done()
  const topic = new WireWriter().bytes(TOPIC_FIELD, name).done()
  const longer = topic.byteLength - (end - start)
  const moved = (at: number): number => (at < end ? at : at + longer)
  const messageType = forwardedType(header.messageType, to)
  const isPlain = messageType === MESSAGE_TYPE_NORMAL
  const headerBytes = isPlain ? STORED_HEADER_BYTES : TYPED_HEADER_BYTES
  const copy = new Uint8Array(headerBytes + raw.byteLength + longer)
  const { value, hash, ...plain } = header
  writeStoredHeader(copy, {
    ...plain,
    ...(isPlain ? {} : { value, hash }),
    messageType,
    rawLength: raw.byteLength + longer,
    systemStart: moved(header.systemStart),
    bodyStart: moved(header.bodyStart),
    storedAtMs: now,
  })
  copy.set(raw.subarray(0, start), headerBytes)
  copy.set(topic, headerBytes + start)
  copy.set(raw.subarray(end), headerBytes + start + topic.byteLength)
  return copy
}

/** The byte range of a message's topic field; an empty range at the start if it has none. */
export function topicField(raw: Uint8Array): readonly [start: number, end: number] {
  const reader = new WireReader(raw)
  try {
    while (reader.next()) if (reader.field === TOPIC_FIELD) return [reader.fieldStart, reader.valueEnd]
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    throw new BrokerError('DATA_DAMAGED', `the log contains a malformed message: ${error.message}`)
  }
  return [0, 0]
}
