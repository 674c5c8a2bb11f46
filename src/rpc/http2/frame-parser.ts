/**
 * Splits a client's bytes into frames. DATA is delivered incrementally, as views of the read buffers; all other frames
 * are reassembled first.
 */
import {
  ConnectionError,
  Flag,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  FrameType,
  Http2Code,
  PREFACE,
  uint32At,
} from './protocol.ts'

/** Receives frames in order. May throw `ConnectionError` to end the connection. */
export interface FrameSink {
  /** A frame other than DATA. The payload is a view that must not be retained. */
  frame(type: number, flags: number, streamId: number, payload: Buffer): void
  /** A DATA frame begins. `length` is its flow-controlled size, including padding. */
  dataBegins(streamId: number, length: number): void
  /** A non-empty part of the DATA payload. The bytes never change and may be retained. */
  data(chunk: Buffer): void
  /** The DATA frame has ended. */
  dataEnds(endsStream: boolean): void
}

const prefaceBytes = Buffer.from(PREFACE)
/** An empty view of a chunk would retain the whole chunk. */
const nothing = Buffer.alloc(0)

export class FrameParser {
  readonly #sink: FrameSink
  /** The number of preface bytes received. */
  #prefaceSeen = 0
  // Rule: holds bytes only while a frame header, or the payload of a frame other than DATA, is incomplete.
  #gathered: Buffer = nothing
  /** The remaining bytes of the DATA payload, and of the padding after it. */
  #dataLeft = 0
  #paddingLeft = 0
  #inData = false
  #dataEndsStream = false
  #stopped = false

  constructor(sink: FrameSink) {
    this.#sink = sink
  }

  /** Stops delivering frames, including the rest of the current chunk. */
  stop(): void {
    this.#stopped = true
  }

  /** Throws `ConnectionError` for malformed frames, and propagates the sink's errors. */
  push(bytes: Buffer): void {
    let at = this.#prefaceSeen < prefaceBytes.length ? this.#preface(bytes) : 0
    let chunk = bytes
    if (this.#gathered.length > 0) {
      chunk = Buffer.concat([this.#gathered, bytes.subarray(at)])
      this.#gathered = nothing
      at = 0
    }
    while (at < chunk.length && !this.#stopped) {
      const next = this.#inData ? this.#dataBytes(chunk, at) : this.#frameAt(chunk, at)
      if (next === at) {
        this.#gathered = chunk.subarray(at)
        return
      }
      at = next
    }
  }

  #preface(bytes: Buffer): number {
    const left = prefaceBytes.length - this.#prefaceSeen
    const end = Math.min(left, bytes.length)
    const expected = prefaceBytes.subarray(this.#prefaceSeen, this.#prefaceSeen + end)
    if (!expected.equals(bytes.subarray(0, end))) {
      throw new ConnectionError(Http2Code.protocolError, 'this is not HTTP/2')
    }
    this.#prefaceSeen += end
    return end
  }

  /** Parses one frame, or the start of a DATA frame. Returns `at` if more bytes are needed. */
  #frameAt(chunk: Buffer, at: number): number {
    if (chunk.length - at < FRAME_HEADER_BYTES) return at
    const length = uint32At(chunk, at) >>> 8
    const type = chunk[at + 3] as number
    const flags = chunk[at + 4] as number
    const streamId = uint32At(chunk, at + 5) & 0x7fff_ffff
    if (length > FRAME_BYTES_MAX) {
      throw new ConnectionError(Http2Code.frameSizeError, `a frame of ${length} bytes is too large`)
    }
    const start = at + FRAME_HEADER_BYTES
    if (type === FrameType.data) return this.#dataAt(chunk, start, flags, streamId, length)
    const end = start + length
    if (end > chunk.length) return at
    this.#sink.frame(type, flags, streamId, chunk.subarray(start, end))
    return end
  }

  #dataAt(chunk: Buffer, start: number, flags: number, streamId: number, length: number): number {
    let padding = 0
    let at = start
    let left = length
    if ((flags & Flag.padded) !== 0) {
      if (length === 0) throw new ConnectionError(Http2Code.frameSizeError, 'a frame has no room for padding')
      if (at >= chunk.length) return start - FRAME_HEADER_BYTES
      padding = chunk[at] as number
      at++
      left--
      if (padding > left) throw new ConnectionError(Http2Code.protocolError, 'more padding than frame')
    }
    this.#sink.dataBegins(streamId, length)
    this.#inData = true
    this.#dataEndsStream = (flags & Flag.endStream) !== 0
    this.#dataLeft = left - padding
    this.#paddingLeft = padding
    return this.#dataBytes(chunk, at)
  }

  #dataBytes(chunk: Buffer, start: number): number {
    const end = Math.min(start + this.#dataLeft, chunk.length)
    if (end > start) {
      this.#dataLeft -= end - start
      this.#sink.data(chunk.subarray(start, end))
    }
    const padEnd = this.#dataLeft > 0 ? end : Math.min(end + this.#paddingLeft, chunk.length)
    this.#paddingLeft -= padEnd - end
    if (this.#dataLeft === 0 && this.#paddingLeft === 0) {
      this.#inData = false
      this.#sink.dataEnds(this.#dataEndsStream)
    }
    return padEnd
  }
}
