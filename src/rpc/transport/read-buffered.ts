/** Reads the buffer of a paused stream. */
import type { Readable } from 'node:stream'

/** Takes all buffered bytes. Without a size, `read` takes only the first chunk. */
export function readBuffered(stream: Readable): Buffer | undefined {
  return (stream.read(stream.readableLength || undefined) as Buffer | null) ?? undefined
}
