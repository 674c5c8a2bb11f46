/** Cuts a byte stream into frames. A frame within one chunk is not copied, and any other is copied once. Pure. */
import type { Command } from '../codec/command.ts'
import { decodeFrame, frameBytesAt, PREFIX_BYTES } from '../codec/frame.ts'

/** A frame that arrives in more chunks than this is compacted, so that tiny chunks cannot multiply its memory. */
const CHUNKS_MAX = 1_024

export class FrameReader {
  readonly #onFrame: (command: Command, frameBytes: number) => void
  #chunks: Buffer[] = []
  #compacted = 0
  #heldBytes = 0
  /** Of the incomplete frame; 0 until its prefix is complete. */
  #frameBytes = 0

  constructor(onFrame: (command: Command, frameBytes: number) => void) {
    this.#onFrame = onFrame
  }

  /** The bytes of the incomplete frame that have arrived. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Throws `BytesError` for a malformed frame, and for an oversized one as soon as its prefix arrives. */
  push(chunk: Buffer): void {
    let at = 0
    while (at < chunk.length) {
      if (this.#heldBytes === 0 && at + PREFIX_BYTES <= chunk.length) {
        const end = at + frameBytesAt(chunk, at)
        if (end <= chunk.length) {
          this.#onFrame(decodeFrame(chunk, at, end), end - at)
          at = end
          continue
        }
      }
      at = this.#hold(chunk, at)
    }
  }

  /** Takes the bytes that complete the prefix or the frame, and returns the position after them. */
  #hold(chunk: Buffer, start: number): number {
    const end = Math.min(chunk.length, start + (this.#frameBytes || PREFIX_BYTES) - this.#heldBytes)
    this.#chunks.push(chunk.subarray(start, end))
    this.#heldBytes += end - start
    if (this.#heldBytes === PREFIX_BYTES) this.#frameBytes = frameBytesAt(Buffer.concat(this.#chunks), 0)
    if (this.#heldBytes === this.#frameBytes) {
      const frame = Buffer.concat(this.#chunks, this.#frameBytes)
      this.#chunks = []
      this.#compacted = this.#heldBytes = this.#frameBytes = 0
      this.#onFrame(decodeFrame(frame), frame.length)
    } else if (this.#chunks.length - this.#compacted >= CHUNKS_MAX) {
      this.#chunks.push(Buffer.concat(this.#chunks.splice(this.#compacted)))
      this.#compacted++
    }
    return end
  }
}
