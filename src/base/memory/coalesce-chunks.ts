/**
 * Coalesces the buffered chunks of a stream. A small view retains the whole buffer that it was read into, and its
 * object overhead exceeds its content, so small chunks are copied together.
 */

/** Chunks below this size are joined. */
const SMALL_BYTES = 4 * 1024

/** Call after buffering a chunk. At most every second chunk then stays small, and no small chunk is a view. */
export function joinLast(chunks: Buffer[]): void {
  const last = chunks.at(-1)
  if (last === undefined || last.length >= SMALL_BYTES) return
  const before = chunks.at(-2)
  if (before === undefined || before.length >= SMALL_BYTES) chunks[chunks.length - 1] = Buffer.from(last)
  else chunks.splice(-2, 2, Buffer.concat([before, last]))
}
