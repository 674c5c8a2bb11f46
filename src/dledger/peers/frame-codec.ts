/**
 * Parses the frames of a peer connection and encodes frame headers.
 * Pure.
 *
 * A frame is a header of 24 bytes, big-endian, and a body:
 *
 *    0  u16  magic 0xd1ed
 *    2  u8   frame version
 *    3  u8   kind (FrameKind)
 *    4  u32  link: short hash of cluster id, group, from and to, so that every frame is bound to them
 *    8  u32  length of the body
 *   12  u32  covered: how many bytes at the body's start the body CRC covers
 *   16  u32  CRC-32 of the covered bytes
 *   20  u32  CRC-32 of bytes 0 to 19
 *
 * The header CRC is verified before any field is trusted, and the length before any allocation. The body CRC covers
 * the whole body, except in Raft frames. There it covers only the message head, because the log records that follow
 * have their own CRCs, which the log store verifies.
 */
import { putUint32, uint32At, Writer } from '../../base/bytes.ts'
import { assert } from '../../base/assert.ts'
import type { NodeId } from '../../base/brand.ts'
import { bufferPool } from '../../base/memory/buffer-pool.ts'
import { crc32, crc32Between } from '../../base/crc32.ts'
import { PEER_FRAME_BYTES_MAX } from '../../base/limits.ts'

export const FRAME_HEADER_BYTES = 24
const MAGIC = 0xd1ed
const FRAME_VERSION = 1

export const FrameKind = {
  hello: 1,
  helloReply: 2,
  /** A keepalive. Within a group it has a body (keepalive-codec.ts). */
  alive: 3,
  raft: 4,
  call: 5,
  callReply: 6,
  callError: 7,
  callCancel: 8,
} as const
const KIND_LAST = FrameKind.callCancel

/** A malformed or unexpected frame from a peer. It closes the connection. */
export class FrameError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'FrameError'
  }
}

/** Binds a frame to its cluster, group, sender and receiver. It detects misconfiguration, not attacks. */
export function linkHash(clusterId: string, group: string, from: NodeId, to: NodeId): number {
  return crc32(new Writer().text16(clusterId).text16(group).uint32(from).uint32(to).done())
}

export interface FrameHeader {
  readonly kind: number
  readonly link: number
  readonly bodyBytes: number
  readonly coveredBytes: number
  readonly bodyCrc: number
}

/** Writes a header at `into[at]`, where `FRAME_HEADER_BYTES` must be available. */
export function writeFrameHeader(into: Uint8Array, at: number, header: FrameHeader): void {
  assert(header.bodyBytes <= PEER_FRAME_BYTES_MAX, 'a frame is not larger than the limit', {
    bodyBytes: header.bodyBytes,
  })
  assert(header.coveredBytes <= header.bodyBytes, 'the checksummed bytes are within the frame body')
  into[at] = MAGIC >>> 8
  into[at + 1] = MAGIC & 0xff
  into[at + 2] = FRAME_VERSION
  into[at + 3] = header.kind
  putUint32(into, at + 4, header.link)
  putUint32(into, at + 8, header.bodyBytes)
  putUint32(into, at + 12, header.coveredBytes)
  putUint32(into, at + 16, header.bodyCrc)
  putUint32(into, at + 20, crc32Between(into, at, at + 20))
}

/** Receives each complete frame, in order. May throw `FrameError` to end the connection. */
export interface FrameSink {
  frame(kind: number, body: Uint8Array, link: number): void
}

/**
 * Parses chunks of any size into frames. Each connection has its own parser, so bytes of an old connection never mix
 * with those of a new one. It must not be used after a `FrameError`.
 */
