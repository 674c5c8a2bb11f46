/** Batches the frames of one event-loop turn for one connection. */
import { crc32 } from '../../base/crc32.ts'
import { GatherBuffer } from '../../base/memory/gather-buffer.ts'
import { FRAME_HEADER_BYTES, writeFrameHeader } from './frame-codec.ts'

const SLAB_BYTES = 64 * 1024
/** The first slab is small, because a failing dial sends only a greeting and is repeated every second. */
const FIRST_SLAB_BYTES = 4 * 1024

export class SendBuffer {
  readonly #gathered = new GatherBuffer(SLAB_BYTES, FIRST_SLAB_BYTES)

  /** The number of buffered bytes. */
  get bytes(): number {
    return this.#gathered.bytes
  }

  /**
   * Adds one frame whose body is `chunks`. Its CRC covers the first `covered` chunks. Large chunks are kept by
   * reference and must not change afterwards.
   */
  add(kind: number, link: number, chunks: readonly Uint8Array[], covered: number): void {
    let bodyBytes = 0
    let coveredBytes = 0
    let bodyCrc = 0
    for (let i = 0; i < chunks.length; i++) {
      const chunk = chunks[i] as Uint8Array
      bodyBytes += chunk.length
      if (i < covered) {
        coveredBytes += chunk.length
        bodyCrc = crc32(chunk, bodyCrc)
      }
    }
    const at = this.#gathered.room(FRAME_HEADER_BYTES)
    writeFrameHeader(this.#gathered.slab, at, { kind, link, bodyBytes, coveredBytes, bodyCrc })
    for (const chunk of chunks) this.#gathered.add(chunk)
  }

  /** Returns the buffered bytes in order, and empties the buffer. */
  take(): readonly Uint8Array[] {
    return this.#gathered.take()
  }
}
