/**
 * The DATA frames of one SendMessage call, built once. Each call copies them and writes its stream id and its message ids
 * into the copy. A message id is `01`, the salt, eight zeros and the message's number in eight hexadecimal digits.
 */
import { MessageType } from '../rpc/generated/apache-enums.ts'
import {
  END_STREAM,
  field,
  Frame,
  frame,
  FRAME_BYTES_MAX,
  FRAME_HEAD_BYTES,
  grpcFrame,
  numberField,
  resourceField,
  STREAM_AT,
} from './frames.ts'

const NUMBER_DIGITS = 8
const IDENTITY_ENCODING = 1

export interface CallShape {
  readonly topic: string
  readonly bodyBytes: number
  readonly batch: number
  /** 16 hexadecimal digits that no other generator uses. */
  readonly salt: string
  /** Each message has its id as a key. */
  readonly isKeyed?: boolean | undefined
}

export interface CallTemplate {
  readonly bytes: Buffer
  /** The bytes that count against the flow control windows. */
  readonly dataBytes: number
  /** The positions of the stream id. */
  readonly streamAt: readonly number[]
  /** The positions of the message numbers, `timesWritten` for each message. */
  readonly numberAt: readonly number[]
  readonly timesWritten: number
}

/** Builds the frames with stream id 0 and message number 0. No frame ends inside a message number. */
export function callTemplate(shape: CallShape): CallTemplate {
  const id = `01${shape.salt}${'0'.repeat(2 * NUMBER_DIGITS)}`
  const data = requestBytes(shape, id)
  const numbers = positionsOf(data, id).map((at) => at + id.length - NUMBER_DIGITS)
  const frames: Buffer[] = []
  const streamAt: number[] = []
  const numberAt: number[] = []
  for (let start = 0; start < data.length;) {
    const limit = Math.min(data.length, start + FRAME_BYTES_MAX)
    const end = numbers.find((at) => at < limit && at + NUMBER_DIGITS > limit) ?? limit
    const shift = frames.length * FRAME_HEAD_BYTES
    streamAt.push(start + shift + STREAM_AT)
    for (const at of numbers) if (at >= start && at < end) numberAt.push(at + shift + FRAME_HEAD_BYTES)
    frames.push(frame(Frame.data, end === data.length ? END_STREAM : 0, data.subarray(start, end)))
    start = end
  }
  const timesWritten = shape.isKeyed === true ? 2 : 1
  return { bytes: Buffer.concat(frames), dataBytes: data.length, streamAt, numberAt, timesWritten }
}

const DIGITS = Uint16Array.from({ length: 256 }, (_, byte) =>
  Buffer.from(byte.toString(16).toUpperCase().padStart(2, '0')).readUInt16BE(0),
)

/** Copies the template to `at` and returns its end. Message k gets the number `first + k`, modulo 2^32. */
export function writeCall(
  into: Buffer,
  at: number,
  call: CallTemplate,
  stream: number,
  first: number,
): number {
  into.set(call.bytes, at)
  for (const place of call.streamAt) into.writeUInt32BE(stream, at + place)
  let number = first
  let times = 0
  for (const place of call.numberAt) {
    into.writeUInt16BE(DIGITS[(number >>> 24) & 255] ?? 0, at + place)
    into.writeUInt16BE(DIGITS[(number >>> 16) & 255] ?? 0, at + place + 2)
    into.writeUInt16BE(DIGITS[(number >>> 8) & 255] ?? 0, at + place + 4)
    into.writeUInt16BE(DIGITS[number & 255] ?? 0, at + place + 6)
    times += 1
    if (times % call.timesWritten === 0) number += 1
  }
  return at + call.bytes.length
}

/** The number in a message id, or -1 for a message that was not sent with this salt. */
export function numberOfId(id: string, salt: string): number {
  return id.startsWith(salt, 2) ? Number.parseInt(id.slice(-NUMBER_DIGITS), 16) : -1
}

function positionsOf(bytes: Buffer, text: string): number[] {
  const positions: number[] = []
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) positions.push(at)
  return positions
}

/** A `SendMessageRequest` of `batch` equal messages. */
function requestBytes({ topic, bodyBytes, batch, isKeyed }: CallShape, id: string): Buffer {
  const system = [
    field(1, Buffer.from('bench')), // tag
    ...(isKeyed === true ? [field(2, Buffer.from(id))] : []),
    field(3, Buffer.from(id)),
    numberField(5, IDENTITY_ENCODING),
    numberField(6, MessageType.NORMAL),
    field(7, numberField(1, Math.floor(Date.now() / 1000))), // born_timestamp
    field(8, Buffer.from('bench')), // born_host
  ]
  const message = field(
    1,
    resourceField(1, topic),
    field(3, ...system),
    field(4, Buffer.alloc(bodyBytes, 'x')),
  )
  return grpcFrame(Buffer.concat(Array.from({ length: batch }, () => message)))
}