export class FrameParser {
  readonly #sink: FrameSink
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES)
  #link: number | null = null
  #bodyBytesMax: number
  // Rule: either a header or a body (`#body`) is being assembled, never both.
  #headerFill = 0
  #body: Uint8Array | null = null
  #bodyFill = 0
  #kind = 0
  #frameLink = 0
  #bodyCrc = 0
  #coveredBytes = 0
  #bodyBytes = 0
  #stopped = false

  /** Until `bind`, frames of any link are accepted, with bodies of at most `bodyBytesMax`. */
  constructor(sink: FrameSink, bodyBytesMax: number) {
    this.#sink = sink
    this.#bodyBytesMax = bodyBytesMax
  }

  /** From the next header on only frames of this link pass, with bodies of at most `bodyBytesMax`. */
  bind(link: number, bodyBytesMax = PEER_FRAME_BYTES_MAX): void {
    assert(bodyBytesMax <= PEER_FRAME_BYTES_MAX, 'the body limit is within the peer frame limit')
    this.#link = link
    this.#bodyBytesMax = bodyBytesMax
  }

  /** Emits no further frames, even from the current chunk. */
  stop(): void {
    this.#stopped = true
    this.#body = null
  }

  /**
   * Parses the next chunk. A body within the chunk is emitted as a view; any other is assembled in a pooled buffer.
   * Throws `FrameError` on invalid input.
   */
  push(chunk: Uint8Array): void {
    let at = 0
    while (at < chunk.length && !this.#stopped) {
      if (this.#body !== null) at = this.#fillBody(this.#body, chunk, at)
      else if (this.#headerFill === 0 && chunk.length - at >= FRAME_HEADER_BYTES) {
        this.#readHeader(chunk, at)
        at = this.#startBody(chunk, at + FRAME_HEADER_BYTES)
      } else at = this.#fillHeader(chunk, at)
    }
  }

  #fillHeader(chunk: Uint8Array, at: number): number {
    const end = Math.min(at + FRAME_HEADER_BYTES - this.#headerFill, chunk.length)
    this.#header.set(chunk.subarray(at, end), this.#headerFill)
    this.#headerFill += end - at
    if (this.#headerFill < FRAME_HEADER_BYTES) return end
    this.#headerFill = 0
    this.#readHeader(this.#header, 0)
    return this.#startBody(chunk, end)
  }

  #readHeader(bytes: Uint8Array, at: number): void {
    if (readUint16(bytes, at) !== MAGIC) throw new FrameError('this is not the peer protocol')
    const version = bytes[at + 2]
    if (version !== FRAME_VERSION) throw new FrameError(`unknown frame version ${version}`)
    if (uint32At(bytes, at + 20) !== crc32Between(bytes, at, at + 20)) {
      throw new FrameError('the header of a frame is damaged')
    }
    const kind = bytes[at + 3] ?? 0
    if (kind === 0 || kind > KIND_LAST) throw new FrameError(`unknown frame kind ${kind}`)
    this.#kind = kind
    this.#frameLink = uint32At(bytes, at + 4)
    if (this.#link !== null && this.#frameLink !== this.#link) {
      throw new FrameError('a frame is bound to another cluster, group or member')
    }
    this.#bodyBytes = uint32At(bytes, at + 8)
    this.#coveredBytes = uint32At(bytes, at + 12)
    this.#bodyCrc = uint32At(bytes, at + 16)
    if (this.#bodyBytes > this.#bodyBytesMax) {
      throw new FrameError(`a body of ${this.#bodyBytes} bytes is larger than ${this.#bodyBytesMax}`)
    }
    if (this.#coveredBytes > this.#bodyBytes)
      throw new FrameError('the checksummed length of a frame exceeds its body')
  }

  #startBody(chunk: Uint8Array, at: number): number {
    const end = at + this.#bodyBytes
    if (end <= chunk.length) {
      this.#emit(chunk.subarray(at, end))
      return end
    }
    this.#body = bufferPool.take(this.#bodyBytes)
    this.#bodyFill = 0
    return this.#fillBody(this.#body, chunk, at)
  }

  #fillBody(body: Uint8Array, chunk: Uint8Array, at: number): number {
    const end = Math.min(at + body.length - this.#bodyFill, chunk.length)
    body.set(chunk.subarray(at, end), this.#bodyFill)
    this.#bodyFill += end - at
    if (this.#bodyFill === body.length) {
      this.#body = null
      this.#emit(body)
    }
    return end
  }

  #emit(body: Uint8Array): void {
    const covered = this.#coveredBytes === body.length ? body : body.subarray(0, this.#coveredBytes)
    if (crc32(covered) !== this.#bodyCrc) throw new FrameError('the body of a frame is damaged')
    this.#sink.frame(this.#kind, body, this.#frameLink)
  }
}

function readUint16(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number)
}
