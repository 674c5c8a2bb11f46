/**
 * Length-prefixed messages as gRPC carries them inside the DATA of a stream:
 *
 *   u8  1 if the message is compressed, else 0; responses are never compressed
 *   u32 length of the message
 *   ... message
 *
 * Messages and DATA frames begin and end independently of one another.
 */
import { broken } from '../../base/assert.ts'
import { putUint32 } from '../../base/bytes.ts'
import { bufferPool } from '../../base/memory/buffer-pool.ts'
import { joinLast } from '../../base/memory/coalesce-chunks.ts'
import { uint32At } from '../http2/protocol.ts'
import { messageTooLarge } from './request-refused.ts'
import { GrpcCode, GrpcFailure } from '../service.ts'

/** The size of a message's prefix. */
export const HEAD_BYTES = 5
/** Items up to this size are copied together, larger ones are written as they are. */
const COPY_BYTES_MAX = 32 * 1024
/** Below this size, copying framed items together with their neighbors costs less than a write of their own. */
const IN_PLACE_BYTES_MIN = 8 * 1024
/** A message may retain a buffer of at most this multiple of its size. */
const RETAINED_RATIO_MAX = 4
/** Small items are gathered into chunks of about this size. */
const CHUNK_BYTES = 64 * 1024

/** Returns a view of the message if the chunk holds exactly one, uncompressed; otherwise `undefined`. */
export function onlyMessage(chunk: Buffer): Buffer | undefined {
  const length = chunk.length
  if (length < HEAD_BYTES || chunk[0] !== 0) return undefined
  return uint32At(chunk, 1) === length - HEAD_BYTES ? chunk.subarray(HEAD_BYTES) : undefined
}

/**
 * Copies the message if it is a small part of its read buffer. Use it for a message that may wait, because a view
 * retains the whole buffer, up to 64 KiB. The copy avoids Node's buffer pool, for the same reason.
 */
export function detached(message: Buffer): Buffer {
  const isSmall = message.length * RETAINED_RATIO_MAX < message.buffer.byteLength
  return isSmall ? Buffer.from(new Uint8Array(message).buffer) : message
}

const sharedPrefix = new Uint8Array(HEAD_BYTES)
const sharedPrefixView = new DataView(sharedPrefix.buffer)

/** The prefix of a message, valid until the next call. */
export function prefixOf(message: Uint8Array): Uint8Array {
  sharedPrefixView.setUint32(1, message.length)
  return sharedPrefix
}

/** Writes the prefix of a message of `length` bytes. */
export function putPrefix(into: Uint8Array, at: number, length: number): void {
  into[at] = 0
  putUint32(into, at + 1, length)
}

/** One message with its prefix, copied into one buffer. */
export function framed(message: Uint8Array): Buffer {
  return joined([message])
}

/** The bytes of one write, and the number of messages that end in them. */
export interface Chunk {
  readonly bytes: Uint8Array
  readonly messages: number
}

/**
 * Frames messages into chunks to write. Small messages are coalesced. Large ones are not copied, nor are messages that
 * already follow their prefixes in one buffer.
 */
export function* chunksOf(messages: readonly Uint8Array[]): Generator<Chunk> {
  let start = 0
  while (start < messages.length) {
    const end = groupEnd(messages, start)
    const single = messages[start]
    if (end === start + 1 && single !== undefined && single.length > COPY_BYTES_MAX) {
      yield { bytes: Buffer.from(prefixOf(single)), messages: 0 }
      yield { bytes: single, messages: 1 }
    } else {
      yield* coalesced(messages.slice(start, end))
    }
    start = end
  }
}

/** The end of the group that begins at `start`: before a large message, or once the group fills a chunk. */
function groupEnd(messages: readonly Uint8Array[], start: number): number {
  let bytes = 0
  for (let at = start; at < messages.length; at++) {
    const size = messages[at]?.length ?? 0
    if (size > COPY_BYTES_MAX) return Math.max(at, start + 1)
    bytes += size + HEAD_BYTES
    if (bytes > CHUNK_BYTES) return at + 1
  }
  return messages.length
}

