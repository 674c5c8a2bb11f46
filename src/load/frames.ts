/** The encodings that a call consists of: HTTP/2 frames, header blocks, gRPC messages and protobuf fields. */
import { type ClientSecurity, signatureHeaders } from '../rpc/client-security.ts'

export const FRAME_HEAD_BYTES = 9
/** The smallest limit that a server may announce. */
export const FRAME_BYTES_MAX = 16_384
export const GRPC_HEAD_BYTES = 5
/** The position of the stream id in a frame. */
export const STREAM_AT = 5

/** Frame types (RFC 9113 section 6). */
export const Frame = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const
export const END_STREAM = 0x1
const END_HEADERS = 0x4

/** A member, and how to authenticate to it. */
export interface Target extends ClientSecurity {
  readonly address: string
}

/** A whole HTTP/2 frame (RFC 9113 section 4.1) with stream id 0. */
export function frame(type: number, flags: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_HEAD_BYTES + payload.length)
  bytes.writeUIntBE(payload.length, 0, 3)
  bytes[3] = type
  bytes[4] = flags
  bytes.writeUInt32BE(0, STREAM_AT)
  bytes.set(payload, FRAME_HEAD_BYTES)
  return bytes
}

/**
 * The HEADERS frame of a call of the messaging service, signed with the current time. It uses neither Huffman coding nor
 * the dynamic table (RFC 7541), so every call can repeat it, and its length does not depend on the time.
 */
export function headersFrame(method: string, { address, credentials, tls }: Target): Buffer {
  const signature = credentials === undefined ? {} : signatureHeaders(credentials, Date.now())
  const block = Buffer.concat([
    Buffer.from([0x80 | 3, 0x80 | (tls === undefined ? 6 : 7)]), // :method POST, :scheme http or https
    named(4, `/apache.rocketmq.v2.MessagingService/${method}`),
    named(1, address),
    named(31, 'application/grpc'),
    literal('te', 'trailers'),
    literal('x-mq-client-id', `bench-${process.pid}`),
    literal('x-mq-language', 'NODE_JS'),
    literal('x-mq-protocol', 'v2'),
    literal('x-mq-client-version', '5.1.0'),
    literal('x-mq-namespace', ''),
    ...Object.entries(signature).map(([name, value]) => literal(name, value)),
  ])
  return frame(Frame.headers, END_HEADERS, block)
}

/** A message as gRPC carries it, uncompressed. */
export function grpcFrame(message: Uint8Array): Buffer {
  const head = Buffer.alloc(GRPC_HEAD_BYTES)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

/** A length-delimited protobuf field that holds the concatenation of `parts`. */
export function field(number: number, ...parts: readonly Uint8Array[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  return Buffer.concat([Buffer.from([...varint((number << 3) | 2), ...varint(length)]), ...parts])
}

/** A protobuf field that holds an unsigned number. */
export function numberField(number: number, value: number): Buffer {
  return Buffer.from([...varint(number << 3), ...varint(value)])
}

/** A `Resource` field of apache.rocketmq.v2. */
export function resourceField(number: number, name: string): Buffer {
  return field(number, field(2, Buffer.from(name)))
}

function named(index: number, value: string): Buffer {
  const name = index < 15 ? [0x10 | index] : [0x1f, index - 15]
  return Buffer.concat([Buffer.from(name), text(value)])
}

function literal(name: string, value: string): Buffer {
  return Buffer.concat([Buffer.from([0x10]), text(name), text(value)])
}

/** RFC 7541 section 5.2: the length is an integer with a prefix of 7 bits. */
function text(value: string): Buffer {
  const bytes = Buffer.from(value)
  const length = bytes.length < 127 ? [bytes.length] : [127, ...varint(bytes.length - 127)]
  return Buffer.concat([Buffer.from(length), bytes])
}

function varint(value: number): number[] {
  const bytes: number[] = []
  let rest = value
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) | 128)
  return [...bytes, rest]
}
