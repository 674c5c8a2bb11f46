/** Bytes in memory that is used again, as they come in from a peer. What nobody holds is overwritten from here on. */
import { bufferPool } from '../../src/base/memory/buffer-pool.ts'

bufferPool.overwrites = true

/** Copies chunks into one piece. */
export function taken(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = bufferPool.take(chunks.reduce((sum, chunk) => sum + chunk.byteLength, 0))
  let at = 0
  for (const chunk of chunks) {
    bytes.set(chunk, at)
    at += chunk.byteLength
  }
  return bytes
}