/** A receive's framed messages lie between a status and a timestamp, so the search for them starts in the middle. */
function coalesced(messages: readonly Uint8Array[]): Chunk[] {
  const copied = (start: number, end: number): Chunk[] =>
    start === end ? [] : [{ bytes: joined(messages.slice(start, end)), messages: end - start }]
  let start = messages.length >> 1
  let end = start
  const { buffer, byteOffset } = messages[start] ?? broken('a group has a message')
  const memory = new Uint8Array(buffer)
  const isFramedAt = (at: number, message: Uint8Array): boolean =>
    message.byteOffset === at + HEAD_BYTES &&
    message.buffer === buffer &&
    memory[at] === 0 &&
    uint32At(memory, at + 1) === message.length
  let runStart = byteOffset - HEAD_BYTES
  let runEnd = runStart
  for (let next = messages[end]; next !== undefined && isFramedAt(runEnd, next); next = messages[++end])
    runEnd += HEAD_BYTES + next.length
  for (; start > 0; start--) {
    const previous = messages[start - 1] as Uint8Array
    const at = runStart - HEAD_BYTES - previous.length
    if (!isFramedAt(at, previous)) break
    runStart = at
  }
  if (runEnd - runStart < IN_PLACE_BYTES_MIN) return copied(0, messages.length)
  const run = { bytes: memory.subarray(runStart, runEnd), messages: end - start }
  return [...copied(0, start), run, ...copied(end, messages.length)]
}

function joined(messages: readonly Uint8Array[]): Buffer {
  const bytes = messages.reduce((sum, message) => sum + HEAD_BYTES + message.length, 0)
  const chunk = Buffer.allocUnsafe(bytes)
  let at = 0
  for (const message of messages) {
    putPrefix(chunk, at, message.length)
    chunk.set(message, at + HEAD_BYTES)
    at += HEAD_BYTES + message.length
  }
  return chunk
}

/** Decompresses the messages of one call. */
export interface Inflater {
  /** Throws `GrpcFailure` when the message cannot be accepted. */
  inflate(message: Buffer): Buffer
}

/** Reassembles messages from chunks of any size. Holds at most one message and one chunk. */
export class MessageReader {
  readonly #bytesMax: number
  readonly #inflater: Inflater | undefined
  #chunks: Buffer[] = []
  #held = 0
  #needed = HEAD_BYTES
  #inMessage = false
  #isCompressed = false

  /** Without `inflater` a compressed message is an error. */
  constructor(bytesMax: number, inflater?: Inflater) {
    this.#bytesMax = bytesMax
    this.#inflater = inflater
  }

  /** Bytes that wait for the rest of their message. */
  get held(): number {
    return this.#held
  }

  /**
   * Consumes a chunk and returns the messages that it completes. Throws `GrpcFailure`: the inflater's error, INTERNAL
   * for an invalid prefix, or `RequestRefused` as soon as a prefix announces a message above the limit.
   */
  push(chunk: Buffer): Buffer[] {
    const messages: Buffer[] = []
    this.#chunks.push(chunk)
    this.#held += chunk.length
    while (this.#held >= this.#needed) {
      const bytes = this.#take(this.#needed)
      if (this.#inMessage) messages.push(this.#isCompressed ? this.#inflated(bytes) : bytes)
      this.#needed = this.#inMessage ? HEAD_BYTES : this.#lengthIn(bytes)
      this.#inMessage = !this.#inMessage
    }
    joinLast(this.#chunks)
    return messages
  }

  /** Whether the reader is at a message boundary, where the stream may end. */
  get atBoundary(): boolean {
    return !this.#inMessage && this.#held === 0
  }

  #inflated(message: Buffer): Buffer {
    if (this.#inflater === undefined)
      throw new GrpcFailure(GrpcCode.INTERNAL, 'unexpected compressed message')
    return this.#inflater.inflate(message)
  }

  #lengthIn(head: Buffer): number {
    const flag = head.readUInt8(0)
    if (flag > 1)
      throw new GrpcFailure(GrpcCode.INTERNAL, `the compressed flag of a message is ${flag}, not 0 or 1`)
    this.#isCompressed = flag === 1
    const length = head.readUInt32BE(1)
    if (length <= this.#bytesMax) return length
    throw messageTooLarge(length, this.#bytesMax)
  }

  #take(size: number): Buffer {
    this.#held -= size
    const first = this.#chunks[0] ?? Buffer.alloc(0)
    if (first.length > size) {
      this.#chunks[0] = first.subarray(size)
      return first.subarray(0, size)
    }
    if (first.length === size) {
      this.#chunks.shift()
      return first
    }
    const { buffer } = bufferPool.take(size)
    const whole = Buffer.from(buffer, 0, size)
    let filled = 0
    while (filled < size) {
      const chunk = this.#chunks.shift() ?? broken('the buffered chunks hold the requested bytes')
      const taken = chunk.copy(whole, filled)
      if (taken < chunk.length) this.#chunks.unshift(chunk.subarray(taken))
      filled += taken
    }
    return whole
  }
}
