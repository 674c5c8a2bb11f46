/** The messages of the service ring. Each body starts with its key in angle brackets, so it can be found in the log files. */
import { assert } from '../../../src/base/assert.ts'
import { utf8 } from '../../../src/base/bytes.ts'
import { crc32 } from '../../../src/base/crc32.ts'
import { hash64 } from '../../../src/base/hash64.ts'
import {
  readStoredHeader,
  STORED_HEADER_BYTES,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../../../src/broker/machine/queue/stored-message.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/catalog/topics.ts'

const KEY_PATTERN = /<(m\d{6})>/g
/** Protobuf: empty system properties (field 3), then the tag of the body (field 4). */
const RAW_HEAD = [0x1a, 0x00, 0x22]

/** A message as its producer describes it. */
export interface NewMessage {
  readonly key: string
  readonly messageType: number
  readonly bodyBytes: number
  /** By type: the due time, the time until the first check, or the priority. */
  readonly value: number
  /** The message group or the lite topic. */
  readonly lane: string | undefined
}

/** The key of the message with this serial number. */
export function messageKey(serial: number): string {
  return `m${String(serial).padStart(6, '0')}`
}

/** The message as the facade hands it to the broker. */
export function encodeMessage(
  { key, messageType, bodyBytes, value, lane }: NewMessage,
  storedAtMs: number,
): Buffer {
  const body = Buffer.from(`<${key}>`.padEnd(bodyBytes, '.'))
  const length = body.length < 128 ? [body.length] : [(body.length & 0x7f) | 0x80, body.length >> 7]
  const head = Uint8Array.of(...RAW_HEAD, ...length)
  const isTyped = messageType !== MESSAGE_TYPE_NORMAL
  const header = new Uint8Array(isTyped ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES)
  writeStoredHeader(header, {
    messageType,
    identityA: crc32(utf8(key)),
    identityB: Number(key.slice(1)),
    bodyCrc: crc32(body),
    tagHash: 0,
    rawLength: head.length + body.length,
    systemStart: 2,
    systemLength: 0,
    bodyStart: head.length,
    bodyLength: body.length,
    storedAtMs,
    ...(isTyped && { value, hash: lane === undefined ? 0n : hash64(utf8(lane)) }),
  })
  return Buffer.concat([header, head, body])
}

/** The key of a delivered message. Fails the run if the message is not intact. */
export function keyOf(stored: Uint8Array): string {
  const header = readStoredHeader(stored)
  assert(header !== undefined, 'a delivered message has a valid header')
  const start = header.headerBytes + header.bodyStart
  const body = stored.subarray(start, start + header.bodyLength)
  const [key] = keysIn(body.subarray(0, 16))
  assert(key !== undefined && crc32(body) === header.bodyCrc, 'a delivered body is the one that was sent', {
    key,
  })
  return key
}

/** The keys of all messages in some bytes. */
export function keysIn(bytes: Uint8Array): string[] {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1')
  return Array.from(text.matchAll(KEY_PATTERN), ([, key = '']) => key)
}
