/** Cuts the bytes of an HTTP/2 connection into frames (RFC 9113 section 4.1), without looking into them. */

const HEAD_BYTES = 9

/** Gets each frame. `bytes` holds the payload in [start, end). */
export interface FrameSink {
  frame(type: number, flags: number, stream: number, bytes: Buffer, start: number, end: number): void
}

export class FrameReader {
  private rest: Buffer | null = null
  private readonly sink: FrameSink

  constructor(sink: FrameSink) {
    this.sink = sink
  }

  /** Takes the next bytes of the connection and hands on every frame that is now whole. */
  push(chunk: Buffer): void {
    if (this.rest === null) return this.cut(chunk)
    // Only the frame that the previous chunk began is copied.
    const missing =
      this.rest.length < HEAD_BYTES
        ? chunk.length
        : HEAD_BYTES + this.rest.readUIntBE(0, 3) - this.rest.length
    this.cut(Buffer.concat([this.rest, chunk.subarray(0, missing)]))
    if (missing < chunk.length) this.cut(chunk.subarray(missing))
  }

  private cut(bytes: Buffer): void {
    let at = 0
    while (bytes.length - at >= HEAD_BYTES) {
      const start = at + HEAD_BYTES
      const end = start + bytes.readUIntBE(at, 3)
      if (end > bytes.length) break
      const stream = bytes.readUInt32BE(at + 5) & 0x7fff_ffff
      this.sink.frame(bytes[at + 3] ?? 0, bytes[at + 4] ?? 0, stream, bytes, start, end)
      at = end
    }
    this.rest = at === bytes.length ? null : Buffer.from(bytes.subarray(at))
  }
}
