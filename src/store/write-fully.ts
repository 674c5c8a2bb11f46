/** Writes a whole list of chunks, continuing after short writes. */

/** Writes a prefix of `chunks` at `position` with one system call, and resolves with the number of bytes written. */
export type WriteSome = (chunks: readonly Uint8Array[], position: number) => Promise<number>

/** Writes all of `chunks` contiguously, starting at `position`. */
export async function writeFully(
  writeSome: WriteSome,
  chunks: readonly Uint8Array[],
  position: number,
): Promise<void> {
  let left = chunks.filter((chunk) => chunk.byteLength > 0)
  let at = position
  while (left.length > 0) {
    const bytesWritten = await writeSome(left, at)
    at += bytesWritten
    left = rest(left, bytesWritten)
  }
}

/** The remainder of `chunks` after the first `written` bytes. */
function rest(chunks: readonly Uint8Array[], written: number): Uint8Array[] {
  let skip = written
  for (const [i, chunk] of chunks.entries()) {
    if (skip < chunk.byteLength) return [chunk.subarray(skip), ...chunks.slice(i + 1)]
    skip -= chunk.byteLength
  }
  return []
}
