/**
 * The unread bytes of a stream of frames, for a subclass that knows their layout. It holds at most twice the bytes that
 * have arrived, whatever length a frame claims, and copies each byte a constant number of times on average.
 */

const NO_BYTES = new Uint8Array(0)

export class FrameBuffer {
  /** `[start, end)` has not been consumed, and no byte is overwritten. Only the buffer's own arrays have room after it. */
  protected bytes: Uint8Array = NO_BYTES
  protected start = 0
  protected end = 0
  /** No frame is complete with fewer bytes. */
  protected neededBytes: number
  readonly #frameBytesMin: number

  constructor(frameBytesMin: number) {
    this.#frameBytesMin = frameBytesMin
    this.neededBytes = frameBytesMin
  }

  get heldBytes(): number {
    return this.bytes.length
  }

  /** How much of the next frame has arrived. */
  get arrivedBytes(): number {
    return this.end - this.start
  }

  /** The size that the next frame claims, as far as its head has arrived. */
  get frameBytes(): number {
    return this.neededBytes
  }

  /** The caller must not reuse the chunk. */
  push(chunk: Uint8Array): void {
    const buffered = this.end - this.start
    if (buffered === 0) return this.#hold(chunk, chunk.length)
    if (this.end + chunk.length > this.bytes.length) {
      const doubled = buffered < this.neededBytes ? Math.min(2 * buffered, this.neededBytes) : 2 * buffered
      this.#copy(Math.max(buffered + chunk.length, doubled))
    }
    this.bytes.set(chunk, this.end)
    this.end += chunk.length
  }

  clear(): void {
    this.#hold(NO_BYTES, 0)
  }

  protected consume(size: number): void {
    this.neededBytes = this.#frameBytesMin
    this.start += size
    if (this.start === this.end) this.clear()
  }

  /** The start of a frame can wait for long, so it must not keep a larger buffer alive. */
  protected need(bytes: number): undefined {
    this.neededBytes = bytes
    if (this.start > 0 || this.bytes.buffer.byteLength > this.bytes.length) this.#copy(this.end - this.start)
    return undefined
  }

  #copy(capacity: number): void {
    const bytes = new Uint8Array(capacity)
    bytes.set(this.bytes.subarray(this.start, this.end))
    this.#hold(bytes, this.end - this.start)
  }

  #hold(bytes: Uint8Array, end: number): void {
    this.bytes = bytes
    this.start = 0
    this.end = end
  }
}
