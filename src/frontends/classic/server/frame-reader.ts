/** Cuts a byte stream into frames. A frame within one chunk is not copied, and any other is copied once. Pure. */
import type { Command } from '../codec/command.ts'
import { decodeFrame, decodeHead, frameBytesAt, headBytesOf, PREFIX_BYTES } from '../codec/frame.ts'

/** A frame that arrives in more chunks than this is compacted, so that tiny chunks cannot multiply its memory. */
const CHUNKS_MAX = 1_024

/** `isTruncated`: the body was discarded, and the command has only its header. */
export type OnFrame = (command: Command, frameBytes: number, isTruncated: boolean) => void

interface Truncated {
  readonly command: Command
  bytesLeft: number
}

export class FrameReader {
  readonly #onFrame: OnFrame
  #chunks: Buffer[] = []
  #compacted = 0
  #heldBytes = 0
  /** Of the incomplete frame; 0 until its prefix is complete. */
  #frameBytes = 0
  /** The incomplete frame, if its body is being discarded. */
  #truncated: Truncated | undefined

  constructor(onFrame: OnFrame) {
    this.#onFrame = onFrame
  }

  /** The bytes of the incomplete frame that have arrived and are kept. */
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
          this.#onFrame(decodeFrame(chunk, at, end), end - at, false)
          at = end
          continue
        }
      }
      at = this.#truncated === undefined ? this.#hold(chunk, at) : this.#skip(this.#truncated, chunk, at)
    }
  }

  /**
   * Keeps only the header of the incomplete frame, so that the request can still be refused by its id. Does nothing until
   * that header is complete. Throws `BytesError` if it is malformed.
   */
  discardBody(): void {
    if (this.#frameBytes === 0 || this.#truncated !== undefined) return
    const headBytes = headBytesOf(Buffer.concat(this.#chunks, PREFIX_BYTES))
    if (this.#heldBytes < headBytes) return
    const command = decodeHead(Buffer.concat(this.#chunks, headBytes))
    this.#truncated = { command, bytesLeft: this.#frameBytes - this.#heldBytes }
    this.#chunks = []
    this.#heldBytes = headBytes
  }

  /** Passes over the rest of a discarded body, and returns the position after it. */
  #skip(truncated: Truncated, chunk: Buffer, start: number): number {
    const end = Math.min(chunk.length, start + truncated.bytesLeft)
    truncated.bytesLeft -= end - start
    if (truncated.bytesLeft > 0) return end
    const frameBytes = this.#frameBytes
    this.#truncated = undefined
    this.#compacted = this.#heldBytes = this.#frameBytes = 0
    this.#onFrame(truncated.command, frameBytes, true)
    return end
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
      this.#onFrame(decodeFrame(frame), frame.length, false)
    } else if (this.#chunks.length - this.#compacted >= CHUNKS_MAX) {
      this.#chunks.push(Buffer.concat(this.#chunks.splice(this.#compacted)))
      this.#compacted++
    }
    return end
  }
}
